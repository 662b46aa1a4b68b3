//! `SyncedNode`: its properties and signals.

mod attaching;
mod local_changes;
mod methods;
mod recording;
mod registration;
mod samples;
mod saved;
mod visibility;

use godot::{classes::Node, prelude::*};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    input::Precision,
    mutation::{Lane, OnOwnerLeft, Policy, Transfer},
    short_text::Role,
    time::Micros,
    value::Value,
    view::{Visibility, VisibilityChange},
};

use super::{
    access::{self, access, role_fault},
    enums::class_enums,
};
use crate::{
    engine::heap::Exemption,
    send::visibility::{to_centimeters, to_team},
    session::settings,
    state::{LastOwner, PropertyList, ReplicationConfig, SceneNode, SpawnedPart},
    tracker::TrackerSettings,
};

/// An estimate of the library's memory for a bound node with a few properties, in bytes.
const FIXED_BYTES: usize = size_of::<SyncedNode>() + size_of::<SceneNode>() + 3_072;

/// Synchronizes properties of its parent node with all players in the session.
///
/// Add it as a child of any node, select properties in the inspector, and assign each to a lane. A
/// *confirmed* property goes through the server's log: every player sees the same changes in the
/// same order, exactly once. A *live* property is streamed while its owner changes it. The newest
/// value wins, and the final value is confirmed when the property comes to rest.
///
/// If [member tracker] is set, the node also streams that controller's samples, and moves its root
/// to the pose of the owner's controller. Games can use the samples to compute hits and throws: see
/// [method sample_at] and [method get_trajectory].
///
/// Local changes take effect immediately. If the session rejects a change, the property reverts to
/// its confirmed value and [signal write_rejected] is emitted. Joining replaces earlier values
/// with those of the session, if it has the node, and prints nothing.
///
/// Live floats, vectors, colors and transforms are interpolated, and angles, hues and
/// `progress_ratio` take the shortest way around. Other types change in steps. A received value of
/// the wrong type is ignored with an error.
///
/// An animation or a tween that runs in every game may change a synced property. A player without
/// write access keeps that value for three round trips plus 250 ms, and reverts it if the
/// authority's value has not arrived by then.
///
/// Calls, spawns and other requests arrive after this player's earlier confirmed writes to any
/// node. A later write of the same frame to another node may arrive before them too.
#[derive(GodotClass)]
#[class(tool, init, base = Node)]
pub(crate) struct SyncedNode {
    /// The node whose properties are synchronized. Property paths are relative to it.
    #[export]
    #[init(val = NodePath::from(".."))]
    root_path: NodePath,

    /// The properties that all players share. Every change of a *confirmed* property reaches
    /// everyone, in the same order. Of the [member live_properties], only the newest value does.
    ///
    /// In a script, write `property`, `Child/Path:property`, or `.:rotation:y` for a component.
    /// Script variables do not need `@export`.
    #[export]
    confirmed_properties: PackedStringArray,

    /// Properties that are streamed while they change, written as in [member confirmed_properties].
    #[export]
    live_properties: PackedStringArray,

    /// How long a live property must stay unchanged before its value is confirmed, in milliseconds.
    #[export(range = (20.0, 5000.0, 1.0, or_greater, suffix = "ms"))]
    #[init(val = 250.0)]
    rest_time_msec: f64,

    /// If `true`, the synced properties are read to find their changes. The transform of a [Node2D]
    /// or [Node3D] is the exception, because Godot reports its changes. Each property that this
    /// player may write is read in every frame.
    ///
    /// If `false`, the node costs no time at rest, and scripts must call [method mark_changed] for
    /// every change other than that of a transform. A debug build reports a change that was not
    /// marked. It can be changed at any time.
    #[export]
    #[var(set = set_poll_changes)]
    #[init(val = true)]
    poll_changes: bool,

    /// If `true`, a rigid body that flies toward a player is shown at that player's time: in the
    /// present near this player, and as late as the hands of another player near those. Its
    /// apparent speed changes in between. If `false`, the body always has its natural speed, and
    /// flies past another player before their hit or catch is shown. Set it to the same value for
    /// all players, before the node enters the tree.
    ///
    /// A player is where their trackers are, and up to four nodes that they own and move. A
    /// scripted hit more than 2 m or 200 pixels from the player reaches the others 120 ms later.
    ///
    /// Latency is not hidden for a body that is slower than 1.2 m/s, is about to hit a slow shared
    /// body, is carried or pushed along, or rides a vehicle with the players, nor while
    /// [member Engine.time_scale] is not `1`.
    #[export]
    #[init(val = true)]
    hide_latency: bool,

