//! Five servers whose elections a test controls, and players whose games it inspects.

use std::ops::{Deref, DerefMut};

use synced_client::{Session, SessionConfig, command::SessionCommand, limits::SUSPICION_MIN};
use synced_consensus::{RaftRole, TICK};
use synced_protocol::{
    id::{ClientSeq, GroupId, ServerId, Term},
    time::Micros,
    value::Value,
};
use synced_testbed::Timeouts;

use crate::{
    messages::{self, CONFIRMED, set},
    mirror::Mirror,
    net::{Net, Skew},
    player::Player,
    session_log::SessionLog,
};

pub const ANN: usize = 0;
/// The one-way delay between a player and a server.
pub const LATENCY: Micros = ms(2);
/// The longest time until a silent connection or an attempt to connect times out.
pub const IDLE_TIMEOUT: Micros = ms(1_000);
/// A time that is slightly longer than it takes to notice a killed server.
pub const AFTER_IDLE_TIMEOUT: Micros = ms(1_500);
/// The time for which a player waits for its server after another server has suspected it.
pub const SUSPICION: Micros = Micros(trips(4).0 + SUSPICION_MIN.0);

pub const fn ms(millis: u64) -> Micros {
    Micros::from_millis(millis)
}

/// Returns the duration of this many one-way trips between a player and a server.
pub const fn trips(count: u64) -> Micros {
    Micros(count * LATENCY.0)
}

pub fn config(name: &str) -> SessionConfig {
    SessionConfig::new(crate::game(), name)
}

/// The servers reach each other without delay, so that a test can count the trips of a player.
pub struct Stage(Net);

impl Deref for Stage {
    type Target = Net;

    fn deref(&self) -> &Net {
        &self.0
    }
}

impl DerefMut for Stage {
    fn deref_mut(&mut self) -> &mut Net {
        &mut self.0
    }
}

impl Stage {
    pub fn new() -> Self {
        Self::with_tick(TICK)
    }

    /// Starts the servers, of which the first one leads.
    pub fn with_tick(tick: Micros) -> Self {
        let timeouts = Timeouts {
            idle: IDLE_TIMEOUT,
            connect: IDLE_TIMEOUT,
        };
        let mut net = Net::with_timeouts(5, |_| Skew::default(), timeouts);
        net.network().conditions_mut().delay = Micros::ZERO;
        net.client_conditions_mut().delay = LATENCY;
        // Some tests keep a player away for longer than the default.
        net.config.resume_grace = Micros::from_secs(60);
        net.cluster.consensus.tick = tick;
        net.start_all();
        net.run_until(Micros(200 * tick.0), |net| {
            net.leader() == Some(ServerId(1))
        });
        net.run(ms(100));
        Self(net)
    }

    /// Adds Ann, who is served by the leader and holds a cup.
    pub fn with_ann(mut self, config: SessionConfig) -> Self {
        self.enter(config, ServerId(1));
        self.run(AFTER_IDLE_TIMEOUT);
        self.spawn(ANN, 1);
        self.run(ms(100));
        assert_eq!(self.game(ANN).decisions.len(), 1);
        assert_eq!(self.client(ANN).home(), self.leader());
        self
    }

    /// Adds a player who starts to connect to `entry`.
    pub fn enter(&mut self, config: SessionConfig, entry: ServerId) {
        let (name, index) = (config.player_name.clone(), self.clients().len());
        let session = Session::new(config, messages::key(&name), index as u64);
        let mut player = Player::new(name, session, Some(entry));
        player.log = Some(SessionLog::default());
        self.add_client(player, [127, 0, 0, 1], Micros::ZERO);
    }

    pub fn log(&self, player: usize) -> &SessionLog {
        self.client(player).log.as_ref().unwrap()
    }

    pub fn game(&self, player: usize) -> &Mirror {
        &self.log(player).game
    }

    pub fn command(&mut self, player: usize, command: SessionCommand) {
        self.act_as_client(player, |player, now| player.command(now, command));
    }

    /// Lets Ann propose a color for her cup.
    pub fn paint(&mut self, color: i64) -> ClientSeq {
        let paint = set(self.own(ANN, 1), CONFIRMED, Value::Int(color));
        self.propose(ANN, paint)
    }

    /// Runs until Ann's proposal is decided, and returns the time that this has taken.
    #[track_caller]
    pub fn time_decision(&mut self, seq: ClientSeq) -> Micros {
        let start = self.now();
        while !self.game(ANN).decisions.contains_key(&seq) {
            assert!(self.step(start + AFTER_IDLE_TIMEOUT), "{seq} is undecided");
        }
        self.now() - start
    }

    /// Returns the term of the leader.
    pub fn term(&self) -> Term {
        Term(self.stats(self.leader().unwrap()).term)
    }

    /// Asks the leader, if there is one, to hand over to `next`.
    pub fn request_transfer(&mut self, next: ServerId) {
        if let Some(leader) = self.leader() {
            self.request(leader, &format!(r#"{{"do":"transfer","to":{}}}"#, next.0));
        }
    }

    /// Transfers the leadership, and runs until `next` leads.
    pub fn transfer(&mut self, next: ServerId) {
        self.request_transfer(next);
        self.run_until(ms(100), |net| net.leader() == Some(next));
    }

    /// Lets Ann's server lead, and returns one of her standby servers.
    pub fn lead_at_home(&mut self) -> ServerId {
        let home = self.client(ANN).home().unwrap();
        self.transfer(home);
        let mut standbys = self.connected_servers(ANN).into_iter();
        standbys.find(|id| *id != home).unwrap()
    }

    /// Lets a server turn its players away.
    pub fn drain(&mut self, server: ServerId) {
        assert!(self.request(server, r#"{"do":"drain"}"#)["ok"].is_object());
    }

    /// Kills the leader, and separates the other servers so that they cannot elect another one.
    pub fn lose_quorum(&mut self) {
        let leader = self.leader().unwrap();
        self.kill(leader);
        self.separate(&self.alive());
    }

    /// Lets only `next` reach a quorum, until [`Net::heal`].
    pub fn favor(&mut self, next: ServerId) {
        let mut others = self.alive();
        others.retain(|id| *id != next);
        self.heal();
        self.separate(&others);
    }

    /// Returns whether a server has won an election. Its lease begins a tick later.
    pub fn has_won(&self, server: ServerId) -> bool {
        let status = self.core(server).consensus().status(GroupId::DEFAULT_ROOM);
        status.unwrap().role == RaftRole::Leader
    }

    /// Runs until `next` has won an election in a cluster without a leader.
    pub fn elect(&mut self, next: ServerId) {
        self.favor(next);
        let end = self.now() + IDLE_TIMEOUT;
        while !self.has_won(next) {
            assert!(self.step(end), "{next} is not elected");
        }
        self.heal();
    }

    #[track_caller]
    pub fn assert_game_equals_world(&self) {
        let leader = self.core(self.leader().unwrap());
        self.game(ANN).assert_equals(leader.world());
    }

    fn separate(&mut self, servers: &[ServerId]) {
        for id in servers {
            self.network().isolate(*id, servers.iter().copied());
        }
    }
}
