//! Turns a player's proposal into the home's intent, which contains the parts of all rooms.

use synced_protocol::{
    id::{ClientSeq, GroupId, NodeId, PlayerId},
    intent::{Abort, ExportedNode, ExportedScene, Intent, LocalPart, RemotePart, Rights, RoomRole},
    limits::{MAX_TRANSACTION_ROOMS, Sizes},
    message::NetworkHash,
    mutation::{Limit, Mutation, Rejection, Transaction},
    room_part::{RoomFault, RoomPart},
    short_text::Role,
    versions::Format,
};
use synced_world::{Blocker, Player, World, add_operations, export_scenes, resolve_additions};

use super::{Contested, Obstacle, access};
use crate::{
    gateway::ledger::price,
    room::{context::LeaderContext, io::RoomIo, player_data::writes},
};

/// A part with the room that it names.
#[derive(Debug, Clone, Copy)]
struct Addressed<'a> {
    index: u8,
    room: GroupId,
    part: &'a RoomPart,
}

/// Checks a proposal against the access to its rooms, the home's locks and the home's rules.
pub(in crate::room) fn intent_for(
    player: PlayerId,
    seq: ClientSeq,
    proposal: &Transaction,
    contested: &Contested,
    context: &mut LeaderContext<'_, '_>,
) -> Result<Intent, Obstacle<Abort>> {
    check_turn(player, context)?;
    let world = context.latest();
    let (known, rights) = world
        .player(player)
        .cloned()
        .zip(world.rights(player))
        .ok_or(at_home(Rejection::PlayerMissing(player)))?;
    context
        .rules
        .check_request(world, player, proposal)
        .map_err(at_home)?;
    let (mut transaction, parts) = split(proposal).map_err(at_home)?;

    let (mut addressed, roles) = address(&parts, &known, rights.network, context.io)?;
    prepare_home(
        player,
        seq,
        &rights,
        &mut transaction,
        &mut addressed,
        contested,
        context,
    )?;

    let world = context
        .log
        .speculative_world()
        .ok_or(Obstacle::Wait(None))?;

    let visitor = Rights {
        player: PlayerId::VISITOR,
        acts_as_server: false,
        network: known.network(),
        roles,
    };
    let mut parts = Vec::with_capacity(addressed.len());
    for Addressed { index, room, part } in addressed {
        let scenes = export(world, &rights, index, part, &mut transaction)?;
        parts.push(RemotePart {
            room,
            game: context.io.game().id(),
            index,
            rights: visitor.clone(),
            identity: known.identity(),
            is_destination: part.is_destination,
            operations: part.operations.clone(),
            scenes,
            sections: Vec::new(),
        });
    }
    parts.extend(writes::parts_for(world, player, &transaction, context.io).map_err(at_home)?);
    check_memory(proposal, &parts, context.io.cluster.format()).map_err(at_home)?;

    Ok(Intent {
        id: context.io.cluster.new_transaction_id(context.io.now),
        part: LocalPart {
            rights,
            transaction,
        },
        role: RoomRole::Home { seq, parts },
    })
}

/// Waits for the speculative world, and for the outcome of the player's previous transaction.
fn check_turn(
    player: PlayerId,
    context: &mut LeaderContext<'_, '_>,
) -> Result<(), Obstacle<Abort>> {
    if !context.log.speculate(context.world, context.io) {
        return Err(Obstacle::Wait(None));
    }
    let world = context.latest();
    if let Some(previous) = world
        .intents()
        .open()
        .find(|intent| intent.part.rights.player == player)
    {
        return Err(Obstacle::Wait(Some(Blocker {
            node: NodeId::ROOT,
            holder: Some(previous.id),
        })));
    }
    Ok(())
}

/// Moves the part that addresses the home from `addressed` into `transaction`, and checks the
/// result against the home's locks and rules.
fn prepare_home(
    player: PlayerId,
    seq: ClientSeq,
    rights: &Rights,
    transaction: &mut Transaction,
    addressed: &mut Vec<Addressed<'_>>,
    contested: &Contested,
    context: &mut LeaderContext<'_, '_>,
) -> Result<(), Obstacle<Abort>> {
    let own = addressed
        .extract_if(.., |addressed| addressed.room == context.io.cluster.id())
        .next();
    if addressed.len() >= MAX_TRANSACTION_ROOMS {
        return Err(at_home(Rejection::Room(RoomFault::TooManyRooms)).into());
    }

    let (now, session_time) = (context.io.now, context.session_time());
    let world = context
        .log
        .speculative_world()
        .ok_or(Obstacle::Wait(None))?;
    let resolved = writes::check_request(world, player, transaction)
        .and_then(|()| resolve_additions(world, player, transaction))
        .map_err(at_home);
    let evaluated = own.map_or(Ok(()), |own| {
        add_operations(
            world,
            &own.part.operations,
            context.rules.exported_nodes(),
            transaction,
        )
        .map_err(|reason| Abort {
            part: Some(own.index),
            reason,
        })
    });
    let steps = transaction.steps.len();
    let transfers = addressed
        .iter()
        .flat_map(|addressed| &addressed.part.transfers);
    transaction
        .steps
        .extend(transfers.map(|transfer| Mutation::Despawn {
            node: transfer.node,
        }));
    if let Some(blocker) = world.blocker_of_intent(session_time, rights, transaction, contested) {
        return Err(Obstacle::Wait(Some(blocker)));
    }
    resolved.and(evaluated)?;
    // The rules see a transfer as a despawn. They run first, because they may change the values
    // that travel.
    if !transaction.steps.is_empty() {
        context
            .rules
            .admit(now, world, 0, player, seq.0, transaction)
            .map_err(at_home)?;
    }
    transaction.steps.truncate(steps);
    Ok(())
}

