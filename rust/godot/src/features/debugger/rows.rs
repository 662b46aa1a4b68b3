//! Converts the collected data to the Variants that the scripts of the debugger read.

use godot::prelude::*;
use synced_client::inspection::{EntryKind, Inspection, PlayerLink, TimelineEntry};
use synced_protocol::{
    id::{NodeId, PlayerId},
    live::Loss,
    message::PlayerEntry,
    time::Micros,
    value::Value,
};
use synced_scene::SessionQueries;
use synced_scene::values::referred_nodes;

use crate::{
    engine::variant,
    state::{LoggedRejection, SessionState},
};

/// The number of characters after which a text is cut off.
const TEXT_MAX: usize = 300;
/// The number of players in a sample.
const PLAYERS_MAX: usize = 64;

/// A row of the timeline.
#[derive(Debug)]
pub(super) enum Entry {
    Change(TimelineEntry),
    Rejection(LoggedRejection),
}

impl Entry {
    pub(super) const fn at(&self) -> Micros {
        match self {
            Self::Change(TimelineEntry { at, .. })
            | Self::Rejection(LoggedRejection { at, .. }) => *at,
        }
    }
}

/// Returns the figures of one interval, in milliseconds, percent and bytes per second. NaN stands
/// for a figure that was not measured.
pub(super) fn sample(
    state: &SessionState,
    inspection: &Inspection,
    apply: Option<f64>,
) -> VarDictionary {
    let live = state
        .client_stats()
        .map(|stats| stats.live)
        .unwrap_or_default();
    let [capture, to_server, from_server, confirm] = inspection.stages;
    let (link, playout) = (&state.link, state.clock.delay_max());
    let room = state.connection.room();
    vdict! {
        "seconds" => inspection.span.as_secs_f64(),
        "round_trip" => msec(link.round_trip()),
        "loss_up" => 100.0 * link.loss(),
        "loss_down" => live.down_loss as f64 / 100.0,
        "loss_others" => live.peers_loss as f64 / 100.0,
        "sent" => link.sent(),
        "received" => link.received(),
        "capture" => capture.unwrap_or(f64::NAN),
        "to_server" => to_server.unwrap_or(f64::NAN),
        "from_server" => from_server.unwrap_or(f64::NAN),
        "playout" => if playout == Micros::ZERO { f64::NAN } else { msec(playout) },
        "confirm" => confirm.unwrap_or(f64::NAN),
        "apply" => apply.unwrap_or(f64::NAN),
        "nodes" => state.scene.len() as i64,
        "active_nodes" => inspection.active_nodes as i64,
        "omitted" => inspection.omitted.cast_signed(),
        "room" => &room.map(|room| text(&room.code.to_string())).unwrap_or_default(),
        "me" => state.connection.me().0,
        "host" => state.roster.host().0,
        "players" => &players(state, inspection),
    }
}

/// Returns `[id, name, loss, playout delay, jitter, age]` for this player and the worst connected
/// others.
fn players(state: &SessionState, inspection: &Inspection) -> VarArray {
    let link = |entry: &PlayerEntry| {
        let found = inspection
            .players
            .binary_search_by_key(&entry.player, |link| link.player);
        found.ok().map(|index| inspection.players[index])
    };
    let mut entries: Vec<_> = state.roster.players().values().collect();
    entries.sort_by_cached_key(|entry| {
        let is_me = entry.player == state.connection.me();
        std::cmp::Reverse((is_me, link(entry).map(|link| (link.loss, link.delay))))
    });
    let row = |entry: &PlayerEntry| {
        let link = link(entry);
        let percent = |loss: Loss| 100.0 * f64::from(loss.ratio());
        let loss = link.and_then(|link| link.loss).map_or(f64::NAN, percent);
        let delay = link.and_then(|link| link.delay).map_or(f64::NAN, |_| {
            msec(state.clock.now() - state.clock.shown_at(entry.player).trackers)
        });
        let jitter = link.map_or(f64::NAN, |link| msec(link.jitter));
        let age = link.and_then(|link| age(state, &link)).unwrap_or_default();
        varray![
            entry.player.0,
            &text(&entry.name),
            loss,
            delay,
            jitter,
            &age
        ]
        .to_variant()
    };
    entries.into_iter().take(PLAYERS_MAX).map(row).collect()
}

/// Extrapolation hides updates that are less late than this, in milliseconds.
const LATE_MSEC_MIN: f64 = 20.0;

/// Returns the age of a player's displayed trackers and its parts, in milliseconds.
fn age(state: &SessionState, link: &PlayerLink) -> Option<VarDictionary> {
    let (clock, waits) = (&state.clock, link.waits?);
    let shown_at = clock.shown_at(link.player).trackers;
    let (delay, display) = (msec(clock.now() - shown_at), msec(clock.display_delay()));
    let mut trackers = state.scene.trackers();
    let prediction = if trackers.any(|(id, ..)| state.replicated.is_owned_by(id, link.player)) {
        msec(clock.predicted_at(link.player) - shown_at)
    } else {
        0.0
    };
    let transit =
        msec(waits.interval) + msec(waits.uplink) + msec(waits.server) + msec(waits.downlink);
    Some(vdict! {
        // A playout time that no update has reached does not make the hands any newer.
        "age" => delay.max(transit) + display - prediction,
        "interval" => msec(waits.interval),
        "uplink" => msec(waits.uplink),
        "server" => msec(waits.server),
        "downlink" => msec(waits.downlink),
        "buffer" => (delay - transit).max(0.0),
        "is_late" => transit > delay + LATE_MSEC_MIN,
        "display" => display,
        "prediction" => 0.0 - prediction,
        "is_reduced" => waits.is_reduced,
    })
}

