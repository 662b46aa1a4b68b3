//! An attacking client that connects from another local IP address.

use std::{
    future::Future,
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
    time::Duration,
};

use synced_protocol::{
    control,
    id::{ClientSeq, NodeId, PlayerId},
    message::{ClientMessage, ServerMessage, Welcome},
    mutation::{Access, Mutation, Policy, PropertySpec, Spawn, Transaction, Transfer},
};
use synced_testbed::builders::scene_instance;
use synced_tests::{Failure, Outcome};
use tokio::time::timeout;

use crate::{
    raw::{RawClient, Sender},
    scripted::failure,
};

pub(super) const ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
/// The forged log line that a player name contains after a line break.
pub(super) const FORGED_LINE: &str = "2000-01-01T00:00:00Z ERROR all is lost";
/// The duration of one attack.
const ATTACK_TIME: Duration = Duration::from_secs(1);
const LOW_PRIORITY: i32 = 10;

pub(super) struct Stranger {
    pub(super) server: SocketAddr,
    identity: PathBuf,
}

/// An attacker that has joined and reads everything that the server sends.
pub(super) struct Talker {
    pub(super) sender: Sender,
    pub(super) welcome: Welcome,
    seq: u64,
}

/// Runs an attack until its time is up or it ends by itself, for example by being disconnected.
pub(super) async fn run_attack(name: &str, attack: impl Future<Output = Outcome>) {
    let ended = match timeout(ATTACK_TIME, attack).await {
        Ok(Ok(())) => "completed".to_owned(),
        Ok(Err(error)) => error.to_string(),
        Err(_) => "ran until its time limit".to_owned(),
    };
    println!("{name}: {ended}");
}

/// Lowers the thread's priority, so that the attacker's own CPU use does not delay the players.
pub(super) fn take_low_priority() {
    // If this fails, the test only becomes harder to pass.
    let _ = rustix::process::setpriority_process(None, LOW_PRIORITY);
}

impl Stranger {
    pub(super) const fn new(server: SocketAddr, identity: PathBuf) -> Self {
        Self { server, identity }
    }

    pub(super) async fn connect(&self) -> Outcome<RawClient> {
        RawClient::connect_from(ADDRESS, self.server, &self.identity).await
    }

    pub(super) async fn join(&self, name: &str) -> Outcome<Talker> {
        let (raw, answer) = self.connect().await?.say_hello(name).await?;
        let ServerMessage::Welcome(welcome) = answer else {
            return Err(Failure::new(format!("not welcomed: {answer:?}")));
        };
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
        let frame = control::encode(&proposal).map_err(failure)?;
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
