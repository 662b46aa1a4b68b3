//! The limits in the specification match the constants in the code.

use synced_protocol::{control::PROTOCOL_VERSION, input, limits, live};

const SPECIFICATION: &str = include_str!("../../src/wire.md");

macro_rules! named {
    ($($module:ident::$name:ident),+ $(,)?) => {
        [$((stringify!($name), $module::$name as u64)),+]
    };
}

#[test]
fn the_specification_names_the_current_version() {
    let title = format!("The wire protocol, version {PROTOCOL_VERSION}.");
    assert!(SPECIFICATION.starts_with(&title));
}

#[test]
fn every_limit_in_the_specification_matches_the_code() {
    let limits = named![
        limits::MAX_UDP_PAYLOAD_BYTES,
        limits::MAX_DATAGRAM_BYTES,
        live::MAX_UP_DATAGRAM_BYTES,
        limits::MAX_FRAME_BYTES,
        limits::MAX_PEER_FRAME_BYTES,
        limits::MAX_SERVERS,
        limits::MAX_VOTERS,
        limits::MAX_ROOM_NAME_BYTES,
        limits::MAX_REGION_BYTES,
        limits::MAX_ROOM_PROPERTIES,
        limits::MAX_ROOM_PROPERTY_BYTES,
        limits::MAX_LISTED_ROOMS,
        limits::MAX_MUTATION_BYTES,
        limits::MAX_VALUE_BYTES,
        limits::MIN_EDITED_VALUE_BYTES,
        limits::MAX_EDIT_BASES,
        limits::MAX_EDIT_BASE_BYTES,
        limits::MAX_LIVE_VALUE_BYTES,
        limits::MAX_VALUE_DEPTH,
        limits::MAX_PROPERTIES,
        limits::MAX_DORMANT_VALUES,
        limits::MAX_LEVEL_NAMES_BYTES,
        limits::MAX_NAME_BYTES,
        limits::MAX_GAME_BYTES,
        limits::MAX_TOKEN_BYTES,
        limits::MAX_ROLES,
        limits::MAX_ROLE_BYTES,
        limits::MAX_TRANSACTION_STEPS,
        limits::MAX_TRANSACTION_ROOMS,
        limits::MAX_TRANSACTION_LOCKS,
        limits::MAX_PROPOSALS_IN_FLIGHT,
        limits::MAX_PROPOSAL_FRAMES_IN_FLIGHT,
        limits::MAX_PROPOSAL_BYTES_IN_FLIGHT,
        limits::PART_BYTES,
        limits::MAX_CALL_ARGUMENTS,
        limits::MAX_MESSAGE_BYTES,
        limits::MAX_UNRELIABLE_MESSAGE_BYTES,
        limits::MAX_NODE_BYTES,
        limits::MAX_WORLD_BYTES,
        limits::MAX_VALUE_MEMORY_BYTES,
        limits::MAX_LIVE_VALUE_MEMORY_BYTES,
        limits::MAX_MUTATION_MEMORY_BYTES,
        limits::MAX_MESSAGE_MEMORY_BYTES,
        limits::MAX_NODE_MEMORY_BYTES,
        limits::MAX_WORLD_MEMORY_BYTES,
        limits::MAX_PLAYERS,
        limits::MAX_NODES,
        limits::MAX_UNSUBSCRIBED_NODES,
        limits::MAX_LISTED_PLAYERS,
        limits::MAX_OBSERVERS,
        limits::MAX_COORDINATE_M,
        limits::MAX_SKETCH_CELLS,
        limits::MAX_TREE_DEPTH,
        limits::MAX_TOUCHED_NODES,
        limits::GRANTED_TOUCHED_NODES,
        limits::SHARED_TOUCHED_NODES,
        limits::TOUCHED_NODES_PER_SECOND,
        limits::SHARED_TOUCHED_NODES_PER_SECOND,
        input::MAX_BATCH_FRAMES,
    ];
    for (name, number) in limits {
        let row = format!("| `{name}` | {number} |");
        assert!(
            SPECIFICATION.contains(&row),
            "the specification has no row {row}"
        );
    }
    for (name, time) in [
        ("MAX_FRAME_AGE", input::MAX_FRAME_AGE),
        ("MAX_VALUE_AGE", live::MAX_VALUE_AGE),
        ("TRANSACTION_TIME_MAX", limits::TRANSACTION_TIME_MAX),
        ("LOCK_WAIT_MAX", limits::LOCK_WAIT_MAX),
        ("RESERVATION_TIME", limits::RESERVATION_TIME),
    ] {
        let row = format!("| `{name}` | {} |", time.0);
        assert!(
            SPECIFICATION.contains(&row),
            "the specification has no row {row}"
        );
    }
}

#[test]
fn every_limit_of_the_code_is_in_the_specification() {
    let source = include_str!("../../src/limits.rs");
    let names = source
        .lines()
        .filter_map(|line| line.strip_prefix("pub const "))
        .filter_map(|rest| rest.split(':').next());
    for name in names {
        assert!(SPECIFICATION.contains(&format!("| `{name}` |")), "{name}");
    }
}
