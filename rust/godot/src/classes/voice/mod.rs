//! `SyncedVoice`: its properties, signals and methods.

mod warnings;

use godot::{
    classes::{INode3D, Node3D, notify::Node3DNotification},
    obj::Singleton,
    prelude::*,
};
use synced_protocol::{
    id::PlayerId,
    voice::{CHANNELS, Scope},
};
use synced_voice::{Activation, DEFAULT_BITRATE, SenderSettings};

use super::{context, driver, enums::class_enums, session::SyncedSession};
use crate::features::voice::{MicrophoneFault, VoiceClass, VoiceConfig, VoiceHandle, VoiceStatus};

const LAST_CHANNEL: i64 = CHANNELS as i64 - 1;

/// Sends its player's microphone to the other players, who hear it at this node.
///
/// Add it to an avatar's head, and enable
/// [member ProjectSettings.audio/driver/enable_input]. Its player is the owner of the nearest
/// ancestor that has a [SyncedNode], as [method SyncedNode.get_accepted_owner_id] returns it.
/// If a player has several voices, only the one that entered the
/// tree last is used.
///
/// Speech is played by an [AudioStreamPlayer3D], [AudioStreamPlayer2D] or [AudioStreamPlayer]
/// child, whose stream is replaced. Without such a child, the node creates an
/// [AudioStreamPlayer3D]. Speech has its own delay, independent of the player's hands, and
/// continues while the tree is paused.
///
/// The microphone is opened when this player first has a voice in a session with a network, and
/// stays open until the game exits. See also [method SyncedSessionVoice.set_player_volume] and
/// [member SyncedSessionVoice.binaural].
///
/// Add an audio player before the player first speaks, and give it its own maximum distance. In 2D,
/// this node must be a direct child of a [Node2D]. A game without any voice hears nobody.
///
/// [member AudioServer.input_device] can change at any time. Do not call
/// [method AudioServer.get_input_frames] while a voice uses the microphone. The data for noise
/// suppression and binaural sound is exported only while the addon's plugin is enabled.
#[derive(GodotClass)]
#[class(tool, init, base = Node3D)]
pub(crate) struct SyncedVoice {
    /// Determines when the microphone is sent.
    #[export(enum = (VoiceActivation, PushToTalk, Always))]
    #[var(get)]
    activation: ActivationValue,

    /// The input action that is held to talk, with [constant ACTIVATION_PUSH_TO_TALK].
    #[export]
    push_to_talk_action: StringName,

    /// If `true`, this player talks as if [member push_to_talk_action] were held. Set it from the
    /// button of an XR controller, for example.
    #[var]
    talking: bool,

    /// If `true`, nothing is sent.
    #[export]
    #[var(set)]
    microphone_muted: bool,
    was_muted: bool,

    /// The player whose voice this is. With `0`, it is the owner of the nearest synced ancestor. It
    /// must be set in every player's game.
    #[var]
    player_id: i64,

    /// The distance up to which this player is heard, in meters, or `0` for any distance. The
    /// server measures it to each listener's observers: see [method SyncedSession.set_observers].
    /// The audio player that this node creates fades out toward this distance.
    #[export_group(name = "Audience")]
    #[export(range = (0.0, 200.0, 1.0, or_greater, suffix = "m"))]
    #[init(val = 25.0)]
    max_distance: f64,

    /// The players who are addressed. Only the speaker's value matters. Speech to a team or a
    /// channel is played without a position, like a radio, but [member max_distance] still applies.
    ///
    /// A listener must also have the speaker's node in view, unless the scope is a team or a
    /// channel and [member max_distance] is `0`. Teams and channels reach other levels too.
    #[export(enum = (Room, Team, Channel))]
    #[var(get)]
    scope: ScopeValue,

    /// The channel for [constant SCOPE_CHANNEL], from `0` to `31`.
    #[export(range = (0.0, 31.0))]
    channel: i64,

    /// If `true`, background noise is suppressed, the more the louder it is. Speech in a quiet room
    /// is left unchanged.
    ///
    /// The model is that of RNNoise 0.2. To use a newer one, replace
    /// `addons/synced_node/voice/rnnoise.bin` with the output of RNNoise's `dump_weights_blob`.
    #[export_group(name = "Audio")]
    #[export]
    #[init(val = true)]
    noise_suppression: bool,

    /// If `true`, speech is brought to the same level, however sensitive the microphone is. Disable
    /// it if whispering should stay quiet.
    #[export]
    #[init(val = true)]
    gain_control: bool,

    /// If `true`, the game's own sound is removed from the microphone. Enable it for loudspeakers.
    /// It adds 5 ms of delay. On Android, the default is `true`, because standalone headsets have
    /// open speakers. Only a script can disable it there.
    #[export]
    #[init(val = cfg!(target_os = "android"))]
    echo_cancellation: bool,

    /// The bitrate of speech in bits per second, from `8000` to `48000`. Packet headers add about
    /// 3 kB/s while this player speaks.
    #[export(range = (8000.0, 48000.0, 1000.0, suffix = "bit/s"))]
    #[init(val = DEFAULT_BITRATE.into())]
    bitrate: i64,

    /// The audio bus of the audio players that this node creates. A child uses its own bus.
    #[export]
    #[init(val = StringName::from("Master"))]
    bus: StringName,

    status: VoiceStatus,
    base: Base<Node3D>,
}

#[godot_api]
impl SyncedVoice {
    /// Emitted when the player starts or stops speaking: in the player's own game as speech is
    /// sent, and in the other games as it is played.
    #[signal]
    fn speaking_changed(speaking: bool);

