@tool
extends PopupMenu
## A menu for choosing a property of a node or of one of its descendants. It lists the most commonly
## synced properties, and opens the editor's own dialogs for the rest. Those dialogs offer neither
## [code]transform[/code] nor variables without [code]@export[/code].

signal property_found(path: String)
signal node_refused(reason: String)

enum { LISTED, OTHER_PROPERTY, OTHER_NODE }

const PropertyCheck := preload("property_check.gd")
const SPATIAL_PROPERTIES: Dictionary[String, String] = {
	"Position and rotation (transform)": "transform",
	"Position": "position",
	"Scale": "scale",
}

var _root: Node
var _node: Node


func _init() -> void:
	index_pressed.connect(_on_index_pressed)


## Opens below a control.
func start(root: Node, control: Control) -> void:
	_root = root
	position = Vector2i(control.get_screen_position() + Vector2(0, control.size.y))
	_ask_for_property(root)


func _ask_for_property(node: Node) -> void:
	_node = node
	clear()
	if node is Node2D or node is Node3D:
		for text in SPATIAL_PROPERTIES:
			add_item(text, LISTED)
			set_item_metadata(-1, SPATIAL_PROPERTIES[text])
		add_separator()
	var variables := PropertyCheck.unexported_variables(node)
	for variable in variables:
		add_item(variable, LISTED)
		set_item_metadata(-1, variable)
	if not variables.is_empty():
		add_separator()
	add_item("Other property…", OTHER_PROPERTY)
	if node == _root and node.get_child_count() > 1:  # Not only the SyncedNode.
		add_item("From another node…", OTHER_NODE)
	if item_count == 1:
		_open_property_dialog()
	else:
		reset_size()
		popup()


func _open_property_dialog() -> void:
	EditorInterface.popup_property_selector(_node, _on_property_selected, PropertyCheck.SYNCABLE_TYPES)


func _on_index_pressed(index: int) -> void:
	match get_item_id(index):
		LISTED: _on_property_selected(NodePath(get_item_metadata(index) as String))
		OTHER_PROPERTY: _open_property_dialog()
		OTHER_NODE: EditorInterface.popup_node_selector(_on_node_selected, [], _root)


func _on_node_selected(path: NodePath) -> void:
	if path.is_empty() or not is_instance_valid(_root):
		return
	var node := EditorInterface.get_edited_scene_root().get_node_or_null(path)
	if node == _root or _root.is_ancestor_of(node):
		_ask_for_property(node)
	else:
		node_refused.emit("Choose %s or a node below it." % _root.name)


func _on_property_selected(property: NodePath) -> void:
	if property.is_empty() or not is_instance_valid(_root) or not is_instance_valid(_node):
		return
	property_found.emit(PropertyCheck.path_to(_root, _node, str(property).trim_prefix(":")))
