extends MeshInstance3D
## A part of a level with three variables, such as a door or a switch.

var count := 0
var is_open := false
var label := "closed"
## The number of calls that have arrived. It is not replicated.
var pings := 0


@rpc("authority")
func ping() -> void:
	pings += 1
