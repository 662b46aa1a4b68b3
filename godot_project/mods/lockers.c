/* Each player has a locker that no other player can open. */
#include "synced_mod.h"

static const char LOCKER[] = "Locker";

const char *on_propose(Mutation *mutation) {
	const char *name = mutation->node_name; /* like "Locker2" */
	PlayerID owner = 0;
	for (int i = 0; LOCKER[i]; i++, name++)
		if (*name != LOCKER[i])
			return NULL;
	for (; *name; name++)
		owner = owner * 10 + (*name - '0');
	if (mutation->type == MUTATION_SET_PROPERTIES && owner != mutation->player)
		return "This is another player's locker.";
	return NULL;
}
