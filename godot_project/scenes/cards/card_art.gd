class_name CardArt
extends RefCounted
## Draws the cards as SVG images of 250 × 350 units, so that the game needs no image files.

const INKS: Array[String] = ["#1d2440", "#c8283c", "#1d2440", "#c8283c"]
const GOLD := "#dba544"
## Spades, hearts, clubs and diamonds, 100 units high around the origin.
const SUITS: Array[String] = [
	"M0-50C14-26 46-12 46 12C46 34 18 40 5 22Q7 42 18 50H-18Q-7 42-5 22C-18 40-46 34-46 12C-46-12-14-26 0-50Z",
	"M0 48C-14 24-48 6-48-20C-48-50-10-56 0-24C10-56 48-50 48-20C48 6 14 24 0 48Z",
	"M-13-6A24 24 0 1 1 13-6A24 24 0 1 1 4 22Q6 42 18 50H-18Q-6 42-4 22A24 24 0 1 1-13-6Z",
	"M0-52Q18-22 40 0Q18 22 0 52Q-18 22-40 0Q-18-22 0-52Z",
]
## The ranks from ace to king as strokes, 40 units high around the origin.
const RANKS: Array[String] = [
	"M-14 20L0-20L14 20M-9 8H9",
	"M-11-10C-10-24 12-23 11-8C10 2-8 8-12 20H12",
	"M-10-20H10L-2-4C16-4 16 20-1 20Q-9 20-12 14",
	"M7 20V-20L-13 9H14",
	"M10-20H-8L-10-2C16-12 18 20-1 20Q-9 20-12 14",
	"M6-20Q-10-12-12 8A12 12 0 0 0 12 8A12 12 0 0 0-12 8",
	"M-12-20H12L-4 20",
	"M0-2A9 9 0 0 1 0-20A9 9 0 0 1 0-2A11.5 11 0 0 0 0 20A11.5 11 0 0 0 0-2",
	"M-6 20Q10 12 12-8A12 12 0 0 0-12-8A12 12 0 0 0 12-8",
	"M-18-15L-12-20V20M8-20C-4-20-4 20 8 20C20 20 20-20 8-20",
	"M8-20V9C8 24-11 23-11 10",
	"M0-20C-18-20-18 20 0 20C18 20 18-20 0-20M3 9L14 23",
	"M-10-20V20M11-20L-10 5M-2-3L12 20",
]
## The pips from two to ten. Each is drawn twice, opposite the center, unless it is the center.
const PIPS: Array[Array] = [
	[Vector2(0, -96)],
	[Vector2(0, -96), Vector2.ZERO],
	[Vector2(-36, -96), Vector2(36, -96)],
	[Vector2(-36, -96), Vector2(36, -96), Vector2.ZERO],
	[Vector2(-36, -96), Vector2(36, -96), Vector2(-36, 0)],
	[Vector2(-36, -96), Vector2(36, -96), Vector2(-36, 0), Vector2.ZERO],
	[Vector2(-36, -96), Vector2(36, -96), Vector2(-36, 0), Vector2(0, -48)],
	[Vector2(-36, -102), Vector2(36, -102), Vector2(-36, -34), Vector2(36, -34), Vector2.ZERO],
	[Vector2(-36, -102), Vector2(36, -102), Vector2(-36, -34), Vector2(36, -34), Vector2(0, -68)],
]
## The hats of the jack, the queen and the king.
const HATS: Array[String] = [
	"M-28-78Q-34-108 0-108Q16-108 22-100Q30-124 46-122Q44-100 28-94V-78Z",
	"M-24-78L-34-106L-17-96Q-6-100 0-120Q6-100 17-96L34-106L24-78Z",
	"M-26-78L-32-118L-15-100L0-122L15-100L32-118L26-78Z",
]

static var _materials: Dictionary[int, Material] = {}


## Returns the face of a card, or the back for [constant Card.HIDDEN].
static func material(card: int) -> Material:
	if card not in _materials:
		var image := Image.new()
		image.load_svg_from_string("<svg xmlns='http://www.w3.org/2000/svg' width='250' height='350' viewBox='-125 -175 250 350'>"
				+ _panel(124, 174, "#fbf6ea") + (_back() if card == Card.HIDDEN else _face(card)) + "</svg>", 1.5)
		image.fix_alpha_edges()
		image.generate_mipmaps()
		var paper := StandardMaterial3D.new()
		paper.albedo_texture = ImageTexture.create_from_image(image)
		paper.texture_filter = BaseMaterial3D.TEXTURE_FILTER_LINEAR_WITH_MIPMAPS_ANISOTROPIC
		paper.transparency = BaseMaterial3D.TRANSPARENCY_ALPHA_SCISSOR
		# Readable in any light.
		paper.shading_mode = BaseMaterial3D.SHADING_MODE_UNSHADED
		_materials[card] = paper
	return _materials[card]


## Draws the upper half, and repeats it upside down.
static func _face(card: int) -> String:
	var suit := Card.suit_of(card)
	var rank := Card.rank_of(card)
	var center := ""
	var half := "<path transform='translate(-94 -136)' d='%s' fill='none' stroke='%s' stroke-width='7' stroke-linecap='round' stroke-linejoin='round'/>" % [RANKS[rank], INKS[suit]]
	half += _shape(SUITS[suit], INKS[suit], Vector2(-94, -88), 0.36)
	if rank == 0:
		center = "<circle r='76' fill='none' stroke='%s' stroke-width='3'/>" % GOLD + _shape(SUITS[suit], INKS[suit])
	elif rank <= PIPS.size():
		for at: Vector2 in PIPS[rank - 1]:
			if at == Vector2.ZERO:
				center = _shape(SUITS[suit], INKS[suit], at, 0.44)
			else:
				half += _shape(SUITS[suit], INKS[suit], at, 0.44)
	else:
		center = _panel(66, 134, "#f1e2bd")
		half += _shape("M-60 1Q-56-38 0-40Q56-38 60 1Z", INKS[suit]) + _shape(SUITS[suit], GOLD, Vector2(-32, -12), 0.2)
		half += _shape("M-25-80Q-40-40-24-30H24Q40-40 25-80Z", "#6b4226") + _shape("M-21-80V-54A21 24 0 0 0 21-54V-80Z", "#f7cfa6")
		half += _shape("M-12-60a3 3 0 1 0 0-.1M6-60a3 3 0 1 0 0-.1M-8-47Q0-37 8-47Z", INKS[0]) + _shape(HATS[rank - 10], GOLD)
	return "%s%s<g transform='rotate(180)'>%s</g>" % [center, half, half]


static func _back() -> String:
	var art := _panel(112, 162, "#27346b")
	for row in range(-4, 5):
		for column in range(-3, 4):
			art += _shape(SUITS[3], "#41549e", Vector2(column * 29, row * 34), 0.3)
	return art + "<circle r='54' fill='#27346b' stroke='%s' stroke-width='5'/>" % GOLD \
			+ "<path transform='scale(1.6)' d='%s' fill='none' stroke='%s' stroke-width='5'/>" % [RANKS[Card.EIGHT], GOLD]


static func _panel(x: int, y: int, color: String) -> String:
	return "<rect x='%d' y='%d' width='%d' height='%d' rx='16' fill='%s' stroke='#b9ab8c' stroke-width='2'/>" % [-x, -y, 2 * x, 2 * y, color]


static func _shape(path: String, color: String, at := Vector2.ZERO, size := 1.0) -> String:
	return "<path transform='translate(%f %f) scale(%f)' d='%s' fill='%s'/>" % [at.x, at.y, size, path, color]
