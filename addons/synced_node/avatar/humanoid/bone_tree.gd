@tool
extends RefCounted
## The bones of a skeleton as its author made them: their hierarchy, places and names.

## Words of a bone's name that say nothing about the body part.
const FILLERS: Array[String] = ["def", "j", "bip", "c", "adj", "jnt", "joint", "bone", "b", "f", "m", "bend"]
const SIDES := {"l": "Left", "left": "Left", "r": "Right", "right": "Right"}

var skeleton: Skeleton3D
## The bones that deform the model, parents first.
var bones: Array[int] = []
## By bone: its global rest in the space of the scene.
var rests: Array[Transform3D] = []
## By bone: its name in lowercase, without side, numbers and prefix. "DEF-upper_arm.L" is "upperarm".
var parts: Array[String] = []
## By bone: "Left", "Right" or "".
var sides: Array[String] = []


## Returns a node's transform in its scene, which must not have a parent.
static func place_of(node: Node) -> Transform3D:
	return place_of(node.get_parent()) * node.transform if node is Node3D else Transform3D.IDENTITY


func _init(of: Skeleton3D) -> void:
	skeleton = of
	for root in skeleton.get_parentless_bones():
		bones += subtree(root)
	# Rigify also exports its controls, with the same names but for this prefix.
	var deforming := bones.filter(func(bone: int) -> bool: return skeleton.get_bone_name(bone).begins_with("DEF"))
	if deforming.size() >= 15:
		bones = deforming
	var place := place_of(skeleton)
	for bone in skeleton.get_bone_count():
		rests.append(place * skeleton.get_bone_global_rest(bone))
	_read_names()


func at(bone: int) -> Vector3:
	return rests[bone].origin


func distance(a: int, b: int) -> float:
	return at(a).distance_to(at(b))


## Returns a bone and its descendants, parents first.
func subtree(bone: int) -> Array[int]:
	var found: Array[int] = [bone]
	for child in skeleton.get_bone_children(bone):
		found += subtree(child)
	return found


## Returns the bones from the root down to this one.
func lineage(bone: int) -> Array[int]:
	var found: Array[int] = []
	while bone >= 0:
		found.push_front(bone)
		bone = skeleton.get_bone_parent(bone)
	return found


## Returns -1 if there is none.
func common_ancestor(a: int, b: int) -> int:
	var others := lineage(b)
	var shared := lineage(a).filter(func(bone: int) -> bool: return bone in others)
	return shared.back() if shared else -1


## Returns the path from a bone to its farthest descendant.
func chain(bone: int) -> Array[int]:
	var tip := bone
	for other in subtree(bone):
		if distance(bone, other) > distance(bone, tip):
			tip = other
	var path := lineage(tip)
	return path.slice(path.find(bone))


func _read_names() -> void:
	var word_pattern := RegEx.create_from_string("[A-Z]?[a-z]+|[A-Z]+(?![a-z])")
	var names: Array[Array] = []
	var counts := {}
	for bone in skeleton.get_bone_count():
		var found := word_pattern.search_all(skeleton.get_bone_name(bone))
		names.append(found.map(func(it: RegExMatch) -> String: return it.get_string().to_lower()))
		for word: String in names[bone]:
			counts[word] = counts.get(word, 0) + 1
	for words in names:
		parts.append("")
		sides.append("")
		for word: String in words:
			# Mixamo has "Hand" in the name of every finger.
			var is_prefix: bool = counts[word] * 2 > names.size() and word != "hand"
			if word in SIDES:
				sides[-1] = SIDES[word]
			elif word not in FILLERS and not is_prefix:
				parts[-1] += word
