extends SceneTree
## Compiles the scripts that follow "--" on the command line, with typing warnings as errors.

const WARNINGS: Array[String] = [
	"untyped_declaration",
	"unsafe_call_argument",
	"unsafe_cast",
	"unsafe_method_access",
	"unsafe_property_access",
	"unsafe_void_return",
]
const LEVEL_ERROR := 2


func _initialize() -> void:
	# Loading compiles a script's dependencies too, so it comes first: they may be unchecked files.
	var scripts: Array[GDScript] = []
	for path in OS.get_cmdline_user_args():
		scripts.append(load(path))

	# The default rules exclude the folder of addons.
	ProjectSettings.set_setting("debug/gdscript/warnings/directory_rules", {})
	for warning in WARNINGS:
		ProjectSettings.set_setting("debug/gdscript/warnings/" + warning, LEVEL_ERROR)
	# The parser reads its settings only on this signal.
	ProjectSettings.settings_changed.emit()

	var code := 0
	for script in scripts:
		if script == null or script.reload(true) != OK:
			code = 1
	quit(code)
