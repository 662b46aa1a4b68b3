class_name Seat
extends Node3D
## A place at the card table, owned by the player who sits there.
##
## The SyncedNode lists [member cards] in its Owner Only Properties, so the server sends them to no
## other player. The others receive only [member count], and show that many backs.

const FAN_RADIUS := 0.1
const FAN_STEP_RADIANS := 0.28
const FAN_RADIANS_MAX := 2.2

var cards := PackedInt32Array()
var count := 0

var _shown := PackedInt32Array()

@onready var synced: SyncedNode = $SyncedNode
@onready var button: PushButton = $Button
@onready var fan: Fan = $Fan
@onready var _table: CardTable = get_parent()


func _ready() -> void:
	button.pressed.connect(_on_button_pressed.unbind(1))


func _process(_delta: float) -> void:
	button.hint = "Leave" if synced.is_owner() else "Join" if synced.get_owner_id() == 0 else "Taken"
	$TurnLight.visible = _table.seat_in_turn() == self
	var hand := cards.duplicate()
	if hand.is_empty():
		hand.resize(clampi(count, 0, Card.RANKS))
		hand.fill(Card.HIDDEN)
	if hand != _shown:
		_lay_out(hand)
	for card: Card in fan.get_children():
		card.is_playable = synced.is_owner() and _table.seat_in_turn() == self and Card.matches(card.number, _table.top)
		card.hint = "Play" if card.is_playable else ""


func player_name() -> String:
	return SyncedSession.get_players().get(synced.get_owner_id(), "Nobody")


func _on_button_pressed() -> void:
	if synced.is_owner():
		_table.ask(&"stand_up")
	else:
		_table.ask(&"sit", [_table.seats.find(self)])


## Keeps the cards that are still in the hand, and takes new ones from the deck.
func _lay_out(hand: PackedInt32Array) -> void:
	_shown = hand
	var old := fan.get_children()
	for i in hand.size():
		var kept := old.find_custom(func(shown: Card) -> bool: return shown.number == hand[i])
		var card: Card = old.pop_at(kept) if kept >= 0 else _take(hand[i])
		var tilt := Basis(Vector3.BACK, ((hand.size() - 1) / 2.0 - i) * minf(FAN_STEP_RADIANS, FAN_RADIANS_MAX / hand.size()))
		card.place = Transform3D(tilt, (tilt.y - Vector3.UP) * FAN_RADIUS + Vector3.BACK * i * 0.003)
	for card in old:
		card.free()


func _take(number: int) -> Card:
	var card := Card.create(number, fan, _table.deck_top.global_transform)
	card.pressed.connect(func(_hand: Node3D) -> void: _table.ask(&"play", [number]))
	return card
