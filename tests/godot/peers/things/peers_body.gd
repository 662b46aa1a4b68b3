class_name PeersBody
extends Node3D
## A moving body.

## The time of its last movement, in microseconds since 1970.
var stamp := 0
