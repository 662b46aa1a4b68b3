//! Takes the player to another room: a transaction moves the carried scenes and reserves a player
//! slot, and the player then leaves and joins like any other.

use godot::prelude::*;
use synced_protocol::{
    id::PlayerId,
    room::{Password, RoomOptions, RoomRequest},
    time::Micros,
};
use synced_transport::clock;

use super::{
    network::{self, StartFault},
    options::Options,
    settings::initial_delay,
};
use crate::{
    engine::{error_log, room},
    features::{
        Features,
        holding::{
            self,
            travel::{self, Luggage},
        },
    },
    receive::{fault, lifecycle},
    send::{hand_over, propose::request_grab, room_parts::RoomParts, spawn, written},
    state::{
        ChangeStage, Itinerary, Proposal, RoomAnswer, RoomChange, SessionHandle, SessionState,
    },
};

/// How long the game has after `session_joined` to open the scene that the carried nodes need.
const ARRIVAL_TIME_MAX: Micros = Micros::from_secs(5);

/// Proposes the transaction, and returns the source of the result. Runs getters.
///
/// # Errors
/// Returns a message if the arguments are invalid or the player cannot change rooms now.
pub(crate) fn begin(
    session: &SessionHandle,
    features: &Features,
    room: &str,
    nodes: &AnyArray,
    options: &VarDictionary,
) -> Result<RoomAnswer, String> {
    let options = Options::new(options, &["password", "parent_path"])?;
    let (password, parent) = (
        options.text("password", "")?,
        options.text("parent_path", "")?,
    );
    spawn::propose_returned(session);
    written::flush(session);
    let nodes = session.with(|state| {
        check_player(state)?;
        nodes
            .iter_shared()
            .map(|node| state.directory.id_of(node.object_id()?))
            .collect::<Option<Vec<_>>>()
            .ok_or("each carried node must be a SyncedNode in the tree, or the root of one")
    })?;
    let change = propose(
        session,
        features,
        Itinerary {
            room: room.to_owned(),
            password: Password(password),
            parent,
            nodes,
        },
        true,
    )?;
    let answer = RoomAnswer::new();
    session.with(|state| state.room_requests.begin_change(answer.clone(), change));
    Ok(answer)
}

/// With `adds_held`, the scenes that the player holds move too.
fn propose(
    session: &SessionHandle,
    features: &Features,
    itinerary: Itinerary,
    adds_held: bool,
) -> Result<RoomChange, String> {
    let Itinerary {
        room,
        password,
        parent,
        ..
    } = &itinerary;
    let mut ids = itinerary.nodes.clone();
    let needed = session.with(|state| {
        Luggage::complete(state, &mut ids, false);
        let needed = ids.len();
        Luggage::complete(state, &mut ids, adds_held);
        needed
    });
    let (mut parts, mut proposal) = (RoomParts::default(), Proposal::default());
    parts.part(room, &password.0).is_destination = true;
    for (index, &id) in ids.iter().enumerate() {
        let node = session
            .with(|state| state.synced_node(id))
            .ok_or("a carried node has been freed")?;
        if index >= itinerary.nodes.len()
            && session.with(|state| state.replicated.is_owned_by(id, PlayerId::SERVER))
        {
            request_grab(session, &node);
        }
        parts.transfer(node, room, &password.0, parent);
    }
    parts.add_to(session, &mut proposal)?;
    session.with(|state| {
        let were_owned = ids
            .iter()
            .map(|id| {
                state
                    .scene
                    .get(*id)
                    .is_some_and(|node| node.is_claimed_by(state.connection.me()))
            })
            .collect();
        let mut route = state
            .connection
            .threads()
            .ok_or(NO_SESSION)?
            .route()
            .clone();
        route.config.room = destination(room, password.clone());
        route.config.retry.is_changing_room = true;
        let seq = state.propose(proposal).ok_or(NO_SESSION)?;
        features.carried.with(|luggage| luggage.pack(state, &ids));
        Ok(RoomChange::new(
            seq,
            route,
            were_owned,
            (ids.len() > needed).then(|| itinerary.clone()),
        ))
    })
}

/// Tries again without the held scenes, which the other room may not take.
fn fail(session: &SessionHandle, features: &Features) {
    let Some((answer, change)) = session.with(|state| state.room_requests.take_change()) else {
        return;
    };
    session.with(|state| features.carried.with(|luggage| luggage.unpack(state, &[])));
    match change
        .into_fallback()
        .and_then(|itinerary| propose(session, features, itinerary, false).ok())
    {
        Some(change) => session.with(|state| state.room_requests.begin_change(answer, change)),
        None => answer.give(VarDictionary::new().to_variant()),
    }
}

const NO_SESSION: &str = "there is no session. Call join_room() instead";

