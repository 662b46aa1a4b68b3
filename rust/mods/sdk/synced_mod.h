/* The C API for SyncedNode mods, which are game rules that run on the server.
 *
 * A mod checks every change that a player proposes on the confirmed lane, before other players see
 * it. It can also change the world itself. Define any of the callbacks below. The
 * compiler's freestanding headers are available, but there is no C library, file system or clock.
 * Global variables are reset before each call, so store persistent state in node properties.
 */
#ifndef SYNCED_MOD_H
#define SYNCED_MOD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SYNCED_MOD_KEEP __attribute__((used, retain))

/* The ABI version, which the server checks. */
SYNCED_MOD_KEEP static const uint32_t synced_mod_abi = 1;

/* A player's ID, as returned by SyncedSession.get_player_id(). 0 is the server. */
typedef uint32_t PlayerID;
/* Any player who acts from another room, like SyncedSession.VISITOR_ID. */
#define PLAYER_VISITOR ((PlayerID)0x7fffffff)
/* A synced node's ID. 0 means no node, or the root. */
typedef uint64_t NodeID;

/* Matches Godot's Variant.Type. */
typedef enum VariantType {
	TYPE_NIL = 0,
	TYPE_BOOL = 1,
	TYPE_INT = 2,
	TYPE_FLOAT = 3,
	TYPE_STRING = 4,
	TYPE_VECTOR2 = 5,
	TYPE_VECTOR2I = 6,
	TYPE_VECTOR3 = 9,
	TYPE_VECTOR3I = 10,
	TYPE_TRANSFORM2D = 11,
	TYPE_VECTOR4 = 12,
	TYPE_QUATERNION = 15,
	TYPE_BASIS = 17,
	TYPE_TRANSFORM3D = 18,
	TYPE_COLOR = 20,
	TYPE_STRING_NAME = 21,
	TYPE_NODE_PATH = 22,
	TYPE_OBJECT = 24, /* a synced node */
	TYPE_DICTIONARY = 27,
	TYPE_ARRAY = 28,
	TYPE_PACKED_BYTE_ARRAY = 29,
	TYPE_PACKED_INT32_ARRAY = 30,
	TYPE_PACKED_INT64_ARRAY = 31,
	TYPE_PACKED_FLOAT32_ARRAY = 32,
	TYPE_PACKED_FLOAT64_ARRAY = 33,
	TYPE_PACKED_STRING_ARRAY = 34,
	TYPE_PACKED_VECTOR2_ARRAY = 35,
	TYPE_PACKED_VECTOR3_ARRAY = 36,
	TYPE_PACKED_COLOR_ARRAY = 37,
	TYPE_PACKED_VECTOR4_ARRAY = 38,
} VariantType;

typedef struct Variant {
	uint32_t type; /* VariantType */
	uint32_t size; /* bytes of a string, items of an array, or pairs of a dictionary */
	union {
		bool bool_value;
		int64_t int_value;
		double float_value;
		/* Vectors, quaternions and colors: x, y, z, w. A basis: its columns.
		 * A transform: its columns, then the origin. */
		float floats[12];
		int32_t ints[4];      /* for TYPE_VECTOR2I and TYPE_VECTOR3I */
		NodeID node;          /* for TYPE_OBJECT */
		const char *string;   /* null-terminated */
		const char *const *strings;
		const struct Variant *items; /* array items, or alternating keys and values */
		const void *data;     /* for the other packed arrays */
	};
} Variant;

typedef struct Property {
	const char *name; /* as the SyncedNode lists it, like "score" or "Lamp:visible" */
	Variant value;
} Property;

typedef enum MutationType {
	MUTATION_SPAWN = 1,              /* a spawned node, or the first declaration of a scene node */
	MUTATION_DESPAWN = 2,
	MUTATION_REPARENT = 3,           /* moves the node below `parent` */
	MUTATION_SET_PROPERTIES = 4,     /* `properties` lists only the written properties */
	MUTATION_TRANSFER_OWNERSHIP = 5, /* to `new_owner` */
	MUTATION_CALL = 6,               /* calls `method` with `arguments` */
} MutationType;

