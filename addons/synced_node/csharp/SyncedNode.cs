// SyncedNode's C# classes. See docs/csharp.md for usage, and the editor's help (F1) for each member.
// Generated from the addon by a test. Do not edit.
#nullable disable
using Godot;
using Godot.Collections;
using Array = Godot.Collections.Array;

public record SyncedAvatar(Node Native) : SyncedSpawner(Native)
{
    public SyncedAvatar() : this(GD.Load<GDScript>("res://addons/synced_node/avatar/synced_avatar.gd").New().As<Node>()) { }
    public Node3D Follow { get => Native.Get("follow").As<Node3D>(); set => Native.Set("follow", value); }
    public double CircleRadius { get => Native.Get("circle_radius").As<double>(); set => Native.Set("circle_radius", value); }
    public Key WaveKey { get => Native.Get("wave_key").As<Key>(); set => Native.Set("wave_key", (long)value); }
    public bool AnimateHands { get => Native.Get("animate_hands").As<bool>(); set => Native.Set("animate_hands", value); }
    public double PersonalSpace { get => Native.Get("personal_space").As<double>(); set => Native.Set("personal_space", value); }
    public long HitLayer { get => Native.Get("hit_layer").As<long>(); set => Native.Set("hit_layer", value); }
    public bool CanPunch { get => Native.Get("can_punch").As<bool>(); set => Native.Set("can_punch", value); }
    public bool CanBeHeld { get => Native.Get("can_be_held").As<bool>(); set => Native.Set("can_be_held", value); }
    public Array<PackedScene> Models { get => Native.Get("models").As<Array<PackedScene>>(); set => Native.Set("models", value); }
    public long ModelIndex { get => Native.Get("model_index").As<long>(); set => Native.Set("model_index", value); }
    public bool KeepModelSize { get => Native.Get("keep_model_size").As<bool>(); set => Native.Set("keep_model_size", value); }
    public bool ShowHands { get => Native.Get("show_hands").As<bool>(); set => Native.Set("show_hands", value); }
    public string BodyScene { get => Native.Get("body_scene").As<string>(); set => Native.Set("body_scene", value); }
    public bool VoiceEnabled { get => Native.Get("voice_enabled").As<bool>(); set => Native.Set("voice_enabled", value); }
    public bool MicrophoneMuted { get => Native.Get("microphone_muted").As<bool>(); set => Native.Set("microphone_muted", value); }
    public SyncedVoice.ActivationEnum Activation { get => Native.Get("activation").As<SyncedVoice.ActivationEnum>(); set => Native.Set("activation", (long)value); }
    public StringName PushToTalkAction { get => Native.Get("push_to_talk_action").As<StringName>(); set => Native.Set("push_to_talk_action", value); }
    public bool EchoCancellation { get => Native.Get("echo_cancellation").As<bool>(); set => Native.Set("echo_cancellation", value); }
    public double MaxDistance { get => Native.Get("max_distance").As<double>(); set => Native.Set("max_distance", value); }
    public SyncedAvatarBody GetAvatar(long playerId = 0) => Native.Call("get_avatar", playerId).As<Node3D>() is { } native ? new(native) : null;
    public SyncedAvatarBody[] GetAvatars() => System.Array.ConvertAll(Native.Call("get_avatars").AsGodotObjectArray<Node3D>(), native => new SyncedAvatarBody(native));
    public SyncedAvatarBody GetNearestAvatar(Vector3 to) => Native.Call("get_nearest_avatar", to).As<Node3D>() is { } native ? new(native) : null;
    public bool HoldOn(Node3D ownHand, Node3D otherHand) => Native.Call("hold_on", ownHand, otherHand).As<bool>();
    public void LetGo() => Native.Call("let_go");
    public void Wave() => Native.Call("wave");
    public event System.Action<Node3D> AvatarAdded { add => Native.Connect("avatar_added", Callable.From(value)); remove => Native.Disconnect("avatar_added", Callable.From(value)); }
}

public record SyncedAvatarBody(Node3D Native)
{
    public long PlayerId { get => Native.Get("player_id").As<long>(); set => Native.Set("player_id", value); }
    public Color Color { get => Native.Get("color").As<Color>(); set => Native.Set("color", value); }
    public SyncedVoice Voice { get => Native.Get("voice").As<Node3D>() is { } native ? new(native) : null; set => Native.Set("voice", value?.Native); }
    public double WorldScale { get => Native.Get("world_scale").As<double>(); set => Native.Set("world_scale", value); }
    public long ModelIndex { get => Native.Get("model_index").As<long>(); set => Native.Set("model_index", value); }
    public bool CanBeHeld { get => Native.Get("can_be_held").As<bool>(); set => Native.Set("can_be_held", value); }
    public SyncedAvatarHumanoid Humanoid { get => Native.Get("humanoid").As<Node3D>() is { } native ? new(native) : null; set => Native.Set("humanoid", value?.Native); }
    public SyncedNode Synced { get => Native.Get("synced").As<Node>() is { } native ? new(native) : null; set => Native.Set("synced", value?.Native); }
    public Node3D Head { get => Native.Get("head").As<Node3D>(); set => Native.Set("head", value); }
    public Node3D LeftHand { get => Native.Get("left_hand").As<Node3D>(); set => Native.Set("left_hand", value); }
    public Node3D RightHand { get => Native.Get("right_hand").As<Node3D>(); set => Native.Set("right_hand", value); }
    public Label3D NameTag { get => Native.Get("name_tag").As<Label3D>(); set => Native.Set("name_tag", value); }
    public bool IsLocal() => Native.Call("is_local").As<bool>();
}

public record SyncedAvatarHitShape(AnimatableBody3D Native)
{
    public enum PartEnum : long { Head = 0, Torso = 1, LeftHand = 2, RightHand = 3 }
    public SyncedAvatarHitShape.PartEnum Part { get => Native.Get("part").As<SyncedAvatarHitShape.PartEnum>(); set => Native.Set("part", (long)value); }
    public long PlayerId { get => Native.Get("player_id").As<long>(); set => Native.Set("player_id", value); }
}

public record SyncedAvatarHumanoid(Node3D Native)
{
    public SyncedAvatarHumanoid() : this(GD.Load<GDScript>("res://addons/synced_node/avatar/humanoid/humanoid.gd").New().As<Node3D>()) { }
    public PackedScene Model { get => Native.Get("model").As<PackedScene>(); set => Native.Set("model", value); }
    public Node3D Head { get => Native.Get("head").As<Node3D>(); set => Native.Set("head", value); }
    public Node3D LeftHand { get => Native.Get("left_hand").As<Node3D>(); set => Native.Set("left_hand", value); }
    public Node3D RightHand { get => Native.Get("right_hand").As<Node3D>(); set => Native.Set("right_hand", value); }
    public Node3D Hips { get => Native.Get("hips").As<Node3D>(); set => Native.Set("hips", value); }
    public Node3D LeftFoot { get => Native.Get("left_foot").As<Node3D>(); set => Native.Set("left_foot", value); }
    public Node3D RightFoot { get => Native.Get("right_foot").As<Node3D>(); set => Native.Set("right_foot", value); }
    public bool HandsAreWrists { get => Native.Get("hands_are_wrists").As<bool>(); set => Native.Set("hands_are_wrists", value); }
    public double WorldScale { get => Native.Get("world_scale").As<double>(); set => Native.Set("world_scale", value); }
    public bool FirstPerson { get => Native.Get("first_person").As<bool>(); set => Native.Set("first_person", value); }
    public bool ShowHands { get => Native.Get("show_hands").As<bool>(); set => Native.Set("show_hands", value); }
    public string TrackerPrefix { get => Native.Get("tracker_prefix").As<string>(); set => Native.Set("tracker_prefix", value); }
    public double MouthOpening { get => Native.Get("mouth_opening").As<double>(); set => Native.Set("mouth_opening", value); }
    public Color Color { get => Native.Get("color").As<Color>(); set => Native.Set("color", value); }
    public Skeleton3D Skeleton { get => Native.Get("skeleton").As<Skeleton3D>(); set => Native.Set("skeleton", value); }
    public event System.Action ModelChanged { add => Native.Connect("model_changed", Callable.From(value)); remove => Native.Disconnect("model_changed", Callable.From(value)); }
}

