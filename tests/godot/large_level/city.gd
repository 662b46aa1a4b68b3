extends Node
## Too many lamps for one frame. Only the authority may write the first and the last.

const COUNT := 600


class Lamp extends Node:
	var count := 0
	## The count of the previous lamp at the time of the last call.
	var seen := -1

	@rpc("any_peer", "call_local")
	func look() -> void:
		seen = get_parent().get_child(get_index() - 1).count


func _init() -> void:
	for index in COUNT:
		var lamp := Lamp.new()
		lamp.name = "Lamp%d" % index
		var synced := SyncedNode.new()
		synced.name = "SyncedNode"
		synced.confirmed_properties = ["count"]
		synced.players_can_despawn = true
		synced.poll_changes = index % 100 < 10 or index >= 580
		if index not in [0, COUNT - 1]:
			synced.write_access = SyncedNode.ACCESS_ANYONE
		lamp.add_child(synced)
		add_child(lamp)
