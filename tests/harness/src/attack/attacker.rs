//! The clients that attack one server from one IP address.

use std::{
    cell::{Cell, RefCell},
    collections::VecDeque,
    net::{Ipv4Addr, SocketAddr},
    ops::Range,
    path::PathBuf,
    time::Duration,
};

use synced_protocol::{
    hlc::HlcTimestamp,
    message::{Game, Hello, JoinKey, Refusal, ServerMessage, SignedToken, Welcome},
    mutation::{OnOwnerLeft, Spawn},
    room::RoomRequest,
    versions::Release,
    view::Observers,
};
use tokio::{runtime::Runtime, task::yield_now, time::timeout};

use super::{
    intruder::Intruder,
    operator::Operator,
    raw::{Dialer, RawClient, runtime},
};
use crate::{Failure, Outcome};

/// The timeout for held players to leave. The server removes the others after their grace period.
const RELEASE_TIME_MAX: Duration = Duration::from_secs(1);
/// The runtime polls about 60 tasks per yield, and an attack can leave hundreds of connections.
const CLOSING_YIELDS: usize = 64;

/// The server under attack.
#[derive(Debug, Clone)]
pub struct Target {
    /// The server's port for players, on loopback.
    pub server: SocketAddr,
    /// The PEM file with the server's certificate, or with that of its cluster's authority.
    pub certificate: PathBuf,
    /// The game that the server admits.
    pub game: Game,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Effort {
    /// An attack does just enough to provoke the server's reaction.
    Single,
    /// An attack goes on until it is interrupted.
    Sustained,
}

/// Any number of misbehaving clients. Their connections make progress only during an attack.
pub struct Attacker {
    dialer: Dialer,
    game: Game,
    operator: Option<Operator>,
    on_left: OnOwnerLeft,
    effort: Cell<Effort>,
    connections: Cell<u64>,
    joins: Cell<u64>,
    held: RefCell<VecDeque<Intruder>>,
    runtime: Runtime,
}

impl Attacker {
    /// Creates an attacker at a loopback address. A server has no quotas for 127.0.0.1.
    ///
    /// # Errors
    /// Fails if the certificate cannot be read.
    pub fn new(from: Ipv4Addr, target: &Target) -> Outcome<Self> {
        Ok(Self {
            dialer: Dialer::new(from, target.server, &target.certificate)?,
            game: target.game.clone(),
            operator: None,
            on_left: OnOwnerLeft::Release,
            effort: Cell::new(Effort::Single),
            connections: Cell::new(0),
            joins: Cell::new(0),
            held: RefCell::default(),
            runtime: runtime()?,
        })
    }

    /// Lets the nodes that the clients spawn in the default room leave with them. By default they
    /// stay, so that each repetition of an attack adds to the world.
    #[must_use]
    pub const fn without_leftovers(mut self) -> Self {
        self.on_left = OnOwnerLeft::Despawn;
        self
    }

    /// Enables the attacks that need [accounts](super::WITH_ACCOUNTS).
    #[must_use]
    pub fn with_operator(mut self, operator: Operator) -> Self {
        self.operator = Some(operator);
        self
    }

    pub(super) const fn operator(&self) -> Option<&Operator> {
        self.operator.as_ref()
    }

    /// Sets whether a node outlasts the client that spawns it.
    pub(super) const fn with_lifetime(&self, mut spawn: Spawn) -> Spawn {
        spawn.policy.on_owner_left = self.on_left;
        spawn
    }

    /// How many connections the server has accepted.
    #[must_use]
    pub const fn connections(&self) -> u64 {
        self.connections.get()
    }

    /// How often the server has welcomed one of the clients.
    #[must_use]
    pub const fn joins(&self) -> u64 {
        self.joins.get()
    }

    /// Drives the connections until `future` is ready.
    pub fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        self.runtime.block_on(async {
            let output = future.await;
            // The dropped connections end their readers, and then send their close.
            for _ in 0..CLOSING_YIELDS {
                yield_now().await;
            }
            output
        })
    }

    /// Connects, but sends nothing.
    ///
    /// # Errors
    /// Fails if the server does not accept the connection.
    pub async fn connect(&self) -> Outcome<RawClient> {
        let raw = self.dialer.connect().await?;
        self.connections.set(self.connections() + 1);
        Ok(raw)
    }

    /// The hello of a new player in the default room. The join key is the first 16 bytes of the
    /// name, and a key that still has a seat cannot join. So repeated attacks cannot fill the room.
    #[must_use]
    pub fn hello(&self, name: &str) -> Hello {
        let mut key = [0; 16];
        let letters = key.iter_mut().zip(name.bytes());
        letters.for_each(|(byte, letter)| *byte = letter);
        Hello {
            game: self.game.clone(),
            player_name: name.to_owned(),
            key: JoinKey(key),
            resume: None,
            token: SignedToken::default(),
            device: None,
            seen: HlcTimestamp::ZERO,
            room: RoomRequest::Default,
            observers: Observers::default(),
            has_world: false,
            release: Release::OURS,
        }
    }

    /// Connects and sends a hello. Returns the server's answer, after which nothing has been read.
    ///
    /// # Errors
    /// Fails if the connection ends, or if the server neither welcomes nor refuses the player.
    pub async fn ask(&self, hello: Hello) -> Outcome<Result<(RawClient, Welcome), Refusal>> {
        // The server of a cluster redirects a new player at most once.
        for _ in 0..2 {
            let mut raw = self.connect().await?;
            match raw.say_hello(hello.clone()).await? {
                ServerMessage::Welcome(welcome) => {
                    self.joins.set(self.joins() + 1);
                    return Ok(Ok((raw, welcome)));
                }
                ServerMessage::Refused(refusal) => return Ok(Err(refusal)),
                _ => {}
            }
        }
        Err(Failure::new("the server serves no player"))
    }

    /// Joins the default room, and reads everything that the server sends.
    ///
    /// # Errors
    /// Fails unless the server welcomes the player.
    pub async fn join(&self, name: &str) -> Outcome<Intruder> {
        let (raw, welcome) = self.ask(self.hello(name)).await?.map_err(Failure::new)?;
        Ok(Intruder::new(raw, welcome))
    }

    /// The rounds of an attack's loop: this many in a single run, and endless in a sustained one.
    pub(super) fn rounds(&self, single: u64) -> Range<u64> {
        match self.effort.get() {
            Effort::Single => 0..single,
            Effort::Sustained => 0..u64::MAX,
        }
    }

    pub(super) fn set_effort(&self, effort: Effort) {
        self.effort.set(effort);
    }

    pub(super) const fn dialer(&self) -> &Dialer {
        &self.dialer
    }

    /// Keeps a player in the room after its attack has ended.
    pub(super) fn hold(&self, intruder: Intruder) {
        self.held.borrow_mut().push_back(intruder);
    }

    /// Takes the player that has been held longest, or else joins.
    pub(super) async fn held_or_join(&self, name: &str) -> Outcome<Intruder> {
        let held = self.held.borrow_mut().pop_front();
        match held {
            Some(intruder) => Ok(intruder),
            None => self.join(name).await,
        }
    }

    /// Lets the held players leave, so that the next attack finds free seats.
    pub(super) fn release(&self) {
        let leave = async {
            for intruder in self.held.take() {
                intruder.leave().await;
            }
        };
        let _ = self.block_on(async { timeout(RELEASE_TIME_MAX, leave).await });
    }
}
