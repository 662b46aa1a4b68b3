//! Turns an applied entry into the changes that bring a client's copy to the same state.

use synced_protocol::{
    contact::{ConfirmedContact, ContactClaim, Witness},
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    message::{Change, LogEntry, NodeEntry},
    mutation::Mutation,
    simulation::Simulator,
    update::{Cause, Update, ViewChange, ViewChanges},
    value::Value,
    whereabouts::Round,
};

use crate::{effect::Effect, node::is_gift_from, world::World};

impl World {
    /// Returns the results of the entry that was applied last, for a player who sees everything.
    /// `effects` are that entry's effects.
    #[must_use]
    pub fn results(&self, entry: LogEntry, effects: &[Effect]) -> Update {
        let (cause, caller, steps) = match entry.change {
            Change::Transaction {
                player,
                seq,
                transaction,
            } => (Cause::of(player, seq), player, transaction.steps),
            _ => (Cause::Entry, PlayerId::SERVER, Vec::new()),
        };
        // The world has only the final state, so the values in between come from the steps.
        let mut stated = StatedChanges {
            steps: steps.into_iter(),
            values: Vec::new().into_iter(),
            written: NodeId::ROOT,
            next: None,
            caller,
            version: self.log_index,
        };
        let mut changes = ViewChanges::with_capacity(effects.len());
        changes.extend(
            effects
                .iter()
                .filter_map(|effect| self.result(effect, &mut stated)),
        );
        // These come last, because a body that the same entry puts to rest has no simulator.
        changes.extend(effects.iter().filter_map(|effect| match *effect {
            Effect::SimulatorChanged { node, to } => Some(ViewChange::Simulator(node, to)),
            _ => None,
        }));
        Update {
            log_index: self.log_index,
            hlc: entry.hlc,
            cause,
            changes,
            is_last: true,
        }
    }

    fn result(&self, effect: &Effect, stated: &mut StatedChanges) -> Option<ViewChange> {
        Some(match *effect {
            Effect::Spawned { node } => {
                // No step states a taken scene, which follows them all.
                let taken = || Some(ViewChange::Enter(Box::new(self.node(node)?.entry())));
                let mut change = stated.take().or_else(taken)?;
                if let (ViewChange::Enter(entry), Some(node)) = (&mut change, self.node(node)) {
                    entry.round = node.round();
                }
                change
            }
            Effect::Reparented { .. } | Effect::Called { .. } | Effect::SceneEnded => {
                stated.take()?
            }
            Effect::Contacted { node, cause } => {
                let mut change = stated.take()?;
                if let ViewChange::Contact(confirmed) = &mut change {
                    attribute(confirmed, node, cause);
                }
                change
            }
            // A transfer can seal a value between two steps, and must not use up the next one.
            Effect::PropertySet { node, property } => match stated.peek() {
                Some(&ViewChange::Set {
                    node: written,
                    property: slot,
                    ..
                }) if (written, slot) == (node, property) => stated.take()?,
                _ => ViewChange::Set {
                    node,
                    property,
                    value: self.node(node)?.property(property)?.value().clone(),
                },
            },
            // A step covers the descendants. A departure and the end of a round list each node, so
            // that clients can spread them over frames.
            Effect::Despawned { node } => match stated.peek() {
                Some(ViewChange::Despawn(top)) if *top == node => stated.take()?,
                Some(_) => return None,
                None if node.is_derived() && !node.is_part() && !self.is_despawned(node) => {
                    ViewChange::EndScene(vec![node])
                }
                None => ViewChange::Despawn(node),
            },
            Effect::Detached {
                node, ref parent, ..
            } => ViewChange::Reparent {
                node,
                parent: (**parent).clone(),
                is_detached: true,
            },
            Effect::Reshaped { node } => ViewChange::Reshape(Box::new(self.node(node)?.entry())),
            Effect::RoundChanged { node } => ViewChange::Round(node, self.node(node)?.round()),
            Effect::LevelChanged { level, .. } => ViewChange::Level(level, self.level(level)),
            Effect::OwnerChanged {
                node,
                to: owner,
                is_gift,
                ..
            }
            | Effect::ConsentChanged {
                node,
                owner,
                is_gift,
            } => ViewChange::Owner {
                node,
                owner,
                is_gift,
            },
            Effect::AudienceChanged { node } => {
                ViewChange::Audience(node, Box::new(self.node(node)?.audience()?.clone()))
            }
            Effect::AttachmentChanged { node } => {
                ViewChange::Attachment(node, self.node(node)?.attachment().cloned().map(Box::new))
            }
            Effect::Located { node } => ViewChange::Locate(node, self.node(node)?.location()),
            Effect::PlayerJoined { player } | Effect::PlayerReturned { player } => {
                ViewChange::Player(Box::new(self.player(player)?.entry(player)))
            }
            Effect::TeamChanged { player } => ViewChange::Team(player, self.player(player)?.team()),
            Effect::MutedChanged { player } => {
                ViewChange::Muted(player, self.player(player)?.is_muted())
            }
            Effect::PresenceChanged { player } => {
                ViewChange::Presence(player, self.player(player)?.presence())
            }
            Effect::WhereaboutsChanged { player } => {
                ViewChange::Whereabouts(player, self.player(player)?.whereabouts.clone()?)
            }
            Effect::HostChanged { to } => ViewChange::Host(to),
            Effect::PlayerLeft { player } => ViewChange::PlayerLeft(player),
            Effect::SimulatorChanged { .. } | Effect::ToucherChanged { .. } => return None,
        })
    }
}