    /// If `true`, the node emits [signal contact_confirmed], once and in the same order for every
    /// player, and can [method shoot]. A rigid body with a live position reports everything that it
    /// meets. Any other 3D node that moves reports only other players and their things.
    ///
    /// A referee that is a guest, or a host without host rights, may lack a node that is private or
    /// has a [member visibility_radius]. If that node is an owned weapon with that setting in its
    /// scene, each player decides its hits on their own body and shield.
    ///
    /// Each contact is an entry of the log. Set it to the same value for all players, before the
    /// node enters the tree.
    #[export]
    confirm_contacts: bool,

    /// If `true`, this node hits a player whenever its own player sees a hit. By default, a block
    /// or a dodge wins if the defender saw it in time. Set it like [member confirm_contacts].
    #[export]
    favor_attacker: bool,

    /// The physics layers in which this [RigidBody3D] sticks when it hits them at 3 m/s or more,
    /// like an arrow. It stops at once, and is then attached there for every player, also to
    /// another player's shield or body. A grab or [method detach] frees it.
    ///
    /// Any layer implies [member confirm_contacts]. The body's collision mask must include the
    /// layers too. Set it before the node enters the tree.
    #[export(flags_3d_physics)]
    stick_mask: u32,

    /// If `true`, this player receives the controller samples and live properties that the node's
    /// owner streams. If `false`, they are not sent to this player, and the node is updated only
    /// when it comes to rest. Disable it for nodes that the player cannot see, to save bandwidth.
    /// It can be changed at any time.
    #[export]
    #[var(set = set_receive_live)]
    #[init(val = true)]
    receive_live: bool,

    /// If `true`, a node of the scene keeps its synced values, parent and visibility when a session
    /// ends. The next session starts with them, unless it already has the node. If `false`, the
    /// node returns to the state that it had before the session. It can be changed at any time, up
    /// to a handler of [signal SyncedSession.session_left].
    ///
    /// If a hosting game quits or is lost, its guests lose the spawned scenes, but all other nodes
    /// keep their state, so that a guest can continue with [method SyncedSession.host]. To reset
    /// them, call [method SyncedSession.leave] in a handler of
    /// [signal SyncedSession.session_failed]. Joining another session also resets them.
    #[export]
    carry_over: bool,

    /// If `true`, the node stays as it is when its level restarts or ends. If it is despawned, the
    /// next round does not bring it back.
    #[export]
    saved: bool,

    /// The synced properties that keep their values when the level restarts or ends, such as a
    /// score. A spawned scene with such a property stays as a whole. Balances are always saved.
    /// The next round does not bring such a node back if it was despawned.
    #[export]
    saved_properties: PackedStringArray,

    /// Determines who can set the node's properties, reparent it and despawn it. See also
    /// [member players_can_despawn].
    #[export_group(name = "Ownership")]
    #[export(enum = (Owner, Anyone, Server, Role))]
    #[var(get)]
    write_access: AccessValue,

    /// Determines who can use [method call_synced], and `rpc()` through a [SyncedMultiplayerPeer].
    /// Each receiver also checks the method's `@rpc` annotation.
    #[export(enum = (Owner, Anyone, Server, Role))]
    #[var(get)]
    #[init(val = AccessValue(access::ANYONE))]
    call_access: AccessValue,

    /// Determines when [method request_ownership] succeeds. When Free: while the node has no owner,
    /// provided that [member write_access] would let the player write it. Always: at any time. By
    /// Owner: never, as only the owner can give the node away. Role: at any time, for players with
    /// the [member required_role].
    #[export(enum = (WhenFree, Always, ByOwner, Role))]
    #[var(get)]
    ownership_transfer: TransferValue,

    /// The role that a player needs if [member write_access], [member call_access] or
    /// [member ownership_transfer] is set to Role. A game that runs the server has every role. See
    /// [method SyncedSession.get_player_roles].
    #[export]
    required_role: GString,

    /// If `true`, the node is despawned when its owner leaves the session. If `false`, it becomes
    /// unowned. A scene node also needs [member players_can_despawn], unless its owner's game runs
    /// the server. A thing that players pick up has its owners only for a moment, so there this
    /// means [member despawn_with_maker].
    #[export]
    despawn_with_owner: bool,

