//! Sketches, patches and digests.

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    message::{ClientMessage, ServerMessage},
    sketch::{
        Correction, Epsilon, Item, Occasion, Sketch, SketchCells, SketchKey, SketchRequest, Slot,
    },
    value::Value,
    whereabouts::{LevelEntry, SceneKey},
};

use crate::golden::{assert_frame, dump, hex};

const REQUEST: SketchRequest = SketchRequest {
    key: SketchKey {
        seed: [7; 16],
        epsilon: Epsilon::DEFAULT,
    },
    capacity: 200,
    start: 0,
    end: 64,
};

#[test]
fn a_round_has_requests_cells_a_patch_and_a_digest() {
    assert_frame(
        &ServerMessage::SketchRequest(REQUEST),
        "09 07070707070707070707070707070707 1e c8 00 40 # key, bits, capacity, start, end",
    );
    assert_frame(
        &ClientMessage::Sketch(SketchCells {
            cells: vec![1, 2],
            counts: vec![3],
        }),
        "09 02 0102 01 03",
    );
    let corrections = vec![
        Correction::Remove(Item {
            id: 5,
            slot: Slot::PLAYER,
        }),
        Correction::Value {
            node: NodeId(6),
            property: PropertyId(1),
            version: LogIndex(9),
            value: Value::Nil,
        },
        Correction::Tombstone(NodeId(7).into()),
        Correction::Level(
            SceneKey(8),
            LevelEntry {
                round: 9,
                authority: PlayerId(2),
                referee: PlayerId(3),
                is_started: true,
            },
        ),
    ];
    assert_frame(
        &ServerMessage::Patch(corrections),
        "0a 04  00 05 ff  03 06 01 09 01 00  04 07 00  05 08 09 02 03 01",
    );
    assert_frame(
        &ServerMessage::Digest {
            digest: 0x0301,
            occasion: Occasion::Patch,
        },
        "0b fb 0103 02",
    );
    assert_frame(
        &ClientMessage::Repair {
            occasion: Occasion::Resume,
            has_world: true,
        },
        "0a 01 01",
    );
}

#[test]
fn a_symbol_has_the_specified_hashes_and_cells() {
    let mut sketch = Sketch::new(REQUEST.key, 64);
    sketch.insert(
        Item {
            id: 6,
            slot: Slot::of(PropertyId(1)),
        },
        [9, 0x1234],
    );
    let message = sketch.answer(REQUEST).next().unwrap();
    assert_eq!(
        dump(&message.cells[..17]),
        dump(&hex(
            "0600000000000000 02 388a1d89 5509dc25 # id, slot, seal, checksum"
        ))
    );
    let used: Vec<_> = (0..64)
        .filter(|index| message.counts[2 * index] == 1)
        .collect();
    assert_eq!(used, [0, 1, 22, 24, 33]);
}