/// Fills in what the world knows about a contact. Nobody checks a mover's report, so it cannot
/// choose its players.
fn attribute(confirmed: &mut ConfirmedContact, node: Option<NodeId>, cause: PlayerId) {
    confirmed.node = node;
    if let Witness::Mover { .. } = confirmed.contact.witness {
        let ContactClaim {
            striker, target, ..
        } = &mut confirmed.contact.claim;
        (striker.player, striker.cause) = (confirmed.reporter, cause);
        (target.player, target.cause) = (PlayerId::SERVER, PlayerId::SERVER);
    }
}

/// The changes that the steps of a transaction state in full, in the order of their effects.
struct StatedChanges {
    steps: std::vec::IntoIter<Mutation>,
    /// The remaining values of the current step, which writes the node in `written`.
    values: std::vec::IntoIter<(PropertyId, Value)>,
    written: NodeId,
    next: Option<ViewChange>,
    caller: PlayerId,
    version: LogIndex,
}

impl StatedChanges {
    fn peek(&mut self) -> Option<&ViewChange> {
        self.next = self.take();
        self.next.as_ref()
    }

    fn take(&mut self) -> Option<ViewChange> {
        if self.next.is_some() {
            return self.next.take();
        }
        loop {
            if let Some((property, value)) = self.values.next() {
                return Some(ViewChange::Set {
                    node: self.written,
                    property,
                    value,
                });
            }
            return Some(match self.steps.next()? {
                Mutation::SetProperties { node, properties } => {
                    (self.written, self.values) = (node, properties.into_iter());
                    continue;
                }
                Mutation::Spawn(spawn) => ViewChange::Enter(Box::new(NodeEntry {
                    versions: vec![self.version; spawn.properties.len()],
                    is_gift: is_gift_from(self.caller, spawn.owner),
                    spawn,
                    simulator: Simulator::default(),
                    moved_from: None,
                    audience: None,
                    location: None,
                    attachment: None,
                    round: Round::default(),
                    last_toucher: PlayerId::SERVER,
                })),
                Mutation::Despawn { node } => ViewChange::Despawn(node),
                Mutation::EndScene { nodes } => ViewChange::EndScene(nodes),
                Mutation::Reparent { node, parent } => ViewChange::Reparent {
                    node,
                    parent,
                    is_detached: false,
                },
                Mutation::Call {
                    node,
                    method,
                    arguments,
                    receivers,
                } => ViewChange::Call {
                    node,
                    method,
                    arguments,
                    caller: self.caller,
                    receivers,
                },
                Mutation::Contact(contact) => ViewChange::Contact(Box::new(ConfirmedContact {
                    contact: *contact,
                    reporter: self.caller,
                    node: None,
                })),
                Mutation::TransferOwnership { .. }
                | Mutation::Simulate { .. }
                | Mutation::Reshape(_)
                | Mutation::SetDormant { .. }
                | Mutation::Note(_)
                | Mutation::NameLevel(_)
                | Mutation::InRoom(_)
                | Mutation::Add(_)
                | Mutation::SetVisibility { .. }
                | Mutation::SetTeam { .. }
                | Mutation::SetWhereabouts(_)
                | Mutation::EndRound(_)
                | Mutation::SetMuted { .. }
                | Mutation::Kick { .. }
                | Mutation::Unban { .. }
                | Mutation::Attach { .. }
                | Mutation::Detach { .. }
                | Mutation::Locate { .. } => continue,
            });
        }
    }
}
