extends RefCounted
## The verdicts and figures of the headset check, as plain text.
##
## Users publish the report, so it has no paths, no addresses and no names of audio devices, which
## often contain their owner's name.

const PASS := "PASS"
const WARN := "WARN"
const FAIL := "FAIL"
const SKIP := "SKIP"

var _verdicts := PackedStringArray()
var _details := PackedStringArray()


## Returns the value that this share of the values does not exceed, or 0 if there are none.
static func percentile(values: PackedFloat64Array, share: float) -> float:
	if values.is_empty():
		return 0.0
	var sorted := values.duplicate()
	sorted.sort()
	return sorted[maxi(ceili(share * sorted.size()) - 1, 0)]


## Formats times that are in microseconds.
static func spread(values: PackedFloat64Array) -> String:
	return summary({p50_us = percentile(values, 0.5), p99_us = percentile(values, 0.99), max_us = percentile(values, 1.0)})


## Formats a summary of times from the session's statistics.
static func summary(times: Dictionary) -> String:
	return "median %.2f ms, p99 %.2f ms, max %.2f ms" % [times.p50_us / 1e3, times.p99_us / 1e3, times.max_us / 1e3]


func add(verdict: String, subject: String, result: String, advice := "") -> void:
	_verdicts.append("%s  %s: %s" % [verdict, subject, result])
	if advice:
		_verdicts.append("      " + advice)


func add_section(title: String) -> void:
	_details.append("\n" + title)


func add_figure(label: String, value: String) -> void:
	_details.append("  %-26s%s" % [label + ":", value])


func describe_system(openxr: XRInterface) -> void:
	var build := "editor" if OS.has_feature("editor") else "debug export" if OS.is_debug_build() else "release export"
	add_section("System")
	add_figure("SyncedNode", SyncedSession.debug.get_stats().version)
	add_figure("Godot", "%s, %s" % [Engine.get_version_info().string, build])
	add_figure("Operating system", "%s %s, %s" % [OS.get_distribution_name(), OS.get_version(), Engine.get_architecture_name()])
	add_figure("Device", OS.get_model_name())
	add_figure("Processor", ("%s (%d threads)" % [OS.get_processor_name(), OS.get_processor_count()]).strip_edges())
	add_figure("Graphics", "%s, %s, %s" % [RenderingServer.get_video_adapter_name(),
			RenderingServer.get_current_rendering_driver_name(), RenderingServer.get_current_rendering_method()])
	if openxr == null or not openxr.is_initialized():
		add_figure("OpenXR runtime", "none")
		return
	var info := openxr.get_system_info()
	var refresh_hz: float = openxr.get(&"display_refresh_rate")
	add_figure("OpenXR runtime", "%s %s" % [info.get("XRRuntimeName", "unknown"), info.get("XRRuntimeVersion", "")])
	add_figure("Headset", info.get("OpenXRSystemName", "unknown"))
	add_figure("Refresh rate", "%.0f Hz" % refresh_hz if refresh_hz > 0.0 else "not reported by the runtime")
	for hand: StringName in [&"left_hand", &"right_hand"]:
		var tracker := XRServer.get_tracker(hand) as XRPositionalTracker
		add_figure("Profile of %s" % hand, tracker.profile if tracker != null else "none")


func get_verdicts() -> String:
	return "\n".join(_verdicts)


func get_text() -> String:
	return "SyncedNode headset check\n\n%s\n%s\n" % [get_verdicts(), "\n".join(_details)]