public record SyncedGrab(Node Native)
{
    public SyncedGrab() : this(ClassDB.Instantiate("SyncedGrab").As<Node>()) { }
    public NodePath RootPath { get => Native.Get("root_path").As<NodePath>(); set => Native.Set("root_path", value); }
    public Array<NodePath> GripPoints { get => Native.Get("grip_points").As<Array<NodePath>>(); set => Native.Set("grip_points", value); }
    public double VelocityWindowMsec { get => Native.Get("velocity_window_msec").As<double>(); set => Native.Set("velocity_window_msec", value); }
    public double ThrowScale { get => Native.Get("throw_scale").As<double>(); set => Native.Set("throw_scale", value); }
    public bool KeepOwnership { get => Native.Get("keep_ownership").As<bool>(); set => Native.Set("keep_ownership", value); }
    public bool Shareable { get => Native.Get("shareable").As<bool>(); set => Native.Set("shareable", value); }
    public bool StayInLevel { get => Native.Get("stay_in_level").As<bool>(); set => Native.Set("stay_in_level", value); }
    public bool AutoGrab { get => Native.Get("auto_grab").As<bool>(); set => Native.Set("auto_grab", value); }
    public double Reach { get => Native.Get("reach").As<double>(); set => Native.Set("reach", value); }
    public double GripThreshold { get => Native.Get("grip_threshold").As<double>(); set => Native.Set("grip_threshold", value); }
    public bool CanGrab() => Native.Call("can_grab").As<bool>();
    public SyncedNode GetHolder() => Native.Call("get_holder").As<Node>() is { } native ? new(native) : null;
    public long GetHolderId() => Native.Call("get_holder_id").As<long>();
    public bool Grab(SyncedNode hand) => Native.Call("grab", hand?.Native).As<bool>();
    public bool IsHeld() => Native.Call("is_held").As<bool>();
    public bool IsHeldLocally() => Native.Call("is_held_locally").As<bool>();
    public void Release() => Native.Call("release");
    public void ReleaseHand(SyncedNode hand) => Native.Call("release_hand", hand?.Native);
    public event System.Action<Node> Grabbed { add => Native.Connect("grabbed", Callable.From(value)); remove => Native.Disconnect("grabbed", Callable.From(value)); }
    public event System.Action GrabConfirmed { add => Native.Connect("grab_confirmed", Callable.From(value)); remove => Native.Disconnect("grab_confirmed", Callable.From(value)); }
    public event System.Action<long> GrabDenied { add => Native.Connect("grab_denied", Callable.From(value)); remove => Native.Disconnect("grab_denied", Callable.From(value)); }
    public event System.Action<Vector3, Vector3> Released { add => Native.Connect("released", Callable.From(value)); remove => Native.Disconnect("released", Callable.From(value)); }
}

public record SyncedLobby(PanelContainer Native)
{
    public static Dictionary Messages => GD.Load<GDScript>("res://addons/synced_node/lobby/lobby.gd").GetScriptConstantMap()["MESSAGES"].As<Dictionary>();
    public Dictionary RoomOptions { get => Native.Get("room_options").As<Dictionary>(); set => Native.Set("room_options", value); }
    public Dictionary Filter { get => Native.Get("filter").As<Dictionary>(); set => Native.Set("filter", value); }
    public Dictionary ConnectionOptions { get => Native.Get("connection_options").As<Dictionary>(); set => Native.Set("connection_options", value); }
    public bool LocalNetwork { get => Native.Get("local_network").As<bool>(); set => Native.Set("local_network", value); }
    public Dictionary HostOptions { get => Native.Get("host_options").As<Dictionary>(); set => Native.Set("host_options", value); }
    public bool ShowKeyboard { get => Native.Get("show_keyboard").As<bool>(); set => Native.Set("show_keyboard", value); }
    public void AcceptInvitation(string invitation) => Native.Call("accept_invitation", invitation);
    public string GetPassword() => Native.Call("get_password").As<string>();
    public void Refresh() => Native.Call("refresh");
    public event System.Action<string> RoomEntered { add => Native.Connect("room_entered", Callable.From(value)); remove => Native.Disconnect("room_entered", Callable.From(value)); }
    public event System.Action RoomExited { add => Native.Connect("room_exited", Callable.From(value)); remove => Native.Disconnect("room_exited", Callable.From(value)); }
}

public record SyncedLobby3D(StaticBody3D Native)
{
    public Array<XRController3D> Controllers { get => Native.Get("controllers").As<Array<XRController3D>>(); set => Native.Set("controllers", value); }
    public StringName ClickAction { get => Native.Get("click_action").As<StringName>(); set => Native.Set("click_action", value); }
    public StringName ScrollAction { get => Native.Get("scroll_action").As<StringName>(); set => Native.Set("scroll_action", value); }
    public SyncedLobby Lobby { get => Native.Get("lobby").As<PanelContainer>() is { } native ? new(native) : null; set => Native.Set("lobby", value?.Native); }
    public void PointerEvent(GodotObject @event) => Native.Call("pointer_event", @event);
    public void Popup() => Native.Call("popup");
    public event System.Action MenuPressed { add => Native.Connect("menu_pressed", Callable.From(value)); remove => Native.Disconnect("menu_pressed", Callable.From(value)); }
}

public record SyncedMultiplayerPeer(MultiplayerPeerExtension Native)
{
    public SyncedMultiplayerPeer() : this(ClassDB.Instantiate("SyncedMultiplayerPeer").As<MultiplayerPeerExtension>()) { }
    public Dictionary Options { get => Native.Get("options").As<Dictionary>(); set => Native.Set("options", value); }
    public RefCounted Host { get => Native.Get("host").As<RefCounted>(); }
    public Error CreateClient(string address, long port, long channelCount = 0, long inBandwidth = 0, long outBandwidth = 0, long localPort = 0) => Native.Call("create_client", address, port, channelCount, inBandwidth, outBandwidth, localPort).As<Error>();
    public Error CreateServer(long port, long maxClients = 32, long maxChannels = 0, long inBandwidth = 0, long outBandwidth = 0) => Native.Call("create_server", port, maxClients, maxChannels, inBandwidth, outBandwidth).As<Error>();
    public SyncedPacketPeer GetPeer(long id) => Native.Call("get_peer", id).As<RefCounted>() is { } native ? new(native) : null;
    public long GetPeerId(long playerId) => Native.Call("get_peer_id", playerId).As<long>();
    public long GetPlayerId(long peerId) => Native.Call("get_player_id", peerId).As<long>();
    public Error JoinOrCreateRoom(string name, Dictionary options = null) => Native.Call("join_or_create_room", name, options ?? new()).As<Error>();
    public void SetBindIp(string ip) => Native.Call("set_bind_ip", ip);
    public event System.Action ServerStarted { add => Native.Connect("server_started", Callable.From(value)); remove => Native.Disconnect("server_started", Callable.From(value)); }
}