    /// If `true`, a spawned scene is despawned when the player who has spawned it leaves the
    /// session or is removed from it, whoever owns or holds it then.
    #[export]
    despawn_with_maker: bool,

    /// If `true`, a player can despawn this scene node (a coin, for example) if they have write
    /// access, or could take ownership while it is unowned. If `false`, only the host and the
    /// server can despawn it. Nodes spawned by a [SyncedSpawner] ignore this property: write access
    /// is sufficient to despawn them.
    #[export]
    players_can_despawn: bool,

    /// If `true`, every player sees the node. If `false`, the server sends the node and its
    /// descendants only to its authority, the [member visibility_team], the [member
    /// visibility_role], the players named in [method set_visibility_for], and a game that runs the
    /// server.
    ///
    /// At run time, only the node's authority can change it. The change takes effect after the
    /// script's earlier writes to confirmed properties, and before its later ones.
    ///
    /// A live value can overtake the change, so wait until [method is_pending] is `false` before
    /// writing a secret one. A part of a spawned scene can be hidden at run time only if it is
    /// private or has a radius in the inspector, and a part below a private part must be private
    /// too. If you reparent a secret node, make it private itself.
    #[export_group(name = "Visibility")]
    #[export]
    #[var(set = set_public_visibility)]
    #[init(val = true)]
    public_visibility: bool,

    /// A team that sees the node although [member public_visibility] is `false`, or `0` for none.
    /// At run time, only the node's authority can change it. See [method
    /// SyncedSession.set_player_team].
    #[export(range = (0.0, 255.0))]
    #[var(set = set_visibility_team)]
    visibility_team: i64,

    /// A role that sees the node although [member public_visibility] is `false`, or empty for none.
    /// It cannot change at run time. See [method SyncedSession.get_player_roles].
    #[export]
    #[var(set = set_visibility_role)]
    visibility_role: GString,

    /// The distance in meters at which the node and its descendants enter a player's view, or `0`
    /// for any distance. They leave it at 1.2 times that distance. In 2D, a meter is 100 pixels. A
    /// radius saves bandwidth, but keeps no secret. At run time, only the node's authority can
    /// change it. See [method SyncedSession.set_observers].
    ///
    /// At any distance, a player receives what they own, a body that they have touched last and
    /// everything within 4 m of it, and what a visible hand holds. The host receives everything,
    /// whereas a player without a camera or another observer receives nothing by distance.
    /// Positions are updated at most five times per second, so leave a margin for fast nodes.
    #[export(range = (0.0, 500.0, 0.01, or_greater, suffix = "m"))]
    #[var(set = set_visibility_radius)]
    visibility_radius: f64,

    /// The synced properties that the server sends only to the node's authority, and to a game that
    /// runs the server. For other players, they have the value from the scene file. The list cannot
    /// change at run time.
    ///
    /// After [method request_ownership], the real values arrive with [signal ownership_changed]. An
    /// earlier write is not synced.
    #[export]
    #[var(set = set_owner_only_properties)]
    owner_only_properties: PackedStringArray,

    /// The controller to follow: `left_hand`, `right_hand` or `head`. Empty for none.
    ///
    /// A hand follows the `grip` pose, or `default` if there is none. An [XRController3D] root
    /// keeps its own pose, which a thread samples if it is `grip`, `aim`, `default` or
    /// `palm_pose`. That thread needs a runtime with `XR_KHR_convert_timespec_time`, or on Windows
    /// `XR_KHR_win32_convert_performance_counter_time`.
    ///
    /// A [Node3D] with a live position that your script keeps at a fixed offset of less than 3 m
    /// from a moving hand stays in that hand for the other players. One player must own both, and a
    /// rigid body must be frozen.
    #[export]
    #[var(hint = ENUM, hint_string = ",left_hand,right_hand,head")]
    #[export_group(name = "Tracker")]
    tracker: GString,

