@tool
extends MultiMeshInstance3D
## A ring of firs around the yard and the house, in one draw call.

const TREES := 110
const SEED := 7


func _ready() -> void:
	var random := RandomNumberGenerator.new()
	random.seed = SEED
	multimesh.instance_count = TREES
	for tree in TREES:
		var around := Basis(Vector3.UP, TAU * (tree + random.randf()) / TREES)
		var size := random.randf_range(0.7, 1.5)
		multimesh.set_instance_transform(tree, Transform3D(around * size, around.z * random.randf_range(15.0, 30.0)))