public record SyncedNode(Node Native)
{
    public enum Access : long { Owner = 0, Anyone = 1, Server = 2, Role = 3 }
    public enum Transfer : long { WhenFree = 0, Always = 1, ByOwner = 2, Role = 3 }
    public enum Source : long { Auto = 0, Xr = 1, Synthetic = 2, Trace = 3, Gamepad = 4, Mouse = 5 }
    public enum Precision : long { Exact = 0, Fine = 1, Coarse = 2 }
    public SyncedNode() : this(ClassDB.Instantiate("SyncedNode").As<Node>()) { }
    public NodePath RootPath { get => Native.Get("root_path").As<NodePath>(); set => Native.Set("root_path", value); }
    public string[] ConfirmedProperties { get => Native.Get("confirmed_properties").As<string[]>(); set => Native.Set("confirmed_properties", value); }
    public string[] LiveProperties { get => Native.Get("live_properties").As<string[]>(); set => Native.Set("live_properties", value); }
    public double RestTimeMsec { get => Native.Get("rest_time_msec").As<double>(); set => Native.Set("rest_time_msec", value); }
    public bool PollChanges { get => Native.Get("poll_changes").As<bool>(); set => Native.Set("poll_changes", value); }
    public bool HideLatency { get => Native.Get("hide_latency").As<bool>(); set => Native.Set("hide_latency", value); }
    public bool ConfirmContacts { get => Native.Get("confirm_contacts").As<bool>(); set => Native.Set("confirm_contacts", value); }
    public bool FavorAttacker { get => Native.Get("favor_attacker").As<bool>(); set => Native.Set("favor_attacker", value); }
    public long StickMask { get => Native.Get("stick_mask").As<long>(); set => Native.Set("stick_mask", value); }
    public bool ReceiveLive { get => Native.Get("receive_live").As<bool>(); set => Native.Set("receive_live", value); }
    public bool CarryOver { get => Native.Get("carry_over").As<bool>(); set => Native.Set("carry_over", value); }
    public bool Saved { get => Native.Get("saved").As<bool>(); set => Native.Set("saved", value); }
    public string[] SavedProperties { get => Native.Get("saved_properties").As<string[]>(); set => Native.Set("saved_properties", value); }
    public SyncedNode.Access WriteAccess { get => Native.Get("write_access").As<SyncedNode.Access>(); set => Native.Set("write_access", (long)value); }
    public SyncedNode.Access CallAccess { get => Native.Get("call_access").As<SyncedNode.Access>(); set => Native.Set("call_access", (long)value); }
    public SyncedNode.Transfer OwnershipTransfer { get => Native.Get("ownership_transfer").As<SyncedNode.Transfer>(); set => Native.Set("ownership_transfer", (long)value); }
    public string RequiredRole { get => Native.Get("required_role").As<string>(); set => Native.Set("required_role", value); }
    public bool DespawnWithOwner { get => Native.Get("despawn_with_owner").As<bool>(); set => Native.Set("despawn_with_owner", value); }
    public bool DespawnWithMaker { get => Native.Get("despawn_with_maker").As<bool>(); set => Native.Set("despawn_with_maker", value); }
    public bool PlayersCanDespawn { get => Native.Get("players_can_despawn").As<bool>(); set => Native.Set("players_can_despawn", value); }
    public bool PublicVisibility { get => Native.Get("public_visibility").As<bool>(); set => Native.Set("public_visibility", value); }
    public long VisibilityTeam { get => Native.Get("visibility_team").As<long>(); set => Native.Set("visibility_team", value); }
    public string VisibilityRole { get => Native.Get("visibility_role").As<string>(); set => Native.Set("visibility_role", value); }
    public double VisibilityRadius { get => Native.Get("visibility_radius").As<double>(); set => Native.Set("visibility_radius", value); }
    public string[] OwnerOnlyProperties { get => Native.Get("owner_only_properties").As<string[]>(); set => Native.Set("owner_only_properties", value); }
    public string Tracker { get => Native.Get("tracker").As<string>(); set => Native.Set("tracker", value); }
    public SyncedNode.Source TrackerSource { get => Native.Get("tracker_source").As<SyncedNode.Source>(); set => Native.Set("tracker_source", (long)value); }
    public string TraceFile { get => Native.Get("trace_file").As<string>(); set => Native.Set("trace_file", value); }
    public SyncedNode.Precision TrackerPrecision { get => Native.Get("tracker_precision").As<SyncedNode.Precision>(); set => Native.Set("tracker_precision", (long)value); }
    public void AcceptOwnership() => Native.Call("accept_ownership");
    public long Attach(Node3D holder, bool loose = false) => Native.Call("attach", holder, loose).As<long>();
    public long CallSynced(StringName method, Array args = null, bool immediate = false) => Native.Call("call_synced", method, args ?? new(), immediate).As<long>();
    public long CallSyncedTo(long playerId, StringName method, Array args = null) => Native.Call("call_synced_to", playerId, method, args ?? new()).As<long>();
    public long Despawn() => Native.Call("despawn").As<long>();
    public long Detach() => Native.Call("detach").As<long>();
    public long GetAcceptedOwnerId() => Native.Call("get_accepted_owner_id").As<long>();
    public Transform3D GetAim() => Native.Call("get_aim").As<Transform3D>();
    public Dictionary GetControls() => Native.Call("get_controls").As<Dictionary>();
    public Array<Transform3D> GetHandJoints() => Native.Call("get_hand_joints").As<Array<Transform3D>>();
    public Node3D GetHolder() => Native.Call("get_holder").As<Node3D>();
    public long GetLastToucher() => Native.Call("get_last_toucher").As<long>();
    public long GetMakerId() => Native.Call("get_maker_id").As<long>();
    public long GetOwnerId() => Native.Call("get_owner_id").As<long>();
    public long GetPropertyVersion(string property) => Native.Call("get_property_version", property).As<long>();
    public Node GetRoot() => Native.Call("get_root").As<Node>();
    public long GetShownTimeUsec() => Native.Call("get_shown_time_usec").As<long>();
    public long GetSyncedId() => Native.Call("get_synced_id").As<long>();
    public SyncedTrajectory GetTrajectory(long fromUsec, long toUsec) => Native.Call("get_trajectory", fromUsec, toUsec).As<RefCounted>() is { } native ? new(native) : null;
    public bool GetVisibilityFor(long playerId) => Native.Call("get_visibility_for", playerId).As<bool>();
    public long GiveOwnership(long playerId) => Native.Call("give_ownership", playerId).As<long>();
    public bool IsAuthority() => Native.Call("is_authority").As<bool>();
    public bool IsInView() => Native.Call("is_in_view").As<bool>();
    public bool IsOwner() => Native.Call("is_owner").As<bool>();
    public bool IsOwnershipAccepted() => Native.Call("is_ownership_accepted").As<bool>();
    public bool IsPending() => Native.Call("is_pending").As<bool>();
    public bool IsRecordingTrace() => Native.Call("is_recording_trace").As<bool>();
    public void MarkChanged() => Native.Call("mark_changed");
    public long ReleaseOwnership() => Native.Call("release_ownership").As<long>();
    public long ReparentSynced(Node newParent) => Native.Call("reparent_synced", newParent).As<long>();
    public long RequestOwnership() => Native.Call("request_ownership").As<long>();
    public Dictionary SampleAt(long timeUsec) => Native.Call("sample_at", timeUsec).As<Dictionary>();
    public void SetVisibilityFor(long playerId, bool visible) => Native.Call("set_visibility_for", playerId, visible);
    public Dictionary Shoot(Node3D ray) => Native.Call("shoot", ray).As<Dictionary>();
    public Error StartTraceRecording(string path) => Native.Call("start_trace_recording", path).As<Error>();
    public void StopTraceRecording() => Native.Call("stop_trace_recording");
    public void Teleport() => Native.Call("teleport");
    public event System.Action<long, long> OwnershipChanged { add => Native.Connect("ownership_changed", Callable.From(value)); remove => Native.Disconnect("ownership_changed", Callable.From(value)); }
    public event System.Action<long> OwnershipDenied { add => Native.Connect("ownership_denied", Callable.From(value)); remove => Native.Disconnect("ownership_denied", Callable.From(value)); }
    public event System.Action<string> PropertyConfirmed { add => Native.Connect("property_confirmed", Callable.From(value)); remove => Native.Disconnect("property_confirmed", Callable.From(value)); }
    public event System.Action<string, string> WriteRejected { add => Native.Connect("write_rejected", Callable.From(value)); remove => Native.Disconnect("write_rejected", Callable.From(value)); }
    public event System.Action<string, string> TraceRecordingStopped { add => Native.Connect("trace_recording_stopped", Callable.From(value)); remove => Native.Disconnect("trace_recording_stopped", Callable.From(value)); }
    public event System.Action TrackerJumped { add => Native.Connect("tracker_jumped", Callable.From(value)); remove => Native.Disconnect("tracker_jumped", Callable.From(value)); }
    public event System.Action<Dictionary> ContactConfirmed { add => Native.Connect("contact_confirmed", Callable.From(value)); remove => Native.Disconnect("contact_confirmed", Callable.From(value)); }
    public event System.Action<Dictionary> ContactPredicted { add => Native.Connect("contact_predicted", Callable.From(value)); remove => Native.Disconnect("contact_predicted", Callable.From(value)); }
    public event System.Action<Dictionary> ContactFailed { add => Native.Connect("contact_failed", Callable.From(value)); remove => Native.Disconnect("contact_failed", Callable.From(value)); }
    public event System.Action Despawned { add => Native.Connect("despawned", Callable.From(value)); remove => Native.Disconnect("despawned", Callable.From(value)); }
    public event System.Action HolderChanged { add => Native.Connect("holder_changed", Callable.From(value)); remove => Native.Disconnect("holder_changed", Callable.From(value)); }
    public event System.Action EnteredView { add => Native.Connect("entered_view", Callable.From(value)); remove => Native.Disconnect("entered_view", Callable.From(value)); }
    public event System.Action LeftView { add => Native.Connect("left_view", Callable.From(value)); remove => Native.Disconnect("left_view", Callable.From(value)); }
}