    /// The source of the samples. Auto: the XR tracker if there is one, otherwise the root's own
    /// movement. Xr: only the XR tracker, sampled at up to 1 kHz with OpenXR. Synthetic: a
    /// generated trajectory at 1 kHz. Trace: a recorded trajectory. Gamepad and Mouse: a hand in
    /// front of the camera, with one sample per input event.
    ///
    /// The mouse moves the hand by 1 mm per pixel, and its wheel sets the distance. The left, right
    /// and middle buttons are the trigger, the grip and `primary_click`.
    /// [member Input.use_accumulated_input] is disabled meanwhile.
    ///
    /// On a gamepad, a hand uses the stick and the trigger of its side, and the shoulder button as
    /// its grip. `ax_button`, `by_button` and `menu_button` are A, B and Start for the right hand,
    /// and X, Y and Back for the left.
    #[export(enum = (Auto, Xr, Synthetic, Trace, Gamepad, Mouse))]
    #[var(get)]
    tracker_source: SourceValue,

    /// The trace to play if [member tracker_source] is Trace.
    #[export(file = "*.trace")]
    trace_file: GString,

    /// The precision of the samples that are sent. Exact: 0.05 mm and 0.01°. Fine: 0.1 mm and
    /// 0.04°. Coarse: 1 mm and 0.2°, for sessions with many players. Higher precision uses more
    /// bandwidth.
    #[export(enum = (Exact, Fine, Coarse))]
    #[var(get)]
    #[init(val = PrecisionValue(SyncedNode::PRECISION_FINE))]
    tracker_precision: PrecisionValue,

    visibility: VisibilityState,
    /// The node's fixed state belongs to the game's scene, whose size no session limits.
    #[init(val = Exemption::new(FIXED_BYTES))]
    _exemption: Exemption,
    /// Set before the node enters the tree if it is part of a spawned scene.
    spawned: Option<SpawnedPart>,
    /// Whether the session has despawned the node, which is now waiting to be freed.
    is_despawned: bool,
    /// The owner of a node that the session no longer has, for the handlers that learn of it.
    last_owner: Option<LastOwner>,
    /// For a node that is part of every player's scene: its id, and its root's original path.
    home: Option<(NodeId, String)>,
    /// The original parent of the root, for a scene node or a spawned scene.
    home_parent: Option<InstanceId>,
    first_transform: Option<Transform3D>,
    /// Whether the session has moved the root away from its original parent.
    is_carried: bool,
    /// The root's name when it entered the tree or was last renamed.
    root_name: StringName,
    /// `None` while the node is outside the tree.
    id: Option<NodeId>,
    base: Base<Node>,
}

/// The state of a node's visibility, apart from its exported properties.
#[derive(Debug, Default)]
struct VisibilityState {
    /// The settings from the inspector. `None` until the node is spawned or enters the tree; from
    /// then on, setting a property is a change at run time.
    authored: Option<Visibility>,
    /// The players named in `set_visibility_for`, in ascending order.
    players: Vec<PlayerId>,
    /// The changes made while the node was not in the session.
    unsent: Vec<VisibilityChange>,
    /// The scene's own values of the owner-only properties, once they have been read.
    own_values: Option<Vec<(PropertyId, Value)>>,
}

#[godot_api]
impl SyncedNode {
    /// Emitted for every player when the node's owner changes. An id of `0` means no owner.
    #[signal]
    pub(crate) fn ownership_changed(previous_owner_id: i64, owner_id: i64);

    /// Emitted when [method request_ownership] is denied. `owner_id` is the node's current owner. A
    /// denied grab emits [signal SyncedGrab.grab_denied] instead.
    #[signal]
    pub(crate) fn ownership_denied(owner_id: i64);

    /// Emitted when a property has a new confirmed value, including this player's own changes.
    #[signal]
    pub(crate) fn property_confirmed(property: GString);

    /// Emitted when the session rejects a change that this player made to the node. The change is
    /// reverted. Without a connection to this signal, the reason is printed once.
    #[signal]
    pub(crate) fn write_rejected(code: GString, message: GString);

    /// Emitted when a recording has ended and its file is closed. `message` is empty if the file
    /// contains every sample from [method start_trace_recording] to [method stop_trace_recording].
    /// Otherwise it describes why the recording ended early, such as a full disk or the maximum
    /// trace length.
    #[signal]
    pub(crate) fn trace_recording_stopped(path: GString, message: GString);

    /// Emitted for every player when the controller's pose jumps between two samples, because it
    /// was recentered or teleported, or tracking was regained. The jump is not interpolated.
    #[signal]
    pub(crate) fn tracker_jumped();

