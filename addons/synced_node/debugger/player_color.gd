extends RefCounted
## The color of a player, in the debugger's tab and in the game's overlay.

## Steps by the golden ratio keep the hues of consecutive ids far apart.
const HUE_STEP := 0.618034


## The id 0 stands for nobody, and is gray.
static func of(player_id: int) -> Color:
	return Color.GRAY if player_id == 0 else Color.from_hsv(fposmod(player_id * HUE_STEP - 0.05, 1.0), 0.7, 0.95)
