//! An export continues from any cursor without losing or repeating an event.

#![cfg(test)]

use std::sync::Arc;

use serde_json::{Value as Json, json};
use synced_events::{
    Batch, Cursor, Exporter, FeedEvent, FeedItem, Follower, History, RoomName, SnapshotReason,
};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, GroupId, LogIndex, NodeId, PlayerId, PropertyId},
    message::{Change, LogEntry},
    mutation::{Lane, Mutation, Spawn},
    replica,
    time::Micros,
    value::Value,
    versions::Format,
};
use synced_testbed::builders::{authored_node, below, call, property, set, steps};

const ROOM: GroupId = GroupId::DEFAULT_ROOM;
const CLOSED: FeedItem = FeedItem::Unloaded {
    is_closed: true,
    world_bytes: 0,
};

fn id(name: &str) -> NodeId {
    NodeId::derived(NodeId::ROOT, name)
}

fn spawn(name: &str, anchor: NodeId, path: &str) -> Mutation {
    Mutation::Spawn(Spawn {
        name: name.to_owned(),
        parent: below(anchor, path),
        properties: vec![property("score", Lane::Confirmed, Value::Int(0))],
        ..authored_node(id(name))
    })
}

fn score(name: &str, score: i64) -> Mutation {
    set(id(name), PropertyId(0), Value::Int(score))
}

/// Returns the log of these transactions, one per second from `start_s` on.
fn log(start_s: u64, transactions: Vec<Vec<Mutation>>) -> Vec<FeedItem> {
    let entries = (1..).zip(transactions).map(|(index, mutations)| {
        let change = Change::Transaction {
            player: PlayerId::SERVER,
            seq: ClientSeq(0),
            transaction: steps(mutations),
        };
        let entry = LogEntry::new(
            HlcTimestamp::from_physical(Micros::from_secs(start_s + index)),
            change,
        );
        FeedItem::Entry(
            LogIndex(index),
            replica::encode(Format::NEWEST, &entry).unwrap(),
        )
    });
    entries.collect()
}

/// A log with a call, which leaves the digest as it is, and with a rejected entry.
fn game(start_s: u64) -> Vec<FeedItem> {
    let mut transactions = vec![
        vec![spawn("Board", NodeId::ROOT, "Main")],
        vec![call(id("Board"), "cheer", Vec::new())],
        vec![score("Missing", 1)],
    ];
    transactions.extend((1..=20).map(|points| vec![score("Board", points)]));
    log(start_s, transactions)
}

fn history(bytes_max: usize, items: &[FeedItem]) -> History {
    let mut history = History::new(bytes_max);
    for item in items {
        history.push(FeedEvent {
            room: ROOM,
            name: RoomName(None),
            item: item.clone(),
        });
    }
    history
}

/// Exports a whole history to a sink that has stored a cursor as text.
fn export_from(history: &History, stored: Option<Cursor>) -> Batch {
    let room = history.room(ROOM).unwrap();
    let (base, position) = room.base();
    let stored = stored.map(|cursor| cursor.to_string().parse().unwrap());
    Exporter::new(room.name(), base.clone(), stored)
        .export(&room.read(position, usize::MAX).unwrap())
}

fn export(items: &[FeedItem], stored: Option<Cursor>) -> Batch {
    export_from(&history(usize::MAX, items), stored)
}

fn parse(event: &str) -> Json {
    serde_json::from_str(event).unwrap()
}

#[test]
fn an_export_that_is_cut_anywhere_continues_with_the_next_event() {
    let mut items = game(0);
    items.push(CLOSED);
    let whole = export(&items, None).events;
    assert_eq!(whole.len(), 24, "a snapshot, 22 commits and the closing");
    assert_eq!(parse(&whole[0])["time"], parse(&whole[1])["time"]);
    for cut in 1..=items.len() {
        let first = export(&items[..cut], None);
        // Redis stores the batch's cursor, and a file has only the id of its last event.
        let last_id = parse(first.events.last().unwrap())["id"]
            .as_str()
            .unwrap()
            .parse()
            .unwrap();
        for cursor in [first.cursor.unwrap(), last_id] {
            let rest = export(&items, Some(cursor));
            assert_eq!(
                [first.events.clone(), rest.events].concat(),
                whole,
                "cut at {cut}"
            );
        }
        let behind = export(&items[..cut.max(2) - 1], first.cursor);
        assert_eq!(
            behind.cursor, None,
            "a replica that is behind writes nothing"
        );
    }
}

