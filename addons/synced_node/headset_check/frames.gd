extends RefCounted
## Measures the addon's time on the main thread in each frame.

const Report := preload("report.gd")

## The longest time of a frame since the monitor was last read, in seconds.
const MONITOR := &"synced_node/frame_time"
## The share of a frame that the addon may take, at the 99th percentile.
const BUDGET_SHARE_MAX := 0.1

var _costs_usec := PackedFloat64Array()
var _intervals_usec := PackedFloat64Array()
var _watched_at_usec := 0


## Discards the frames since the last call of [method watch].
func begin() -> void:
	Performance.get_custom_monitor(MONITOR)
	_watched_at_usec = Time.get_ticks_usec()


## Call this once per frame.
func watch() -> void:
	var now := Time.get_ticks_usec()
	_intervals_usec.append(now - _watched_at_usec)
	_watched_at_usec = now
	# It is 0 if the editor's debugger has read the monitor first.
	var seconds: float = Performance.get_custom_monitor(MONITOR)
	if seconds > 0.0:
		_costs_usec.append(seconds * 1e6)


## Returns the length of a frame. [param refresh_hz] is 0 if the runtime does not report it.
func get_budget_usec(refresh_hz: float) -> float:
	return 1e6 / refresh_hz if refresh_hz > 0.0 else Report.percentile(_intervals_usec, 0.5)


func judge(report: Report, budget: float) -> void:
	if _costs_usec.is_empty():
		report.add(Report.SKIP, "Frame cost", "needs a tracked controller or a microphone")
		return
	var cost := Report.percentile(_costs_usec, 0.99)
	var result := "%.2f ms of a frame's %.1f ms (p99)" % [cost / 1e3, budget / 1e3]
	if cost <= BUDGET_SHARE_MAX * budget:
		report.add(Report.PASS, "Frame cost", result)
	else:
		report.add(Report.WARN, "Frame cost", result, "The addon takes over a tenth of a frame. Close other programs, and turn off power saving.")
	report.add_section("Frames (one player, without avatars)")
	report.add_figure("Frames measured", str(_costs_usec.size()))
	report.add_figure("Addon on the main thread", Report.spread(_costs_usec))
	report.add_figure("Between frames", Report.spread(_intervals_usec))
	report.add_figure("Budget", "%.2f ms" % (budget / 1e3))
