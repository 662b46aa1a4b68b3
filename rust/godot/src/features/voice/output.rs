//! Plays one speaker's stream through an audio player.

use glam::Vec3;
use godot::{
    classes::{
        AudioStreamGenerator, AudioStreamGeneratorPlayback, AudioStreamPlayer, AudioStreamPlayer3D,
        audio_stream_player_3d::AttenuationModel,
        node::{InternalMode, ProcessMode},
    },
    prelude::*,
};
use synced_voice::{SAMPLE_RATE, timeline::QUEUE_MAX};

use crate::engine::{
    generator::{GeneratorLease, GeneratorSlot},
    viewpoint,
};

/// The distance in meters up to which a voice has its full volume, apart from the fade to its
/// range.
const UNIT_SIZE_M: f32 = 5.0;
const PLAYER_CLASSES: [&str; 3] = [
    "AudioStreamPlayer3D",
    "AudioStreamPlayer2D",
    "AudioStreamPlayer",
];

/// Where and how a speaker is played.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Placement {
    /// The speaker's `SyncedVoice`, or the tree's root for a radio without one.
    pub parent: InstanceId,
    /// Whether the speech has no position.
    pub is_radio: bool,
    pub range_m: u16,
    pub bus: StringName,
}

/// A running audio player. Adding one may run scripts.
#[derive(Debug)]
pub(super) struct Output {
    placement: Placement,
    player: Gd<Node>,
    /// Whether the player is not the game's.
    is_internal: bool,
    /// The player's own panning strength, while the stream is binaural.
    suspended_panning: Option<f32>,
    _lease: GeneratorLease,
}

impl Output {
    pub(super) fn start(placement: Placement, slot: &GeneratorSlot) -> Option<Self> {
        let mut parent = Gd::<Node>::try_from_instance_id(placement.parent).ok()?;
        let child = own_player(&parent, placement.is_radio);
        let is_internal = child.is_none();
        let mut player = child.unwrap_or_else(|| {
            let player = new_player(&placement);
            parent
                .add_child_ex(&player)
                .internal(InternalMode::BACK)
                .done();
            player
        });
        if !player.is_instance_valid() || !player.is_inside_tree() {
            return None;
        }
        // The other players keep talking while this game is paused.
        if player.get_process_mode() == ProcessMode::INHERIT {
            player.set_process_mode(ProcessMode::ALWAYS);
        }
        let mut generator = AudioStreamGenerator::new_gd();
        generator.set_mix_rate(SAMPLE_RATE as f32);
        generator.set_buffer_length(QUEUE_MAX.as_secs_f64() as f32);
        // The three classes have no common base class.
        player.call("set_stream", vslice![generator]);
        player.call("play", &[]);
        let playback = player.call("get_stream_playback", &[]);
        let mut playback: Gd<AudioStreamGeneratorPlayback> = playback.try_to().ok()?;
        // A playback has only a pointer to its generator, and fades out after its player is freed.
        playback.set_meta("generator", &generator.to_variant());
        Some(Self {
            placement,
            player,
            is_internal,
            suspended_panning: None,
            _lease: slot.lend(playback),
        })
    }

    pub(super) fn is_at(&self, placement: &Placement) -> bool {
        self.placement == *placement && self.player.is_instance_valid()
    }

    /// Where the player is in the listener's space. `None` if it has no place in 3D, or if the game
    /// has turned off its panning.
    pub(super) fn direction(&self) -> Option<Vec3> {
        let player = self.player_3d().filter(|player| player.is_inside_tree())?;
        if self.suspended_panning.is_none() && player.get_panning_strength() == 0.0 {
            return None;
        }
        let head = viewpoint::head(Some(&self.player));
        let viewport = head
            .as_ref()
            .map_or(player.get_viewport(), |head| head.get_viewport())?;
        let listener = match viewport.get_audio_listener_3d() {
            Some(listener) => listener.get_global_transform(),
            None => head?.get_global_transform(),
        };
        let offset = player.get_global_position() - listener.origin;
        let axes = listener.basis.to_cols().map(Vector3::normalized_or_zero);
        Some(axes.map(|axis| axis.dot(offset)).into())
    }

    /// Makes the player pass both channels on as they are. It still applies distance and areas.
    pub(super) fn suspend_panning(&mut self) {
        if let Some(mut player) = self.player_3d()
            && player.get_panning_strength() != 0.0
        {
            self.suspended_panning = Some(player.get_panning_strength());
            player.set_panning_strength(0.0);
        }
    }

    pub(super) fn resume_panning(&mut self) {
        if let Some(strength) = self.suspended_panning.take()
            && let Some(mut player) = self.player_3d()
        {
            player.set_panning_strength(strength);
        }
    }

    fn player_3d(&self) -> Option<Gd<AudioStreamPlayer3D>> {
        Gd::try_from_instance_id(self.player.instance_id_unchecked()).ok()
    }

    /// A 2D node inherits no transform through a `SyncedVoice`, which is a 3D node.
    pub(super) fn follow_in_2d(&self) {
        if let Ok(mut player) = self.player.clone().try_cast::<Node2D>()
            && let Some(anchor) = player.get_parent().and_then(|voice| voice.get_parent())
            && let Ok(anchor) = anchor.try_cast::<Node2D>()
        {
            player.set_global_position(anchor.get_global_position());
        }
    }
}

impl Drop for Output {
    fn drop(&mut self) {
        self.resume_panning();
        if self.player.is_instance_valid() {
            self.player.call("stop", &[]);
            if self.is_internal {
                self.player.queue_free();
            }
        }
    }
}

/// The audio player that the game has put below a `SyncedVoice`.
fn own_player(parent: &Gd<Node>, is_radio: bool) -> Option<Gd<Node>> {
    // The children of the tree's root are scenes and autoloads.
    parent.get_parent()?;
    let classes = &PLAYER_CLASSES[if is_radio { 2 } else { 0 }..];
    let children = parent.get_children();
    classes
        .iter()
        .find_map(|class| children.iter_shared().find(|child| child.is_class(*class)))
}

fn new_player(placement: &Placement) -> Gd<Node> {
    if placement.is_radio {
        let mut player = AudioStreamPlayer::new_alloc();
        player.set_bus(&placement.bus);
        return player.upcast();
    }
    let mut player = AudioStreamPlayer3D::new_alloc();
    player.set_bus(&placement.bus);
    player.set_max_db(0.0);
    player.set_unit_size(UNIT_SIZE_M);
    player.set_max_distance(placement.range_m.into());
    // The default filter muffles consonants even at a conversational distance.
    player.set_attenuation_filter_db(0.0);
    if placement.range_m == 0 {
        player.set_attenuation_model(AttenuationModel::DISABLED);
    }
    player.upcast()
}
