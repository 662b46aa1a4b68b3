class_name CrowdMember
extends Node
## A load test player's node. Each operation has 1 KB, and starts with its timestamp and number.

const NUMBER_AT := 8

var confirmed := PackedByteArray()
## The parts of a live operation. The last part arrives after the others, unless they were lost.
var live_1 := PackedByteArray()
var live_2 := PackedByteArray()
var live_3 := PackedByteArray()

## The numbers of the latest operations that were read.
var confirmed_seen := 0
var live_seen := 0

@onready var synced: SyncedNode = $SyncedNode


## Returns the operation's Unix time in microseconds.
static func made_usec(operation: PackedByteArray) -> int:
	return operation.decode_s64(0)


## Returns 0 if the value is not an operation, such as a node's initial value.
static func number(operation: PackedByteArray) -> int:
	return operation.decode_s64(NUMBER_AT) if operation.size() > NUMBER_AT + 7 else 0


static func operation(bytes: int, usec: int, its_number: int) -> PackedByteArray:
	var made := PackedByteArray()
	made.resize(bytes)
	# Padding that stays the same would not be sent.
	made.fill(its_number % 256)
	made.encode_s64(0, usec)
	made.encode_s64(NUMBER_AT, its_number)
	return made
