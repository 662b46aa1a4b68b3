extends RefCounted
## Describes the game's nodes once, over many frames, so that the editor can compare games. It first
## lists the nodes and what they replicate, and then reads everything else.
##
## A row has a [code]key[/code] that is the same in every game, its [code]parent[/code]'s key and a
## [code]scope[/code]. Unless that is local, it also has the fields of [method _describe],
## and its unsynced properties as [code]state[/code]. [code]own_player[/code] has the result of
## [method OwnPlayer.find], if there is any.

## Whether a node should be the same for all players. A node inherits its parent's.
enum Scope { SHARED, PROBABLY_LOCAL, LOCAL }

const Coverage := preload("coverage.gd")
const OwnPlayer := preload("own_player.gd")
const Values := preload("values.gd")
const ADDON := "res://addons/synced_node/"
## The budget is a share of the frame, so that a slow game needs no longer than a fast one.
const FRAME_SHARE := 0.1
const BUDGET_USEC_MIN := 500
const BUDGET_USEC_MAX := 15_000
const NODES_MAX := 30_000
const LOCAL_CLASSES: Array[String] = ["XROrigin3D", "XRNode3D", "Camera3D", "Camera2D", "Window", "SyncedVoice"]
const PROBABLY_LOCAL_CLASSES: Array[String] = [
	"CanvasLayer", "Timer", "AudioStreamPlayer", "AudioStreamPlayer2D", "AudioStreamPlayer3D",
	"GPUParticles2D", "GPUParticles3D", "CPUParticles2D", "CPUParticles3D",
]

var _source: RefCounted
var _number: int
var _coverage := Coverage.new()
var _own_player := OwnPlayer.new()
var _values := Values.new()
## Parents come before their children. A node may have been freed since it was listed.
var _nodes := []
var _listed := 0
var _described := 0
var _sent := 0
var _began_usec := Time.get_ticks_usec()
## What the children of each node inherit, by its instance id.
var _parents: Dictionary[int, Dictionary] = {}
## The instance ids of the characters that carry a camera of this player.
var _rigs: Array[int] = []


## [param source] is the extension's [code]SyncedDebugSource[/code].
func _init(source: RefCounted, root: Window, number: int) -> void:
	_source = source
	_number = number
	_nodes.append_array(root.get_children())
	_parents[root.get_instance_id()] = {key = "", scope = Scope.SHARED, anchor = null, unnamed = {}}
	_coverage.cover(SyncedSession.world_root, Coverage.POSE)


func get_number() -> int:
	return _number


func is_done() -> bool:
	return _described == _nodes.size()


## Does one frame's work, and returns its message. The last one has the [code]total[/code] of rows.
func advance() -> Dictionary:
	var rows: Array[Dictionary] = []
	var frame_usec := Time.get_ticks_usec() - _began_usec
	_began_usec += frame_usec
	var deadline := _began_usec + clampi(int(frame_usec * FRAME_SHARE), BUDGET_USEC_MIN, BUDGET_USEC_MAX)
	while not is_done() and Time.get_ticks_usec() < deadline:
		if _listed < _nodes.size():
			_listed += 1
			if _is_present(_nodes[_listed - 1]):
				_list(_nodes[_listed - 1])
		else:
			_described += 1
			if _is_present(_nodes[_described - 1]):
				_visit(_nodes[_described - 1], rows)
	_sent += rows.size()
	var message := {number = _number, rows = rows, player = "%s (%d)" % [SyncedSession.player_name, SyncedSession.get_player_id()]}
	if is_done():
		message.merge({
			total = _sent, is_complete = _nodes.size() < NODES_MAX, process_id = OS.get_process_id(),
			arguments = _arguments(), is_host = SyncedSession.is_host(),
		})
	return message


## Returns the arguments for a late joiner. The engine hides those that it has used itself.
func _arguments() -> PackedStringArray:
	var drivers := ["--audio-driver", AudioServer.get_driver_name(), "--rendering-method", RenderingServer.get_current_rendering_method()]
	return PackedStringArray(drivers + ["--"]) + OS.get_cmdline_user_args()


func _is_present(node: Variant) -> bool:
	return is_instance_valid(node) and node.is_inside_tree()


func _list(node: Node) -> void:
	_nodes.append_array(node.get_children().slice(0, maxi(NODES_MAX - _nodes.size(), 0)))
	_coverage.add(node)
	if (node is Camera3D or node is Camera2D) and node.is_current():
		_own_player.add(node)
		var above := node.get_parent()
		while above is not Viewport:
			_coverage.cover(above, Coverage.POSE)
			if above is CharacterBody3D or above is CharacterBody2D:
				_rigs.append(above.get_instance_id())
			if above is XROrigin3D or above.get_instance_id() in _rigs:
				_own_player.add(above)
			above = above.get_parent()


