extends "res://play.gd"
## Plays the recipes while the host and the guest sleep in the middle of each.


## Every recipe has a picture, which shows it in use.
func picture(title: String) -> void:
	for sleeper: int in [1, 2]:
		await meet()
		if player == sleeper:
			await sleep(0.3)
		await meet()
		await all_see("all are back after " + title, func() -> bool:
			return SyncedSession.get_state() == SyncedSession.STATE_JOINED and not SyncedSession.is_away(sleeper))