    /// Emitted for every player, once and in the same order, when this node has met something. The
    /// striking node needs [member confirm_contacts]. If a referee has decided the contact, the
    /// target's node emits the signal too. See `docs/combat.md`, and
    /// [signal SyncedSession.contact_confirmed] for nodes that may be despawned by then.
    ///
    /// `contact` has a `kind`:
    /// - `"hit"`: two colliders have met. Rolling or resting on a node is one hit.
    /// - `"shot"`: a shot of [method shoot] has hit.
    /// - `"area"`: the body has entered an [Area3D] or [Area2D] of no player that monitors it.
    /// - `"touch"`: a player has struck, pushed, grabbed or requested the body. There is no other
    ///   collider. Touches less than 0.1 s apart count as one, as do a grab and its throw.
    ///
    /// It also has this node's `collider`, `player_id` and `transform`, the `other_collider`,
    /// `other_player_id` and `other_transform`, the `position`, and the session time `time_usec`.
    /// `sticks` is `true` if the body has stuck by its [member stick_mask].
    /// A collider is `null` if this game lacks it, or if its name is generated, like `@Area3D@2`.
    /// The transforms and the position are global, and those of that moment. They are valid only in
    /// 3D. For a body and a wall or an area, the position is the body's.
    ///
    /// A body's player is its last toucher, or else its owner, or else the player who has spawned
    /// it, whoever simulates it. That player may have left. Anything else that no player moves has
    /// the player `0`.
    ///
    /// A stroke through the head and the torso is one contact, and each hand is another. After a
    /// block, the next 0.6 s of the stroke are no hit. The motion between physics ticks counts too.
    /// Layers and masks apply, but collision exceptions do not.
    ///
    /// A new or resized collider counts within half a second. A player has at most 48 nodes with 16
    /// colliders each, and 48 contacts with other players per second.
    #[signal]
    pub(crate) fn contact_confirmed(contact: VarDictionary);

    /// Like [signal contact_confirmed], but emitted as soon as this game sees the contact. For a
    /// contact between two players, only their games emit it. Use it for sound and haptics.
    #[signal]
    pub(crate) fn contact_predicted(contact: VarDictionary);

    /// Emitted one second after [signal contact_predicted] if the contact has not been confirmed,
    /// for example after a dodge, or up to 8 s after it while the referee is silent. After a
    /// network outage, the confirmation can still follow.
    #[signal]
    pub(crate) fn contact_failed(contact: VarDictionary);

    /// Emitted when the session despawns the node, before its root is freed. Its values and its
    /// owner can still be read. A scene node that was despawned before this player joined or opened
    /// the scene is freed without it. Use [signal Node.tree_exiting] to clean up in both cases.
    #[signal]
    pub(crate) fn despawned();

    /// Emitted in every game when the root gets another holder or none, or when a second player
    /// takes hold of it or lets go. See [method get_holder].
    #[signal]
    pub(crate) fn holder_changed();

    /// Emitted when the node has entered this player's view, after its properties have been set.
    /// This includes the first time that it is synchronized.
    #[signal]
    pub(crate) fn entered_view();

    /// Emitted when the node has left this player's view, or turns out to be outside it. A spawned
    /// scene is then freed, and instantiated again when it returns. Any other node is hidden.
    ///
    /// A hidden node cannot be called or grabbed, and scripts should leave its `visible` alone. A
    /// rigid body stops and does not collide, but other colliders stay. A synced reference to a
    /// freed scene is set again when the scene returns, also inside an array or a dictionary.
    #[signal]
    pub(crate) fn left_view();

    /// Returns the node whose properties are synchronized.
    #[func]
    pub(crate) fn get_root(&self) -> Option<Gd<Node>> {
        self.base().get_node_or_null(&self.root_path)
    }

    // Generated getters return `int`, which the editor help would show instead of the enum.
    #[func]
    fn get_write_access(&self) -> AccessValue {
        self.write_access
    }

    #[func]
    fn get_call_access(&self) -> AccessValue {
        self.call_access
    }

    #[func]
    fn get_ownership_transfer(&self) -> TransferValue {
        self.ownership_transfer
    }

    #[func]
    fn get_tracker_source(&self) -> SourceValue {
        self.tracker_source
    }

    #[func]
    fn get_tracker_precision(&self) -> PrecisionValue {
        self.tracker_precision
    }

    // A property's setter must be in the primary `godot_api` block.
    #[func]
    fn set_receive_live(&mut self, wanted: bool) {
        self.receive_live = wanted;
        self.apply_receive_live();
    }

