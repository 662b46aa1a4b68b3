class_name Duelist
extends Node
## Plays the game of the guide to game logic, whose main scene is its parent.

const ORBIT_RADIUS := 3.0
## In meters per second.
const ORBIT_SPEED := 2.0

## Whether the head circles the origin. Otherwise, the hand aims at the other player.
var is_target := false
## How far before the shown time the hand aims.
var aim_back_usec := 0
var is_shooting := false
## The server's answers to the last series of shots.
var verdicts: Array[String] = []
## The hits of all series.
var hits := 0

@onready var _arena := get_parent()


func _ready() -> void:
	_arena.shot_judged.connect(func(verdict: String) -> void:
		verdicts.append(verdict)
		hits += int(verdict == "hit"))


func _process(_delta: float) -> void:
	if not is_ready():
		return
	if is_target:
		var angle := Time.get_ticks_usec() / 1e6 * ORBIT_SPEED / ORBIT_RADIUS
		own("heads").position = Vector3(cos(angle), 0, sin(angle)) * ORBIT_RADIUS
	elif aim_back_usec > 0:
		var past := _synced(other()).sample_at(seen_usec() - aim_back_usec)
		if not past.is_empty():
			own("hands").look_at(past.transform.origin)
	elif other().position != Vector3.ZERO:
		own("hands").look_at(other().position)


func is_ready() -> bool:
	return own("heads") != null and own("hands") != null and other() != null


func own(group: StringName) -> Node3D:
	return _find(group, true)


## The other player's head.
func other() -> Node3D:
	return _find("heads", false)


func seen_usec() -> int:
	return _synced(other()).get_shown_time_usec()


func now_usec() -> int:
	return _synced(own("hands")).get_shown_time_usec()


## Claims a hit without firing, as a modified game would.
func claim(head: Node, seen: int) -> void:
	_synced(_arena).call_synced_to(SyncedSession.get_host_id(), "claim_hit", [head, now_usec(), seen])


## Evaluates an expression until the server gives the expected answer several times in a row.
## On a busy machine, an honest shot can be too late, and a stalled target can be hit.
func shoot_until(shot: String, expected: String, times: int) -> void:
	var expression := Expression.new()
	expression.parse(shot)
	verdicts.clear()
	is_shooting = true
	for attempt in 100:
		await get_tree().create_timer(0.3).timeout
		var count := verdicts.size()
		expression.execute([], self)
		var deadline := Time.get_ticks_msec() + 2000
		while verdicts.size() == count and Time.get_ticks_msec() < deadline:
			await get_tree().process_frame
		if verdicts.slice(-times).count(expected) == times:
			break
	is_shooting = false


func _find(group: StringName, is_own: bool) -> Node3D:
	for node: Node3D in get_tree().get_nodes_in_group(group):
		if _synced(node).is_owner() == is_own:
			return node
	return null


func _synced(node: Node) -> SyncedNode:
	return node.get_node("SyncedNode")
