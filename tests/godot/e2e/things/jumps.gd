extends Node3D
## An avatar that can wear an emulated headset, and a lantern to hold.

const PLACES := {
	&"head": Vector3(0.3, 1.6, 0.0),
	&"left_hand": Vector3(-0.2, 1.2, -0.4),
	&"right_hand": Vector3(0.3, 1.2, -0.4),
}

## How far the player has walked in the play area.
var walked := Vector3.ZERO

var _trackers: Array[XRPositionalTracker] = []

@onready var origin: XROrigin3D = $Origin


func _exit_tree() -> void:
	for tracker in _trackers:
		XRServer.remove_tracker(tracker)


func avatar() -> Node3D:
	return $SyncedAvatar.get_avatar(1)


func parts() -> Array:
	return [avatar().head, avatar().left_hand, avatar().right_hand, $Lantern]


func wear_headset() -> void:
	for its_name: StringName in PLACES:
		var tracker := XRControllerTracker.new()
		tracker.name = its_name
		XRServer.add_tracker(tracker)
		_trackers.append(tracker)
	track()


func track() -> void:
	for tracker in _trackers:
		var pose := Transform3D(Basis.IDENTITY, PLACES[tracker.name] + walked)
		tracker.set_pose(&"default", pose, Vector3.ZERO, Vector3.ZERO, XRPose.XR_TRACKING_CONFIDENCE_HIGH)


func lose_tracking() -> void:
	for tracker in _trackers:
		tracker.invalidate_pose(&"default")
