extends SceneTree
## Hosts before the first frame, and quits once it has joined.


func _initialize() -> void:
	SyncedSession.host({port = 0})
	while not SyncedSession.is_joined():
		await process_frame
	print("joined as the host")
	quit()
