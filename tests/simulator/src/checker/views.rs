//! Checks that each player receives exactly what it may see.

use synced_protocol::{
    dormant::SEALED,
    id::{LogIndex, NodeId, PlayerId},
    identity::PlayerIdentity,
    view::{Location, Sight},
};
use synced_world::{Node, World};

use super::violation::{Invariant, Violation, ensure};
use crate::views::{Evidence, History, Marker, Witness};

/// A node must have left the range beyond this multiple of its radius.
const HYSTERESIS: f32 = 1.2;
/// Clients do not report smaller movements of their observers, in meters.
const MOVEMENT_MIN: f32 = 0.1;

/// Checks what a player has received since its replica was at the index `checked`.
///
/// # Errors
/// Returns the violated invariant.
pub fn check_evidence(
    history: &History,
    evidence: &Evidence,
    checked: LogIndex,
    replica: Option<&World>,
) -> Result<(), Violation> {
    let player = evidence.player;
    for (marker, is_datagram) in &evidence.markers {
        let lane = if *is_datagram { "datagram" } else { "frame" };
        ensure!(
            may_receive(history, player, *marker),
            Secrecy,
            "{player} at {checked} received {marker:?} in a {lane}"
        );
    }
    ensure!(
        !evidence.has_refused,
        SameState,
        "{player} could not apply a message after {checked}"
    );
    let Some(replica) = replica.filter(|_| evidence.has_changed) else {
        return Ok(());
    };
    let index = replica.log_index();
    // After a resume, the new server may not know a unit at the edge of the range, and sends none
    // of its changes until the repair. Any other difference is found before the client notices it.
    if let Some(what) = history
        .world_at(index)
        .filter(|_| !evidence.awaits_repair)
        .and_then(|world| difference(world, player, replica, evidence.replayed_until))
    {
        return Err(Violation::new(
            Invariant::SameState,
            format!("{player} from {checked} to {index}: {what}"),
        ));
    }
    if evidence.has_skipped {
        return Ok(());
    }
    check_calls(history, player, [checked, index], &evidence.calls)
}

/// Describes what a player still lacks, or holds needlessly, once the log ends at `last`.
#[must_use]
pub fn unfinished_view(
    history: &History,
    last: LogIndex,
    witness: &Witness,
    replica: &World,
) -> Option<String> {
    let (world, player) = (history.world_at(last)?, witness.player());
    let calls = check_calls(history, player, [replica.log_index(), last], &[]);
    let misplaced = world.nodes().find(|node| {
        should_be_in_range(world, witness, node)
            .is_some_and(|should| should != replica.node(node.id()).is_some())
    });
    difference(world, player, replica, LogIndex::ZERO)
        .or(calls.err().map(|violation| violation.what))
        .or(misplaced.map(|node| format!("the range of {player} is wrong about {}", node.id())))
}

fn may_receive(history: &History, player: PlayerId, marker: Marker) -> bool {
    let Some(id) = marker.property else {
        return history.calls_after(marker.since).any(|(_, call, world)| {
            let is_receiver = call.receivers.include(player, call.caller)
                && world.sight(player, call.node) != Sight::Hidden;
            call.op == marker.op && (is_receiver || call.caller == player)
        });
    };
    // No state has a value that was written and despawned by one transaction.
    let is_fleeting = || {
        history
            .calls_after(marker.since)
            .any(|(_, call, world)| call.op == marker.op && world.node(marker.node).is_none())
    };
    // Nor does any state have one that its writer has sealed by the same transaction.
    let is_sealed_by_writer = || {
        history.calls_after(marker.since).any(|(_, call, world)| {
            let property = world.node(marker.node).and_then(|node| node.property(id));
            (call.op, call.caller) == (marker.op, player)
                && property.is_some_and(|property| *property.value() == SEALED)
        })
    };
    let mut custody = Custody::default();
    let is_shown = history.worlds_since(marker.since).any(|(world, author)| {
        let Some((node, property)) = world
            .node(marker.node)
            .and_then(|node| Some((node, node.property(id)?)))
        else {
            return false;
        };
        let needed = if node.visibility().is_owner_only(id) {
            Sight::Full
        } else {
            Sight::Partial
        };
        // The log does not have live values.
        let has_marker =
            property.lane().is_live() || *property.value() == marker.value() || is_fleeting();
        let is_secret = has_marker && node.visibility().is_owner_only(id);
        let is_sealed = custody.follow(world, node.owner(), author, is_secret);
        has_marker && !is_sealed && world.sight(player, marker.node) >= needed
    });
    is_shown || is_sealed_by_writer()
}

