//! One bot spawns nodes, and another must see each confirmed spawn once and in order.

use std::{collections::BTreeSet, time::Duration};

use synced_client::{SessionConfig, event::SessionEvent};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    mutation::Mutation,
};

use super::{Missed, Operation, Rate, Workload};
use crate::{
    Failure, Outcome,
    bot::{Bot, Tolerance, spawn::spawn_number},
};

const CREATOR: usize = 0;

/// The operation. At its end, a late joiner must also find exactly the confirmed nodes.
pub struct Spawns {
    url: String,
    newcomer: SessionConfig,
    creator: PlayerId,
    confirmed: Vec<NodeId>,
    /// These nodes may or may not exist.
    unknown: BTreeSet<NodeId>,
    seen: Vec<NodeId>,
}

impl Spawns {
    /// Joins with two bots, and spawns a node every `interval`.
    ///
    /// # Errors
    /// Fails if a bot cannot join.
    pub fn start(
        url: &str,
        (game, version): (&str, &str),
        interval: Duration,
    ) -> Outcome<Workload<Self>> {
        let config = |name| Bot::config(game, version, name);
        let creator = Bot::join(url, config("creator"))?.tolerating(Tolerance::UnknownOutcomes);
        let watcher = Bot::join(url, config("watcher"))?;
        let spawns = Self {
            url: url.to_owned(),
            newcomer: config("newcomer"),
            creator: creator.player(),
            confirmed: Vec::new(),
            unknown: BTreeSet::new(),
            seen: Vec::new(),
        };
        let rate = Rate {
            missed: Missed::MakeUp,
            ..Rate::every(interval)
        };
        Ok(Workload::start(vec![creator, watcher], spawns, rate))
    }

    /// How many spawns were confirmed.
    #[must_use]
    pub const fn confirmed(&self) -> usize {
        self.confirmed.len()
    }

    /// The creator makes no other proposals, so a node's counter equals its sequence number.
    fn node(&self, seq: ClientSeq) -> NodeId {
        NodeId::spawned(self.creator, seq.0 as u32)
    }

    /// Keeps the creator's nodes whose outcome is known.
    fn decided(&self, nodes: impl Iterator<Item = NodeId>) -> Vec<NodeId> {
        let is_decided =
            |node: &NodeId| node.spawner() == Some(self.creator) && !self.unknown.contains(node);
        nodes.filter(is_decided).collect()
    }

    fn compare(&self, who: &str, nodes: impl Iterator<Item = NodeId>) -> Outcome {
        let seen = self.decided(nodes);
        if seen == self.confirmed {
            return Ok(());
        }
        let mut pairs = seen.iter().zip(&self.confirmed);
        Err(Failure::new(format_args!(
            "{who} did not see the confirmed spawns exactly once and in order: {} seen, {} \
             confirmed, {} of unknown outcome; the first difference is at {:?}",
            seen.len(),
            self.confirmed.len(),
            self.unknown.len(),
            pairs.position(|(seen, confirmed)| seen != confirmed)
        )))
    }
}

impl Operation for Spawns {
    fn write(&mut self, bots: &mut [Bot]) {
        let node = bots[CREATOR].new_node();
        bots[CREATOR].queue(Mutation::Spawn(spawn_number(node, self.creator)));
    }

    fn observe(&mut self, bot: usize, event: &SessionEvent) -> Outcome {
        match event {
            SessionEvent::CommitEnd(end) => {
                self.confirmed.extend(end.own.map(|seq| self.node(seq)))
            }
            SessionEvent::OutcomeUnknown { seq } => drop(self.unknown.insert(self.node(*seq))),
            SessionEvent::Spawned(spawned) if bot != CREATOR => self.seen.push(spawned.spawn.node),
            _ => {}
        }
        Ok(())
    }

    fn awaited(&self, _bots: &[Bot]) -> Option<String> {
        let (seen, confirmed) = (self.decided(self.seen.iter().copied()), self.confirmed());
        (seen.len() < confirmed).then(|| format!("spawn {} of {confirmed}", seen.len() + 1))
    }

    fn check(&self, _bots: &[Bot]) -> Outcome {
        self.compare("the watcher", self.seen.iter().copied())?;
        let newcomer = Bot::join(&self.url, self.newcomer.clone())?;
        self.compare("a late joiner", newcomer.numbers().nodes())?;
        newcomer.leave().map(drop)
    }
}
