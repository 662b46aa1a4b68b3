//! An attacking client that connects from another local IP address.

use std::{
    cell::Cell,
    future::Future,
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
    pin::Pin,
    time::Duration,
};

use synced_harness::{Failure, Outcome};
use synced_protocol::{
    control,
    id::{ClientSeq, NodeId, PlayerId},
    message::{ClientMessage, ServerMessage, Welcome},
    mutation::{Access, Mutation, Policy, PropertySpec, Spawn, Transaction, Transfer},
};
use synced_testbed::builders::scene_instance;
use tokio::{runtime::Builder, task::yield_now, time::timeout};

use crate::raw::{RawClient, Sender};

/// The forged log line that a player name contains after a line break.
pub(super) const FORGED_LINE: &str = "2000-01-01T00:00:00Z ERROR all is lost";
/// The duration of one attack.
const ATTACK_TIME: Duration = Duration::from_secs(1);
const LOW_PRIORITY: i32 = 10;

/// The name of an attack, and its code.
pub(crate) type Attack = (
    &'static str,
    fn(&Stranger) -> Pin<Box<dyn Future<Output = Outcome> + '_>>,
);

pub(crate) struct Stranger {
    pub(super) address: Ipv4Addr,
    pub(super) server: SocketAddr,
    identity: PathBuf,
    joins: Cell<u64>,
}

/// An attacker that has joined and reads everything that the server sends.
pub(super) struct Talker {
    pub(super) sender: Sender,
    pub(super) welcome: Welcome,
    seq: u64,
}

/// Lowers the thread's priority, so that the attacker's own CPU use does not delay the players.
pub(super) fn take_low_priority() {
    // If this fails, the test only becomes harder to pass.
    let _ = rustix::process::setpriority_process(None, LOW_PRIORITY);
}

impl Stranger {
    pub(crate) const fn new(address: Ipv4Addr, server: SocketAddr, identity: PathBuf) -> Self {
        Self {
            address,
            server,
            identity,
            joins: Cell::new(0),
        }
    }

    /// How often the server has accepted this client as a player.
    pub(crate) const fn joins(&self) -> u64 {
        self.joins.get()
    }

    /// Runs an attack until its time is up or it ends by itself, for example by being disconnected.
    /// Returns a line that tells which it was.
    pub(crate) fn run(&self, (name, attack): Attack) -> Outcome<String> {
        let runtime = Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(Failure::new)?;
        let ended = runtime.block_on(async {
            let ended = timeout(ATTACK_TIME, attack(self)).await;
            // Lets the dropped connections send their close.
            yield_now().await;
            ended
        });
        Ok(match ended {
            Ok(Ok(())) => format!("{name}: completed"),
            Ok(Err(error)) => format!("{name}: {error}"),
            Err(_) => format!("{name}: ran until its time limit"),
        })
    }

    pub(super) async fn connect(&self) -> Outcome<RawClient> {
        RawClient::connect_from(self.address, self.server, &self.identity).await
    }

    pub(super) async fn join(&self, name: &str) -> Outcome<Talker> {
        let (mut raw, mut answer) = self.connect().await?.say_hello(name).await?;
        // The server of a cluster redirects a new player at most once.
        if matches!(answer, ServerMessage::Leader(_)) {
            (raw, answer) = self.connect().await?.say_hello(name).await?;
        }
        let ServerMessage::Welcome(welcome) = answer else {
            return Err(Failure::new(format!("not welcomed: {answer:?}")));
        };
        self.joins.set(self.joins() + 1);
        Ok(Talker {
            sender: raw.into_sender(),
            welcome,
            seq: 0,
        })
    }
}

impl Talker {
    pub(super) const fn player(&self) -> PlayerId {
        self.welcome.player
    }

    pub(super) async fn propose(&mut self, steps: Vec<Mutation>) -> Outcome {
        self.seq += 1;
        let proposal = ClientMessage::Propose {
            seq: ClientSeq(self.seq),
            transaction: Transaction {
                guards: Vec::new(),
                steps,
            },
        };
        let frame = control::encode(&proposal).map_err(Failure::new)?;
        self.sender.frame(&frame).await
    }
}

pub(super) fn spawn(node: NodeId, owner: PlayerId, properties: Vec<PropertySpec>) -> Spawn {
    Spawn {
        name: "Mine".to_owned(),
        policy: Policy {
            write: Access::Anyone,
            transfer: Transfer::Always,
            ..Policy::default()
        },
        properties,
        ..scene_instance(node, owner)
    }
}