func _visit(node: Node, rows: Array[Dictionary]) -> void:
	var parent: Dictionary = _parents.get(node.get_parent().get_instance_id(), {})
	var is_synchronizer := _is_synchronizer(node)
	if parent.is_empty() or (is_synchronizer and node.get_child_count() == 0):
		return
	var synced := _coverage.synced_of(node)
	var level: String = _source.call(&"get_level_name", node)
	var scope := maxi(Scope.SHARED if level else parent.scope, _scope_of(node, synced))
	# The session may move a synced node, and knows best who should have a spawned one.
	var key := level if level else "#%d" % synced.get_synced_id() if synced else _key_below(parent, node)
	# Not inherited, because a whole level may be below the node that keeps a player's data.
	var own_scope := maxi(scope, Scope.PROBABLY_LOCAL) if _coverage.has_player_data(node) else scope
	var is_optional: bool = level or is_synchronizer or (synced and _source.call(&"is_spawned", synced))
	var row := {key = key, parent = "" if is_optional else parent.key, scope = own_scope}
	# A rigid body is shared only as a root. A level's SyncedNode would give all things one owner.
	var anchor: Variant = synced if synced or level or node is RigidBody3D or node is RigidBody2D else parent.anchor
	if scope != Scope.LOCAL:
		row.merge(_describe(node, anchor if _is_present(anchor) else null))
		row.state = {} if is_synchronizer else _values.read(node, row.covered)
		if row.script and not Values.is_known_addon(row.script):
			row.own_player = _own_player.find(node, _values.read_references(node))
	if parent.scope != Scope.LOCAL or synced or level:
		rows.append(row)
	_parents[node.get_instance_id()] = {key = key, scope = scope, anchor = null if level else anchor, unnamed = {}}


## Sockets and the game's own grabs have state that the game changes, like any other node.
func _is_synchronizer(node: Node) -> bool:
	var has_state := node is Node3D or node is Node2D or (node is SyncedGrab and node.owner != null)
	return node.get_class().begins_with("Synced") and not has_state


## A generated name differs between games, so such nodes are numbered.
func _key_below(parent: Dictionary, node: Node) -> String:
	if not node.name.begins_with("@"):
		return "%s/%s" % [parent.key, node.name]
	var kind := node.get_class() + node.scene_file_path
	var counts: Dictionary = parent.unnamed
	counts[kind] = counts.get(kind, 0) + 1
	return "%s/@%s@%d" % [parent.key, kind, counts[kind]]


func _scope_of(node: Node, synced: SyncedNode) -> Scope:
	var script: String = node.get_script().resource_path if node.get_script() else ""
	if LOCAL_CLASSES.any(node.is_class) or node.get_instance_id() in _rigs or script.begins_with(ADDON) or node is SyncedAvatar.Body:
		return Scope.LOCAL
	if synced:
		return Scope.LOCAL if synced.tracker or not synced.is_in_view() else Scope.SHARED
	var is_on_screen := node is Control and node.get_parent() is Node3D
	var is_of_addon := Values.is_known_addon(script) and node.get_child_count() == 0
	if is_of_addon and node.owner == null:
		return Scope.LOCAL
	return Scope.PROBABLY_LOCAL if is_on_screen or is_of_addon or PROBABLY_LOCAL_CLASSES.any(node.is_class) else Scope.SHARED


## [param anchor] is the [SyncedNode] that would sync the node's properties, if there is one.
func _describe(node: Node, anchor: SyncedNode) -> Dictionary:
	var fields := {
		path = str(node.get_path()).trim_prefix("/root/"), type = node.get_class(),
		covered = _coverage.properties_of(node), places = _places(node), is_authored = node.owner != null,
		script = node.get_script().resource_path if node.get_script() else "", variables = _values.variables_of(node.get_script()),
	}
	var root := anchor.get_root() if anchor != null else null
	if root != null:
		fields.anchor = {places = _places(anchor), target = str(root.get_path_to(node))}
		# SyncedXRTools adds no SyncedNode of its own if the scene has one.
		if anchor.owner == null and root.has_method(&"is_xr_class"):
			fields.anchor.merge({root_places = _places(root), live = anchor.live_properties, can_despawn = anchor.players_can_despawn})
	return fields


## Returns [code][scene file, path][/code] for each scene that has the node, from the innermost.
func _places(node: Node) -> Array:
	var places := []
	var scene := node
	while scene != null:
		if scene.scene_file_path:
			places.append([scene.scene_file_path, str(scene.get_path_to(node))])
		scene = scene.owner
	return places
