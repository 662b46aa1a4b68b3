//! One play of a seed: the servers, the players and their turns.
//!
//! The network has a fixed delay and unlimited bandwidth, so that the size of hidden state does not
//! shift any event between the two plays.

use bytes::Bytes;
use synced_client::{Session, SessionConfig, command::SessionCommand};
use synced_consensus::RaftConfig;
use synced_events::FeedItem;
use synced_protocol::{
    id::{ReplicaId, ServerId},
    link::Logic,
    message::{ClientMessage, DeviceKey, JoinKey, SignedToken},
    peer::PeerEvent,
    presence::AwayReport,
    replica,
    room::{Password, RoomCode, RoomRequest},
    time::Micros,
    view::Observers,
    voice::VoiceSettings,
};
use synced_server_core::{
    ClusterConfig, Server, ServerConfig, Statement,
    requests::{CreateRoom, NewRoom, Request},
};
use synced_testbed::{EventLoop, NetworkConditions, Purpose, Random, Timeouts, initial_group};

use super::{
    client::{Client, Move},
    dealer::Dealer,
    game::{ADVERSARY, DEALER, RoleTokens, game, rooms, scene_rules},
    referee::{Referee, check_audience},
    requests::{Flood, Requests, Stream},
};
use crate::{
    checker::{Invariant, Violation, ensure},
    plan::AdversaryPlan,
    report::RunReport,
    simulation::environment::SimulationConfig,
};

const ADVERSARY_ADDRESS: [u8; 4] = [192, 0, 2, 1];
const DELAY: Micros = Micros(200);
/// The server whose log the referee reads.
const OBSERVED: ServerId = ServerId(1);
/// The rooms must open, and the last transactions must end, within this many pauses.
const PAUSES_MAX: usize = 200;
const PAUSE: Micros = Micros::from_millis(50);
/// A flood lasts this many pauses.
const FLOOD_PAUSES: usize = 10;
/// The connections that the adversary adds for a flood of live data.
const AUDIENCE: usize = 24;
/// Such a flood has this many datagrams, one per millisecond.
const FLOOD_DATAGRAMS: usize = 300;

/// The flood with which a play ends.
#[derive(Debug, Clone, Copy)]
pub(super) enum Finale {
    Requests(Flood),
    Live(Stream),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Conduct {
    Dealer,
    Honest,
    Hostile,
    /// The adversary's connection that stays long enough to get feedback on its streams.
    Spy,
}

/// A place for one player at a time.
#[derive(Debug, Clone, Copy)]
struct Seat {
    conduct: Conduct,
    room: RoomCode,
    /// The index of the present client in the event loop.
    client: usize,
}

pub(super) struct Play<'a> {
    config: &'a SimulationConfig,
    net: EventLoop<Server, Client>,
    random: Random,
    dealer: Dealer,
    dealers_start: Micros,
    referee: Referee,
    seats: Vec<Seat>,
    /// The conduct of each present or past client.
    conducts: Vec<Conduct>,
}

impl<'a> Play<'a> {
    /// Starts the servers, opens the rooms and lets all players connect.
    pub(super) fn start(
        config: &'a SimulationConfig,
        plan: AdversaryPlan,
        secret_seed: u64,
    ) -> Result<Self, Violation> {
        let conditions = NetworkConditions {
            delay: DELAY,
            ..NetworkConditions::CALM
        };
        let timeouts = Timeouts {
            idle: PAUSE,
            connect: PAUSE,
        };
        let mut play = Self {
            config,
            net: EventLoop::new(config.seed, conditions, timeouts),
            random: Random::new(config.seed, Purpose::Players),
            dealer: Dealer::new(secret_seed),
            dealers_start: Micros::ZERO,
            referee: Referee::default(),
            seats: Vec::new(),
            conducts: Vec::new(),
        };
        play.start_servers()?;
        rooms().into_iter().try_for_each(|room| play.open(room))?;
        play.dealers_start = play.net.now() + Micros(play.random.below(config.time.0 / 3));
        // The adversary joins first, so that it gets the host role.
        for (conduct, count) in [
            (Conduct::Hostile, plan.connections.into()),
            (Conduct::Honest, config.plan.players.count.into()),
            (Conduct::Dealer, rooms().len()),
            (Conduct::Spy, rooms().len()),
        ] {
            for room in rooms().into_iter().cycle().take(count) {
                play.add_seat(conduct, room);
            }
        }
        Ok(play)
    }

