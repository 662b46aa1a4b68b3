//! Votes on the transactions of other rooms' players, and follows their outcomes.
//!
//! A participant answers only from its committed log. An answer is then true even if it comes from
//! a leader that has been deposed.

use synced_protocol::{
    id::{GroupId, LogIndex, PlayerId, ServerId},
    intent::{
        Abort, Intent, IntentCopy, LocalPart, MessageBody, Outcome, Record, RemotePart,
        Reservation, RoomRole, TransactionId, Vote,
    },
    moderation::ClientMarks,
    mutation::{Limit, Rejection, Transaction},
    room_part::RoomFault,
    time::Micros,
};
use synced_world::{add_operations, import_scenes};

use super::{Contested, Obstacle, age};
use crate::{
    cluster::outbox::Route,
    config::CommitProtocol,
    gateway::ledger::price,
    room::{
        context::{LeaderContext, append_record},
        log::AppendError,
        player_data::{expiry, record},
        tally::{count_new_records, refund_records, reserve_part, reserve_records},
    },
};

/// The age of an intent at which the participant starts to ask the home for the outcome.
const INQUIRY_AGE: Micros = Micros::from_millis(200);

/// A coordinator's request for this room's vote.
#[derive(Debug)]
pub(in crate::room) struct VoteRequest {
    pub(in crate::room) id: TransactionId,
    pub(in crate::room) coordinator: ServerId,
    pub(in crate::room) part: Box<RemotePart>,
    pub(in crate::room) rooms: Vec<GroupId>,
}

/// Appends the intent, unless the room has voted. `has_slot` tells whether the visitor could join.
pub(in crate::room) fn prepare(
    request: &VoteRequest,
    has_slot: bool,
    contested: &Contested,
    context: &mut LeaderContext<'_, '_>,
) -> Result<(), Obstacle<Rejection>> {
    if send_vote(request.id, context) {
        return Ok(());
    }
    if !context.log.speculate(context.world, context.io) {
        return Err(Obstacle::Wait(None));
    }
    if context.latest().intents().get(request.id).is_some() {
        return Ok(());
    }
    // The records of players belong to all versions of a game, and the home has run the rules.
    if !context.io.holds_player_data() {
        admit_visitor(request, has_slot, context)?;
    }
    let (ledger, network) = (context.io.gateway.ledger(), request.part.rights.network);
    ledger
        .check_work(context.io.now, network)
        .map_err(Rejection::Exhausted)?;
    let paths = request
        .part
        .operations
        .iter()
        .map(|operation| &operation.path);
    let parents = request.part.scenes.iter().map(|scene| &scene.parent);
    ledger.charge(
        context.io.now,
        network,
        price::room_part(paths.chain(parents)),
    );
    let intent = intent_for(request, contested, context)?;
    let mut new_records = 0;
    if context.io.holds_player_data() {
        reserve_records(&intent.part, context)?;
        new_records = count_new_records(&intent.part.transaction.steps);
        // A write of a few bytes copies the whole record.
        let work = price::proposal(intent.part.transaction.memory_bytes() / 8);
        context
            .io
            .gateway
            .ledger()
            .charge(context.io.now, network, work);
    } else {
        reserve_part(&intent.part, context)?;
    }
    let index = context
        .log
        .append_intent(intent, context.world, context.io)
        .inspect_err(|_| refund_records(network, new_records, context.io))
        .map_err(|error| match error {
            AppendError::Busy => Obstacle::Wait(None),
            AppendError::TooLarge => Obstacle::Refused(Rejection::TooLarge(Limit::MutationBytes)),
        })?;
    ask_voters_to_report(request, index, context);
    Ok(())
}

fn admit_visitor(
    request: &VoteRequest,
    has_slot: bool,
    context: &LeaderContext<'_, '_>,
) -> Result<(), Obstacle<Rejection>> {
    if request.part.game != context.io.game().id() {
        // The home's server may have learned of this room's new version before this one.
        return Err(Obstacle::Wait(None));
    }
    if !context.io.has_rules() {
        return Err(Rejection::Room(RoomFault::OtherVersion).into());
    }
    let visitor = ClientMarks {
        key_hash: None,
        identity: request.part.identity,
        network: request.part.rights.network,
    };
    if context
        .latest()
        .ban_of(context.session_time(), &visitor)
        .is_some()
    {
        return Err(Rejection::Room(RoomFault::Banned).into());
    }
    if !has_slot {
        return Err(Rejection::Room(RoomFault::Full).into());
    }
    Ok(())
}

