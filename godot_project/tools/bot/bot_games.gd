class_name BotGames
extends RefCounted
## What the bots play together.

## The interval at which all bots grab the same mug at once.
const CONTEST_USEC := 1_000_000
## Where the hands of the first two bots meet.
const PASS_AT := Vector3(1.2, 1.3, -2.15)
const BALLS := 3
## The time between two players' throws.
const TURN_SEC := 0.55
const THROW_METERS_PER_SEC := 9.5
## How long both players return the ball, and how long they then let it go.
const RALLY_SEC := 3.5
const PAUSE_SEC := 1.8

var _bot: Bot
var _body: BotBody
var _table: CardTable


func _init(bot: Bot) -> void:
	_bot = bot
	_body = bot.body
	_table = bot.world.card_table


## Draws on the whiteboard, and then competes for the mugs.
func mingle(seconds: float) -> void:
	var end_msec := Time.get_ticks_msec() + seconds * 1000.0
	await _draw_a_flower()
	var mugs := _bot.world.get_node(^"Mugs").get_children()
	await _body.walk_to(Vector3(0.3 + 0.6 * _bot.number, 0.0, -1.9), mugs[1].global_position)
	while true:
		var round_number := ceili(float(SyncedSession.get_session_time_usec()) / CONTEST_USEC)
		var mug: Throwable = mugs[round_number % mugs.size()]
		var place := mug.global_transform
		await _bot.until(func() -> bool: return SyncedSession.get_session_time_usec() >= round_number * CONTEST_USEC)
		if not mug.grab.is_held():
			mug.put_into(_body.hand)
		await _body.reach(place.origin + Vector3.UP * 0.1, 0.4)
		await _bot.until(func() -> bool: return not mug.grab.is_held_locally() or not mug.synced.is_pending())
		_bot.count("grabs_won" if mug.grab.is_held_locally() else "grabs_lost")
		mug.grab.release()
		if Time.get_ticks_msec() > end_msec:
			break
	_body.relax()


## The first bot hands a mug to the second, which hands it back.
func pass_a_mug() -> void:
	await _bot.meet(Bot.Stage.HAS_MINGLED)
	var mug: Throwable = _bot.world.get_node(^"Mugs/Mug1")
	_body.gaze = PASS_AT
	if _bot.number == 1:
		await _bot.until(func() -> bool: return not mug.grab.is_held() and mug.put_into(_body.hand))
		await _give(mug)
		await _receive(mug)
		await _body.reach(PASS_AT + Vector3(0.0, -0.15, -0.45), 0.5)
		mug.grab.release()
	elif _bot.number == 2:
		await _receive(mug)
		await _give(mug)
	_body.relax()


func play_cards() -> void:
	var seat := _table.seats[_bot.number - 1] if _bot.number <= _table.seats.size() else null
	var side := Basis(Vector3.DOWN, PI / 2.0 * (_bot.number - 1) + (0.0 if seat else PI / 4.0))
	await _body.walk_to(side.z * 1.15, _table.global_position)
	if seat != null:
		await _press(seat.button)
		await _bot.until(seat.synced.is_owner)
		await _cheat()
	await _bot.meet(Bot.Stage.AT_TABLE)
	if _bot.number == 1:
		await _press(_table.deck)
	while _table.winner == CardTable.NONE:
		if seat != null and _table.seat_in_turn() == seat:
			await _take_turn(seat)
		await _bot.wait(0.02)
	_body.gaze = _table.seats[_table.winner].fan.global_position + Vector3.UP * 0.5
	if _table.seats[_table.winner] == seat:
		_bot.say("wins the round of cards")
		await _body.wave()
	await _bot.wait(0.7)
	await _bot.meet(Bot.Stage.HAS_PLAYED)
	if seat != null:
		await _press(seat.button)


## The first two bots serve once each, and the others watch. Nothing waits for a hit.
func play_table_tennis() -> void:
	var table := _bot.world.table_tennis
	var paddle := table.paddles[_bot.number - 1] if _bot.number <= table.paddles.size() else null
	var place := Vector3(signf(paddle.position.x) * 2.22, 0.0, 0.0) if paddle else Vector3(0.6 * (_bot.number - 4), 0.0, -2.0)
	await _body.walk_to(table.to_global(place), table.global_position + Vector3.UP)
	if paddle != null:
		paddle.put_into(_body.hand)
		paddle.returned.connect(_bot.count.bind("returns"))
	await _bot.meet(Bot.Stage.AT_TENNIS)
	for server: Paddle in table.paddles:
		_body.is_returning = true
		await _bot.wait(0.5)
		if server == paddle:
			paddle.serve()
		await _bot.wait(RALLY_SEC)
		_body.is_returning = false
		await _body.pose(Vector3(0.45, 0.9, 0.0), PAUSE_SEC)
	_body.relax()
	if paddle != null:
		paddle.throw(Vector3.ZERO)