    /// Plays to the end, and returns everything that the adversary has received before the flood.
    pub(super) fn run(
        mut self,
        finale: Option<Finale>,
        report: &mut RunReport,
    ) -> Result<Vec<Bytes>, Violation> {
        let result = self.take_turns(report);
        let mut received = Vec::new();
        for (client, &conduct) in self.net.clients().zip(&self.conducts) {
            for answer in client.answers() {
                report.count(format!("{conduct:?} requests: {answer}").to_lowercase());
                report.resolved += 1;
            }
            if matches!(conduct, Conduct::Hostile | Conduct::Spy) {
                for kind in client.coverage().kinds() {
                    report.count(format!("hostile {kind}"));
                }
                received.extend_from_slice(client.received());
            }
        }
        let result = result.and_then(|()| match finale {
            None => Ok(()),
            Some(Finale::Requests(flood)) => self.flood(flood, report),
            Some(Finale::Live(stream)) => self.flood_audience(stream, report),
        });
        let at = self.net.now();
        report.time = at;
        result
            .map(|()| received)
            .map_err(|violation| Violation { at, ..violation })
    }

    fn take_turns(&mut self, report: &mut RunReport) -> Result<(), Violation> {
        let end = self.net.now() + self.config.time;
        let interval = Micros(1_000 * self.config.plan.players.think_ms / self.seats.len() as u64);
        while self.net.now() < end {
            let (seat, pause) = (
                self.random.index(self.seats.len()),
                self.random.exponential(interval),
            );
            self.take_turn(seat);
            self.forge_notices(seat);
            self.advance(pause, report)?;
        }
        for _ in 0..PAUSES_MAX {
            self.advance(PAUSE, report)?;
            if self.referee.is_idle() {
                break;
            }
        }
        ensure!(
            self.referee.is_idle(),
            Progress,
            "a transaction between rooms does not end"
        );
        self.referee.check_totals()?;
        let (now, statement) = self.statement();
        self.referee.close_period(now, statement)
    }

    /// Tells all other servers that the port of one is closed, as an attacker on the path can.
    fn forge_notices(&mut self, choice: usize) {
        let servers = self.net.alive();
        let server = servers[choice % servers.len()];
        for other in servers.into_iter().filter(|other| *other != server) {
            self.net
                .handle_peer(other, PeerEvent::PortClosed { server });
        }
    }

    /// Lets all connections of the adversary send one kind of request as fast as they can.
    fn flood(&mut self, flood: Flood, report: &mut RunReport) -> Result<(), Violation> {
        for seat in self.seats.clone() {
            if seat.conduct == Conduct::Hostile {
                self.act(seat, |requests, _| {
                    (0..flood.requests())
                        .map(|_| Move::Propose(requests.costly(flood)))
                        .collect()
                });
            }
        }
        let mut was_in_debt = false;
        for _ in 0..FLOOD_PAUSES {
            self.advance(PAUSE, report)?;
            let (now, statement) = self.statement();
            was_in_debt |= self.referee.debt(now, statement) > 0;
        }
        report.count(if was_in_debt {
            "floods into debt"
        } else {
            "floods without debt"
        });
        let (now, statement) = self.statement();
        self.referee.close_period(now, statement)
    }

    /// Lets one new connection of the adversary stream to many others.
    fn flood_audience(&mut self, stream: Stream, report: &mut RunReport) -> Result<(), Violation> {
        let crowd = [(); AUDIENCE].map(|()| self.add_seat(Conduct::Hostile, rooms()[0]));
        self.advance(PAUSE + PAUSE, report)?;
        for seat in crowd {
            self.act(seat, |_, _| {
                vec![Move::Frame(Box::new(ClientMessage::Voice(
                    VoiceSettings::default(),
                )))]
            });
        }
        self.act(crowd[0], |requests, _| requests.broadcast(stream));
        self.advance(PAUSE, report)?;
        let (before, skipped) = (
            self.statement(),
            crowd.map(|seat| self.net.client(seat.client).received().len()),
        );
        for _ in 0..FLOOD_DATAGRAMS {
            self.act(crowd[0], |requests, _| requests.broadcast(stream));
            self.advance(Micros::from_millis(1), report)?;
        }
        let received = crowd
            .iter()
            .zip(skipped)
            .map(|(seat, skipped)| &self.net.client(seat.client).received()[skipped..]);
        let reached = check_audience(stream, received, before, self.statement())?;
        if reached > AUDIENCE / 2 {
            report.count(format!("floods of {stream:?}").to_lowercase());
        }
        Ok(())
    }

