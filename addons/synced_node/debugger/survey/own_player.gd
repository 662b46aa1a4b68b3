extends RefCounted
## Finds the scripts that refer to this game's own player, and so to another one in each game.

const Values := preload("values.gd")
## These stand for a line of the script, in place of a variable's name.
const SCRIPT := "(script)"
const SCENE_CHANGE := "(scene change)"

## The current camera, and the origins and characters that carry it.
var _carriers: Array[Node] = []
## The groups that only a part of the player is in.
var _groups := PackedStringArray()
## What each script's text does, by [constant SCRIPT] and [constant SCENE_CHANGE].
var _lookups: Dictionary[Script, Dictionary] = {}
var _lookup := RegEx.create_from_string(
		r"""#.*|(get_camera_3d|XRToolsPlayerBody|get_xr_camera|get_xr_origin)|_in_group\(&?["']([^"']+)["']"""
		+ r"""|(change_scene_to_|reload_current_scene)|"[^"\n]*#[^"\n]*["]""")


## Records a part of the player. Add all before the first [method find].
func add(carrier: Node) -> void:
	_carriers.append(carrier)
	for part: Node in [carrier] + carrier.get_children().filter(_is_body):
		for group in part.get_groups():
			if part.get_tree().get_node_count_in_group(group) == 1:
				_groups.append(group)


## Returns what each reference leads to, by the name of its variable or by a constant above.
## [param objects] has the result of [method Values.read_references].
func find(node: Node, objects: Dictionary) -> Dictionary:
	var found := {}
	_carriers = _carriers.filter(is_instance_valid)
	for variable: String in objects:
		for target: Node in objects[variable]:
			if _is_player(target, node):
				found[variable] = str(target.name)
				break
	var script: Script = node.get_script()
	if script not in _lookups:
		_lookups[script] = _find_lookups(script)
	return found.merged(_lookups[script])


func _is_player(target: Node, user: Node) -> bool:
	if target in _carriers or (target.get_parent() in _carriers and _is_body(target)) or _is_on_controller(target):
		return true
	var is_autoload := user.get_parent() is Window
	return not is_autoload and target != user and not target.is_ancestor_of(user) and target.get_children().any(_carriers.has)


func _is_on_controller(node: Node) -> bool:
	return node != null and ((node is XRNode3D and node.get_parent() in _carriers) or _is_on_controller(node.get_parent()))


func _is_body(node: Node) -> bool:
	return node is CollisionObject3D


func _find_lookups(script: Script) -> Dictionary:
	if script == null or Values.is_known_addon(script.resource_path):
		return {}
	var lookups := _find_lookups(script.get_base_script())
	for found in _lookup.search_all(script.source_code):
		if found.get_string(1) or (found.get_string(2) and found.get_string(2) in _groups):
			lookups.get_or_add(SCRIPT, found.get_string().trim_prefix("_"))
		elif found.get_string(3):
			lookups.get_or_add(SCENE_CHANGE, found.get_string().trim_suffix("_to_"))
	return lookups
