/* Moves the catapult. When a player pulls its lever, it winds up, throws its stone and resets. */
#include "synced_mod.h"

#define WINDING_SEC 1.0f
#define FLIGHT_SEC 1.4f
#define AWAY_SEC 2.0f
#define METERS_PER_SEC 7.0f
#define GRAVITY 9.8f

static const char CATAPULT[] = "Main/Yard/Catapult";

const char *on_propose(Mutation *mutation) {
	if (mutation->type == MUTATION_SET_PROPERTIES && mutation->node == get_node(CATAPULT))
		return "The catapult moves by itself.";
	return NULL;
}

void on_event(const Mutation *mutation) {
	Variant winding;
	if (mutation->type != MUTATION_CALL || mutation->node != get_node(CATAPULT))
		return;
	if (get_property(mutation->node, "winding", &winding) && winding.float_value == 0.0)
		set_property(mutation->node, "winding", variant_float(0.001));
}

void tick(uint64_t session_time_usec) {
	NodeID catapult = get_node(CATAPULT);
	Variant winding, released_at;
	if (!get_property(catapult, "winding", &winding) || winding.float_value == 0.0)
		return;
	if (winding.float_value < 1.0) {
		set_property(catapult, "winding", variant_float(winding.float_value + 0.1 / WINDING_SEC));
		set_property(catapult, "released_at", variant_int((int64_t)session_time_usec));
		return;
	}
	get_property(catapult, "released_at", &released_at);
	float seconds = (float)((int64_t)session_time_usec - released_at.int_value) / 1000000.0f;
	if (seconds > FLIGHT_SEC + AWAY_SEC) {
		set_property(catapult, "stone", variant_vector3(0, 0, 0));
		set_property(catapult, "winding", variant_float(0.0));
	} else if (seconds <= FLIGHT_SEC) {
		float up = (METERS_PER_SEC - GRAVITY / 2 * seconds) * seconds;
		set_property(catapult, "stone", variant_vector3(0, up, -METERS_PER_SEC * seconds));
	}
}