    fn take_turn(&mut self, index: usize) {
        let (seat, die) = (self.seats[index], self.random.below(140));
        match (seat.conduct, die) {
            // The adversary gets a head start, in which it can declare the level.
            (Conduct::Dealer, _) if self.net.now() < self.dealers_start => return,
            (Conduct::Dealer, _) => self.deal(seat),
            (Conduct::Honest, _) => {
                self.act(seat, |requests, _| vec![Move::Propose(requests.honest())])
            }
            (Conduct::Spy, _) => self.act(seat, |requests, _| requests.spy()),
            (Conduct::Hostile, 138..) => self.call(index),
            (Conduct::Hostile, _) => self.act(seat, |requests, now| match die {
                0..2 => vec![Move::Propose(requests.tight_transfer())],
                4 => vec![Move::Command(SessionCommand::Leave)],
                5..10 => vec![Move::Command(SessionCommand::SetAway(AwayReport::new(
                    die < 7,
                )))],
                10..25 => vec![Move::Command(requests.live_value(now))],
                25..30 => requests.filling().into_iter().map(Move::Propose).collect(),
                30..35 => vec![Move::Propose(requests.kick().into())],
                35..45 => vec![requests.frame()],
                45..55 => vec![requests.datagram()],
                55..63 => requests.broadcast(Stream::ALL[die as usize % 4]),
                _ => vec![Move::Propose(requests.arbitrary())],
            }),
        }
        // A connection with the same device key returns as the same player, unless that has left.
        // The return races with the request above.
        if self.net.client(seat.client).is_finished() || seat.conduct == Conduct::Hostile && die < 4
        {
            self.seats[index].client = self.connect(index, None);
        }
    }

