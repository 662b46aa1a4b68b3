//! A player who moves coins between its accounts in three rooms.

use synced_client::event::SessionEvent;
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId, ServerId},
    intent,
    mutation::{Access, Lane, Mutation, PropertySpec, Rejection, Transaction},
    room_part::{Action, Operation, RoomPart},
    time::Micros,
    value::Value,
};
use synced_transport::clock;

use super::{Bot, spawn::spawn_own};
use crate::{Failure, Outcome};

/// The name of each room, and the coins that a transfer adds to the account in it.
pub const ROOMS: [(&str, i64); 3] = [("first", -3), ("second", 1), ("third", 2)];
const PROPERTIES: [&str; 2] = ["coins", "note"];
const COINS: PropertyId = PropertyId(0);
const NOTE: PropertyId = PropertyId(1);

/// An answer to a teller's proposal.
pub enum Answer {
    /// A transaction in one room is confirmed.
    Confirmed,
    /// A transfer is certain to commit.
    Decided,
    /// A transfer has been committed.
    Committed,
    /// A transfer has been aborted.
    Aborted(Rejection),
}

/// A player with an account in each of the [`ROOMS`].
pub struct Teller {
    bot: Bot,
    /// The number of the teller's account, which is the same in each room.
    account: u32,
    /// The accounts that this teller has spawned in its room.
    opened: Vec<NodeId>,
    /// The time of the proposal that is not answered yet.
    proposed_at: Option<Micros>,
    committed: i64,
}

/// The name of an account's node, whose first property holds the coins.
#[must_use]
pub fn account_name(account: u32) -> String {
    format!("Account{account}")
}

impl Teller {
    /// Waits until the bot has joined one of the [`ROOMS`].
    ///
    /// # Errors
    /// Fails if the bot cannot join.
    pub fn join(bot: Bot, account: u32) -> Outcome<Self> {
        Ok(Self {
            bot: bot.joined()?,
            account,
            opened: Vec::new(),
            proposed_at: None,
            committed: 0,
        })
    }

    /// The leader of the teller's room.
    pub const fn leader(&self) -> ServerId {
        self.bot.seen().leader
    }

    /// Whether the last proposal has no final answer yet.
    pub const fn is_waiting(&self) -> bool {
        self.proposed_at.is_some()
    }

    /// The number of the teller's transfers that were reported as committed.
    pub const fn committed(&self) -> i64 {
        self.committed
    }

    /// Spawns an empty account for each of `count` tellers.
    pub fn open_accounts(&mut self, count: u32) {
        self.opened = (0..count).map(|_| self.bot.new_node()).collect();
        let properties = PROPERTIES.map(|path| PropertySpec {
            path: path.to_owned(),
            lane: Lane::Confirmed,
            value: Value::Int(0),
        });
        let spawn = |(account, node): (u32, &NodeId)| {
            let mut spawn = spawn_own(
                *node,
                PlayerId::SERVER,
                &account_name(account),
                properties.to_vec(),
            );
            spawn.policy.write = Access::Anyone;
            Mutation::Spawn(spawn)
        };
        self.propose((0..).zip(&self.opened).map(spawn).collect());
    }

    /// Writes to the first `count` accounts that this teller has opened, which waits for their
    /// locks.
    pub fn write_notes(&mut self, count: usize) {
        let write = |&node| Mutation::SetProperties {
            node,
            properties: vec![(NOTE, Value::Int(self.committed))],
        };
        self.propose(self.opened.iter().take(count).map(write).collect());
    }

    /// Proposes one transaction that changes the teller's account in all [`ROOMS`].
    pub fn transfer(&mut self) {
        let parts = ROOMS.map(|(room, coins)| {
            let action = Action::Add {
                property: PROPERTIES[0].to_owned(),
                value: Value::Int(coins),
            };
            let operations = vec![Operation {
                path: account_name(self.account),
                action,
            }];
            Mutation::InRoom(Box::new(RoomPart {
                room: room.to_owned(),
                operations,
                ..RoomPart::default()
            }))
        });
        self.propose(parts.into());
    }

    fn propose(&mut self, steps: Vec<Mutation>) {
        self.proposed_at = Some(clock::now());
        self.bot.propose(Transaction {
            guards: Vec::new(),
            steps,
        });
    }

    /// Returns the next answer, and the time since its proposal.
    ///
    /// # Errors
    /// Fails if the session ends, or a proposal is rejected or answered twice.
    pub fn poll(&mut self) -> Outcome<Option<(Answer, Micros)>> {
        while let Some(event) = self.bot.next_event()? {
            let answer = match event {
                SessionEvent::CommitEnd(end) if end.own.is_some() => Answer::Confirmed,
                SessionEvent::Decided { .. } => Answer::Decided,
                SessionEvent::Outcome { outcome, .. } => match *outcome {
                    intent::Outcome::Committed { .. } => Answer::Committed,
                    intent::Outcome::Aborted(abort) => Answer::Aborted(abort.reason),
                },
                _ => continue,
            };
            let proposed_at = self
                .proposed_at
                .ok_or_else(|| Failure::new("a proposal was answered twice"))?;
            self.proposed_at
                .take_if(|_| !matches!(answer, Answer::Decided));
            self.committed += i64::from(matches!(answer, Answer::Committed));
            return Ok(Some((answer, clock::now().since(proposed_at))));
        }
        Ok(None)
    }

    /// Leaves, and returns the coins in each account that this teller has opened.
    ///
    /// # Errors
    /// Fails if the bot cannot leave.
    pub fn leave(self) -> Outcome<Vec<Option<i64>>> {
        let network = self.bot.leave()?;
        let coins = |node| match network
            .session()
            .world()?
            .node(node)?
            .property(COINS)?
            .value()
        {
            Value::Int(coins) => Some(*coins),
            _ => None,
        };
        Ok(self.opened.into_iter().map(coins).collect())
    }
}