    #[func]
    fn set_poll_changes(&mut self, polls: bool) {
        self.poll_changes = polls;
        self.apply_poll_changes();
    }

    #[func]
    fn set_public_visibility(&mut self, visible: bool) {
        self.change("public_visibility", VisibilityChange::Public(visible));
    }

    #[func]
    fn set_visibility_team(&mut self, team: i64) {
        match to_team(team) {
            Ok(team) => self.change("visibility_team", VisibilityChange::Team(team)),
            Err(fault) => self.refuse("visibility_team", &fault),
        }
    }

    #[func]
    fn set_visibility_radius(&mut self, meters: f64) {
        if meters >= 0.0 {
            self.change(
                "visibility_radius",
                VisibilityChange::Radius(to_centimeters(meters)),
            );
        } else {
            self.refuse(
                "visibility_radius",
                &format!("{meters} is not a distance. Use 0 for no limit"),
            );
        }
    }

    #[func]
    fn set_visibility_role(&mut self, role: GString) {
        if self.may_author("visibility_role") {
            self.visibility_role = role;
        }
    }

    #[func]
    fn set_owner_only_properties(&mut self, paths: PackedStringArray) {
        if self.may_author("owner_only_properties") {
            self.owner_only_properties = paths;
        }
    }

    /// Creates a node that streams the given properties of its parent. The first player to request
    /// it becomes its owner.
    pub(crate) fn for_live(properties: &[&str], players_can_despawn: bool) -> Gd<Self> {
        let mut node = Self::new_alloc();
        node.bind_mut().players_can_despawn = players_can_despawn;
        node.set_name("SyncedNode");
        node.bind_mut().live_properties = properties.iter().copied().map(GString::from).collect();
        node
    }

    /// Whether players pick the root up, and own it only while they hold it.
    fn is_grabbable(&self) -> bool {
        self.ownership_transfer.0 != Self::TRANSFER_BY_OWNER
            && !self.is_reserved()
            && self.get_root().is_some_and(|root| {
                root.has_method("get_picked_up_by") || grabs_of(&root).next().is_some()
            })
    }

    /// Whether the owner keeps the root after letting it go.
    fn is_reserved(&self) -> bool {
        let keeps = |grab: Gd<Node>| grab.get("keep_ownership").booleanize();
        self.get_root()
            .is_some_and(|root| grabs_of(&root).any(keeps))
    }

    /// The id, while the node is in the tree.
    pub(crate) const fn id(&self) -> Option<NodeId> {
        self.id
    }

    /// Assigns the node's identity before it enters the tree as part of a spawned scene.
    pub(crate) fn assign(&mut self, spawned: SpawnedPart) {
        self.spawned = Some(spawned);
        self.finish_authoring();
    }

    pub(crate) const fn assigned(&self) -> Option<&SpawnedPart> {
        self.spawned.as_ref()
    }

    /// The root of the spawned scene that the node is part of.
    pub(crate) fn spawned_with(&self) -> Option<NodeId> {
        self.spawned.as_ref().map(|spawned| spawned.scene)
    }

    pub(crate) const fn set_last_owner(&mut self, owner: Option<LastOwner>) {
        self.last_owner = owner;
    }

    pub(crate) const fn carries_over(&self) -> bool {
        self.carry_over
    }

    pub(crate) const fn mark_despawned(&mut self) {
        self.is_despawned = true;
    }

    pub(crate) const fn is_despawned(&self) -> bool {
        self.is_despawned
    }

    pub(crate) fn config(&self) -> ReplicationConfig {
        let properties = self.properties();
        ReplicationConfig {
            policy: self.policy(&properties),
            properties,
            rest_time: Micros((self.rest_time_msec.clamp(0.0, 60_000.0) * 1e3) as u64),
            polls_changes: self.poll_changes,
            hides_latency: self.hide_latency,
            confirms_contacts: self.confirm_contacts || self.stick_mask != 0,
            stick_mask: self.stick_mask,
            favors_attacker: self.favor_attacker,
            is_grabbable: self.is_grabbable(),
            is_reserved: self.is_reserved(),
        }
    }

    /// The paths and lanes of the synced properties.
    pub(crate) fn properties(&self) -> PropertyList {
        ReplicationConfig::properties(
            &self.confirmed_properties,
            &self.live_properties,
            self.get_root().as_ref(),
        )
    }

