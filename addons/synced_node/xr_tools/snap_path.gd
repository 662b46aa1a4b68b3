extends Node
## Replicates what is on an XRToolsSnapPath. XR Tools creates a snap zone for each object, which
## exists only for the player who has placed it. This node creates the same zones for the others.

const OBJECTS_MAX := 64

## A pair for each object: the pickable, and its position relative to the [Path3D].
var snapped := []:
	set(value):
		snapped = value
		_show()

## The pair that each zone holds, by the instance id of the zone.
var _pairs := {}

@onready var _path: Path3D = get_parent()


func _init() -> void:
	# Scene rules let every player write the property "snapped" of a node with this name.
	name = "SyncedSnapZone"
	process_mode = PROCESS_MODE_ALWAYS
	var synced := SyncedNode.new()
	synced.name = "SyncedNode"
	synced.confirmed_properties = ["snapped"]
	synced.write_access = SyncedNode.ACCESS_ANYONE
	add_child(synced)


# The list is edited in place, so that it keeps the pairs whose objects this game does not have.
func _process(_delta: float) -> void:
	for id: int in _pairs:
		var pair: Array = _pairs[id]
		if not is_instance_valid(pair[0]) or not _is_on_path(pair[0], id):
			if is_instance_valid(pair[0]):
				snapped.erase(pair)
			_pairs.erase(id)
			break
	for index in _path.get_child_count():
		var zone := _path.get_child(index)
		var content := zone.get_node_or_null(^"SyncedSnapZone")
		if content == null or zone.get_instance_id() in _pairs:
			continue
		# It is set once this player owns the object.
		var pickable: Variant = content.get(&"snapped")
		if pickable != null and _is_on_path(pickable, zone.get_instance_id()):
			_add(zone, pickable)


func _add(zone: Node3D, pickable: Node) -> void:
	# Objects that were freed on the path have left their pairs behind.
	if snapped.size() >= OBJECTS_MAX:
		snapped.assign(_pairs.values())
	var pair := [pickable, zone.position]
	_pairs[zone.get_instance_id()] = pair
	snapped.append(pair)


func _is_on_path(pickable: Node, zone_id: int) -> bool:
	var holder: Node = pickable.call(&"get_picked_up_by")
	return holder != null and holder.get_instance_id() == zone_id


func _show() -> void:
	if _path == null or not is_inside_tree():
		return
	var wanted := snapped.slice(0, OBJECTS_MAX).filter(_is_valid)
	for zone in _path.get_children():
		var id := zone.get_instance_id()
		if id in _pairs and _pairs[id] not in wanted:
			_pairs.erase(id)
			zone.get_node(^"SyncedSnapZone").set(&"snapped", null)
	for pair: Array in wanted:
		if is_instance_valid(pair[0]) and not _pairs.values().any(func(it: Array) -> bool: return is_same(it[0], pair[0])):
			_seat(pair)


func _is_valid(pair: Variant) -> bool:
	if not (pair is Array and pair.size() == 2 and pair[1] is Vector3 and pair[1].is_finite()):
		return false
	var pickable: Variant = pair[0]
	return is_instance_valid(pickable) and pickable.has_method(&"get_picked_up_by") and not pickable.is_ancestor_of(self)


## Does what the path does with a dropped object, except for choosing the position.
func _seat(pair: Array) -> void:
	var pickable: Node = pair[0]
	var zone: Area3D = _path.get_parent().call(&"_make_temp_zone")
	zone.position = _path.curve.get_closest_point(pair[1])
	_path.add_child(zone)
	var content := zone.get_node_or_null(^"SyncedSnapZone")
	if content == null:
		zone.queue_free()
		return
	zone.connect(&"has_dropped", zone.queue_free, CONNECT_ONE_SHOT)
	for child in pickable.get_children():
		if child is CollisionShape3D and child.shape != null:
			PhysicsServer3D.area_add_shape(zone.get_rid(), child.shape.get_rid(), child.transform)
	_pairs[zone.get_instance_id()] = pair
	content.set(&"snapped", pickable)
