class_name CardTable
extends Node3D
## Crazy Eights for two to four players: match the suit or the rank of the pile, or play an eight.
## The first player without cards wins.
##
## This script only shows the state and asks for moves. [code]mods/cards.c[/code] deals, checks each
## move, and writes the synced properties.

const NONE := -1
const PILE_MAX := 6

## The card on top of the pile.
var top := NONE
## The index of the seat whose turn it is, or [constant NONE] between rounds.
var turn := NONE
## The index of the seat that has won the last round.
var winner := NONE

var _shown_top := NONE
var _shown_turn := NONE

@onready var synced: SyncedNode = $SyncedNode
@onready var seats: Array[Seat] = [$Seat0, $Seat1, $Seat2, $Seat3]
@onready var deck: Pressable = $Deck
@onready var deck_top: Node3D = $Deck/Top
@onready var _pile: Node3D = $Pile
@onready var _status: Label3D = $Status


func _ready() -> void:
	deck.pressed.connect(func(_hand: Node3D) -> void: ask(&"deal" if turn == NONE else &"draw"))
	($Deck/Top/Back as MeshInstance3D).material_override = CardArt.material(Card.HIDDEN)


func _process(_delta: float) -> void:
	deck.hint = "Deal" if turn == NONE else "Draw"
	_status.text = _describe()
	if top != _shown_top and top != NONE:
		_add_to_pile(top, deck_top if _shown_turn == NONE else seats[_shown_turn].fan)
	if turn != _shown_turn:
		_announce_turn()
	_shown_top = top
	_shown_turn = turn


## Proposes a move. If the mod refuses it, [signal SyncedSession.mutation_rejected] has the reason.
func ask(move: StringName, arguments := []) -> void:
	if SyncedSession.is_joined():
		synced.call_synced(move, arguments)


func seat_in_turn() -> Seat:
	return seats[turn] if turn != NONE else null


# The moves. They are empty, because the mod carries them out.
@rpc("any_peer") func sit(_seat: int) -> void: pass
@rpc("any_peer") func stand_up() -> void: pass
@rpc("any_peer") func deal() -> void: pass
@rpc("any_peer") func draw() -> void: pass
@rpc("any_peer") func play(_card: int) -> void: pass


func _describe() -> String:
	if turn != NONE:
		return "Your turn" if seats[turn].synced.is_owner() else "%s's turn" % seats[turn].player_name()
	var players := seats.filter(func(seat: Seat) -> bool: return seat.synced.get_owner_id() != 0).size()
	if players < 2:
		return "Crazy Eights\nTwo to four players can join"
	return "%s\nPress the deck to deal" % ("%s wins!" % seats[winner].player_name() if winner != NONE else "Crazy Eights")


func _announce_turn() -> void:
	if turn == NONE and winner != NONE:
		Sounds.play(&"win", global_position)
		($Confetti as CPUParticles3D).restart()
	elif turn != NONE and seats[turn].synced.is_owner():
		Sounds.play(&"turn", global_position)


func _add_to_pile(number: int, from: Node3D) -> void:
	if _pile.get_child_count() >= PILE_MAX:
		_pile.get_child(0).free()
	# The angle follows from the number, so the pile looks the same for all players.
	Card.create(number, _pile, from.global_transform).place.basis = Basis(Vector3.BACK, sin(number * 7.0) * 0.6)
	for card: Card in _pile.get_children():
		card.place.origin.z = card.get_index() * 0.001
		card.collision_layer = 0
