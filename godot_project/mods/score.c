/* Counts the tower's fallen crates. No player can write the score, not even the host. */
#include "synced_mod.h"

#define CRATES 100
#define CRATES_A_STOREY 10
#define CRATE_METERS 0.25f

static const char BOARD[] = "Main/World/ScoreBoard";

const char *on_propose(Mutation *mutation) {
	if (mutation->type == MUTATION_SET_PROPERTIES && mutation->node == get_node(BOARD))
		return "Only the tower decides the score.";
	return NULL;
}

static NodeID crate(int number) {
	char path[] = "Main/World/Tower/Crate000";
	char *end = path + sizeof path - 4;
	if (number >= 100)
		*end++ = '0' + number / 100;
	if (number >= 10)
		*end++ = '0' + number / 10 % 10;
	*end++ = '0' + number % 10;
	*end = 0;
	return get_node(path);
}

void tick(uint64_t session_time_usec) {
	int64_t fallen = 0;
	Variant value;
	(void)session_time_usec;
	for (int i = 0; i < CRATES; i++) {
		float built_at = (i / CRATES_A_STOREY + 0.5f) * CRATE_METERS;
		if (get_property(crate(i + 1), "transform", &value) && value.floats[10] < built_at - CRATE_METERS / 2)
			fallen++;
	}
	if (get_property(get_node(BOARD), "fallen", &value) && value.int_value != fallen)
		set_property(get_node(BOARD), "fallen", variant_int(fallen));
}
