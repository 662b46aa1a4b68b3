extends RefCounted
## Measures how often the head and the hands are sampled, and how old the samples become on this
## device. What the network and the receiver add needs a second game, and is not measured.

const Report := preload("report.gd")

const HANDS: Array[String] = ["left_hand", "right_hand"]
const POSES: Array[StringName] = [&"grip", &"default"]
const RATE_SETTING := "synced_node/openxr/capture_rate_hz"
const RATE_SHARE_MIN := 0.9
## The limit for the 99th percentile. Without other players, samples are sent every 10 ms.
const SENT_AGE_USEC_MAX := 20_000
## A hand that stays within a box with this diagonal has not been moved, in meters.
const MOVEMENT_MIN := 0.05
## Includes a sample whose time is slightly ahead of the session's clock.
const AHEAD_USEC := 1_000_000

var _synced: Dictionary[String, SyncedNode] = {}
var _newest_usec: Dictionary[String, int] = {}
var _bounds: Dictionary[String, AABB] = {}
## The age of each hand's newest sample in each frame. Scripts get the samples up to the end of the
## previous frame.
var _ages_usec := PackedFloat64Array()
var _before: Dictionary
var _began_at_usec := 0


func _init(origin: XROrigin3D) -> void:
	for synced: SyncedNode in origin.find_children("*", "SyncedNode"):
		_synced[synced.tracker] = synced


## Returns the number of hands that Godot has a pose for.
static func count_tracked() -> int:
	return HANDS.filter(_is_tracked).size()


## Reports what the addon has had to correct since the game started.
static func judge_fallbacks(report: Report) -> void:
	var capture: Dictionary = SyncedSession.debug.get_stats().capture
	var has_wrong_velocities: bool = capture.trackers.values().any(
			func(tracker: Dictionary) -> bool: return 2 * tracker.wrong_velocities > tracker.samples)
	var advice := "Hands work despite this fault of the runtime. Please send this report to the addon's authors."
	if capture.fallbacks > 0:
		report.add(Report.WARN, "Fallbacks", "%d to Godot's tracker, because %s" % [capture.fallbacks, capture.fallback_reason], advice)
	elif has_wrong_velocities:
		report.add(Report.WARN, "Fallbacks", "velocities are estimated, because the runtime's contradict its poses", advice)
	else:
		report.add(Report.PASS, "Fallbacks", "none")


## Starts the sampling.
func take() -> void:
	for synced: SyncedNode in _synced.values():
		synced.request_ownership()


func is_sampled() -> bool:
	return HANDS.any(func(hand: String) -> bool: return _get_new_samples(hand).size() > 0)


func begin() -> void:
	_before = SyncedSession.debug.get_stats().capture
	_began_at_usec = Time.get_ticks_usec()


## Call this once per frame.
func watch() -> void:
	for hand in HANDS:
		var samples := _get_new_samples(hand)
		# A hand that is out of view has no age. The report counts those losses.
		if samples.size() == 0:
			continue
		_newest_usec[hand] = samples.times_usec[-1]
		_ages_usec.append(maxi(SyncedSession.get_session_time_usec() - _newest_usec[hand], 0))
		var position := samples.positions[-1]
		_bounds[hand] = _bounds[hand].expand(position) if hand in _bounds else AABB(position, Vector3.ZERO)


func judge(report: Report) -> void:
	var stats := SyncedSession.debug.get_stats()
	_judge_rate(report, stats.capture, (Time.get_ticks_usec() - _began_at_usec) / 1e6)
	_judge_age(report, stats.get("client", {}).get("capture", {}))


