extends "res://addons/synced_node/testing/player_test.gd"
## What the tests on the shooting range share. Player 1 is the first referee.

## The session times of the confirmed shots.
var hits: Array[int] = []
var failures := 0


func begin() -> void:
	await open("res://range.tscn")
	SyncedSession.contact_confirmed.connect(
		func(contact: Dictionary) -> void: hits.append(contact.time_usec)
	)


func arm(who: int) -> void:
	var gun: SyncedNode = scene.get_node("Gun/SyncedNode")
	gun.contact_failed.connect(func(_contact: Dictionary) -> void: failures += 1)
	await get_tree().create_timer(0.5).timeout
	if player == who:
		gun.request_ownership()
	await get_tree().create_timer(1.0).timeout
	await meet()


func shoot() -> void:
	scene.get_node("Gun/SyncedNode").shoot(scene.get_node("Gun/Muzzle"))
