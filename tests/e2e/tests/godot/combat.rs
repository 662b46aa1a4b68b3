//! Swings, blocks, shots and throws between two guests.

use synced_harness::Outcome;

use crate::{attachments::play_in, testing::avatar_project};

#[test]
fn every_player_gets_the_same_hits_and_blocks() -> Outcome {
    play_in(&avatar_project("combat")?, "tests/godot/combat", "duel")
}
