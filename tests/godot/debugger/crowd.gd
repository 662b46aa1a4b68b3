extends Node3D
## 10,000 nodes, which the host keeps changing. The guest switches the debugger on and off, and
## prints what its frames cost.

const Thing := preload("thing.gd")
const NODES := 10_000
const MOVED := 200
const WRITTEN_PER_FRAME := 5
const ROUNDS := 5
const PHASE_SEC := 3.0
## The filter matches few nodes, so that the search never ends.
const PHASES := {
	"off": {records = false, filter = null, tints = false, ranges = false},
	"recording": {records = true, filter = "", tints = false, ranges = false},
	"searching, with the overlay": {records = true, filter = "thing9999", tints = true, ranges = true},
}
const AGENT_PRIORITY := 1000

var _things: Array[Thing] = []
var _frame_began := 0
var _agent_began := 0
## The microseconds of each frame of the current phase.
var _times := {frame = [], agent = []}


## Calls a function at a place in the order of processing.
class Probe extends Node:
	var _action: Callable

	func _init(priority: int, action: Callable) -> void:
		process_priority = priority
		_action = action

	func _process(_delta: float) -> void:
		_action.call()


func _ready() -> void:
	for number in NODES:
		var thing := Thing.new()
		thing.name = "Thing%d" % number
		var synced := SyncedNode.new()
		synced.name = "SyncedNode"
		synced.confirmed_properties = ["score"]
		synced.live_properties = ["position"]
		thing.add_child(synced)
		add_child(thing)
		_things.append(thing)
	SyncedSession.quick_start({port = int(OS.get_environment("GAME_PORT"))})
	await SyncedSession.session_joined
	while SyncedSession.is_hosting() and _things[-1].score == 0:
		await get_tree().create_timer(1.0).timeout
		_things[-1].score = 1
	print("the crowd is ready")
	if SyncedSession.is_hosting():
		add_child(Probe.new(0, _change))
	else:
		_measure()


func _change() -> void:
	for index in MOVED:
		_things[index].position.x += 0.01
	for _write in WRITTEN_PER_FRAME:
		_things.pick_random().score += 1


func _measure() -> void:
	while _things[-1].score == 0 or _things[0].position.x == 0.0:
		await get_tree().process_frame
	var agent := get_node(^"/root/SyncedDebugger")
	agent.propagate_call(&"set_process_priority", [AGENT_PRIORITY])
	get_tree().process_frame.connect(func() -> void: _frame_began = Time.get_ticks_usec())
	add_child(Probe.new(AGENT_PRIORITY - 1, func() -> void: _agent_began = Time.get_ticks_usec()))
	add_child(Probe.new(AGENT_PRIORITY + 1, func() -> void: _times.agent.append(Time.get_ticks_usec() - _agent_began)))
	add_child(Probe.new(0x7fffffff, func() -> void: _times.frame.append(Time.get_ticks_usec() - _frame_began)))
	var results := {}
	for _round in ROUNDS:
		for phase: String in PHASES:
			agent.call(&"_configure", PHASES[phase])
			_times = results.get_or_add(phase, {frame = [], agent = []})
			await get_tree().create_timer(PHASE_SEC).timeout
	for phase: String in results:
		print("cost: %s: whole frame %s; the debugger's part %s" % [phase, _describe(results[phase].frame), _describe(results[phase].agent)])
	get_tree().quit()


func _describe(times: Array) -> String:
	times.sort()
	var mean: float = times.reduce(func(sum: float, time: int) -> float: return sum + time, 0.0) / times.size()
	return "(median %d, mean %d, p99 %d µs)" % [times[times.size() / 2], mean, times[times.size() * 99 / 100]]