fn check_player(state: &SessionState) -> Result<(), &'static str> {
    if state.room_requests.change().is_some() {
        return Err("the player is already changing rooms. Check is_changing_room() first");
    }
    if state.roster.is_game_server(state.connection.me()) {
        return Err("a game server cannot leave its room. Check is_game_server() first");
    }
    state.connection.threads().ok_or(NO_SESSION)?;
    let me = state.roster.players().get(&state.connection.me());
    match me.ok_or(NO_SESSION)?.identity {
        Some(_) => Ok(()),
        None => Err(
            "the other room cannot recognize a player without an identity. Connect without \
             identity = false, or with a token",
        ),
    }
}

/// The request that joins the room which a transaction finds by this text.
fn destination(room: &str, password: Password) -> RoomRequest {
    match room.parse() {
        Ok(code) => RoomRequest::Code { code, password },
        Err(_) if room == "default" => RoomRequest::Default,
        Err(_) => RoomRequest::JoinOrCreate(Box::new(RoomOptions {
            name: room.to_owned(),
            password,
            ..RoomOptions::default()
        })),
    }
}

/// Advances the room change. Runs once per frame, after the game's scripts.
pub(super) fn run(session: &SessionHandle, features: &Features) {
    match session.with(|state| state.room_requests.change().map(|change| change.stage())) {
        Some(ChangeStage::Committed) => {
            hand_over::run(session);
            session.with(|state| {
                state.connection.leave();
                state.room_requests.advance_change(ChangeStage::Leaving);
            });
        }
        Some(ChangeStage::Left) => {
            if let Err(StartFault::Other(message) | StartFault::PortTaken(message)) =
                session.with(join)
            {
                error_log::error("SyncedSession.change_room", &message);
            }
        }
        Some(ChangeStage::Claiming(until)) if clock::now() >= until || session.with(owns_all) => {
            let stage = ChangeStage::Arriving(clock::now() + ARRIVAL_TIME_MAX);
            session.with(|state| state.room_requests.advance_change(stage));
            session.as_shared_code(|| lifecycle::finish_join(session));
        }
        Some(ChangeStage::Arriving(until)) if clock::now() >= until || session.with(shows_all) => {
            arrive(session, features)
        }
        Some(ChangeStage::AwaitingToken(until)) if clock::now() >= until => {
            fail(session, features);
            let (code, message) = (
                session.with(|state| state.connection.fault()),
                "the game has not called set_token() after token_needed",
            );
            session.emit("session_failed", vslice![code, message]);
        }
        Some(ChangeStage::Failed) => fail(session, features),
        _ => {}
    }
}

fn join(state: &mut SessionState) -> Result<(), StartFault> {
    let route = state
        .room_requests
        .change()
        .map(|change| change.route().clone());
    state.room_requests.advance_change(ChangeStage::Failed);
    // A handler of `session_left` may have started another session.
    let Some(mut route) = route.filter(|_| state.connection.is_idle()) else {
        return Ok(());
    };
    route.config.observers = state.view.begin_session();
    let playout = route.config.playout;
    state.connection.set_fault(fault::INVALID_OPTION);
    let threads = network::connect(route, state.connection.seen_before())?;
    state.connection.begin(threads.into());
    state.clock.begin(initial_delay(playout));
    // Such a handler may also have changed the scene, whose scripts may ask for a session again.
    state.scene_reopened();
    state.room_requests.advance_change(ChangeStage::Joining);
    Ok(())
}

fn owns_all(state: &mut SessionState) -> bool {
    let change = state.room_requests.change();
    let reserved = change.into_iter().flat_map(RoomChange::reserved);
    let mut present = reserved.filter_map(|id| state.replicated.get(id));
    present.all(|node| state.connection.is_mine(node.owner()))
}

/// Whether each carried scene is in the local scene, unless the room has despawned it.
fn shows_all(state: &mut SessionState) -> bool {
    let change = state.room_requests.change();
    let mut arrived = change.into_iter().flat_map(RoomChange::arrived);
    arrived.all(|id| {
        !state.replicated.contains(*id)
            || state
                .scene
                .alive(*id)
                .is_some_and(|node| node.binding().is_some())
    })
}

fn arrive(session: &SessionHandle, features: &Features) {
    let Some((answer, change)) = session.with(|state| state.room_requests.take_change()) else {
        return;
    };
    session.with(|state| {
        features
            .carried
            .with(|luggage| luggage.unpack(state, change.arrived()))
    });
    travel::advance(session);
    holding::phases::announce_holds(session, features);
    let mut result = VarDictionary::new();
    session.with(|state| {
        let nodes = change.arrived().iter().map(|id| state.synced_node(*id));
        let nodes: VarArray = nodes
            .map(|node| node.map_or_else(Variant::nil, |node| node.to_variant()))
            .collect();
        result.set("code", &room::code(state.connection.room()).to_variant());
        result.set("nodes", &nodes.to_variant());
    });
    answer.give(result.to_variant());
}
