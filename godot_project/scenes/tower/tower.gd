@tool
class_name Tower
extends Node3D
## A round tower of a hundred crates. This script has no networking code: each crate has a
## SyncedNode.

const CRATE := preload("res://scenes/tower/crate.tscn")
const CRATE_METERS := 0.25
const STOREYS := 10
const CRATES_A_STOREY := 10
const RADIUS := 0.6
const PAINTS: PackedColorArray = [Color("f3e6cf"), Color("e39a4b"), Color("f3e6cf"), Color("c9503c")]


func _enter_tree() -> void:
	for number in STOREYS * CRATES_A_STOREY:
		var crate: RigidBody3D = CRATE.instantiate()
		crate.name = "Crate%d" % (number + 1)
		crate.transform = _place_of(number)
		_paint(crate, PAINTS[floori(float(number) / CRATES_A_STOREY) % PAINTS.size()])
		add_child(crate)


## Resets every crate for all players.
func build_again() -> void:
	for number in get_child_count():
		var crate: RigidBody3D = get_child(number)
		var synced: SyncedNode = crate.get_node("SyncedNode")
		synced.request_ownership()
		crate.transform = _place_of(number)
		crate.linear_velocity = Vector3.ZERO
		crate.angular_velocity = Vector3.ZERO
		synced.release_ownership()


## Returns the number of crates that have left their initial position.
func fallen() -> int:
	var fallen_crates := 0
	for number in get_child_count():
		var crate: RigidBody3D = get_child(number)
		if crate.position.distance_to(_place_of(number).origin) > CRATE_METERS / 2.0:
			fallen_crates += 1
	return fallen_crates


## Each layer is rotated by half a crate, like brickwork.
func _place_of(number: int) -> Transform3D:
	var storey := floori(float(number) / CRATES_A_STOREY)
	var turn := TAU / CRATES_A_STOREY * (number + storey / 2.0)
	var basis := Basis(Vector3.UP, turn)
	return Transform3D(basis, basis.z * RADIUS + Vector3.UP * (storey + 0.5) * CRATE_METERS)


func _paint(crate: RigidBody3D, color: Color) -> void:
	var mesh: MeshInstance3D = crate.get_node("Mesh")
	mesh.material_override = mesh.get_active_material(0).duplicate()
	(mesh.material_override as ShaderMaterial).set_shader_parameter(&"paint", color)
