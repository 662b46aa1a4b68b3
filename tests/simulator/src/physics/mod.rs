//! Physics games: players throw, hit and catch balls, each in a small engine of its own.
//!
//! The server, the sessions and the bodies' state machines are the shipped ones. A run checks that
//! - a body has one mover, and every screen soon shows its holder;
//! - no screen shows a step above the bound, except for one jump after a conflict or a fault,
//!   which the ball's speed and the age of the news bound;
//! - all copies come to rest at the confirmed pose;
//! - all players get the same confirmed contacts;
//! - each attack of a duel ends as it does offline, also with the seats exchanged;
//! - a drawer rests where the last running hand has left it;
//! - no forged contact is confirmed.

mod bot;
mod courses;
mod drawer;
mod duel;
mod engine;
mod exit;
mod forgery;
mod game;
mod referee;

use glam::Vec3;
use synced_client::{NetworkSession, Session, SessionConfig, session_channel};
use synced_consensus::RaftConfig;
use synced_physics::{Jurisdiction, Mover, PhysicsPass, Scene};
use synced_protocol::{
    game_server::Ticket,
    id::{ReplicaId, ServerId},
    link::{Event, Logic},
    message::{self, JoinKey},
    time::Micros,
};
use synced_server_core::{
    ClusterConfig, GameServerMode, Server, ServerConfig,
    requests::{self, GetTicket, Request},
};
use synced_testbed::{EventLoop, NetworkConditions, Purpose, Random, Timeouts, initial_group};

use self::{
    bot::Bot,
    courses::Courses,
    drawer::Drawer,
    duel::Duel,
    engine::RADIUS_M,
    exit::Exit,
    forgery::{FORGERS, Forgery, Host},
    game::Game,
    referee::{Referee, check_contacts, check_rest},
};
use crate::{
    checker::{Invariant, Violation},
    plan::{PhysicsGame, PhysicsPlan},
    report::RunReport,
    simulation::environment::SimulationConfig,
};

/// The players join and the balls are spawned within this time.
const WARM_UP: Micros = Micros::from_secs(2);
/// All balls must rest within this many seconds after the players have stopped.
const REST_SECONDS_MAX: usize = 20;
const TICK_RATES: [u64; 3] = [60, 72, 90];
const LONG_FRAME_MS: [u64; 2] = [50, 300];

struct Player {
    client: usize,
    game: Game,
    pass: PhysicsPass,
    bot: Bot,
    /// The virtual time of the next frame, and of the first one after the join or the last stall.
    frame_at: Micros,
    running_since: Option<Micros>,
    is_suspended: bool,
}

struct Match<'a> {
    config: &'a SimulationConfig,
    plan: PhysicsPlan,
    net: EventLoop<Server, NetworkSession>,
    random: Random,
    /// Draws the long frames.
    frames: Random,
    seats: usize,
    balls: usize,
    tick: Micros,
    ends_at: Micros,
    players: Vec<Player>,
    /// The games of the players who have left.
    former: Vec<Game>,
    referee: Referee,
    courses: Courses,
    /// Each of these replaces the bots.
    duel: Option<Duel>,
    forgery: Option<Forgery>,
    drawer: Option<Drawer>,
    /// Makes the next player the game server.
    ticket: Option<Ticket>,
}

/// Plays one seed, and adds its counts to `report`.
pub(crate) fn run(
    config: &SimulationConfig,
    plan: PhysicsPlan,
    report: &mut RunReport,
) -> Result<(), Violation> {
    let seatings = if plan.game == PhysicsGame::Duel { 2 } else { 1 };
    (0..seatings).try_for_each(|seating| run_match(Match::start(config, plan, seating)?, report))
}

fn run_match(mut play: Match<'_>, report: &mut RunReport) -> Result<(), Violation> {
    let result = play.play(report).and_then(|()| play.finish(report));
    report.time = play.net.now();
    result.map_err(|violation| Violation {
        at: report.time,
        ..violation
    })
}