/// Returns `[id, path, owner, authority]`, followed by the bytes of each flow if there are any.
pub(super) fn node(state: &SessionState, id: NodeId, bytes: Option<[usize; 4]>) -> Variant {
    let path = match id {
        NodeId::ROOT => String::new(),
        id => root_path(state, id).unwrap_or_else(|| state.path_of(id)),
    };
    let (owner, authority) = holders(state, id);
    let mut row: VarArray = varray![id.0.cast_signed(), &text(&path), owner.0, authority.0];
    let bytes = bytes.into_iter().flatten();
    row.extend(bytes.map(|bytes| (bytes as i64).to_variant()));
    row.to_variant()
}

/// Returns `[Unix time in seconds, kind, player, path, text, count]`.
pub(super) fn entry(state: &SessionState, entry: Entry) -> Variant {
    let at = state.clock.session_time(entry.at()).as_secs_f64();
    let path = |id, name: Option<String>| {
        let path = root_path(state, id).or_else(|| state.replicated.path(id));
        path.or(name).unwrap_or_else(|| state.path_of(id))
    };
    let (kind, player, path, details, count) = match entry {
        Entry::Rejection(rejection) => {
            let path = rejection.node.map(|id| path(id, None));
            let me = state.connection.me();
            (
                EntryKind::Rejection,
                me,
                path,
                rejection.text,
                rejection.count,
            )
        }
        Entry::Change(change) => {
            let details = details(state, &change);
            let path = change.node.map(|(id, name)| path(id, Some(name)));
            (change.kind, change.player, path, details, 1)
        }
    };
    let (path, details) = (text(&path.unwrap_or_default()), text(&details));
    varray![
        at,
        kind_name(kind),
        player.0,
        &path,
        &details,
        count.cast_signed()
    ]
    .to_variant()
}

/// Returns `[root, owner, visibility radius in meters]`, or nothing if the node is not in the view.
pub(crate) fn overlay_row(state: &SessionState, id: NodeId) -> Option<VarArray> {
    let (root, node) = (state.scene.alive(id)?.root(), state.replicated.get(id)?);
    let radius = f64::from(node.visibility().radius_cm) / 100.0;
    Some(varray![root, node.owner().0, radius])
}

/// The path of the node that a `SyncedNode` replicates, if that is in the tree.
pub(super) fn root_path(state: &SessionState, id: NodeId) -> Option<String> {
    let root = state.scene.alive(id)?.root();
    root.is_inside_tree().then(|| root.get_path().to_string())
}

/// Returns the owner, and the player who moves the node: its owner, its simulator or the host.
fn holders(state: &SessionState, id: NodeId) -> (PlayerId, PlayerId) {
    let Some(node) = state.replicated.get(id) else {
        return (PlayerId::SERVER, PlayerId::SERVER);
    };
    let host = state
        .replicated
        .get(id)
        .map(|node| state.stand_in(node.round().level, node.spawn().policy))
        .filter(|player| *player != PlayerId::SERVER);
    let mut candidates = [node.owner(), node.simulator().player]
        .into_iter()
        .chain(host);
    let authority = candidates.find(|player| *player != PlayerId::SERVER);
    (node.owner(), authority.unwrap_or(PlayerId::SERVER))
}

fn details(state: &SessionState, entry: &TimelineEntry) -> String {
    let Some(values) = &entry.values else {
        return entry.text.clone();
    };
    // Converting an object to text would run its script while the state is borrowed.
    let show = |value| {
        let mut has_nodes = false;
        referred_nodes(value, &mut |_| has_nodes = true);
        let variant = variant::to_variant(value, &state.directory);
        match (value, variant.get_type()) {
            (Value::Node(id), _) => state.path_of(*id),
            (_, kind) if has_nodes => format!("{kind:?} with nodes"),
            (_, VariantType::STRING) => format!("\"{variant}\""),
            _ => variant.to_string(),
        }
    };
    let values = Vec::from_iter(values.iter().map(show)).join(", ");
    match entry.kind {
        EntryKind::Call => format!("{}({values})", entry.text),
        _ => format!("{} = {values}", entry.text),
    }
}

const fn kind_name(kind: EntryKind) -> &'static str {
    match kind {
        EntryKind::Write => "Write",
        EntryKind::Call => "Call",
        EntryKind::Tree => "Tree",
        EntryKind::Ownership => "Ownership",
        EntryKind::Player => "Player",
        EntryKind::Rejection => "Rejection",
    }
}

/// Shortens a text from the network, and keeps it on one line.
fn text(text: &str) -> GString {
    let mut characters = text.chars().map(|character| {
        if character.is_control() {
            ' '
        } else {
            character
        }
    });
    let mut short: String = characters.by_ref().take(TEXT_MAX).collect();
    short.extend(characters.next().map(|_| '…'));
    GString::from(&short)
}

fn msec(span: Micros) -> f64 {
    span.0 as f64 / 1e3
}
