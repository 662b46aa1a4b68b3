/* The rules of a game, which the session's server asks before a change takes place. */
#include "synced_mod.h"

const char *on_propose(Mutation *mutation) {
	/* For example, nobody gets more than 100 points: */
	for (uint32_t i = 0; mutation->properties && i < mutation->size; i++) {
		const Property *property = &mutation->properties[i];
		if (string_equals(property->name, "score") && property->value.int_value > 100)
			return "A score is at most 100.";
	}
	return NULL;
}