public record SyncedPacketPeer(RefCounted Native)
{
    public string GetRemoteAddress() => Native.Call("get_remote_address").As<string>();
    public long GetRemotePort() => Native.Call("get_remote_port").As<long>();
    public double GetStatistic(long statistic) => Native.Call("get_statistic", statistic).As<double>();
    public bool IsActive() => Native.Call("is_active").As<bool>();
}

public record SyncedPlayerData(Node Native)
{
    public SyncedPlayerData() : this(ClassDB.Instantiate("SyncedPlayerData").As<Node>()) { }
    public string Section { get => Native.Get("section").As<string>(); set => Native.Set("section", value); }
    public string[] Properties { get => Native.Get("properties").As<string[]>(); set => Native.Set("properties", value); }
    public SyncedNode.Access WriteAccess { get => Native.Get("write_access").As<SyncedNode.Access>(); set => Native.Set("write_access", (long)value); }
    public string RequiredRole { get => Native.Get("required_role").As<string>(); set => Native.Set("required_role", value); }
    public Variant GetPlayerValue(long playerId, string property) => Native.Call("get_player_value", playerId, property).As<Variant>();
    public bool IsLoaded() => Native.Call("is_loaded").As<bool>();
    public event System.Action Loaded { add => Native.Connect("loaded", Callable.From(value)); remove => Native.Disconnect("loaded", Callable.From(value)); }
    public event System.Action<string> Changed { add => Native.Connect("changed", Callable.From(value)); remove => Native.Disconnect("changed", Callable.From(value)); }
    public event System.Action<string, string> WriteRejected { add => Native.Connect("write_rejected", Callable.From(value)); remove => Native.Disconnect("write_rejected", Callable.From(value)); }
    public event System.Action<long> PlayerLoaded { add => Native.Connect("player_loaded", Callable.From(value)); remove => Native.Disconnect("player_loaded", Callable.From(value)); }
}

public record SyncedPortMapping(Node Native)
{
    public static Dictionary Messages => GD.Load<GDScript>("res://addons/synced_node/port_mapping/port_mapping.gd").GetScriptConstantMap()["MESSAGES"].As<Dictionary>();
    public string InviteUrl { get => Native.Get("invite_url").As<string>(); set => Native.Set("invite_url", value); }
    public void Close() => Native.Call("close");
    public static SyncedPortMapping Open(long leaseSeconds = 600) => GD.Load<GDScript>("res://addons/synced_node/port_mapping/port_mapping.gd").Call("open", leaseSeconds).As<Node>() is { } native ? new(native) : null;
    public event System.Action<string> Opened { add => Native.Connect("opened", Callable.From(value)); remove => Native.Disconnect("opened", Callable.From(value)); }
    public event System.Action<string, string> Failed { add => Native.Connect("failed", Callable.From(value)); remove => Native.Disconnect("failed", Callable.From(value)); }
}

public record SyncedRoomTransaction(RefCounted Native)
{
    public SyncedRoomTransaction AddToProperty(string path, string property, Variant value) => Native.Call("add_to_property", path, property, value).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedRoomTransaction CallMethod(string path, StringName method, Array args = null) => Native.Call("call_method", path, method, args ?? new()).As<RefCounted>() is { } native ? new(native) : null;
    public long Commit() => Native.Call("commit").As<long>();
    public SyncedRoomTransaction Despawn(string path) => Native.Call("despawn", path).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedRoomTransaction RequireAtLeast(string path, string property, Variant value) => Native.Call("require_at_least", path, property, value).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedRoomTransaction RequireAtMost(string path, string property, Variant value) => Native.Call("require_at_most", path, property, value).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedRoomTransaction RequireEqual(string path, string property, Variant value) => Native.Call("require_equal", path, property, value).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedRoomTransaction RequireExists(string path) => Native.Call("require_exists", path).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedRoomTransaction SetProperty(string path, string property, Variant value) => Native.Call("set_property", path, property, value).As<RefCounted>() is { } native ? new(native) : null;
}