impl<'a> Match<'a> {
    fn start(
        config: &'a SimulationConfig,
        plan: PhysicsPlan,
        seating: usize,
    ) -> Result<Self, Violation> {
        let mut random = Random::new(config.seed, Purpose::Players);
        let round_trip = Micros::from_millis(random.between(plan.round_trip_ms));
        let conditions = NetworkConditions {
            delay: Micros(round_trip.0 / 4),
            jitter: Micros(round_trip.0 / 15),
            loss_ppm: 10_000 * random.between(plan.loss_percent) as u32,
            ..NetworkConditions::CALM
        };
        let has_loss = conditions.loss_ppm > 0;
        let mut net = EventLoop::new(
            config.seed,
            conditions,
            Timeouts {
                idle: WARM_UP,
                connect: WARM_UP,
            },
        );
        // QUIC repeats a lost packet after about two round trips to the server.
        net.set_client_retransmission(round_trip);
        let (id, groups) = (ServerId(1), vec![initial_group(1)]);
        net.add_server(groups.clone());
        let cluster = ClusterConfig::new("court", RaftConfig::new(ReplicaId::new(id, 0)));
        let server = Server::clustered(
            server_config(plan, config.seed),
            cluster,
            groups,
            [7; 32],
            net.local(id),
        )
        .map_err(|error| Violation::new(Invariant::Sanity, error.to_string()))?;
        net.start_with(id, |_, _| server);
        let mut play = Self {
            config,
            plan,
            seats: random.between(plan.players) as usize,
            balls: random.between(plan.balls) as usize,
            tick: Micros(1_000_000 / random.pick(&TICK_RATES)),
            ends_at: net.now() + WARM_UP + config.time,
            net,
            random,
            frames: Random::new(config.seed, Purpose::Faults),
            courses: Courses::default(),
            drawer: None,
            players: Vec::new(),
            former: Vec::new(),
            referee: Referee::new(has_loss),
            duel: None,
            forgery: None,
            ticket: None,
        };
        match plan.game {
            PhysicsGame::Duel => play.seat_duel(seating, round_trip),
            PhysicsGame::Forgery => play.seat_forgery(id),
            _ => play.players = (0..play.seats).map(|seat| play.join(seat)).collect(),
        }
        if plan.game == PhysicsGame::Drawer {
            let times = [play.net.now() + WARM_UP, play.ends_at];
            play.drawer = Some(Drawer::new(&mut play.random, play.seats, times));
            play.balls = 1;
        }
        Ok(play)
    }

    fn seat_forgery(&mut self, server: ServerId) {
        self.net.run(Micros::from_secs(1));
        // A server without game servers refuses this.
        let request = Request::from(GetTicket {
            room: Default::default(),
        });
        self.ticket = self
            .net
            .admin_request(server, request.encode())
            .and_then(|answer| {
                let response = serde_json::from_slice(&answer).ok()?;
                let answer: requests::Ticket = requests::decode_response(response).ok()?.ok()?;
                answer.ticket.parse().ok()
            });
        (self.seats, self.balls) = (forgery::SEATS, 0);
        (0..self.seats).for_each(|seat| self.join_in_turn(seat));
        self.start_frames();
        let forgery = Forgery::new(self.config.seed, self.net.now() + WARM_UP, self.config.time);
        self.ends_at = self.forgery.insert(forgery).ends_at();
    }

    /// The first seat is the referee. In half of the seeds, the server is in its game.
    fn seat_duel(&mut self, seating: usize, round_trip: Micros) {
        let is_hosted = self.random.below(2) == 0;
        self.net.client_conditions_mut().delay = Micros::ZERO;
        for seat in 0..self.seats {
            let quarters = match (is_hosted, seat, self.seats) {
                (true, 0, _) => 0,
                (true, _, 2) => 2,
                _ => 1,
            };
            self.net
                .set_delay_of_new_clients(Micros(round_trip.0 * quarters / 4));
            self.join_in_turn(seat);
        }
        let (starts_at, rounds) = (self.net.now() + WARM_UP, self.config.time.0 / duel::ROUND.0);
        self.start_frames();
        let seats = [seating, 1 - seating].map(|role| self.seats - 2 + role);
        self.duel = Some(Duel::new(&mut self.random, starts_at, rounds, seats));
        (self.ends_at, self.balls) = (starts_at + Micros(rounds * duel::ROUND.0), 0);
    }

    fn join_in_turn(&mut self, seat: usize) {
        let player = self.join(seat);
        self.players.push(player);
        self.wake(seat);
        self.net.run(Micros::from_secs(1));
    }

    fn start_frames(&mut self) {
        for player in &mut self.players {
            player.frame_at = self.net.now() + Micros(self.random.below(self.tick.0));
        }
    }

    fn join(&mut self, seat: usize) -> Player {
        let (seed, now) = (self.random.next_u64(), self.net.now());
        let session = Session::new(
            SessionConfig {
                host_token: self.ticket.take().map(|ticket| ticket.key),
                ..SessionConfig::new(game_id(), "player")
            },
            JoinKey(u128::from(seed).to_le_bytes()),
            seed,
        );
        let (channel, network) = session_channel(session, || {});
        let clock_ahead = Micros(self.random.below(100_000_000));
        let address = match self.plan.game {
            PhysicsGame::Forgery => seat.min(FORGERS[0]),
            _ => seat,
        };
        Player {
            client: self
                .net
                .add_client(network, [198, 51, 100, address as u8], clock_ahead),
            game: Game::new(channel, self.tick, self.config.bug),
            pass: PhysicsPass::default(),
            bot: Bot::new(self.plan.game, seat, self.seats, now + WARM_UP),
            frame_at: now + Micros(self.random.below(self.tick.0)),
            running_since: None,
            is_suspended: false,
        }
    }

