class_name Crates
extends Node3D
## Towers of crates, with a hand and a ball for each player to knock them over. Subclasses implement
## replication.

const CRATE := preload("res://things/crate.tscn")
const BALL := preload("res://things/ball.tscn")
const HAND := preload("res://things/hand.tscn")

const PLAYERS := 4
const TOWERS_A_SIDE := 5
const CRATES_A_TOWER := 8
## The distance between two towers.
const SPACING := 3.0
const SIDE := (TOWERS_A_SIDE - 1) * SPACING
## A height above all towers.
const HANDS_HEIGHT := CRATES_A_TOWER + 2.0

var crates: Array[RigidBody3D] = []
var balls: Array[RigidBody3D] = []
var hands: Array[AnimatableBody3D] = []


func _enter_tree() -> void:
	for tower in TOWERS_A_SIDE * TOWERS_A_SIDE:
		for storey in CRATES_A_TOWER:
			crates.append(_add(CRATE, crates.size(), foot_of(tower) + Vector3.UP * (storey + 0.5)))
	for player in PLAYERS:
		balls.append(_add(BALL, player, beside(player) + Vector3.UP * 0.5))
		hands.append(_add(HAND, player, beside(player) + Vector3.UP * HANDS_HEIGHT))


## Returns the position of a tower's base.
static func foot_of(tower: int) -> Vector3:
	return Vector3(tower % TOWERS_A_SIDE, 0.0, floori(tower / float(TOWERS_A_SIDE))) * SPACING


## Returns a different position on the ground next to the towers for each player.
static func beside(player: int) -> Vector3:
	var outwards := Vector3.RIGHT.rotated(Vector3.UP, TAU * player / PLAYERS)
	return Vector3(SIDE, 0.0, SIDE) / 2.0 + outwards * (SIDE / 2.0 + 8.0)


## Creates the node that replicates its parent's position and rotation.
func sharer() -> Node:
	return null


## Takes control of a hand. A player's number is also the index of their hand and ball.
func take_hand(_player: int) -> void:
	pass


## Moves a body to a position, and releases it there with a velocity.
func throw(_body: RigidBody3D, _from: Vector3, _velocity: Vector3) -> void:
	pass


## Drops crates side by side from a height, apart from the towers.
func drop(numbers: Array, height: float) -> void:
	for index in numbers.size():
		throw(crates[numbers[index]], Vector3(-8.0 - index % 3 * 2.0, height, floori(index / 3.0) * 2.0), Vector3.ZERO)


## Throws all crates into the air at once.
func burst() -> void:
	for crate in crates:
		throw(crate, crate.position, Vector3(randf_range(-1.0, 1.0), randf_range(4.0, 8.0), randf_range(-1.0, 1.0)))


## Returns the main-thread time spent on replication since the last call, in microseconds.
func sharing_usec() -> float:
	return 0.0


## Returns how far in the past a crate is meant to be shown, in microseconds.
func delay_usec(_crate: RigidBody3D) -> float:
	return 0.0


func are_at_rest() -> bool:
	return crates.all(func(crate: RigidBody3D) -> bool: return crate.sleeping or crate.freeze)


## Returns every crate's transform as twelve numbers. The last three are its position.
func transforms() -> Array:
	return crates.map(func(crate: RigidBody3D) -> Array:
		var basis := crate.basis
		return [basis.x, basis.y, basis.z, crate.position].reduce(
				func(numbers: Array, v: Vector3) -> Array: return numbers + [v.x, v.y, v.z], []))


func _add(scene: PackedScene, number: int, at: Vector3) -> Node3D:
	var body: Node3D = scene.instantiate()
	body.name += str(number)
	body.position = at
	body.add_child(sharer())
	add_child(body)
	return body