public static class SyncedSession
{
    public enum State : long { Offline = 0, Connecting = 1, Joined = 2, Reconnecting = 3 }
    public enum Precision : long { Unrounded = -1, Exact = 0, Fine = 1, Coarse = 2 }
    public const long VisitorId = 2147483647;
    public static GodotObject Native { get; } = Engine.GetSingleton("SyncedSession");
    public static string PlayerName { get => Native.Get("player_name").As<string>(); set => Native.Set("player_name", value); }
    public static string GameName { get => Native.Get("game_name").As<string>(); set => Native.Set("game_name", value); }
    public static string GameVersion { get => Native.Get("game_version").As<string>(); set => Native.Set("game_version", value); }
    public static Node WorldRoot { get => Native.Get("world_root").As<Node>(); set => Native.Set("world_root", value); }
    public static Callable LevelLoader { get => Native.Get("level_loader").As<Callable>(); set => Native.Set("level_loader", value); }
    public static double PlayoutDelayMinMsec { get => Native.Get("playout_delay_min_msec").As<double>(); set => Native.Set("playout_delay_min_msec", value); }
    public static double PlayoutDelayMaxMsec { get => Native.Get("playout_delay_max_msec").As<double>(); set => Native.Set("playout_delay_max_msec", value); }
    public static double MaxPredictionMsec { get => Native.Get("max_prediction_msec").As<double>(); set => Native.Set("max_prediction_msec", value); }
    public static SyncedSession.Precision LivePrecision { get => Native.Get("live_precision").As<SyncedSession.Precision>(); set => Native.Set("live_precision", (long)value); }
    public static long CacheSizeMb { get => Native.Get("cache_size_mb").As<long>(); set => Native.Set("cache_size_mb", value); }
    public static SyncedSessionVoice Voice { get => Native.Get("voice").As<GodotObject>() is { } native ? new(native) : null; }
    public static SyncedSessionModeration Moderation { get => Native.Get("moderation").As<GodotObject>() is { } native ? new(native) : null; }
    public static SyncedSessionInvitations Invitations { get => Native.Get("invitations").As<GodotObject>() is { } native ? new(native) : null; }
    public static SyncedSessionLAN Lan { get => Native.Get("lan").As<GodotObject>() is { } native ? new(native) : null; }
    public static SyncedSessionReplay Replay { get => Native.Get("replay").As<GodotObject>() is { } native ? new(native) : null; }
    public static SyncedSessionDebug Debug { get => Native.Get("debug").As<GodotObject>() is { } native ? new(native) : null; }
    public static Error ChangeLevel(string scenePath) => Native.Call("change_level", scenePath).As<Error>();
    public static Signal ChangeRoom(string room, Array carriedNodes = null, Dictionary options = null) => Native.Call("change_room", room, carriedNodes ?? new(), options ?? new()).As<Signal>();
    public static Error ConnectToServer(string url, Dictionary options = null) => Native.Call("connect_to_server", url, options ?? new()).As<Error>();
    public static Signal CreateRoom(Dictionary options = null) => Native.Call("create_room", options ?? new()).As<Signal>();
    public static string GetErrorCode() => Native.Call("get_error_code").As<string>();
    public static long GetHostId() => Native.Call("get_host_id").As<long>();
    public static string GetInviteUrl() => Native.Call("get_invite_url").As<string>();
    public static SyncedMultiplayerPeer GetMultiplayerPeer() => Native.Call("get_multiplayer_peer").As<MultiplayerPeerExtension>() is { } native ? new(native) : null;
    public static Node GetNodeById(long id) => Native.Call("get_node_by_id", id).As<Node>();
    public static long GetPlayerId() => Native.Call("get_player_id").As<long>();
    public static string GetPlayerIdentity(long playerId = 0) => Native.Call("get_player_identity", playerId).As<string>();
    public static string GetPlayerLevel(long playerId = 0) => Native.Call("get_player_level", playerId).As<string>();
    public static string[] GetPlayerRoles(long playerId = 0) => Native.Call("get_player_roles", playerId).As<string[]>();
    public static long GetPlayerTeam(long playerId = 0) => Native.Call("get_player_team", playerId).As<long>();
    public static Dictionary GetPlayers() => Native.Call("get_players").As<Dictionary>();
    public static long GetRemoteSenderId() => Native.Call("get_remote_sender_id").As<long>();
    public static string GetRoomCode() => Native.Call("get_room_code").As<string>();
    public static Dictionary GetRoomInfo() => Native.Call("get_room_info").As<Dictionary>();
    public static double GetRoundTripMsec() => Native.Call("get_round_trip_msec").As<double>();
    public static long GetSessionTimeUsec() => Native.Call("get_session_time_usec").As<long>();
    public static SyncedSession.State GetState() => Native.Call("get_state").As<SyncedSession.State>();
    public static bool HasReturned() => Native.Call("has_returned").As<bool>();
    public static Error Host(Dictionary options = null) => Native.Call("host", options ?? new()).As<Error>();
    public static bool IsAbsent(long playerId) => Native.Call("is_absent", playerId).As<bool>();
    public static bool IsAway(long playerId = 0) => Native.Call("is_away", playerId).As<bool>();
    public static bool IsChangingRoom() => Native.Call("is_changing_room").As<bool>();
    public static bool IsGameServer() => Native.Call("is_game_server").As<bool>();
    public static bool IsHost() => Native.Call("is_host").As<bool>();
    public static bool IsHosting() => Native.Call("is_hosting").As<bool>();
    public static bool IsInSameLevel(long playerId) => Native.Call("is_in_same_level", playerId).As<bool>();
    public static bool IsJoined() => Native.Call("is_joined").As<bool>();
    public static Signal JoinOrCreateRoom(string name, Dictionary options = null) => Native.Call("join_or_create_room", name, options ?? new()).As<Signal>();
    public static Signal JoinRoom(string code, Dictionary options = null) => Native.Call("join_room", code, options ?? new()).As<Signal>();
    public static void Leave() => Native.Call("leave");
    public static Signal ListRooms(Dictionary filter = null, Dictionary options = null) => Native.Call("list_rooms", filter ?? new(), options ?? new()).As<Signal>();
    public static Signal QuickMatch(Dictionary filter = null, Dictionary options = null) => Native.Call("quick_match", filter ?? new(), options ?? new()).As<Signal>();
    public static Error QuickStart(Dictionary options = null) => Native.Call("quick_start", options ?? new()).As<Error>();
    public static long ResetWorld() => Native.Call("reset_world").As<long>();
    public static Error SaveWorld(string path) => Native.Call("save_world", path).As<Error>();
    public static Error SendMessage(byte[] bytes, MultiplayerPeer.TransferModeEnum transferMode = (MultiplayerPeer.TransferModeEnum)2, long channel = 0) => Native.Call("send_message", bytes, (long)transferMode, channel).As<Error>();
    public static Error SendMessageTo(long[] playerIds, byte[] bytes, MultiplayerPeer.TransferModeEnum transferMode = (MultiplayerPeer.TransferModeEnum)2, long channel = 0) => Native.Call("send_message_to", playerIds, bytes, (long)transferMode, channel).As<Error>();
    public static void SetAway(bool away) => Native.Call("set_away", away);
    public static void SetObservers(Array nodes) => Native.Call("set_observers", nodes);
    public static long SetPlayerTeam(long playerId, long team) => Native.Call("set_player_team", playerId, team).As<long>();
    public static void SetToken(string token) => Native.Call("set_token", token);
    public static event System.Action<long> SessionJoined { add => Native.Connect("session_joined", Callable.From(value)); remove => Native.Disconnect("session_joined", Callable.From(value)); }
    public static event System.Action<string, string> SessionFailed { add => Native.Connect("session_failed", Callable.From(value)); remove => Native.Disconnect("session_failed", Callable.From(value)); }
    public static event System.Action<string, string> SessionLost { add => Native.Connect("session_lost", Callable.From(value)); remove => Native.Disconnect("session_lost", Callable.From(value)); }
    public static event System.Action SessionResumed { add => Native.Connect("session_resumed", Callable.From(value)); remove => Native.Disconnect("session_resumed", Callable.From(value)); }
    public static event System.Action<Dictionary> ContactConfirmed { add => Native.Connect("contact_confirmed", Callable.From(value)); remove => Native.Disconnect("contact_confirmed", Callable.From(value)); }
    public static event System.Action TokenNeeded { add => Native.Connect("token_needed", Callable.From(value)); remove => Native.Disconnect("token_needed", Callable.From(value)); }
    public static event System.Action ChangesSkipped { add => Native.Connect("changes_skipped", Callable.From(value)); remove => Native.Disconnect("changes_skipped", Callable.From(value)); }
    public static event System.Action<double, double, string> MaintenanceAnnounced { add => Native.Connect("maintenance_announced", Callable.From(value)); remove => Native.Disconnect("maintenance_announced", Callable.From(value)); }
    public static event System.Action MaintenanceCanceled { add => Native.Connect("maintenance_canceled", Callable.From(value)); remove => Native.Disconnect("maintenance_canceled", Callable.From(value)); }
    public static event System.Action<Error> WorldSaved { add => Native.Connect("world_saved", Callable.From(value)); remove => Native.Disconnect("world_saved", Callable.From(value)); }
    public static event System.Action<long> ServerChanged { add => Native.Connect("server_changed", Callable.From(value)); remove => Native.Disconnect("server_changed", Callable.From(value)); }
    public static event System.Action SessionLeft { add => Native.Connect("session_left", Callable.From(value)); remove => Native.Disconnect("session_left", Callable.From(value)); }
    public static event System.Action<string, string> RoomListFailed { add => Native.Connect("room_list_failed", Callable.From(value)); remove => Native.Disconnect("room_list_failed", Callable.From(value)); }
    public static event System.Action<long, string> PlayerJoined { add => Native.Connect("player_joined", Callable.From(value)); remove => Native.Disconnect("player_joined", Callable.From(value)); }
    public static event System.Action<long> PlayerReturned { add => Native.Connect("player_returned", Callable.From(value)); remove => Native.Disconnect("player_returned", Callable.From(value)); }
    public static event System.Action<long, bool> PlayerAwayChanged { add => Native.Connect("player_away_changed", Callable.From(value)); remove => Native.Disconnect("player_away_changed", Callable.From(value)); }
    public static event System.Action<long> HostChanged { add => Native.Connect("host_changed", Callable.From(value)); remove => Native.Disconnect("host_changed", Callable.From(value)); }
    public static event System.Action<long> PlayerLeft { add => Native.Connect("player_left", Callable.From(value)); remove => Native.Disconnect("player_left", Callable.From(value)); }
    public static event System.Action<long, byte[], long> MessageReceived { add => Native.Connect("message_received", Callable.From(value)); remove => Native.Disconnect("message_received", Callable.From(value)); }
    public static event System.Action<long> MessagesDropped { add => Native.Connect("messages_dropped", Callable.From(value)); remove => Native.Disconnect("messages_dropped", Callable.From(value)); }
    public static event System.Action<long, long> PlayerTeamChanged { add => Native.Connect("player_team_changed", Callable.From(value)); remove => Native.Disconnect("player_team_changed", Callable.From(value)); }
    public static event System.Action<long, string> PlayerLevelChanged { add => Native.Connect("player_level_changed", Callable.From(value)); remove => Native.Disconnect("player_level_changed", Callable.From(value)); }
    public static event System.Action<string, long> LevelAuthorityChanged { add => Native.Connect("level_authority_changed", Callable.From(value)); remove => Native.Disconnect("level_authority_changed", Callable.From(value)); }
    public static event System.Action<string> LevelReady { add => Native.Connect("level_ready", Callable.From(value)); remove => Native.Disconnect("level_ready", Callable.From(value)); }
    public static event System.Action<string> RoundStarted { add => Native.Connect("round_started", Callable.From(value)); remove => Native.Disconnect("round_started", Callable.From(value)); }
    public static event System.Action<string, string, string> LevelFailed { add => Native.Connect("level_failed", Callable.From(value)); remove => Native.Disconnect("level_failed", Callable.From(value)); }
    public static event System.Action<long> TransactionDecided { add => Native.Connect("transaction_decided", Callable.From(value)); remove => Native.Disconnect("transaction_decided", Callable.From(value)); }
    public static event System.Action<long> MutationConfirmed { add => Native.Connect("mutation_confirmed", Callable.From(value)); remove => Native.Disconnect("mutation_confirmed", Callable.From(value)); }
    public static event System.Action<long, string, string> MutationRejected { add => Native.Connect("mutation_rejected", Callable.From(value)); remove => Native.Disconnect("mutation_rejected", Callable.From(value)); }
    public static event System.Action<string> CaptureStarted { add => Native.Connect("capture_started", Callable.From(value)); remove => Native.Disconnect("capture_started", Callable.From(value)); }
    public static event System.Action<string> CaptureLost { add => Native.Connect("capture_lost", Callable.From(value)); remove => Native.Disconnect("capture_lost", Callable.From(value)); }
}