#[test]
fn a_room_that_is_loaded_again_repeats_no_event() {
    let items = game(0);
    let mut follower = Follower::default();
    for item in &items[..5] {
        let FeedItem::Entry(index, entry) = item else {
            unreachable!()
        };
        follower.apply(*index, entry);
    }
    let reload = [
        FeedItem::Unloaded {
            is_closed: false,
            world_bytes: 0,
        },
        FeedItem::World(Arc::new(follower.world().clone()), follower.time()),
    ];
    let reloaded = [&items[..10], &reload, &items[5..]].concat();
    assert_eq!(export(&reloaded, None).events, export(&items, None).events);
}

#[test]
fn a_cursor_that_is_older_than_the_history_restarts_from_a_snapshot() {
    let items = game(0);
    let short = history(1_000, &items);
    let batch = export_from(&short, export(&items[..4], None).cursor);
    assert_eq!(batch.snapshot, Some(SnapshotReason::Gap));
    let scored = parse(&batch.events[0])["data"]["nodes"][0]["properties"]["score"]
        .as_u64()
        .unwrap();
    assert!(scored > 4);
    assert_eq!(scored as usize + batch.events[1..].len(), 20);
    assert!(short.room(ROOM).unwrap().read(2, usize::MAX).is_none());
}

#[test]
fn a_later_log_replaces_an_earlier_one_and_not_the_reverse() {
    let (earlier, later) = (game(0), game(100));
    let batch = export(&later[..2], export(&earlier, None).cursor);
    assert_eq!(
        (batch.snapshot, batch.events.len()),
        (Some(SnapshotReason::Replaced), 3)
    );
    let closed = export(&[&earlier[..], &[CLOSED]].concat(), None).cursor;
    assert_eq!(export(&later, closed).events, export(&later, None).events);
    assert_eq!(
        export(&earlier, export(&later[..2], None).cursor).cursor,
        None
    );
    let other = log(100, vec![vec![spawn("Other", NodeId::ROOT, "")]]);
    assert_eq!(export(&earlier, export(&other, None).cursor).cursor, None);
}

#[test]
fn changes_name_nodes_that_the_same_commit_despawns() {
    let items = log(
        0,
        vec![
            vec![
                spawn("Chest", NodeId::ROOT, "Main"),
                spawn("Coin", id("Chest"), "Lid"),
            ],
            vec![score("Coin", 7), Mutation::Despawn { node: id("Chest") }],
        ],
    );
    let hex = |name| format!("{:016x}", id(name).0);
    let event = parse(&export(&items, None).events[2]);
    assert_eq!(event["time"], "1970-01-01T00:00:02.000000Z");
    assert_eq!(
        event["data"]["changes"],
        json!([
            {
                "op": "set",
                "node": hex("Coin"),
                "path": "Main/Chest/Lid/Coin",
                "property": "score",
                "value": 7,
            },
            {"op": "despawn", "node": hex("Coin"), "path": "Main/Chest/Lid/Coin"},
            {"op": "despawn", "node": hex("Chest"), "path": "Main/Chest"},
        ])
    );
}

#[test]
fn a_path_that_players_have_made_long_is_shortened() {
    let names: Vec<_> = (0..8)
        .map(|depth| format!("{depth}{}", "\u{1}".repeat(60)))
        .collect();
    let anchors = [NodeId::ROOT]
        .into_iter()
        .chain(names.iter().map(|name| id(name)));
    let items = log(
        0,
        vec![
            names
                .iter()
                .zip(anchors)
                .map(|(name, anchor)| spawn(name, anchor, ""))
                .collect(),
        ],
    );
    let event = parse(&export(&items, None).events[1]);
    assert_eq!(
        event["data"]["changes"][7]["path"],
        format!("…/{}/{}", names[6], names[7])
    );
}
