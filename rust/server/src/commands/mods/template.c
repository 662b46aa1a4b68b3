/* A game's rules. The server calls on_propose before it accepts a change. */
#include "synced_mod.h"

const char *on_propose(Mutation *mutation) {
	/* For example, limit the score to 100: */
	for (uint32_t i = 0; mutation->properties && i < mutation->size; i++) {
		const Property *property = &mutation->properties[i];
		if (string_equals(property->name, "score") && property->value.int_value > 100)
			return "A score is at most 100.";
	}
	return NULL;
}
