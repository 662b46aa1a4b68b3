extends Node3D
## Setting the kind of weapon also refills its shots.

var shots := 0
var kind := 0:
	set(chosen):
		kind = chosen
		shots = 10