typedef struct Mutation {
	uint32_t type;   /* MutationType */
	PlayerID player; /* the player who proposes the mutation */
	NodeID node;
	const char *node_name; /* in the scene tree */
	PlayerID owner;        /* the node's current owner, or 0 if it is unowned */
	PlayerID new_owner;
	NodeID parent; /* the new synced ancestor of a spawned or reparented node, otherwise 0 */
	const char *method;
	uint32_t size; /* the number of properties or arguments */
	Property *properties;
	Variant *arguments;
} Mutation;

/* Optional callback that checks a mutation. Return NULL to accept it, or a reason to reject it. The
 * reason is passed to the player's script. If you modify the properties or arguments, all players
 * receive the modified values. It is called for each mutation of a transaction, and rejecting one
 * rejects the whole transaction. */
SYNCED_MOD_KEEP const char *on_propose(Mutation *mutation);

/* Optional callback for a player's confirmed mutation. The mod can change the world here and in
 * `tick`. Its changes are confirmed atomically shortly afterward. Until then, get_property()
 * returns the old values. */
SYNCED_MOD_KEEP void on_event(const Mutation *mutation);

/* Optional callback that runs ten times per second while players are connected. The argument is the
 * value of SyncedSession.get_session_time_usec(). */
SYNCED_MOD_KEEP void tick(uint64_t session_time_usec);

/* Optional callback that decides whether the host may restart a level. The argument is the first
 * name in the paths of the level's nodes. Return NULL to allow it, or a reason to refuse it. A mod
 * without this function refuses all restarts. */
SYNCED_MOD_KEEP const char *on_restart(const char *level);

static inline uint64_t synced_mod_call(uint64_t number, uint64_t first, uint64_t second, uint64_t third, uint64_t fourth) {
	register uint64_t a0 __asm__("a0") = first;
	register uint64_t a1 __asm__("a1") = second;
	register uint64_t a2 __asm__("a2") = third;
	register uint64_t a3 __asm__("a3") = fourth;
	register uint64_t a7 __asm__("a7") = number;
	__asm__ volatile("ecall" : "+r"(a0) : "r"(a1), "r"(a2), "r"(a3), "r"(a7) : "memory");
	return a0;
}

/* Writes a line to the server's log. */
static inline void print(const char *text) { synced_mod_call(500, (uint64_t)text, 0, 0, 0); }

/* Returns the scene node at a path from the root, such as "Main/Door", or 0 if it is not in the
 * session. If its SyncedNode has been renamed, append that name to the path. */
static inline NodeID get_node(const char *path) { return synced_mod_call(501, (uint64_t)path, 0, 0, 0); }

/* Returns a section of a player's own data, for get_property() and set_property(), or 0 if it is
 * not loaded. */
static inline NodeID get_player_data(PlayerID player, const char *section) {
	return synced_mod_call(515, player, (uint64_t)section, 0, 0);
}

/* Reads a property's confirmed value. If it does not exist, stores TYPE_NIL and returns false. */
static inline bool get_property(NodeID node, const char *name, Variant *value) {
	return synced_mod_call(502, node, (uint64_t)name, (uint64_t)value, 0);
}

/* Returns the node's owner, or 0 if it is unowned. */
static inline PlayerID get_owner(NodeID node) { return (PlayerID)synced_mod_call(503, node, 0, 0, 0); }

/* Returns whether a player's signed token grants this role, such as "admin". For PLAYER_VISITOR,
 * the roles are known only in on_propose. */
static inline bool has_role(PlayerID player, const char *role) {
	return synced_mod_call(508, player, (uint64_t)role, 0, 0);
}

/* Sets a property. Returns false if the property does not exist. */
static inline bool set_property(NodeID node, const char *name, Variant value) {
	return synced_mod_call(504, node, (uint64_t)name, (uint64_t)&value, 0);
}

/* Calls a method of the node's script for every player, as SyncedNode.call_synced() does. */
static inline void call_synced(NodeID node, const char *method, const Variant *arguments, uint32_t size) {
	synced_mod_call(505, node, (uint64_t)method, (uint64_t)arguments, size);
}