public record SyncedSessionDebug(GodotObject Native)
{
    public void ClearCache() => Native.Call("clear_cache");
    public long GetDigest() => Native.Call("get_digest").As<long>();
    public Dictionary GetNetworkConditions() => Native.Call("get_network_conditions").As<Dictionary>();
    public long GetServerId() => Native.Call("get_server_id").As<long>();
    public Dictionary GetServers() => Native.Call("get_servers").As<Dictionary>();
    public Dictionary GetStats() => Native.Call("get_stats").As<Dictionary>();
    public string GetTransport() => Native.Call("get_transport").As<string>();
    public Error SetNetworkConditions(Dictionary conditions) => Native.Call("set_network_conditions", conditions).As<Error>();
    public Error SimulateOutage(double durationMsec) => Native.Call("simulate_outage", durationMsec).As<Error>();
}

public record SyncedSessionInvitations(GodotObject Native)
{
    public Error Accept(string invitation, Dictionary options = null) => Native.Call("accept", invitation, options ?? new()).As<Error>();
    public Error AcceptFromCommandLine(Dictionary options = null) => Native.Call("accept_from_command_line", options ?? new()).As<Error>();
    public string Create() => Native.Call("create").As<string>();
}

public record SyncedSessionLAN(GodotObject Native)
{
    public Array<Dictionary> GetGames() => Native.Call("get_games").As<Array<Dictionary>>();
    public string GetVerificationCode() => Native.Call("get_verification_code").As<string>();
    public void StartDiscovery() => Native.Call("start_discovery");
    public void StopDiscovery() => Native.Call("stop_discovery");
    public event System.Action GamesChanged { add => Native.Connect("games_changed", Callable.From(value)); remove => Native.Disconnect("games_changed", Callable.From(value)); }
}

