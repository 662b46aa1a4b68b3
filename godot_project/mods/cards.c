/* Deals and referees Crazy Eights. Because the server deals, no player's game knows another hand.
 *
 * A card is suit * 13 + rank. There is no deck to keep secret: each draw picks a random card that is
 * neither in a hand nor on top of the pile. */
#include "synced_mod.h"

#define TABLE "Main/World/CardTable"
#define SEATS 4
#define CARDS 52
#define RANKS 13
#define EIGHT 7
#define DEALT 5
#define HAND_MAX 10
#define NONE -1

typedef struct Seat {
	NodeID node;
	PlayerID player;
	int32_t cards[HAND_MAX];
	uint32_t count;
} Seat;

/* Globals are reset before each call. load() and store() copy them from and to the synced nodes. */
static NodeID table;
static Seat seats[SEATS];
static int64_t top, turn, winner;

static int64_t get_int(NodeID node, const char *name) {
	Variant value;
	return get_property(node, name, &value) && value.type == TYPE_INT ? value.int_value : NONE;
}

static NodeID get_seat(int index) {
	char path[] = TABLE "/Seat0";
	path[sizeof path - 2] += index;
	return get_node(path);
}

static bool is_part_of_table(NodeID node) {
	for (int i = 0; i < SEATS; i++)
		if (node == get_seat(i))
			return true;
	return node == get_node(TABLE);
}

static Seat *seat_of(PlayerID player) {
	for (Seat *seat = seats; seat < seats + SEATS; seat++)
		if (seat->player == player)
			return seat;
	return NULL;
}

static int find(const Seat *seat, int64_t card) {
	for (uint32_t i = 0; i < seat->count; i++)
		if (seat->cards[i] == card)
			return i;
	return NONE;
}

static void discard(Seat *seat, uint32_t index) {
	for (seat->count--; index < seat->count; index++)
		seat->cards[index] = seat->cards[index + 1];
}

static int32_t random_card(void) {
	for (;;) {
		int32_t card = randi_range(0, CARDS - 1);
		bool is_free = card != top;
		for (int i = 0; i < SEATS; i++)
			is_free = is_free && find(&seats[i], card) == NONE;
		if (is_free)
			return card;
	}
}

/* A full hand swaps its oldest card. */
static void draw(Seat *seat) {
	int32_t card = random_card();
	if (seat->count == HAND_MAX)
		discard(seat, 0);
	seat->cards[seat->count++] = card;
}

static void pass_turn(void) {
	do
		turn = (turn + 1) % SEATS;
	while (!seats[turn].count);
}

/* Continues without the players who have left. */
static void skip_empty_seats(void) {
	int playing = 0;
	for (int i = 0; i < SEATS; i++)
		playing += seats[i].count > 0;
	if (playing < 2)
		turn = NONE;
	else if (turn != NONE && !seats[turn].count)
		pass_turn();
}

static void load(void) {
	table = get_node(TABLE);
	top = get_int(table, "top");
	turn = get_int(table, "turn");
	winner = get_int(table, "winner");
	if (turn < 0 || turn >= SEATS)
		turn = NONE;
	for (int i = 0; i < SEATS; i++) {
		Seat *seat = &seats[i];
		Variant cards;
		seat->node = get_seat(i);
		/* All calls of one transaction see the same state, so a player can get several seats. */
		if (!seat_of(get_owner(seat->node)))
			seat->player = get_owner(seat->node);
		if (seat->player && get_property(seat->node, "cards", &cards) && cards.type == TYPE_PACKED_INT32_ARRAY)
			for (; seat->count < cards.size && seat->count < HAND_MAX; seat->count++)
				seat->cards[seat->count] = ((const int32_t *)cards.data)[seat->count];
	}
	skip_empty_seats();
}

static void store(void) {
	set_property(table, "top", variant_int(top));
	set_property(table, "turn", variant_int(turn));
	set_property(table, "winner", variant_int(winner));
	for (Seat *seat = seats; seat < seats + SEATS; seat++) {
		set_property(seat->node, "cards", variant_int32_array(seat->cards, seat->count));
		set_property(seat->node, "count", variant_int(seat->count));
		/* An owner may hide its node. */
		set_public_visibility(seat->node, true);
		if (seat->player != get_owner(seat->node))
			give_ownership(seat->node, seat->player);
	}
}

static const char *sit(PlayerID player, int64_t index) {
	if (seat_of(player))
		return "You already have a seat.";
	if (index < 0 || index >= SEATS || seats[index].player)
		return "This seat is taken.";
	seats[index].player = player;
	winner = NONE;
	return NULL;
}

static const char *deal(Seat *dealer) {
	int players = 0;
	for (Seat *seat = seats; seat < seats + SEATS; seat++) {
		players += seat->player != 0;
		seat->count = 0;
	}
	if (turn != NONE)
		return "The round is not over.";
	if (players < 2)
		return "The game needs two players.";
	top = random_card();
	for (Seat *seat = seats; seat < seats + SEATS; seat++)
		while (seat->player && seat->count < DEALT)
			draw(seat);
	winner = NONE;
	turn = dealer - seats;
	pass_turn();
	return NULL;
}

static const char *play(Seat *seat, int64_t card) {
	int index = find(seat, card);
	if (index == NONE)
		return "You do not hold this card.";
	if (card / RANKS != top / RANKS && card % RANKS != top % RANKS && card % RANKS != EIGHT)
		return "Match the suit or the rank, play an eight, or draw.";
	discard(seat, index);
	top = card;
	if (seat->count) {
		pass_turn();
	} else {
		winner = turn;
		turn = NONE;
	}
	return NULL;
}

/* Applies a call to the globals. Returns the reason if it is against the rules. */
static const char *apply(const Mutation *call) {
	int64_t argument = call->size && call->arguments[0].type == TYPE_INT ? call->arguments[0].int_value : NONE;
	if (call->player == PLAYER_VISITOR)
		return "You are in another room.";
	if (string_equals(call->method, "sit"))
		return sit(call->player, argument);
	Seat *seat = seat_of(call->player);
	if (!seat)
		return "Join the table first.";
	if (string_equals(call->method, "stand_up")) {
		seat->player = seat->count = 0;
		winner = NONE;
		skip_empty_seats();
		return NULL;
	}
	if (string_equals(call->method, "deal"))
		return deal(seat);
	if (seat - seats != turn)
		return "It is not your turn.";
	if (string_equals(call->method, "play"))
		return play(seat, argument);
	draw(seat);
	pass_turn();
	return NULL;
}

const char *on_propose(Mutation *mutation) {
	if (mutation->type == MUTATION_SPAWN || !is_part_of_table(mutation->node))
		return NULL;
	load();
	if (mutation->type != MUTATION_CALL || mutation->node != table)
		return "Only the dealer changes the table.";
	return apply(mutation);
}

void on_event(const Mutation *mutation) {
	if (mutation->type != MUTATION_CALL || mutation->node != get_node(TABLE))
		return;
	load();
	if (!apply(mutation))
		store();
}

/* Clears the seats of players who have left the room, or who have another seat. */
void tick(uint64_t session_time_usec) {
	(void)session_time_usec;
	load();
	for (Seat *seat = seats; seat < seats + SEATS; seat++)
		if (!seat->player && (get_owner(seat->node) || get_int(seat->node, "count") > 0)) {
			store();
			return;
		}
}