/* Transfers ownership of a node to a player. With 0, the node becomes unowned. */
static inline void give_ownership(NodeID node, PlayerID player) { synced_mod_call(506, node, player, 0, 0); }

/* Despawns a node and its descendants. */
static inline void despawn(NodeID node) { synced_mod_call(507, node, 0, 0, 0); }

/* Spawns one of a SyncedSpawner's scenes, such as spawn("Main/Spawner", "res://coin.tscn", NULL, 0, 0).
 * `properties` replace the scene's values. With an `owner` of 0, the scene is unowned. Returns the
 * root's ID. If the scene cannot be spawned, logs the reason and returns 0. */
static inline NodeID spawn(const char *spawner, const char *scene, const Property *properties, uint32_t size, PlayerID owner) {
	return synced_mod_call(510, (uint64_t)spawner, (uint64_t)scene, (uint64_t)properties, size | (uint64_t)owner << 32);
}

/* Sets whether a player sees a node that is not public, as SyncedNode.set_visibility_for() does. */
static inline void set_visibility_for(NodeID node, PlayerID player, bool visible) { synced_mod_call(511, node, player, visible, 0); }

/* Sets whether every player sees a node. */
static inline void set_public_visibility(NodeID node, bool visible) { synced_mod_call(512, node, visible, 0, 0); }

/* Stores up to `capacity` players of the room, in the order of their IDs. Returns their number. */
static inline uint32_t get_players(PlayerID *players, uint32_t capacity) {
	return (uint32_t)synced_mod_call(513, (uint64_t)players, capacity, 0, 0);
}

/* Stores up to `capacity` nodes whose nearest synced ancestor is `node`. Returns their number. */
static inline uint32_t get_children(NodeID node, NodeID *children, uint32_t capacity) {
	return (uint32_t)synced_mod_call(514, node, (uint64_t)children, capacity, 0);
}

/* Returns a random integer from `from` to `to`, inclusive. All are equally likely, and players
 * cannot predict them. */
static inline int64_t randi_range(int64_t from, int64_t to) {
	uint64_t low = from < to ? from : to, high = from < to ? to : from;
	return (int64_t)(low + synced_mod_call(509, high - low + 1, 0, 0, 0));
}

/* Returns a random number that is at least 0 and less than 1. */
static inline double randf(void) { return (double)synced_mod_call(509, 1ull << 53, 0, 0, 0) * 0x1p-53; }

/* Shuffles `count` items of `item_size` bytes each. All orders are equally likely. */
static inline void shuffle(void *items, size_t count, size_t item_size) {
	for (; count > 1; count--) {
		char *last = (char *)items + (count - 1) * item_size;
		char *other = (char *)items + randi_range(0, count - 1) * item_size;
		for (size_t i = 0; i < item_size; i++) {
			char kept = last[i];
			last[i] = other[i];
			other[i] = kept;
		}
	}
}

static inline Variant variant_bool(bool value) { return (Variant) { .type = TYPE_BOOL, .bool_value = value }; }
static inline Variant variant_int(int64_t value) { return (Variant) { .type = TYPE_INT, .int_value = value }; }
static inline Variant variant_float(double value) { return (Variant) { .type = TYPE_FLOAT, .float_value = value }; }
static inline Variant variant_vector3(float x, float y, float z) { return (Variant) { .type = TYPE_VECTOR3, .floats = { x, y, z } }; }
static inline Variant variant_node(NodeID node) { return (Variant) { .type = TYPE_OBJECT, .node = node }; }
static inline Variant variant_int32_array(const int32_t *items, uint32_t size) { return (Variant) { .type = TYPE_PACKED_INT32_ARRAY, .size = size, .data = items }; }
static inline Variant variant_string(const char *value) {
	uint32_t size = 0;
	while (value[size]) size++;
	return (Variant) { .type = TYPE_STRING, .size = size, .string = value };
}

/* Returns whether two strings are equal. */
static inline bool string_equals(const char *first, const char *second) {
	while (*first && *first == *second) first++, second++;
	return *first == *second;
}

#endif