public record SyncedSessionModeration(GodotObject Native)
{
    public bool CanKickPlayer(long playerId) => Native.Call("can_kick_player", playerId).As<bool>();
    public Dictionary GetBlockedPlayers() => Native.Call("get_blocked_players").As<Dictionary>();
    public bool IsPlayerBlocked(long playerId) => Native.Call("is_player_blocked", playerId).As<bool>();
    public bool IsPlayerMuted(long playerId = 0) => Native.Call("is_player_muted", playerId).As<bool>();
    public long KickPlayer(long playerId, string reason = "", long banSeconds = 0) => Native.Call("kick_player", playerId, reason, banSeconds).As<long>();
    public Signal ReportPlayer(long playerId, string reason = "") => Native.Call("report_player", playerId, reason).As<Signal>();
    public void SetPlayerBlocked(Variant player, bool blocked = true) => Native.Call("set_player_blocked", player, blocked);
    public long SetPlayerMuted(long playerId, bool muted = true) => Native.Call("set_player_muted", playerId, muted).As<long>();
    public long UnbanPlayer(long playerId) => Native.Call("unban_player", playerId).As<long>();
    public event System.Action<long, bool> PlayerBlockedChanged { add => Native.Connect("player_blocked_changed", Callable.From(value)); remove => Native.Disconnect("player_blocked_changed", Callable.From(value)); }
    public event System.Action<long, bool> PlayerMutedChanged { add => Native.Connect("player_muted_changed", Callable.From(value)); remove => Native.Disconnect("player_muted_changed", Callable.From(value)); }
}

public record SyncedSessionReplay(GodotObject Native)
{
    public bool Paused { get => Native.Get("paused").As<bool>(); set => Native.Set("paused", value); }
    public double SpeedScale { get => Native.Get("speed_scale").As<double>(); set => Native.Set("speed_scale", value); }
    public double GetLength() => Native.Call("get_length").As<double>();
    public double GetPosition() => Native.Call("get_position").As<double>();
    public bool IsActive() => Native.Call("is_active").As<bool>();
    public Error Play(string path) => Native.Call("play", path).As<Error>();
    public void Seek(double position) => Native.Call("seek", position);
    public event System.Action Seeked { add => Native.Connect("seeked", Callable.From(value)); remove => Native.Disconnect("seeked", Callable.From(value)); }
    public event System.Action Finished { add => Native.Connect("finished", Callable.From(value)); remove => Native.Disconnect("finished", Callable.From(value)); }
    public event System.Action<string> Truncated { add => Native.Connect("truncated", Callable.From(value)); remove => Native.Disconnect("truncated", Callable.From(value)); }
}

public record SyncedSessionVoice(GodotObject Native)
{
    public bool Binaural { get => Native.Get("binaural").As<bool>(); set => Native.Set("binaural", value); }
    public long Channels { get => Native.Get("channels").As<long>(); set => Native.Set("channels", value); }
    public long MaxSpeakers { get => Native.Get("max_speakers").As<long>(); set => Native.Set("max_speakers", value); }
    public bool MicrophoneMuted { get => Native.Get("microphone_muted").As<bool>(); set => Native.Set("microphone_muted", value); }
    public SyncedVoice GetOwnVoice() => Native.Call("get_own_voice").As<Node3D>() is { } native ? new(native) : null;
    public double GetPlayerVolume(long playerId) => Native.Call("get_player_volume", playerId).As<double>();
    public bool IsPlayerSpeaking(long playerId = 0) => Native.Call("is_player_speaking", playerId).As<bool>();
    public void SetPlayerVolume(long playerId, double volume) => Native.Call("set_player_volume", playerId, volume);
}

public record SyncedSocket(Node3D Native)
{
    public SyncedSocket() : this(ClassDB.Instantiate("SyncedSocket").As<Node3D>()) { }
    public bool Enabled { get => Native.Get("enabled").As<bool>(); set => Native.Set("enabled", value); }
    public double Radius { get => Native.Get("radius").As<double>(); set => Native.Set("radius", value); }
    public string[] AcceptedGroups { get => Native.Get("accepted_groups").As<string[]>(); set => Native.Set("accepted_groups", value); }
    public bool TakeFromHand { get => Native.Get("take_from_hand").As<bool>(); set => Native.Set("take_from_hand", value); }
    public NodePath InitialContent { get => Native.Get("initial_content").As<NodePath>(); set => Native.Set("initial_content", value); }
    public bool CanInsert(Node3D thing) => Native.Call("can_insert", thing).As<bool>();
    public void Eject() => Native.Call("eject");
    public Node3D GetContent() => Native.Call("get_content").As<Node3D>();
    public bool Insert(Node3D thing) => Native.Call("insert", thing).As<bool>();
    public event System.Action<Node3D> Inserted { add => Native.Connect("inserted", Callable.From(value)); remove => Native.Disconnect("inserted", Callable.From(value)); }
    public event System.Action<Node3D> Removed { add => Native.Connect("removed", Callable.From(value)); remove => Native.Disconnect("removed", Callable.From(value)); }
}

public record SyncedSpawner(Node Native)
{
    public SyncedSpawner() : this(ClassDB.Instantiate("SyncedSpawner").As<Node>()) { }
    public string[] SpawnableScenes { get => Native.Get("spawnable_scenes").As<string[]>(); set => Native.Set("spawnable_scenes", value); }
    public string[] SpawnProperties { get => Native.Get("spawn_properties").As<string[]>(); set => Native.Set("spawn_properties", value); }
    public NodePath SpawnPath { get => Native.Get("spawn_path").As<NodePath>(); set => Native.Set("spawn_path", value); }
    public SyncedNode.Access SpawnAccess { get => Native.Get("spawn_access").As<SyncedNode.Access>(); set => Native.Set("spawn_access", (long)value); }
    public string RequiredRole { get => Native.Get("required_role").As<string>(); set => Native.Set("required_role", value); }
    public bool AcceptArrivals { get => Native.Get("accept_arrivals").As<bool>(); set => Native.Set("accept_arrivals", value); }
    public long LimitPerPlayer { get => Native.Get("limit_per_player").As<long>(); set => Native.Set("limit_per_player", value); }
    public Callable SpawnFunction { get => Native.Get("spawn_function").As<Callable>(); set => Native.Set("spawn_function", value); }
    public void DespawnAll() => Native.Call("despawn_all");
    public bool HasOwnInstance() => Native.Call("has_own_instance").As<bool>();
    public Node Spawn(string scenePath, Dictionary properties = null, bool owned = true) => Native.Call("spawn", scenePath, properties ?? new(), owned).As<Node>();
    public Node SpawnCustom(Variant data, bool owned = true) => Native.Call("spawn_custom", data, owned).As<Node>();
    public event System.Action<Node> Spawned { add => Native.Connect("spawned", Callable.From(value)); remove => Native.Disconnect("spawned", Callable.From(value)); }
    public event System.Action<Node> Despawned { add => Native.Connect("despawned", Callable.From(value)); remove => Native.Disconnect("despawned", Callable.From(value)); }
}

