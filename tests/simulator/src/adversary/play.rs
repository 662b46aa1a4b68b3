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
    message::{DeviceKey, JoinKey, SignedToken},
    replica,
    room::{Password, RoomCode, RoomRequest},
    time::Micros,
};
use synced_server_core::{
    ClusterConfig, Server, ServerConfig, Statement,
    requests::{CreateRoom, NewRoom, Request},
};
use synced_testbed::{EventLoop, NetworkConditions, Purpose, Random, Timeouts, initial_group};

use super::{
    client::Client,
    dealer::Dealer,
    game::{ADVERSARY, DEALER, RoleTokens, game, rooms, scene_rules},
    referee::Referee,
    requests::{Flood, Requests},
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

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Conduct {
    Dealer,
    Honest,
    Hostile,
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
        ] {
            for room in rooms().into_iter().cycle().take(count) {
                play.seats.push(Seat {
                    conduct,
                    room,
                    client: 0,
                });
                play.connect(play.seats.len() - 1);
            }
        }
        Ok(play)
    }

    /// Plays to the end, and returns everything that the adversary has received before the flood.
    pub(super) fn run(
        mut self,
        flood: Option<Flood>,
        report: &mut RunReport,
    ) -> Result<Vec<Bytes>, Violation> {
        let result = self.take_turns(report);
        let mut received = Vec::new();
        for (client, &conduct) in self.net.clients().zip(&self.conducts) {
            for answer in client.answers() {
                report.count(format!("{conduct:?} requests: {answer}").to_lowercase());
                report.resolved += 1;
            }
            if conduct == Conduct::Hostile {
                received.extend_from_slice(client.received());
            }
        }
        let result = result.and_then(|()| flood.map_or(Ok(()), |it| self.flood(it, report)));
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

    /// Lets all connections of the adversary send one kind of request as fast as they can.
    fn flood(&mut self, flood: Flood, report: &mut RunReport) -> Result<(), Violation> {
        for seat in self
            .seats
            .iter()
            .filter(|it| it.conduct == Conduct::Hostile)
        {
            self.net.act_as_client(seat.client, |client, now| {
                if let Some((view, next)) = client.view() {
                    let request =
                        Requests::new(view, seat.room, next, &mut self.random).costly(flood);
                    (0..flood.requests()).for_each(|_| client.propose(now, request.clone()));
                }
            });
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

    fn take_turn(&mut self, seat: usize) {
        let Seat {
            conduct,
            room,
            client,
        } = self.seats[seat];
        let die = self.random.below(100);
        // The adversary gets a head start, in which it can declare the level.
        if conduct == Conduct::Dealer && self.net.now() < self.dealers_start {
            return;
        }
        let (random, dealer) = (&mut self.random, &mut self.dealer);
        self.net.act_as_client(client, |client, now| {
            let Some((view, next)) = client.view() else {
                return;
            };
            let mut requests = Requests::new(view, room, next, random);
            let proposals = match (conduct, die) {
                (Conduct::Dealer, _) => vec![dealer.request(view, next, random)],
                (Conduct::Honest, _) => vec![requests.honest()],
                (_, 0..2) => vec![requests.tight_transfer()],
                (_, 4) => return client.command(now, SessionCommand::Leave),
                (_, 5..10) => return client.command(now, SessionCommand::SetAway(die < 7)),
                (_, 10..25) => {
                    let command = requests.live_value(now);
                    return client.command(now, command);
                }
                (_, 25..30) => requests.filling(),
                (_, 30..35) => vec![requests.kick().into()],
                _ => vec![requests.arbitrary()],
            };
            proposals.into_iter().for_each(|it| client.propose(now, it));
        });
        // A connection with the same device key returns as the same player, unless that has left.
        // The return races with the request above.
        if self.net.client(client).is_finished() || conduct == Conduct::Hostile && die < 4 {
            self.connect(seat);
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
                checked.map_err(|it| it.found_at(format_args!("room {room}, {index}")))?;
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

    fn connect(&mut self, seat: usize) {
        let Seat { conduct, room, .. } = self.seats[seat];
        let (address, role) = match conduct {
            Conduct::Hostile => (ADVERSARY_ADDRESS, ADVERSARY),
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
            ..SessionConfig::new(game(), role)
        };
        let seed = self.random.next_u64();
        let session = Session::new(config, JoinKey(u128::from(seed).to_le_bytes()), seed);
        self.seats[seat].client = self
            .net
            .add_client(Client::new(session), address, Micros::ZERO);
        self.conducts.push(conduct);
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
