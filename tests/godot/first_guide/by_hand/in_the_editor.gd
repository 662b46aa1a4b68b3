@tool
extends EditorPlugin
## Follows the first tutorial in the editor. Looks up the position of each control, and clicks it.

const Hand := preload("res://by_hand/hand.gd")
const TIMEOUT_MSEC := 30_000
## How long to wait for the editor to handle a click or a key.
const SETTLE_SEC := 0.5


func _enter_tree() -> void:
	if "--by-hand" in OS.get_cmdline_user_args():
		_follow.call_deferred()


func _follow() -> void:
	while EditorInterface.get_resource_filesystem().is_scanning() or EditorInterface.get_edited_scene_root() == null:
		await get_tree().process_frame
	await _enable_addon()
	await _add_synced_node()
	await _choose_property()
	await _set_ownership_transfer()
	await _attach_script()
	await _press("ctrl+s")
	await _enable_two_instances()
	print("the guide was followed")
	get_tree().quit()


func _enable_addon() -> void:
	await _press("ctrl+shift+p")
	await _type("Project Settings")
	await _press("Return")
	var tabs: TabBar = await _shown("TabBar", func(tabs: TabBar) -> bool: return _tab(tabs, "Plugins") >= 0)
	await _click(tabs, tabs.get_tab_rect(_tab(tabs, "Plugins")))
	var plugins: Tree = await _shown("Tree", func(tree: Tree) -> bool: return _item(tree, "SyncedNode") != null)
	await _click(plugins, plugins.get_item_area_rect(_item(plugins, "SyncedNode"), 0))
	await _press("Escape")


func _add_synced_node() -> void:
	await _select("Icon")
	await _press("ctrl+a")
	await _type("SyncedNode")
	await _press("Return")


func _choose_property() -> void:
	await _click_button(func(button: Button) -> bool: return button.text == "Add Property…")
	await _choose("Position")


func _set_ownership_transfer() -> void:
	var transfer: Control = EditorInterface.get_inspector().find_children("*", "EditorProperty", true, false).filter(
		func(property: EditorProperty) -> bool: return property.get_edited_property() == &"ownership_transfer")[0]
	var group := transfer.get_parent()
	while group.get_class() != "EditorInspectorSection":
		group = group.get_parent()
	await _click(group, Rect2(Vector2.ZERO, Vector2((group as Control).size.x, 20)))
	EditorInterface.get_inspector().ensure_control_visible(transfer)
	await _click_button(func(button: Button) -> bool: return transfer.is_ancestor_of(button) and button is OptionButton)
	await _choose("Always")


func _attach_script() -> void:
	await _select("Icon")
	await _click_button(func(button: Button) -> bool: return button.tooltip_text.begins_with("Attach a new"))
	await _press("Return")
	var code: CodeEdit = await _shown("CodeEdit", func(code: CodeEdit) -> bool: return "extends Sprite2D" in code.text)
	await _click(code, Rect2(Vector2.ZERO, code.size))
	await _press("ctrl+a")
	DisplayServer.clipboard_set(OS.get_environment("GUIDE_CODE"))
	await _press("ctrl+v")


func _enable_two_instances() -> void:
	var menus: MenuBar = await _shown("MenuBar", func(bar: MenuBar) -> bool: return bar.get_menu_title(2) == "Debug")
	await _click(menus, Rect2(0, 0, 20, menus.size.y))
	await _press("Right")
	await _press("Right")
	await _choose("Customize Run Instances...")
	await _click_button(func(button: Button) -> bool: return button.text == "Enable Multiple Instances")
	var number: SpinBox = await _shown("SpinBox", func(box: SpinBox) -> bool: return box.get_line_edit().text == "1")
	await _click(number, Rect2(Vector2.ZERO, number.get_line_edit().size))
	await _press("ctrl+a")
	await _type("2")
	await _press("Return")
	await _click_button(func(button: Button) -> bool: return button.text == "OK")
	if EditorInterface.get_editor_settings().get_project_metadata("debug_options", "run_instance_count", 1) != 2:
		_fail("the editor would not run two instances")


func _select(node: String) -> void:
	var scene: Tree = await _shown("Tree", func(tree: Tree) -> bool:
		return tree.get_parent().get_class() == "SceneTreeEditor" and _item(tree, node) != null)
	await _click(scene, scene.get_item_area_rect(_item(scene, node), 0))


func _click_button(is_wanted: Callable) -> void:
	var button: Button = await _shown("Button", is_wanted)
	await _click(button, Rect2(Vector2.ZERO, button.size))


## Moves down the open menu until the mouse is on the item.
func _choose(text: String) -> void:
	var menu: PopupMenu = await _found("PopupMenu", func(menu: PopupMenu) -> bool:
		return menu.visible and range(menu.item_count).any(func(item: int) -> bool: return menu.get_item_text(item) == text))
	for y in range(4, menu.size.y, 8):
		var at := Vector2(menu.position) + Vector2(40, y)
		Hand.move(at)
		await get_tree().create_timer(0.05).timeout
		await get_tree().process_frame  # On a slow machine, the mouse arrives a frame later.
		if menu.get_focused_item() >= 0 and menu.get_item_text(menu.get_focused_item()) == text:
			Hand.click(at)
			await _settle()
			return
	_fail("the menu has no \"%s\"" % text)


func _tab(tabs: TabBar, title: String) -> int:
	return range(tabs.tab_count).find_custom(func(tab: int) -> bool: return tabs.get_tab_title(tab) == title)


func _item(tree: Tree, text: String) -> TreeItem:
	var item := tree.get_root()
	while item != null and not range(tree.columns).any(func(column: int) -> bool: return item.get_text(column) == text):
		item = item.get_next_in_tree()
	return item


func _shown(type: String, is_wanted: Callable) -> Control:
	return await _found(type, func(control: Control) -> bool: return control.is_visible_in_tree() and is_wanted.call(control))


## Waits for a node of this class that matches [param is_wanted], and returns it.
func _found(type: String, is_wanted: Callable) -> Node:
	var deadline := Time.get_ticks_msec() + TIMEOUT_MSEC
	while Time.get_ticks_msec() < deadline:
		for node in get_tree().root.find_children("*", type, true, false):
			if is_wanted.call(node):
				return node
		await get_tree().process_frame
	_fail("there is no such %s" % type)
	return null


func _fail(text: String) -> void:
	printerr("FAIL %s" % text)
	print_stack()
	get_tree().quit(1)


## Clicks once the control has stopped moving, because the editor's layout takes several frames.
func _click(control: Control, area: Rect2) -> void:
	var seen := Vector2.INF
	while seen != control.get_screen_position():
		seen = control.get_screen_position()
		await get_tree().create_timer(0.2).timeout
	Hand.click(control.get_screen_position() + area.get_center())
	await _settle()


func _press(keys: String) -> void:
	Hand.press(keys)
	await _settle()


func _type(text: String) -> void:
	Hand.type(text)
	await _settle()


func _settle() -> void:
	await get_tree().create_timer(SETTLE_SEC).timeout