    fn policy(&self, properties: &[(String, Lane)]) -> Policy {
        let access = |number| access(number, &self.required_role);
        Policy {
            write: access(self.write_access.0),
            call: access(self.call_access.0),
            transfer: match self.ownership_transfer.0 {
                Self::TRANSFER_ALWAYS => Transfer::Always,
                Self::TRANSFER_BY_OWNER => Transfer::ByOwner,
                Self::TRANSFER_ROLE => Transfer::Role(Role::new(&self.required_role.to_string())),
                _ => Transfer::WhenFree,
            },
            on_owner_left: if self.despawn_with_maker
                || self.despawn_with_owner && self.is_grabbable()
            {
                OnOwnerLeft::DespawnWithMaker
            } else if self.despawn_with_owner {
                OnOwnerLeft::Despawn
            } else {
                OnOwnerLeft::Release
            },
            players_can_despawn: self.players_can_despawn,
            sticks: self.stick_mask != 0,
            visibility: self.authored_visibility(properties),
            saved: self.saved_mask(properties),
        }
    }

    /// Returns an error message if a role is required but `required_role` is invalid.
    fn role_fault(&self) -> Option<String> {
        let needs_role = [self.write_access.0, self.call_access.0].contains(&Self::ACCESS_ROLE)
            || self.ownership_transfer.0 == Self::TRANSFER_ROLE;
        needs_role
            .then(|| role_fault(&self.required_role))
            .flatten()
    }

    fn tracker_settings<'a>(&self, tracker: &'a str, trace_file: &'a str) -> TrackerSettings<'a> {
        let plays_trace = self.tracker_source.0 == Self::SOURCE_TRACE;
        TrackerSettings {
            tracker,
            trace_file: plays_trace.then_some(trace_file),
            precision: match self.tracker_precision.0 {
                Self::PRECISION_EXACT => Some(Precision::Exact),
                Self::PRECISION_FINE => Some(Precision::Fine),
                Self::PRECISION_COARSE => Some(Precision::Coarse),
                _ => None,
            },
        }
    }
}

class_enums! {
    SyncedNode {
        Access as AccessValue {
            /// The node's authority: its owner, or else the host. See [method is_authority].
            ACCESS_OWNER = access::OWNER,
            /// Every player.
            ACCESS_ANYONE = access::ANYONE,
            /// The host, who acts for the server, and mods.
            ACCESS_SERVER = access::SERVER,
            /// Players with the [member required_role], and a game that runs the server.
            ACCESS_ROLE = access::ROLE,
        }
        Transfer as TransferValue {
            /// Any player can request ownership while the node has no owner.
            TRANSFER_WHEN_FREE = 0,
            /// Any player can request ownership at any time.
            TRANSFER_ALWAYS = 1,
            /// Ownership changes only when the owner gives it away.
            TRANSFER_BY_OWNER = 2,
            /// Any player with the [member required_role] can request ownership.
            TRANSFER_ROLE = 3,
        }
        Source as SourceValue {
            /// The XR tracker if there is one, otherwise the root's own movement.
            SOURCE_AUTO = 0,
            /// The XR tracker.
            SOURCE_XR = 1,
            /// A generated trajectory at 1 kHz.
            SOURCE_SYNTHETIC = 2,
            /// A recorded trajectory.
            SOURCE_TRACE = 3,
            /// A hand in front of the camera, moved by the gamepad stick on the same side. The
            /// trigger and shoulder button on that side act as its trigger and grip.
            SOURCE_GAMEPAD = 4,
            /// A hand in front of the camera, moved by the mouse. The wheel moves it forward and
            /// back. The left button acts as its trigger, and the right button as its grip.
            SOURCE_MOUSE = 5,
        }
        Precision as PrecisionValue {
            /// Samples are sent with a precision of 0.05 mm and 0.01°.
            PRECISION_EXACT = settings::PRECISION_EXACT,
            /// Samples are sent with a precision of 0.1 mm and 0.04°.
            PRECISION_FINE = settings::PRECISION_FINE,
            /// Samples are sent with a precision of 1 mm and 0.2°.
            PRECISION_COARSE = settings::PRECISION_COARSE,
        }
    }
}

fn grabs_of(root: &Gd<Node>) -> impl Iterator<Item = Gd<Node>> {
    let children = (0..root.get_child_count()).filter_map(|index| root.get_child(index));
    children.filter(|child| child.is_class("SyncedGrab"))
}