public record SyncedTrajectory(RefCounted Native)
{
    public long[] TimesUsec { get => Native.Get("times_usec").As<long[]>(); }
    public Vector3[] Positions { get => Native.Get("positions").As<Vector3[]>(); }
    public Vector4[] Rotations { get => Native.Get("rotations").As<Vector4[]>(); }
    public Vector3[] LinearVelocities { get => Native.Get("linear_velocities").As<Vector3[]>(); }
    public Vector3[] AngularVelocities { get => Native.Get("angular_velocities").As<Vector3[]>(); }
    public Dictionary FitVelocity(double windowMsec) => Native.Call("fit_velocity", windowMsec).As<Dictionary>();
    public Dictionary GetSample(long index) => Native.Call("get_sample", index).As<Dictionary>();
    public long Size() => Native.Call("size").As<long>();
}

public record SyncedTransaction(RefCounted Native)
{
    public SyncedTransaction() : this(ClassDB.Instantiate("SyncedTransaction").As<RefCounted>()) { }
    public SyncedTransaction AddToPlayerData(SyncedPlayerData data, string property, Variant value, double sumMin = double.NegativeInfinity, double sumMax = double.PositiveInfinity, long playerId = 0) => Native.Call("add_to_player_data", data?.Native, property, value, sumMin, sumMax, playerId).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedTransaction AddToProperty(SyncedNode node, string property, Variant value, double sumMin = double.NegativeInfinity, double sumMax = double.PositiveInfinity) => Native.Call("add_to_property", node?.Native, property, value, sumMin, sumMax).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedTransaction CallMethod(SyncedNode node, StringName method, Array args = null) => Native.Call("call_method", node?.Native, method, args ?? new()).As<RefCounted>() is { } native ? new(native) : null;
    public long Commit() => Native.Call("commit").As<long>();
    public SyncedTransaction Despawn(SyncedNode node) => Native.Call("despawn", node?.Native).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedRoomTransaction InRoom(string room, string password = "") => Native.Call("in_room", room, password).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedTransaction Reparent(SyncedNode node, Node newParent) => Native.Call("reparent", node?.Native, newParent).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedTransaction RequireExists(SyncedNode node) => Native.Call("require_exists", node?.Native).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedTransaction RequireOwner(SyncedNode node, long playerId) => Native.Call("require_owner", node?.Native, playerId).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedTransaction RequireVersion(SyncedNode node, string property, long version) => Native.Call("require_version", node?.Native, property, version).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedTransaction SetPlayerData(SyncedPlayerData data, string property, Variant value, long playerId = 0) => Native.Call("set_player_data", data?.Native, property, value, playerId).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedTransaction SetProperty(SyncedNode node, string property, Variant value) => Native.Call("set_property", node?.Native, property, value).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedTransaction TransferOwnership(SyncedNode node, long playerId) => Native.Call("transfer_ownership", node?.Native, playerId).As<RefCounted>() is { } native ? new(native) : null;
    public SyncedTransaction TransferToRoom(SyncedNode node, string room, string parentPath = "", string password = "") => Native.Call("transfer_to_room", node?.Native, room, parentPath, password).As<RefCounted>() is { } native ? new(native) : null;
}

public record SyncedVoice(Node3D Native)
{
    public enum ActivationEnum : long { Voice = 0, PushToTalk = 1, Always = 2 }
    public enum ScopeEnum : long { Room = 0, Team = 1, Channel = 2 }
    public SyncedVoice() : this(ClassDB.Instantiate("SyncedVoice").As<Node3D>()) { }
    public SyncedVoice.ActivationEnum Activation { get => Native.Get("activation").As<SyncedVoice.ActivationEnum>(); set => Native.Set("activation", (long)value); }
    public StringName PushToTalkAction { get => Native.Get("push_to_talk_action").As<StringName>(); set => Native.Set("push_to_talk_action", value); }
    public bool Talking { get => Native.Get("talking").As<bool>(); set => Native.Set("talking", value); }
    public bool MicrophoneMuted { get => Native.Get("microphone_muted").As<bool>(); set => Native.Set("microphone_muted", value); }
    public long PlayerId { get => Native.Get("player_id").As<long>(); set => Native.Set("player_id", value); }
    public double MaxDistance { get => Native.Get("max_distance").As<double>(); set => Native.Set("max_distance", value); }
    public SyncedVoice.ScopeEnum Scope { get => Native.Get("scope").As<SyncedVoice.ScopeEnum>(); set => Native.Set("scope", (long)value); }
    public long Channel { get => Native.Get("channel").As<long>(); set => Native.Set("channel", value); }
    public bool NoiseSuppression { get => Native.Get("noise_suppression").As<bool>(); set => Native.Set("noise_suppression", value); }
    public bool GainControl { get => Native.Get("gain_control").As<bool>(); set => Native.Set("gain_control", value); }
    public bool EchoCancellation { get => Native.Get("echo_cancellation").As<bool>(); set => Native.Set("echo_cancellation", value); }
    public long Bitrate { get => Native.Get("bitrate").As<long>(); set => Native.Set("bitrate", value); }
    public StringName Bus { get => Native.Get("bus").As<StringName>(); set => Native.Set("bus", value); }
    public double GetLevel() => Native.Call("get_level").As<double>();
    public string GetMicrophoneError() => Native.Call("get_microphone_error").As<string>();
    public bool IsSpeaking() => Native.Call("is_speaking").As<bool>();
    public event System.Action<bool> SpeakingChanged { add => Native.Connect("speaking_changed", Callable.From(value)); remove => Native.Disconnect("speaking_changed", Callable.From(value)); }
    public event System.Action<string, string> MicrophoneFailed { add => Native.Connect("microphone_failed", Callable.From(value)); remove => Native.Disconnect("microphone_failed", Callable.From(value)); }
    public event System.Action MicrophoneRecovered { add => Native.Connect("microphone_recovered", Callable.From(value)); remove => Native.Disconnect("microphone_recovered", Callable.From(value)); }
}

public record SyncedXRTools(Node Native)
{
    public SyncedXRTools() : this(ClassDB.Instantiate("SyncedXRTools").As<Node>()) { }
    public bool ShowHands { get => Native.Get("show_hands").As<bool>(); set => Native.Set("show_hands", value); }
    public string[] HandScenes { get => Native.Get("hand_scenes").As<string[]>(); set => Native.Set("hand_scenes", value); }
    public string[] HandResources { get => Native.Get("hand_resources").As<string[]>(); set => Native.Set("hand_resources", value); }
    public event System.Action<Node3D, long> GrabDenied { add => Native.Connect("grab_denied", Callable.From(value)); remove => Native.Disconnect("grab_denied", Callable.From(value)); }
}