func _judge_rate(report: Report, capture: Dictionary, seconds: float) -> void:
	var wanted_hz: float = ProjectSettings.get_setting_with_override(RATE_SETTING)
	var has_thread: bool = capture.source == "openxr"
	report.add_section("Capture (%.1f s)" % seconds)
	report.add_figure("Source", capture.source)
	if has_thread:
		report.add_figure("Ticks", "%d met, %d skipped, %d failed runtime calls" % [
				_growth(_before, capture, "ticks"), _growth(_before, capture, "skipped"), _growth(_before, capture, "failures")])
		report.add_figure("Between ticks", Report.summary(capture.interval_since_start))
		# Windows does not report this time to the addon.
		if capture.processor_usec > 0:
			report.add_figure("Thread's CPU time", "%.1f%% of a core" % (_growth(_before, capture, "processor_usec") / seconds / 1e4))
	var slowest_hz := INF
	var earlier: Dictionary = _before.trackers
	var later: Dictionary = capture.trackers
	for tracker in _synced:
		var before: Dictionary = earlier.get(tracker, {})
		var after: Dictionary = later.get(tracker, {})
		var samples := _growth(before, after, "samples")
		if tracker in HANDS:
			slowest_hz = minf(slowest_hz, samples / seconds)
		if not after.is_empty():
			report.add_figure(tracker, "%.0f Hz, new poses at %.0f Hz, tracking lost %d times" % [
					samples / seconds, (samples - _growth(before, after, "repeats")) / seconds, _growth(before, after, "losses")])
	var result := "%.0f Hz, %d ticks skipped" % [slowest_hz, _growth(_before, capture, "skipped")]
	if _ages_usec.is_empty():
		report.add(Report.FAIL, "Capture rate", "no hand was sampled", "Keep the controllers in view. If you did, see the log for a warning.")
	elif wanted_hz <= 0.0:
		report.add(Report.PASS, "Capture rate", "once per frame, as the project's setting demands")
	elif not _bounds.keys().all(func(hand: String) -> bool: return later.get(hand, {}).get("is_on_openxr_thread", false)):
		report.add(Report.WARN, "Capture rate", "once per frame",
				"Hands work, but are sampled less often. Use controllers instead of bare hands. If you did, see Fallbacks.")
	elif not HANDS.all(_has_moved):
		report.add(Report.WARN, "Capture rate", result, "A hand did not move. Run the check again, and move both hands during step 1.")
	elif slowest_hz < RATE_SHARE_MIN * wanted_hz:
		report.add(Report.WARN, "Capture rate", result,
				"It should be near %d Hz. Keep the controllers in view, close other programs, and turn off power saving." % wanted_hz)
	else:
		report.add(Report.PASS, "Capture rate", result)


func _judge_age(report: Report, sent: Dictionary) -> void:
	if _ages_usec.is_empty() or sent.get("count", 0) == 0:
		report.add(Report.FAIL, "Age of hands", "no sample was sent")
		return
	var result := "%.1f ms when sent (p99 %.1f ms)" % [sent.p50_us / 1e3, sent.p99_us / 1e3]
	if sent.p99_us <= SENT_AGE_USEC_MAX:
		report.add(Report.PASS, "Age of hands", result)
	else:
		report.add(Report.WARN, "Age of hands", result, "Samples wait too long on this device. Close other programs, and turn off power saving.")
	report.add_section("Age of hands (without the runtime's tracking, the network and the receiver)")
	report.add_figure("Newest that scripts see", Report.spread(_ages_usec))
	report.add_figure("Samples when sent", Report.summary(sent))


func _get_new_samples(hand: String) -> SyncedTrajectory:
	var now := SyncedSession.get_session_time_usec()
	return _synced[hand].get_trajectory(_newest_usec.get(hand, 0) + 1, now + AHEAD_USEC)


func _has_moved(hand: String) -> bool:
	return hand in _bounds and _bounds[hand].size.length() >= MOVEMENT_MIN


static func _is_tracked(hand: String) -> bool:
	var tracker := XRServer.get_tracker(hand) as XRPositionalTracker
	return tracker != null and POSES.any(
			func(pose: StringName) -> bool: return tracker.has_pose(pose) and tracker.get_pose(pose).has_tracking_data)


## A counter restarts with its thread, and is missing without one.
static func _growth(before: Dictionary, after: Dictionary, counter: String) -> int:
	return maxi(after.get(counter, 0) - before.get(counter, 0), 0)