    fn play(&mut self, report: &mut RunReport) -> Result<(), Violation> {
        let mut fault_at = self.net.now() + WARM_UP;
        while let Some(ms) = self.plan.fault_every_ms
            && fault_at < self.ends_at
        {
            // The last fault strikes as the players stop, so that no later touch repairs its harm.
            fault_at = self
                .ends_at
                .min(fault_at + self.random.exponential(Micros::from_millis(ms)));
            self.run_until(fault_at, report)?;
            self.inject_fault(report);
        }
        self.run_until(self.ends_at, report)?;
        while let Some(end) = self.drawer.as_ref().map(Drawer::busy_until)
            && end > self.net.now()
        {
            self.run_until(end + self.tick, report)?;
        }
        Ok(())
    }

    fn inject_fault(&mut self, report: &mut RunReport) {
        let seat = self.random.index(self.seats);
        match self.random.below(8) {
            0 => (0..self.seats).for_each(|seat| self.replace(seat, report)),
            1..=2 => self.replace(seat, report),
            3 => self.players[seat].bot.fumble(),
            kind => {
                let longest_ms = self.random.pick(&[400, 5_000]);
                let time = Micros::from_millis(self.random.between([50, longest_ms]));
                let is_sleep = kind == 4;
                self.pause(seat, time, is_sleep);
                report.count(if is_sleep { "sleeps" } else { "stalls" });
            }
        }
    }

    /// Stops a game's frames. A sleep is announced, and a stall is not.
    fn pause(&mut self, seat: usize, time: Micros, is_sleep: bool) {
        self.interrupt(seat);
        let player = &mut self.players[seat];
        tracing::debug!(
            now = self.net.now().0,
            player = player.game.me().0,
            ?time,
            "pause"
        );
        player.frame_at = self.net.now() + time;
        player.running_since = player.running_since.and(Some(player.frame_at));
        if is_sleep {
            player.is_suspended = true;
            player.game.set_suspended(true);
            self.wake(seat);
        }
    }

    fn replace(&mut self, seat: usize, report: &mut RunReport) {
        self.interrupt(seat);
        self.courses.leave(self.players[seat].game.me());
        self.players[seat].game.leave();
        self.wake(seat);
        let successor = self.join(seat);
        self.former
            .push(std::mem::replace(&mut self.players[seat], successor).game);
        report.count("players replaced");
    }

    /// Tells the referee that other players have to continue a player's balls.
    fn interrupt(&mut self, seat: usize) {
        for ball in self.players[seat]
            .game
            .balls()
            .filter(|ball| ball.mover == Mover::Me)
        {
            self.referee.disturb(ball.id, self.net.now());
        }
    }

    fn finish(&mut self, report: &mut RunReport) -> Result<(), Violation> {
        let mut rest = Ok(());
        for _ in 0..REST_SECONDS_MAX {
            let resumed_at = self
                .players
                .iter()
                .map(|player| player.frame_at)
                .fold(self.net.now(), Micros::max);
            self.run_until(resumed_at + Micros::from_secs(1), report)?;
            let first = &self.players[0].game;
            // The last ball of a duel remains if its thrower has left.
            let balls = self
                .duel
                .as_ref()
                .map_or(self.balls, |_| first.balls().count());
            rest = self
                .players
                .iter()
                .try_for_each(|player| check_rest(&player.game, first, balls));
            if rest.is_ok() {
                break;
            }
        }
        if let Some(forgery) = &self.forgery {
            let mut honest = self.players.iter().take(FORGERS[0]);
            return honest.try_for_each(|player| forgery.check(&player.game, report));
        }
        let games = || {
            self.players
                .iter()
                .map(|player| &player.game)
                .chain(&self.former)
        };
        for game in games() {
            games().try_for_each(|other| check_contacts(game, other))?;
            game.confirmed()
                .iter()
                .for_each(|_| report.count("confirmed contacts"));
            game.balls()
                .for_each(|ball| report.mix_into_hash(ball.position.x.to_bits().into()));
            report.entries = report.entries.max(game.log_index().0);
        }
        rest
    }