fn intent_for(
    request: &VoteRequest,
    contested: &Contested,
    context: &mut LeaderContext<'_, '_>,
) -> Result<Intent, Obstacle<Rejection>> {
    let RemotePart {
        rights,
        operations,
        scenes,
        sections,
        ..
    } = &*request.part;
    let (now, session_time) = (context.io.now, context.session_time());
    let world = context
        .log
        .speculative_world()
        .ok_or(Obstacle::Wait(None))?;
    let (mut transaction, used_until) = (Transaction::default(), expiry::used_until(context.io));
    let exported = context.rules.exported_nodes();
    let arrivals = add_operations(world, operations, exported, &mut transaction)
        .and_then(|()| record::add_writes(world, rights, sections, used_until, &mut transaction))
        .and_then(|()| import_scenes(world, scenes, exported, &mut transaction));
    if let Some(blocker) = world.blocker_of_intent(session_time, rights, &transaction, contested) {
        return Err(Obstacle::Wait(Some(blocker)));
    }
    let arrivals = arrivals?;
    context.rules.expect_arrivals(scenes);
    if let Some(rules) = context.rules.scene_rules()
        && let Some((index, _)) = (0..).zip(scenes).find(|(_, scene)| {
            !scene
                .nodes
                .iter()
                .all(|node| rules.can_spawn(node.spawn.origin))
        })
    {
        return Err(Rejection::Room(RoomFault::CannotSpawn(index)).into());
    }
    if !transaction.steps.is_empty() && sections.is_empty() {
        world.with_visitor(rights, |world| {
            context.rules.admit(
                now,
                world,
                0,
                PlayerId::VISITOR,
                request.id.started.physical().0,
                &mut transaction,
            )
        })?;
    }
    let reservation = request.part.follower().map(|identity| Reservation {
        identity,
        network: rights.network,
        nodes: arrivals.owned,
        gifts: arrivals.gifts,
    });
    Ok(Intent {
        id: request.id,
        part: LocalPart {
            rights: rights.clone(),
            transaction,
        },
        role: RoomRole::Participant {
            rooms: request.rooms.clone(),
            arrived: arrivals.roots,
            reservation,
        },
    })
}

/// Lets the voters tell the coordinator that they hold a vote for yes. That saves the message delay
/// from them to this leader, which is not needed if the coordinator is on this server.
fn ask_voters_to_report(
    request: &VoteRequest,
    index: LogIndex,
    context: &mut LeaderContext<'_, '_>,
) {
    let Some(Vote::Yes(arrived)) = context.latest().intents().vote(request.id) else {
        return;
    };
    let cluster = &mut *context.io.cluster;
    let (members, term) = (cluster.membership().members(), cluster.membership().term());
    if context.io.config.rooms.commit_protocol == CommitProtocol::Parallel
        && members.are_settled()
        && members.voters.len() > 1
        && request.coordinator != cluster.replica().server()
    {
        let quorum = (members.voters.len() / 2 + 1) as u8;
        for replica in members.voters.clone() {
            cluster.ask_to_report(
                request.id,
                request.coordinator,
                IntentCopy {
                    replica,
                    term,
                    index,
                    quorum,
                    arrived: arrived.clone(),
                },
            );
        }
    }
}

/// Sends the committed vote to the home. Returns `false` if there is none.
pub(in crate::room) fn send_vote(id: TransactionId, context: &mut LeaderContext<'_, '_>) -> bool {
    let vote = context.world.intents().vote(id);
    vote.map(|vote| {
        context
            .io
            .cluster
            .send_to_room(id.home, Route::Leader, id, MessageBody::Vote(vote))
    })
    .is_some()
}

/// Appends the commit that the home has logged.
pub(in crate::room) fn commit(id: TransactionId, context: &mut LeaderContext<'_, '_>) {
    let is_open = context.latest().intents().get(id).is_some();
    let is_appended = !is_open && context.world.intents().get(id).is_some();
    // A commit is appended even without an intent. The home forgets the transaction once it has the
    // answer, and a deposed leader, which may lack the intent, cannot commit the entry.
    if !is_appended {
        append_record(
            Record::Resolve {
                id,
                outcome: Outcome::Committed {
                    arrived: Vec::new(),
                },
            },
            context,
        );
    }
}

/// Appends the abort that the home has logged, if this room still has the intent.
pub(in crate::room) fn abort(id: TransactionId, context: &mut LeaderContext<'_, '_>) {
    if context.latest().intents().get(id).is_some() {
        let abort = Abort {
            part: None,
            reason: Rejection::Room(RoomFault::Unavailable),
        };
        append_record(
            Record::Resolve {
                id,
                outcome: Outcome::Aborted(abort),
            },
            context,
        );
    }
}

/// Tells a younger transaction that holds a lock here not to wait in its other rooms. Every cycle
/// of waiting transactions has such a pair, so no cycle lasts.
pub(in crate::room) fn ask_to_yield(
    waiting: TransactionId,
    holder: TransactionId,
    context: &mut LeaderContext<'_, '_>,
) {
    let rooms = context
        .latest()
        .intents()
        .get(holder)
        .filter(|_| waiting < holder)
        .map(Intent::participants);
    for room in rooms.into_iter().flatten() {
        if room != context.io.cluster.id() {
            context
                .io
                .cluster
                .send_to_room(room, Route::Leader, holder, MessageBody::Yield);
        }
    }
}

/// Asks for the outcomes that are overdue. That also loads the home, and makes it elect a leader.
pub(in crate::room) fn inquire(context: &mut LeaderContext<'_, '_>) {
    let (world, own, session_time) = (
        context.world,
        context.io.cluster.id(),
        context.session_time(),
    );
    for id in world
        .intents()
        .open()
        .map(|intent| intent.id)
        .filter(|id| id.home != own && age(*id, session_time) > INQUIRY_AGE)
    {
        // A room is closed only after its commits are resolved, or after it has lost its quorum.
        if context.io.directory.state().was_removed(id.home) {
            abort(id, context);
        } else {
            context
                .io
                .cluster
                .send_to_room(id.home, Route::AnyMember, id, MessageBody::Inquire);
        }
    }
}