/// The exported scenes count toward the size of the proposal.
fn check_memory(
    proposal: &Transaction,
    parts: &[RemotePart],
    format: Format,
) -> Result<(), Rejection> {
    let exported = parts
        .iter()
        .flat_map(|part| &part.scenes)
        .flat_map(|scene| &scene.nodes);
    if proposal.memory_bytes() + exported.map(ExportedNode::memory_bytes).sum::<usize>()
        > Sizes::of(format).mutation.memory_bytes
    {
        return Err(Rejection::TooLarge(Limit::MutationBytes));
    }
    Ok(())
}

/// Finds the room of each part, and returns the roles that the player has as a visitor.
fn address<'a>(
    parts: &[&'a RoomPart],
    player: &Player,
    network: NetworkHash,
    io: &mut RoomIo<'_>,
) -> Result<(Vec<Addressed<'a>>, Vec<Role>), Obstacle<Abort>> {
    let Some(first) = parts.first() else {
        return Ok(Default::default());
    };
    let operations = parts.iter().flat_map(|part| &part.operations);
    let work = price::room_part(operations.map(|operation| &operation.path));
    io.gateway.ledger().charge(io.now, network, work);
    let grant =
        access::verify(&first.token, player, io).map_err(|obstacle| in_part(0, obstacle))?;
    let mut addressed: Vec<Addressed<'_>> = Vec::with_capacity(parts.len());
    for (index, &part) in (0..).zip(parts) {
        let room = access::find_room(part, player, &grant, io)
            .map_err(|obstacle| in_part(index, obstacle))?;
        let is_moving = part.is_destination || !part.transfers.is_empty();
        if addressed.iter().any(|other| other.room == room) || room == io.cluster.id() && is_moving
        {
            return Err(in_part(index, RoomFault::SameRoom.into()));
        }
        addressed.push(Addressed { index, room, part });
    }
    Ok((addressed, grant.roles))
}

/// Separates the home's guards and steps from the parts.
fn split(proposal: &Transaction) -> Result<(Transaction, Vec<&RoomPart>), Rejection> {
    let (mut steps, mut parts) = (Vec::new(), Vec::new());
    for step in &proposal.steps {
        match step {
            Mutation::InRoom(part) => parts.push(&**part),
            // These steps do not name the nodes that they need.
            Mutation::Simulate { .. }
            | Mutation::SetTeam { .. }
            | Mutation::SetWhereabouts(_)
            | Mutation::SetMuted { .. }
            | Mutation::Kick { .. }
            | Mutation::Unban { .. }
            | Mutation::SetDormant { .. }
            | Mutation::Note(_)
            | Mutation::NameLevel(_)
            | Mutation::EndRound(_)
            | Mutation::EndScene { .. }
            | Mutation::Reshape(_) => {
                return Err(Rejection::TooLarge(Limit::Steps));
            }
            step => steps.push(step.clone()),
        }
    }
    if parts.len() > MAX_TRANSACTION_ROOMS {
        return Err(Rejection::Room(RoomFault::TooManyRooms));
    }
    Ok((
        Transaction {
            guards: proposal.guards.clone(),
            steps,
        },
        parts,
    ))
}

fn export(
    world: &mut World,
    rights: &Rights,
    index: u8,
    part: &RoomPart,
    transaction: &mut Transaction,
) -> Result<Vec<ExportedScene>, Abort> {
    export_scenes(world, rights, &part.transfers, transaction).map_err(|reason| Abort {
        part: matches!(reason, Rejection::Room(_)).then_some(index),
        reason,
    })
}

const fn at_home(reason: Rejection) -> Abort {
    Abort { part: None, reason }
}

const fn in_part(index: u8, obstacle: Obstacle<RoomFault>) -> Obstacle<Abort> {
    match obstacle {
        Obstacle::Wait(blocker) => Obstacle::Wait(blocker),
        Obstacle::Refused(fault) => Obstacle::Refused(Abort {
            part: Some(index),
            reason: Rejection::Room(fault),
        }),
    }
}