    /// Makes the moves that `choose` returns for a local time, if the player has joined.
    fn act(&mut self, seat: Seat, choose: impl FnOnce(&mut Requests<'_>, Micros) -> Vec<Move>) {
        self.net.act_as_client(seat.client, |client, now| {
            if let Some((view, next)) = client.view() {
                let mut requests = Requests::new(
                    view,
                    seat.room,
                    next,
                    client.session_time(now),
                    &mut self.random,
                );
                for chosen in choose(&mut requests, now) {
                    client.make(now, chosen);
                }
            }
        });
    }

    fn deal(&mut self, seat: Seat) {
        self.net.act_as_client(seat.client, |client, now| {
            if let Some((view, next)) = client.view() {
                let mut moves = self.dealer.stream(
                    view,
                    next.spawner().unwrap_or_default(),
                    client.session_time(now),
                );
                // The dealer's view depends on its secret place, which its requests would reveal.
                let world = self.referee.world(seat.room).unwrap_or(view);
                moves.push(Move::Propose(self.dealer.request(
                    world,
                    next,
                    &mut self.random,
                )));
                for chosen in moves {
                    client.make(now, chosen);
                }
            }
        });
    }

    /// Opens a further connection, which does not begin with a hello.
    fn call(&mut self, index: usize) {
        let clients = self.net.clients().zip(&self.conducts);
        let own = clients.filter(|(_, conduct)| **conduct == Conduct::Hostile);
        let tokens = Vec::from_iter(own.filter_map(|(client, _)| client.token()));
        let (token, mut opening) = (self.random.choose(&tokens).copied(), None);
        self.act(self.seats[index], |requests, _| {
            opening = token.map(|token| requests.opening(token));
            Vec::new()
        });
        if opening.is_some() {
            self.connect(index, opening);
        }
    }

    /// Lets time pass, and shows the referee the new entries.
    fn advance(&mut self, time: Micros, report: &mut RunReport) -> Result<(), Violation> {
        let end = self.net.now() + time;
        while self.net.step(end) {
            report.events += 1;
        }
        while let Some(event) = self.net.act(OBSERVED, |server, _| server.poll_feed()) {
            if let (Some(room), FeedItem::Entry(index, bytes)) = (event.name.0, event.item) {
                let entry = replica::decode(&bytes).map_err(insane)?;
                let checked = self.referee.commit(room, index, &entry);
                checked.map_err(|violation| {
                    violation.found_at(format_args!("room {room}, {index}"))
                })?;
                report.entries += 1;
            }
        }
        let (now, statement) = self.statement();
        self.referee.check_ledger(now, statement)
    }

    /// Returns the time, and the observed server's account of the adversary.
    fn statement(&self) -> (Micros, Statement) {
        let (server, local) = (self.net.server(OBSERVED), self.net.local(OBSERVED));
        (
            self.net.now(),
            server.statement(local, ADVERSARY_ADDRESS.into()),
        )
    }

    fn add_seat(&mut self, conduct: Conduct, room: RoomCode) -> Seat {
        let seat = Seat {
            conduct,
            room,
            client: self.conducts.len(),
        };
        self.seats.push(seat);
        self.connect(self.seats.len() - 1, None);
        seat
    }

    /// Returns the index of the new client.
    fn connect(&mut self, seat: usize, opening: Option<ClientMessage>) -> usize {
        let Seat { conduct, room, .. } = self.seats[seat];
        let (address, role) = match conduct {
            Conduct::Hostile | Conduct::Spy => (ADVERSARY_ADDRESS, ADVERSARY),
            Conduct::Honest => ([198, 51, 100, seat as u8], "guest"),
            Conduct::Dealer => ([198, 51, 100, seat as u8], DEALER),
        };
        let config = SessionConfig {
            token: SignedToken(role.to_owned()),
            room: RoomRequest::Code {
                code: room,
                password: Password::default(),
            },
            device: Some(DeviceKey([seat as u8; 16])),
            observers: match conduct {
                Conduct::Dealer => self.dealer.observers(),
                _ => Observers::default(),
            },
            ..SessionConfig::new(game(), role)
        };
        let seed = self.random.next_u64();
        let session = Session::new(config, JoinKey(u128::from(seed).to_le_bytes()), seed);
        self.conducts.push(conduct);
        self.net
            .add_client(Client::new(session, opening), address, Micros::ZERO)
    }

    fn start_servers(&mut self) -> Result<(), Violation> {
        let plan = &self.config.plan;
        let groups = vec![initial_group(plan.cluster.servers)];
        for _ in 0..plan.cluster.servers {
            self.net.add_server(groups.clone());
        }
        for id in self.net.server_ids() {
            let config = ServerConfig {
                host_rights: self.config.seed.is_multiple_of(2),
                watches_all_rooms: id == OBSERVED,
                ..ServerConfig::new(game())
            };
            let raft = RaftConfig {
                tick: plan.tick(),
                durability: plan.cluster.durability.into(),
                ..RaftConfig::new(ReplicaId::new(id, 0))
            };
            let cluster = ClusterConfig::new("attacked", raft);
            let mut server =
                Server::clustered(config, cluster, groups.clone(), [7; 32], self.net.local(id))
                    .map_err(insane)?;
            server.require_tokens(Box::new(RoleTokens));
            server.follow_scenes(&game(), scene_rules());
            self.net.machine_mut(id).disk_delay = Micros(plan.disks.sync_us[1]);
            self.net.start_with(id, |_, _| server);
        }
        Ok(())
    }

    fn open(&mut self, room: RoomCode) -> Result<(), Violation> {
        let request = Request::from(CreateRoom {
            key: format!("{:032x}", u32::from(room)),
            settings: Box::new(NewRoom {
                code: Some(room.to_string()),
                persistent: Some(true),
                replicas: Some(self.config.plan.cluster.servers as u8),
                ..NewRoom::default()
            }),
        });
        for server in self.net.server_ids().into_iter().cycle().take(PAUSES_MAX) {
            self.net.admin_request(server, request.encode());
            self.net.run(PAUSE);
            if self.net.server(OBSERVED).room_group(room).is_some() {
                return Ok(());
            }
        }
        Err(Violation::new(
            Invariant::Progress,
            format!("room {room} does not open"),
        ))
    }
}

fn insane(error: impl ToString) -> Violation {
    Violation::new(Invariant::Sanity, error.to_string())
}
