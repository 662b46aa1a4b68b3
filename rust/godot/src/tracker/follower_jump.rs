//! The jumps of a node that follows a controller or the headset with a delay.

use godot::{classes::Engine, obj::Singleton};

/// Declares a jump twice: at once, and when the node has had its next turn to move. Which of the
/// two moves the node depends on the order of the game's scripts.
#[derive(Debug, Default)]
pub(crate) struct FollowerJump {
    /// The number of the physics tick at the time of the jump.
    tick: Option<u64>,
}

impl FollowerJump {
    /// Whether the node may have jumped in this frame. Must be called once per frame.
    pub(crate) fn follow(&mut self, is_jump: bool, moves_in_ticks: bool) -> bool {
        let tick = || Engine::singleton().get_physics_frames();
        if is_jump {
            self.tick = Some(tick());
            return true;
        }
        self.tick
            .take_if(|jumped_in| !moves_in_ticks || *jumped_in != tick())
            .is_some()
    }
}