func throw_at_tower() -> void:
	var tower := _bot.world.tower.global_position
	var side := Basis(Vector3.DOWN, PI + 0.36 * (_bot.number - (_bot.players + 1) / 2.0))
	await _body.walk_to(tower + side.z * 3.3, tower + Vector3.UP * 1.4)
	await _bot.meet(Bot.Stage.AT_TOWER)
	await _bot.wait(_bot.number * TURN_SEC)
	for ball in BALLS:
		if ball > 0:
			await _bot.wait(maxf(_bot.players * TURN_SEC - 0.6, 0.1))
		_bot.world.balls.put_into(_body.hand)
		await _body.pose(Vector3(0.42, 1.68, 0.08), 0.5)
		await _body.pose(Vector3(0.2, 1.55, -0.46), 0.1)
		var held := Throwable.held_by(_body.hand)
		held.throw(_launch_velocity(tower + Vector3.UP * lerpf(1.3, 0.4, ball / (BALLS - 1.0)) - held.global_position))
		_body.relax()
	await _bot.wait(0.1)


func _draw_a_flower() -> void:
	var board := _bot.world.whiteboard
	var center := board.to_global(Vector3(fmod(0.55 * (_bot.number - 1), 1.5) - 0.55, randf_range(-0.2, 0.2), 0.1))
	await _body.walk_to(center + Vector3.BACK * 0.6, center)
	var petals := randi_range(4, 6)
	for step in 41:
		var angle := TAU * step / 39.0
		var tip := center + Vector3(cos(angle), sin(angle), 0.0) * (0.16 + 0.07 * cos(petals * angle))
		board.use_pen(Transform3D(Basis.IDENTITY, tip), step < 40, _body.hand.get_parent().color)
		if step % 5 == 0:
			await _body.reach(tip, 0.08)


## Holds the mug out, and lets go once another hand has it too.
func _give(mug: Throwable) -> void:
	var hands: Array[SyncedNode] = []
	var on_grabbed := func(hand: SyncedNode) -> void: hands.append(hand)
	mug.grab.grabbed.connect(on_grabbed)
	await _body.reach(PASS_AT, 0.3)
	await _bot.until(func() -> bool: return not hands.is_empty())
	mug.grab.grabbed.disconnect(on_grabbed)
	mug.grab.release()
	_bot.count("mugs_given")
	await _body.pose(BotBody.REST, 0.4)
	await _bot.until(func() -> bool: return not mug.synced.is_pending())


func _receive(mug: Throwable) -> void:
	await _bot.until(func() -> bool: return mug.grab.is_held() and mug.global_position.distance_to(PASS_AT) < 0.15)
	await _body.reach(PASS_AT, 0.3)
	mug.put_into(_body.hand)
	await _bot.until(func() -> bool: return mug.synced.is_owner() and not mug.synced.is_pending())
	if mug.grab.is_held_locally():
		_bot.count("mugs_received")


func _take_turn(seat: Seat) -> void:
	# A round can take dozens of turns. The film shows only the last ones, which keep a person's pace.
	var is_endgame := _table.seats.any(func(other: Seat) -> bool: return other.count == 1)
	var hand := seat.cards.duplicate()
	var playable := seat.fan.get_children().filter(func(card: Card) -> bool: return card.is_playable)
	await _press(playable[0] if playable else _table.deck, 0.35 if is_endgame else 0.06)
	_bot.count("cards_played" if playable else "cards_drawn")
	await _bot.until(func() -> bool: return seat.cards != hand)


## Plays out of turn, and asks for a seat that does not exist.
func _cheat() -> void:
	for attempt: Callable in [_table.ask.bind(&"play", [Card.EIGHT]), _table.ask.bind(&"sit", [9])]:
		var refusals := []
		var on_refused := func(_sequence: int, code: String, _message: String) -> void: refusals.append(code)
		SyncedSession.mutation_rejected.connect(on_refused)
		attempt.call()
		_bot.count("cheats")
		var deadline_msec := Time.get_ticks_msec() + 10_000
		await _bot.until(func() -> bool: return not refusals.is_empty() or Time.get_ticks_msec() > deadline_msec)
		SyncedSession.mutation_rejected.disconnect(on_refused)
		if refusals:
			_bot.count("cheats_refused")


func _press(target: Pressable, seconds := 0.25) -> void:
	await _body.reach(target.global_position + Vector3.UP * 0.14, seconds)
	target.pressed.emit(_body.hand)
	_body.relax()


## Returns the velocity of a throw that lands at the offset [param way].
func _launch_velocity(way: Vector3) -> Vector3:
	var seconds := way.length() / THROW_METERS_PER_SEC
	var gravity: float = ProjectSettings.get_setting("physics/3d/default_gravity")
	return way / seconds + Vector3.UP * gravity * seconds / 2.0
