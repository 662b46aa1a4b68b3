class_name Arguments
extends RefCounted
## The command line arguments after [code]--[/code]. README.md lists them.


static func has(option: String) -> bool:
	return option in OS.get_cmdline_user_args()


## Returns the word that follows [param option].
static func value(option: String, default := "") -> String:
	var words := OS.get_cmdline_user_args()
	var index := words.find(option)
	return words[index + 1] if index >= 0 and index + 1 < words.size() else default