/// Follows a secret from owner to owner, without asking the world whether it is sealed.
#[derive(Debug, Default)]
struct Custody {
    /// The player who has had the secret after the previous entry, and its identity.
    keeper: Option<(PlayerId, Option<PlayerIdentity>)>,
    is_sealed: bool,
}

impl Custody {
    /// Returns whether the secret is sealed after an entry of `author`.
    fn follow(
        &mut self,
        world: &World,
        owner: PlayerId,
        author: Option<PlayerId>,
        is_secret: bool,
    ) -> bool {
        let identity = world.player(owner).and_then(|known| known.identity());
        if let Some((keeper, own)) = self.keeper {
            let is_passed = !self.is_sealed && author == Some(keeper);
            self.is_sealed = owner != keeper && !is_passed && (own.is_none() || own != identity);
        }
        if !self.is_sealed {
            self.keeper = (is_secret && owner != PlayerId::SERVER).then_some((owner, identity));
        }
        self.is_sealed
    }
}

/// Checks that the `received` calls are those after the first index, up to the second.
fn check_calls(
    history: &History,
    player: PlayerId,
    [from, to]: [LogIndex; 2],
    received: &[u64],
) -> Result<(), Violation> {
    let mut received = received.iter().peekable();
    for (index, call, world) in history
        .calls_after(from)
        .take_while(|(index, ..)| *index <= to)
    {
        if call.receivers.include(player, call.caller)
            && world.sight(player, call.node) != Sight::Hidden
        {
            let may_be_far = unit_of(world, call.node).is_some();
            ensure!(
                received.next_if_eq(&&call.op).is_some() || may_be_far,
                NothingLost,
                "{player} missed {call:?} at {index}"
            );
        }
    }
    let extra = received.next();
    ensure!(
        extra.is_none(),
        ExactlyOnce,
        "{player} ran the call {extra:?} between {from} and {to}, out of turn"
    );
    Ok(())
}

/// Compares a replica with the filtered world. The replica decides which nodes are in range,
/// because that depends on the timing of the network.
fn difference(
    world: &World,
    player: PlayerId,
    replica: &World,
    replayed_until: LogIndex,
) -> Option<String> {
    // A replay does not know which units the client holds, and can bring the root of a unit without
    // the rest. The digest that follows the replay then starts a repair.
    let is_replaying = world.log_index() <= replayed_until;
    let expected = world.view(|node| match unit_of(world, node) {
        Some(unit) if replica.node(unit).is_none() => Sight::Hidden,
        Some(_) if is_replaying && replica.node(node).is_none() => Sight::Hidden,
        _ => world.sight(player, node),
    });
    (expected.digest() != replica.digest()).then(|| {
        let mut pairs = expected
            .nodes()
            .chain(replica.nodes())
            .map(|node| [replica, &expected].map(|world| world.node(node.id()).map(Node::entry)));
        pairs
            .find(|[has, should]| has != should)
            .map_or("the players differ".to_owned(), |[has, should]| {
                format!("the replica has {has:?} instead of {should:?}")
            })
    })
}

/// Returns the outermost node with a radius that contains a node.
fn unit_of(world: &World, node: NodeId) -> Option<NodeId> {
    world
        .lineage(node)
        .filter(|node| node.visibility().radius().is_some())
        .last()
        .map(Node::id)
}

/// Whether a player must have a node with a radius, or `None` if both answers are right.
fn should_be_in_range(world: &World, witness: &Witness, node: &Node) -> Option<bool> {
    let (player, id, radius) = (witness.player(), node.id(), node.visibility().radius()?);
    if unit_of(world, id) != Some(id) || world.sight(player, id) == Sight::Hidden {
        return None;
    }
    let owns_part = world
        .nodes()
        .any(|part| part.owner() == player && unit_of(world, part.id()) == Some(id));
    match node.location() {
        _ if owns_part || world.host() == player => Some(true),
        _ if node.attachment().is_some() => None,
        None => Some(true),
        Some(Location::At(position) | Location::Left(position, _)) => {
            let distance = witness
                .observers()
                .distance_to(position)
                .unwrap_or(f32::INFINITY);
            let is_near = distance < radius - MOVEMENT_MIN;
            (is_near || distance > radius * HYSTERESIS + MOVEMENT_MIN).then_some(is_near)
        }
    }
}