    fn run_until(&mut self, end: Micros, report: &mut RunReport) -> Result<(), Violation> {
        loop {
            let (at, seat) = (0..self.seats)
                .map(|seat| (self.players[seat].frame_at, seat))
                .min()
                .unwrap_or_default();
            while self.net.step(at.min(end)) {
                report.events += 1;
            }
            if at > end {
                return Ok(());
            }
            self.frame(seat, report)?;
            self.wake(seat);
            let running = self
                .players
                .iter()
                .filter(|player| player.frame_at <= at + self.tick);
            self.referee
                .check_movers(running.map(|player| &player.game), at)?;
            if let Some(drawer) = &mut self.drawer {
                let games = self.players.iter().map(|player| &player.game);
                drawer.check(games, at, &mut self.random, report)?;
            }
        }
    }

    fn frame(&mut self, seat: usize, report: &mut RunReport) -> Result<(), Violation> {
        let (now, player) = (self.net.now(), &mut self.players[seat]);
        if std::mem::take(&mut player.is_suspended) {
            player.game.set_suspended(false);
        }
        player.frame_at = now + self.tick;
        let mut exit = None;
        for _ in 0..player.game.begin_frame(self.net.client_time(player.client)) {
            let Player { game, pass, .. } = &mut self.players[seat];
            game.before_scripts(pass);
            game.trace(now);
            let me = game.me();
            let shown = Vec::from_iter(game.balls());
            exit = exit.or(self.run_scripts(seat, report)?);
            for ball in &shown {
                self.courses.record(me, ball, now);
            }
            self.players[seat].game.after_scripts();
        }
        self.players[seat].game.end_frame();
        match exit {
            Some(Exit::Stall(time)) => self.pause(seat, time, false),
            Some(Exit::Sleep(time)) => self.pause(seat, time, true),
            Some(Exit::Leave) => {
                self.duel.iter_mut().for_each(|duel| duel.vacate(seat));
                self.replace(seat, report);
            }
            None => self.draw_long_frame(seat, report),
        }
        Ok(())
    }

    /// Checks what a screen shows in one tick, and lets its player act.
    fn run_scripts(
        &mut self,
        seat: usize,
        report: &mut RunReport,
    ) -> Result<Option<Exit>, Violation> {
        let Player {
            client,
            game,
            bot,
            running_since,
            ..
        } = &mut self.players[seat];
        let now = self.net.now();
        if let Some(duel) = &mut self.duel {
            return duel.play(seat, game, &self.courses, now, |name| report.count(name));
        }
        if let Some(forgery) = &mut self.forgery {
            forgery.play(seat, game, now, &mut self.random);
            return Ok(None);
        }
        let since = *running_since.get_or_insert_with(|| {
            game.spawn_paddle(bot.paddle());
            for number in (0..self.balls as u32).filter(|_| *client == 0) {
                let position = Vec3::new(0.0, RADIUS_M, 0.4 * number as f32);
                match self.drawer {
                    Some(_) => game.spawn_drawer(position),
                    None => game.spawn_ball(number, position),
                }
            }
            now
        });
        self.referee
            .check_steps(game, &self.courses, bot.paddle(), since, now, report)?;
        if let Some(drawer) = &mut self.drawer {
            return Ok(drawer.play(seat, game, now, &mut self.random));
        }
        if now >= self.ends_at {
            bot.retire(game);
        } else if let Some((ball, action)) = bot.play(game, now, &mut self.random) {
            self.referee.touch(ball, game.me(), now);
            if action == bot::FUMBLE {
                self.referee.fumble(ball, now);
            }
            report.count(action);
        }
        Ok(None)
    }

    /// Sometimes makes the frame that has just run a long one.
    fn draw_long_frame(&mut self, seat: usize, report: &mut RunReport) {
        let now = self.net.now();
        let Some(ms) = self.plan.long_frame_every_ms.filter(|_| now < self.ends_at) else {
            return;
        };
        if self.frames.below(ms * 1_000) < self.tick.0 {
            let time = Micros::from_millis(self.frames.between(LONG_FRAME_MS));
            self.pause(seat, time, false);
            if let Some(duel) = &mut self.duel {
                duel.hitch(seat, now, now + time);
            }
            report.count("long frames");
        }
    }

    /// Lets a player's network thread take the commands of its game.
    fn wake(&mut self, seat: usize) {
        self.net
            .act_as_client(self.players[seat].client, |network, now| {
                network.handle(now, Event::Woken)
            });
    }
}

fn server_config(plan: PhysicsPlan, seed: u64) -> ServerConfig {
    let mut config = ServerConfig::new(game_id());
    if plan.game == PhysicsGame::Forgery {
        config.host_rights = Host::of(seed) != Host::WithoutRights;
        if Host::of(seed) == Host::GameServer {
            config.game_servers = vec![(game_id(), GameServerMode::External)];
        }
    }
    config
}

fn game_id() -> message::Game {
    message::Game {
        name: "balls".to_owned(),
        version: "1".to_owned(),
    }
}
