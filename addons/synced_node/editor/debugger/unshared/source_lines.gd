@tool
extends RefCounted
## Finds the lines of the project's scripts that are behind a finding, by their text.

const Finding := preload("finding.gd")
const LINES_MAX := 3
const FREE := r"^\s[^#]*free\(\)"
const CHANGE := r"\b(\[.*\])?\s*([-+*/]?=[^=]|\.(append|push_|pop_|erase|remove_at|clear))"

## Matches the first line of a function or a variable, with its annotations.
static var _member := RegEx.create_from_string(r"^(@\w+(\(.*?\))?\s+|static\s+)*(var\s|func\s+(?<function>[^\s(]+))")


## Returns dictionaries with the [code]file[/code], the [code]line[/code] from 1, and the enclosing
## [code]function[/code]. The node's own script comes first.
static func find(finding: Finding) -> Array[Dictionary]:
	var own: String = finding.node.get("script", "")
	var found: Array[Dictionary] = []
	if finding.kind == Finding.Kind.ONE_PLAYER:
		var text: String = finding.property if finding.property.is_valid_unicode_identifier() else finding.values.values()[0]
		_search_with_bases(own, RegEx.create_from_string(r"^\s+(?![\s#]).*?\Q%s\E" % text), found)
	elif finding.property.is_valid_unicode_identifier():
		_search_with_bases(own, RegEx.create_from_string(r"^(\s+|[^#]*[:;]\s*)(self\.)?" + finding.property + CHANGE), found)
		# Any node has the engine's properties, so only a line that names this one counts.
		var is_variable: bool = finding.property in finding.node.get("variables", []) or finding.kind == Finding.Kind.TWICE
		var receiver := "" if is_variable else r"\Q%s\E\W*" % finding.node.path.get_file()
		_search_project(RegEx.create_from_string(r"(?i)^\s[^#]*%s\.%s%s" % [receiver, finding.property, CHANGE]), found)
	elif finding.property.is_empty():
		if not finding.node.is_authored:
			_search_makers(finding.node, found)
		_search(own, RegEx.create_from_string(FREE), found)
		if found.is_empty() and finding.node.is_authored:
			_search_project(RegEx.create_from_string(FREE), found)
	return found.slice(0, LINES_MAX)


## Returns [code]true[/code] if the finding's variable is assigned only below a [code]var[/code] line.
static func are_setters(finding: Finding) -> bool:
	var lines := find(finding)
	return not lines.is_empty() and lines.all(func(at: Dictionary) -> bool: return at.function.is_empty())


static func describe(lines: Array[Dictionary]) -> String:
	return ", ".join(lines.map(func(at: Dictionary) -> String:
		var place := "%s:%d" % [at.file.get_file(), at.line]
		return "%s() in %s" % [at.function, place] if at.function else place))


## Prefers the scripts that name the node's scene. An exported [PackedScene] is not named in any.
static func _search_makers(node: Dictionary, found: Array[Dictionary]) -> void:
	var loads: Array[Dictionary] = []
	var making := RegEx.create_from_string(r"^\s[^#]*\b(instantiate\(|%s\.new\()" % node.type)
	if node.places:
		_search_project(RegEx.create_from_string(r"\Q%s\E" % node.places[0][0].get_file()), loads)
	for at in loads:
		_search(at.file, making, found)
	if found.is_empty():
		_search_project(making, found)
	if found.is_empty():
		_search_project(RegEx.create_from_string(r"^\s[^#]*\bduplicate\("), found)


static func _search_with_bases(file: String, pattern: RegEx, found: Array[Dictionary]) -> void:
	var script: Script = load(file) if ResourceLoader.exists(file, "Script") else null
	while script != null:
		_search(script.resource_path, pattern, found)
		script = script.get_base_script()


static func _search_project(pattern: RegEx, found: Array[Dictionary]) -> void:
	var folders := [EditorInterface.get_resource_filesystem().get_filesystem()]
	while folders and found.size() < LINES_MAX:
		var folder: EditorFileSystemDirectory = folders.pop_front()
		if not Finding.Survey.Values.is_known_addon(folder.get_path()):
			folders.append_array(range(folder.get_subdir_count()).map(folder.get_subdir))
			for index in folder.get_file_count():
				_search(folder.get_file_path(index), pattern, found)


static func _search(file: String, pattern: RegEx, found: Array[Dictionary]) -> void:
	if file.get_extension() != "gd" or not FileAccess.file_exists(file):
		return
	var function := ""
	var lines := FileAccess.get_file_as_string(file).split("\n")
	for index in lines.size():
		var member := _member.search(lines[index])
		if member:
			function = member.get_string("function")
		var is_listed := found.any(func(at: Dictionary) -> bool: return at.file == file and at.function == function)
		if not is_listed and pattern.search(lines[index]):
			found.append({file = file, line = index + 1, function = function})