    /// Emitted on this player's voice when the microphone does not work. Use `code` in scripts, and
    /// show `message` to the user. The code is `input_disabled`, `permission_denied`, `no_device`,
    /// `stalled` or `silent`. The other players are still heard.
    #[signal]
    fn microphone_failed(code: GString, message: GString);

    /// Emitted when the fault of [signal microphone_failed] no longer applies, because its cause is
    /// gone or this node no longer uses the microphone.
    #[signal]
    fn microphone_recovered();

    /// Returns the loudness of the speech that is being sent or played, from `0` to `1`. Use it to
    /// move a mouth. It does not depend on the distance.
    #[func]
    fn get_level(&self) -> f32 {
        self.status.level
    }

    /// Returns `true` while the player is speaking. See [signal speaking_changed].
    #[func]
    fn is_speaking(&self) -> bool {
        self.status.is_speaking
    }

    /// Returns the code of [signal microphone_failed] while that fault lasts, and otherwise an
    /// empty string.
    #[func]
    fn get_microphone_error(&self) -> GString {
        self.status.fault.map_or("", MicrophoneFault::code).into()
    }

    #[func]
    fn set_microphone_muted(&mut self, microphone_muted: bool) {
        self.microphone_muted = microphone_muted;
        self.was_muted |= microphone_muted;
    }

    // Generated getters return `int`, which the editor help would show instead of the enum.
    #[func]
    fn get_activation(&self) -> ActivationValue {
        self.activation
    }

    #[func]
    fn get_scope(&self) -> ScopeValue {
        self.scope
    }
}

#[godot_api]
impl INode3D for SyncedVoice {
    fn on_notification(&mut self, what: Node3DNotification) {
        if godot::init::is_editor_hint() {
            return;
        }
        match what {
            Node3DNotification::ENTER_TREE => {
                let this = self.to_gd();
                driver::add_to_tree(&mut SyncedSession::singleton());
                let handle = VoiceHandle::new(&this, std::rc::Rc::new(this.clone()));
                context::features()
                    .voices
                    .with(|voices| voices.entered(handle));
            }
            Node3DNotification::EXIT_TREE => {
                let this = self.to_gd();
                let voices = context::features().voices;
                voices.with(|voices| voices.left(this.instance_id()));
                let before = std::mem::take(&mut self.status);
                // The guard lets the signals' handlers call this node.
                let _guard = self.base_mut();
                emit_changes(this, before, VoiceStatus::default());
            }
            _ => {}
        }
    }

    fn get_configuration_warnings(&self) -> PackedStringArray {
        self.warnings().iter().map(GString::from).collect()
    }
}

impl VoiceClass for Gd<SyncedVoice> {
    fn player(&self) -> Option<PlayerId> {
        let id = u32::try_from(self.bind().player_id).ok();
        id.filter(|id| *id != 0).map(PlayerId)
    }

    fn take_mute(&self) -> bool {
        std::mem::take(&mut self.clone().bind_mut().was_muted)
    }

    fn config(&self) -> VoiceConfig {
        let voice = self.bind();
        VoiceConfig {
            sender: SenderSettings {
                activation: match voice.activation.0 {
                    SyncedVoice::ACTIVATION_PUSH_TO_TALK => Activation::PushToTalk,
                    SyncedVoice::ACTIVATION_ALWAYS => Activation::Always,
                    _ => Activation::Voice,
                },
                is_talking: voice.talking,
                is_muted: voice.microphone_muted,
                noise_suppression: voice.noise_suppression,
                gain_control: voice.gain_control,
                echo_cancellation: voice.echo_cancellation,
                bitrate: voice.bitrate.clamp(0, u32::MAX.into()) as u32,
            },
            push_to_talk_action: voice.push_to_talk_action.clone(),
            scope: match voice.scope.0 {
                SyncedVoice::SCOPE_TEAM => Scope::Team,
                SyncedVoice::SCOPE_CHANNEL => {
                    Scope::Channel(voice.channel.clamp(0, LAST_CHANNEL) as u8)
                }
                _ => Scope::Room,
            },
            range_m: voice.max_distance.ceil() as u16,
            bus: voice.bus.clone(),
        }
    }

    fn show(&self, status: VoiceStatus) {
        let before = std::mem::replace(&mut self.clone().bind_mut().status, status);
        emit_changes(self.clone(), before, status);
    }
}

fn emit_changes(mut voice: Gd<SyncedVoice>, before: VoiceStatus, now: VoiceStatus) {
    if before.is_speaking != now.is_speaking {
        voice.emit_signal("speaking_changed", vslice![now.is_speaking]);
    }
    if before.fault != now.fault && voice.is_instance_valid() {
        match now.fault {
            Some(fault) => {
                voice.emit_signal("microphone_failed", vslice![fault.code(), fault.message()])
            }
            None => voice.emit_signal("microphone_recovered", &[]),
        };
    }
}

class_enums! {
    SyncedVoice {
        Activation as ActivationValue {
            /// The microphone is sent while speech is detected.
            ACTIVATION_VOICE = 0,
            /// The microphone is sent while the push-to-talk action is held, or a script has set
            /// [member talking].
            ACTIVATION_PUSH_TO_TALK = 1,
            /// Any audible sound is sent, whether it is speech or not.
            ACTIVATION_ALWAYS = 2,
        }
        Scope as ScopeValue {
            /// All players in the room.
            SCOPE_ROOM = 0,
            /// The players of the speaker's team. See [method SyncedSession.set_player_team].
            SCOPE_TEAM = 1,
            /// The players who listen to [member channel]. See
            /// [member SyncedSessionVoice.channels].
            SCOPE_CHANNEL = 2,
        }
    }
}
