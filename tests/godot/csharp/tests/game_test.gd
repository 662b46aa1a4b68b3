extends "printing_test.gd"

func _test() -> void:
	await open("res://game.tscn", false)
	if player == 1:
		scene.set_script(load("res://Game.cs"))
		scene._Ready()
		await until("the example hosts", SyncedSession.is_joined, 60.0)
		var failure: Array = await SyncedPortMapping.open().failed
		check("this engine has no UPnP", failure[0] == "unsupported")
	await meet()
	if player == 2:
		SyncedSession.connect_to_server("synced://127.0.0.1")
		await until("the guest has joined", SyncedSession.is_joined, 60.0)
	else:
		await printed("2 is here")
		check("the enum is converted", scene.get_node("SyncedAvatar").activation == SyncedVoice.ACTIVATION_PUSH_TO_TALK)
	await meet()
