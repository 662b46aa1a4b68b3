class_name Arguments
extends RefCounted
## The command line arguments after [code]--[/code].

const HELP := """After `--`:
  --connect URL     join the session at this URL
  --host            host a session that other machines can join
  --port N          the port to host on
  --name NAME       the player's name
  --synthetic       move the head and hands with generated motion
  --bot SECONDS     play automatically, using --seed N. Once --players N have arrived, throw balls
                    at the tower, and write --report FILE.json when everything is at rest. With 0,
                    only watch and write the report
  --leaves          make the bot leave after throwing its last ball
  --record FILE     record the bot's view of the tower, for scenes/film"""
const DEFAULT_PORT := 4870

## Defaults to a project setting, because a headset has no command line.
var url: String = ProjectSettings.get_setting_with_override("demo/session_url")
var hosts := false
var port := DEFAULT_PORT
var player_name := ""
var is_synthetic := false
## How long the bot plays, or -1 for a human player.
var bot_seconds := -1.0
var bot_seed := 1
var report_file := ""
var recording_file := ""
var leaves := false
## The number of players who throw balls together. All must be present before a bot writes its
## report.
var players := 1
## The parsing error, or an empty string.
var problem := ""

var _words: PackedStringArray


static func from_command_line() -> Arguments:
	return Arguments.new(OS.get_cmdline_user_args())


func _init(words: PackedStringArray) -> void:
	_words = words.duplicate()
	_words.reverse()
	while not _words.is_empty() and problem.is_empty():
		_take_option(_pop())


func is_bot() -> bool:
	return bot_seconds >= 0.0


## Returns true if no session was specified. The game then joins or hosts one, and does so again
## whenever the session ends.
func leaves_place_open() -> bool:
	return url.is_empty() and not hosts and not is_bot()


func _take_option(option: String) -> void:
	match option:
		"--connect": url = _value(option)
		"--host": hosts = true
		"--port": port = _value(option).to_int()
		"--name": player_name = _value(option)
		"--synthetic": is_synthetic = true
		"--bot": bot_seconds = _value(option).to_float()
		"--seed": bot_seed = _value(option).to_int()
		"--report": report_file = _value(option)
		"--record": recording_file = _value(option)
		"--leaves": leaves = true
		"--players": players = _value(option).to_int()
		_: problem = "unknown option %s" % option


func _value(option: String) -> String:
	if _words.is_empty():
		problem = "%s needs a value" % option
		return ""
	return _pop()


func _pop() -> String:
	var word := _words[-1]
	_words.remove_at(_words.size() - 1)
	return word
