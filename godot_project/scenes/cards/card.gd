class_name Card
extends Pressable
## Shows one card, and glides to its [member place]. Cards are local: only their numbers are synced.

const SCENE := "res://scenes/cards/card.tscn"
## A card whose face this game does not know.
const HIDDEN := -1
const RANKS := 13
const EIGHT := 7
const GLIDE_PER_SEC := 10.0
const LIFT_METERS := 0.025

## suit * 13 + rank, or [constant HIDDEN].
var number := HIDDEN
## Where the card belongs, relative to its parent.
var place := Transform3D.IDENTITY
var is_playable := false

@onready var _paper: Node3D = $Paper


static func suit_of(card: int) -> int:
	return floori(float(card) / RANKS)


static func rank_of(card: int) -> int:
	return card % RANKS


## Only for highlighting. The rule itself is enforced by [code]mods/cards.c[/code].
static func matches(card: int, top: int) -> bool:
	return suit_of(card) == suit_of(top) or rank_of(card) in [rank_of(top), EIGHT]


## Adds a card to [param parent], at the global pose [param from].
static func create(card: int, parent: Node3D, from: Transform3D) -> Card:
	var created: Card = load(SCENE).instantiate()
	created.number = card
	parent.add_child(created)
	created.global_transform = from
	Sounds.play(&"card", from.origin, 0.6)
	return created


func _ready() -> void:
	($Paper/Face as MeshInstance3D).material_override = CardArt.material(number)
	($Paper/Back as MeshInstance3D).material_override = CardArt.material(HIDDEN)


func _process(delta: float) -> void:
	var weight := 1.0 - exp(-GLIDE_PER_SEC * delta)
	transform = transform.interpolate_with(place, weight)
	var lift := LIFT_METERS * (1.8 if is_pointed_at() else 1.0) if is_playable else 0.0
	_paper.position.y = lerpf(_paper.position.y, lift, weight)
