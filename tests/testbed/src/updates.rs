//! Updates for scripted and hostile servers, which have no world or ignore it.

use synced_protocol::{
    contact::ConfirmedContact,
    id::{LogIndex, PlayerId},
    message::{Change, LogEntry, NodeEntry},
    mutation::Mutation,
    simulation::Simulator,
    update::{Cause, Update, ViewChange},
};

/// Returns the update that states an entry literally, without checking it and without its indirect
/// effects. Steps whose result depends on a world are left out.
#[must_use]
pub fn literal_update(log_index: LogIndex, entry: LogEntry) -> Update {
    let of_steps = |caller, steps: Vec<Mutation>| {
        steps
            .into_iter()
            .flat_map(|step| changes_of(step, caller, log_index))
            .collect()
    };
    let (cause, changes) = match entry.change {
        Change::Transaction {
            player,
            seq,
            transaction,
        } => (Cause::of(player, seq), of_steps(player, transaction.steps)),
        Change::PlayerJoined { player, .. } | Change::PlayerReturned { player, .. } => {
            (Cause::Entry, vec![ViewChange::Player(Box::new(player))])
        }
        Change::PlayerLeft { player } => (Cause::Entry, vec![ViewChange::PlayerLeft(player)]),
        Change::HostChanged { player } => (Cause::Entry, vec![ViewChange::Host(player)]),
        Change::PresenceChanged { player, presence } => {
            (Cause::Entry, vec![ViewChange::Presence(player, presence)])
        }
        Change::FinalValues { .. }
        | Change::AuthorityChanged { .. }
        | Change::TokenUsed { .. }
        | Change::Restore { .. }
        | Change::BetweenRooms(_) => (Cause::Entry, Vec::new()),
    };
    Update {
        log_index,
        hlc: entry.hlc,
        cause,
        changes: changes.into(),
        is_last: true,
    }
}

fn changes_of(step: Mutation, caller: PlayerId, version: LogIndex) -> Vec<ViewChange> {
    vec![match step {
        Mutation::SetProperties { node, properties } => {
            return properties
                .into_iter()
                .map(|(property, value)| ViewChange::Set {
                    node,
                    property,
                    value,
                })
                .collect();
        }
        Mutation::Spawn(spawn) => ViewChange::Enter(Box::new(NodeEntry {
            last_toucher: Default::default(),
            versions: vec![version; spawn.properties.len()],
            spawn,
            simulator: Simulator::default(),
            moved_from: None,
            audience: None,
            location: None,
            attachment: None,
            round: Default::default(),
            is_gift: false,
        })),
        Mutation::Despawn { node } => ViewChange::Despawn(node),
        Mutation::EndScene { nodes } => ViewChange::EndScene(nodes),
        Mutation::Reparent { node, parent } => ViewChange::Reparent {
            node,
            parent,
            is_detached: false,
        },
        Mutation::TransferOwnership { node, to } => ViewChange::Owner {
            node,
            owner: to,
            is_gift: ![PlayerId::SERVER, caller].contains(&to),
        },
        Mutation::Contact(contact) => ViewChange::Contact(Box::new(ConfirmedContact {
            node: Some(contact.claim.striker.collider.anchor),
            contact: *contact,
            reporter: caller,
        })),
        Mutation::Call {
            node,
            method,
            arguments,
            receivers,
        } => ViewChange::Call {
            node,
            method,
            arguments,
            caller,
            receivers,
        },
        _ => return Vec::new(),
    }]
}
