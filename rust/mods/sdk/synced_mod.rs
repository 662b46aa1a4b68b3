//! The SyncedNode mod API: game rules in Rust that run on the session's server.
//!
//! A mod reviews every change that a player proposes on the confirmed lane, before any other player
//! sees it. It can also change the world itself: see [`export!`]. A mod can use `core`, but has no
//! files or clock. Statics are reset before each call, so store persistent state in node
//! properties.

#![allow(dead_code, reason = "a mod uses only part of the API")]

use core::{
    arch::asm,
    ffi::{CStr, c_char},
    fmt::{self, Write as _},
    marker::PhantomData,
    panic::PanicInfo,
    slice,
};

/// The version of this API, which the server checks.
#[unsafe(no_mangle)]
#[used]
static synced_mod_abi: u32 = 1;

/// A player id, as returned by `SyncedSession.get_player_id()`. 0 is the server.
pub type PlayerId = u32;
/// Any player who acts from another room, like `SyncedSession.VISITOR_ID`.
pub const PLAYER_VISITOR: PlayerId = 0x7fff_ffff;
/// A synced node's id. 0 means no node, or the root.
pub type NodeId = u64;
/// Allows a change, or rejects it with a reason that is passed to the player's script.
pub type Verdict = Result<(), &'static CStr>;

/// Exports any of the following functions, so that the server can call them:
/// - `fn on_propose(mutation: &mut Mutation) -> Verdict` decides on a change that a player
///   proposes. It may modify property values and arguments, and every player receives the modified
///   values. It is called for each mutation of a transaction, and rejecting one rejects the whole
///   transaction.
/// - `fn on_event(mutation: &mut Mutation)` is called after a player's mutation is confirmed. Here
///   and in `tick`, the mod may change the world. Its changes are confirmed atomically a moment
///   later. Until then, [`get_property`] returns the old values.
/// - `fn tick(session_time_usec: u64)` is called ten times per second while the session has
///   players, with the value of `SyncedSession.get_session_time_usec()`.
/// - `fn on_restart(level: &CStr) -> Verdict` decides whether the host may restart a level, which
///   is the first name in the paths of its nodes. A mod without this function refuses all restarts.
macro_rules! export {
    ($($function:ident),+ $(,)?) => { $($crate::synced_mod::export_one!($function);)+ };
}

macro_rules! export_one {
    (on_propose) => {
        $crate::synced_mod::export_one!("on_propose", (
            mutation: &mut $crate::synced_mod::Mutation
        ) -> *const ::core::ffi::c_char {
            $crate::on_propose(mutation)
                .map_or_else(::core::ffi::CStr::as_ptr, |()| ::core::ptr::null())
        });
    };
    (on_event) => {
        $crate::synced_mod::export_one!("on_event", (
            mutation: &mut $crate::synced_mod::Mutation
        ) -> () {
            $crate::on_event(mutation);
        });
    };
    (on_restart) => {
        $crate::synced_mod::export_one!("on_restart", (
            level: *const ::core::ffi::c_char
        ) -> *const ::core::ffi::c_char {
            // SAFETY: The server passes a terminated string that outlives the call.
            $crate::on_restart(unsafe { ::core::ffi::CStr::from_ptr(level) })
                .map_or_else(::core::ffi::CStr::as_ptr, |()| ::core::ptr::null())
        });
    };
    (tick) => {
        $crate::synced_mod::export_one!("tick", (session_time_usec: u64) -> () {
            $crate::tick(session_time_usec);
        });
    };
    ($name:literal, ($argument:ident: $kind:ty) -> $result:ty $body:block) => {
        const _: () = {
            #[unsafe(export_name = $name)]
            extern "C" fn exported($argument: $kind) -> $result $body
            #[used]
            static KEPT: extern "C" fn($kind) -> $result = exported;
        };
    };
}

pub(crate) use {export, export_one};

/// A value of one of Godot's `Variant` types.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct Variant {
    kind: u32,
    size: u32,
    content: Content,
}

#[repr(C)]
#[derive(Clone, Copy)]
union Content {
    boolean: bool,
    int: i64,
    float: f64,
    floats: [f32; 12],
    ints: [i32; 4],
    node: NodeId,
    text: *const u8,
    items: *const Variant,
    int32s: *const i32,
}

impl Variant {
    /// `null`.
    pub const NIL: Self = Self {
        kind: 0,
        size: 0,
        content: Content { floats: [0.0; 12] },
    };

    const fn new(kind: u32, size: u32, content: Content) -> Self {
        Self {
            kind,
            size,
            content,
        }
    }

    /// The type, as a value of Godot's `Variant.Type`.
    pub const fn get_type(&self) -> u32 {
        self.kind
    }

    pub fn as_bool(&self) -> Option<bool> {
        // SAFETY: this type uses this union field.
        (self.kind == 1).then(|| unsafe { self.content.boolean })
    }

    pub fn as_int(&self) -> Option<i64> {
        // SAFETY: this type uses this union field.
        (self.kind == 2).then(|| unsafe { self.content.int })
    }

    pub fn as_float(&self) -> Option<f64> {
        // SAFETY: this type uses this union field.
        (self.kind == 3).then(|| unsafe { self.content.float })
    }

    /// The text of a `String`, `StringName` or `NodePath`.
    pub fn as_str(&self) -> Option<&str> {
        matches!(self.kind, 4 | 21 | 22).then(|| {
            // SAFETY: for these types, `text` points to `size` bytes of UTF-8.
            unsafe {
                let bytes = slice::from_raw_parts(self.content.text, self.size as usize);
                core::str::from_utf8_unchecked(bytes)
            }
        })
    }

    /// The components of a vector, quaternion or color (x, y, z, w), a basis (its columns), or a
    /// transform (its columns, then the origin).
    pub fn as_floats(&self) -> Option<&[f32]> {
        let count = match self.kind {
            5 => 2,
            9 => 3,
            11 => 6,
            12 | 15 | 20 => 4,
            17 => 9,
            18 => 12,
            _ => return None,
        };
        // SAFETY: these types use this union field.
        unsafe { self.content.floats.get(..count) }
    }

    /// A synced node.
    pub fn as_node(&self) -> Option<NodeId> {
        // SAFETY: this type uses this union field.
        (self.kind == 24).then(|| unsafe { self.content.node })
    }

    /// Refers to a synced node.
    pub const fn from_node(node: NodeId) -> Self {
        Self::new(24, 0, Content { node })
    }

    /// The items of a `PackedInt32Array`.
    pub fn as_int32s(&self) -> Option<&[i32]> {
        // SAFETY: for this type, `int32s` points to `size` numbers.
        (self.kind == 30)
            .then(|| unsafe { slice::from_raw_parts(self.content.int32s, self.size as usize) })
    }

    /// The items of an array, or the alternating keys and values of a dictionary.
    pub fn as_items(&self) -> Option<&[Self]> {
        let count = match self.kind {
            28 => self.size as usize,
            27 => 2 * self.size as usize,
            _ => return None,
        };
        // SAFETY: for these types, `items` points to `count` variants.
        Some(unsafe { slice::from_raw_parts(self.content.items, count) })
    }
}

impl From<bool> for Variant {
    fn from(boolean: bool) -> Self {
        Self::new(1, 0, Content { boolean })
    }
}

impl From<i64> for Variant {
    fn from(int: i64) -> Self {
        Self::new(2, 0, Content { int })
    }
}

impl From<f64> for Variant {
    fn from(float: f64) -> Self {
        Self::new(3, 0, Content { float })
    }
}

impl From<&'static str> for Variant {
    fn from(text: &'static str) -> Self {
        let content = Content {
            text: text.as_ptr(),
        };
        Self::new(4, text.len() as u32, content)
    }
}

impl From<[f32; 3]> for Variant {
    fn from([x, y, z]: [f32; 3]) -> Self {
        let mut floats = [0.0; 12];
        floats[..3].copy_from_slice(&[x, y, z]);
        Self::new(9, 0, Content { floats })
    }
}

/// A value for the server to copy: anything that converts to a [`Variant`], or a borrowed `&[i32]`,
/// which becomes a `PackedInt32Array`.
#[repr(transparent)]
pub struct Argument<'a>(Variant, PhantomData<&'a ()>);

impl<T: Into<Variant>> From<T> for Argument<'_> {
    fn from(value: T) -> Self {
        Self(value.into(), PhantomData)
    }
}

impl<'a> From<&'a [i32]> for Argument<'a> {
    fn from(items: &'a [i32]) -> Self {
        let int32s = items.as_ptr();
        Self(
            Variant::new(30, items.len() as u32, Content { int32s }),
            PhantomData,
        )
    }
}

/// A property and its value, which the mod may modify.
#[repr(C)]
pub struct Property {
    name: *const c_char,
    pub value: Variant,
}

impl Property {
    /// The name as listed in the `SyncedNode`, such as `score` or `Lamp:visible`.
    pub fn name(&self) -> &str {
        text(self.name)
    }
}

/// The kind of a mutation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MutationType {
    /// Adds a node with the given properties. Also used when a scene node first enters the session.
    Spawn = 1,
    Despawn,
    /// Moves the node below `parent`.
    Reparent,
    /// Sets the given properties, which may be a subset of the node's.
    SetProperties,
    /// Transfers the node to `new_owner`.
    TransferOwnership,
    /// Calls a method with the given arguments for every player in the session.
    Call,
}

/// A change that a player proposes.
#[repr(C)]
pub struct Mutation {
    kind: u32,
    /// The player who proposes the change.
    pub player: PlayerId,
    pub node: NodeId,
    node_name: *const c_char,
    /// The node's current owner, or 0 if it is unowned.
    pub owner: PlayerId,
    pub new_owner: PlayerId,
    /// The nearest synced ancestor, or 0.
    pub parent: NodeId,
    method: *const c_char,
    size: u32,
    properties: *mut Property,
    arguments: *mut Variant,
}

impl Mutation {
    pub fn get_type(&self) -> MutationType {
        match self.kind {
            1 => MutationType::Spawn,
            2 => MutationType::Despawn,
            3 => MutationType::Reparent,
            4 => MutationType::SetProperties,
            5 => MutationType::TransferOwnership,
            _ => MutationType::Call,
        }
    }

    /// The node's name in the scene tree.
    pub fn node_name(&self) -> &str {
        text(self.node_name)
    }

    /// The method that is called.
    pub fn method(&self) -> &str {
        text(self.method)
    }

    /// The properties that are set, or those of a new node.
    pub fn properties(&mut self) -> &mut [Property] {
        // SAFETY: the pointer is null, or the server has written `size` properties there.
        unsafe { items(self.properties, self.size) }
    }

    /// The arguments of a call.
    pub fn arguments(&mut self) -> &mut [Variant] {
        // SAFETY: the pointer is null, or the server has written `size` arguments there.
        unsafe { items(self.arguments, self.size) }
    }
}

/// Writes a line to the server's log.
pub fn print(text: &CStr) {
    call(500, [text.as_ptr() as u64, 0, 0, 0]);
}

/// Finds a scene node by its path from the root, such as `Main/Door`. If its `SyncedNode` is not
/// named `SyncedNode`, append that name to the path.
pub fn get_node(path: &CStr) -> Option<NodeId> {
    Some(call(501, [path.as_ptr() as u64, 0, 0, 0])).filter(|node| *node != 0)
}

/// Finds a section of a player's own data, for [`get_property`] and [`set_property`]. Returns
/// `None` if it is not loaded.
pub fn get_player_data(player: PlayerId, section: &CStr) -> Option<NodeId> {
    Some(call(515, [player.into(), section.as_ptr() as u64, 0, 0])).filter(|node| *node != 0)
}

/// Reads a property's confirmed value. Returns [`Variant::NIL`] if the node has no such property.
pub fn get_property(node: NodeId, name: &CStr) -> Variant {
    let mut value = Variant::NIL;
    call(502, [node, name.as_ptr() as u64, &raw mut value as u64, 0]);
    value
}

/// Returns a node's owner, or 0 if it is unowned.
pub fn get_owner(node: NodeId) -> PlayerId {
    call(503, [node, 0, 0, 0]) as PlayerId
}

/// Whether a player's signed token grants a role, such as `admin`. For [`PLAYER_VISITOR`], the
/// roles are known only in `on_propose`.
pub fn has_role(player: PlayerId, role: &CStr) -> bool {
    call(508, [player.into(), role.as_ptr() as u64, 0, 0]) != 0
}

/// Sets a property. Returns false if the node has no such property.
pub fn set_property<'a>(node: NodeId, name: &CStr, value: impl Into<Argument<'a>>) -> bool {
    let value = value.into();
    call(
        504,
        [node, name.as_ptr() as u64, &raw const value as u64, 0],
    ) != 0
}

/// Calls a method of the node's script for every player, like `SyncedNode.call_synced()`.
pub fn call_synced(node: NodeId, method: &CStr, arguments: &[Variant]) {
    let (first, count) = (arguments.as_ptr() as u64, arguments.len() as u64);
    call(505, [node, method.as_ptr() as u64, first, count]);
}

/// Transfers a node to a player. Pass 0 to make it unowned.
pub fn give_ownership(node: NodeId, player: PlayerId) {
    call(506, [node, player.into(), 0, 0]);
}

/// Removes a node and its descendants.
pub fn despawn(node: NodeId) {
    call(507, [node, 0, 0, 0]);
}

/// Spawns one of a `SyncedSpawner`'s scenes, and returns its root. `spawner` is a path such as
/// `Main/Spawner`, and `properties` replace the scene's values. With an `owner` of 0, the scene is
/// unowned. If it cannot be spawned, logs the reason and returns `None`.
pub fn spawn<const N: usize>(
    spawner: &CStr,
    scene: &CStr,
    properties: [(&CStr, Argument<'_>); N],
    owner: PlayerId,
) -> Option<NodeId> {
    let properties = properties.map(|(name, Argument(value, _))| Property {
        name: name.as_ptr(),
        value,
    });
    let (spawner, scene) = (spawner.as_ptr() as u64, scene.as_ptr() as u64);
    let count_and_owner = N as u64 | u64::from(owner) << 32;
    let node = call(
        510,
        [spawner, scene, properties.as_ptr() as u64, count_and_owner],
    );
    (node != 0).then_some(node)
}

/// Sets whether a player sees a node that is not public, like `SyncedNode.set_visibility_for()`.
pub fn set_visibility_for(node: NodeId, player: PlayerId, visible: bool) {
    call(511, [node, player.into(), visible.into(), 0]);
}

/// Sets whether every player sees a node.
pub fn set_public_visibility(node: NodeId, visible: bool) {
    call(512, [node, visible.into(), 0, 0]);
}

/// Returns as many of the room's players as fit into `buffer`, in the order of their ids.
pub fn get_players(buffer: &mut [PlayerId]) -> &[PlayerId] {
    let count = call(513, [buffer.as_mut_ptr() as u64, buffer.len() as u64, 0, 0]);
    &buffer[..count as usize]
}

/// Returns as many of the nodes whose nearest synced ancestor is `node` as fit into `buffer`.
pub fn get_children(node: NodeId, buffer: &mut [NodeId]) -> &[NodeId] {
    let count = call(
        514,
        [node, buffer.as_mut_ptr() as u64, buffer.len() as u64, 0],
    );
    &buffer[..count as usize]
}

/// Returns a random integer from `from` to `to`, inclusive. All are equally likely, and players
/// cannot predict them.
pub fn randi_range(from: i64, to: i64) -> i64 {
    let offset = call(509, [from.abs_diff(to).wrapping_add(1), 0, 0, 0]);
    from.min(to).wrapping_add_unsigned(offset)
}

/// Returns a random number that is at least 0 and less than 1.
pub fn randf() -> f64 {
    call(509, [1 << 53, 0, 0, 0]) as f64 / (1_u64 << 53) as f64
}

/// Shuffles `items`. All orders are equally likely.
pub fn shuffle<T>(items: &mut [T]) {
    for last in (1..items.len()).rev() {
        items.swap(last, randi_range(0, last as i64) as usize);
    }
}

fn call(number: u64, [first, second, third, fourth]: [u64; 4]) -> u64 {
    let result;
    // SAFETY: the server validates every argument, and writes only to the output arguments.
    unsafe {
        asm!(
            "ecall",
            inlateout("a0") first => result,
            in("a1") second,
            in("a2") third,
            in("a3") fourth,
            in("a7") number
        );
    }
    result
}

fn text<'a>(text: *const c_char) -> &'a str {
    if text.is_null() {
        return "";
    }
    // SAFETY: the server has written a NUL-terminated UTF-8 string.
    unsafe { core::str::from_utf8_unchecked(CStr::from_ptr(text).to_bytes()) }
}

/// # Safety
/// `first` must be null or point to `count` items.
unsafe fn items<'a, T>(first: *mut T, count: u32) -> &'a mut [T] {
    if first.is_null() {
        return &mut [];
    }
    // SAFETY: guaranteed by the caller.
    unsafe { slice::from_raw_parts_mut(first, count as usize) }
}

/// A NUL-terminated string with a fixed capacity.
struct Line {
    bytes: [u8; 256],
    length: usize,
}

impl fmt::Write for Line {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let room = self.bytes.len() - 1 - self.length;
        let text = &text.as_bytes()[..text.len().min(room)];
        self.bytes[self.length..][..text.len()].copy_from_slice(text);
        self.length += text.len();
        Ok(())
    }
}

/// Writes the panic's location to the server's log. The change is rejected as `rules_failed`.
#[panic_handler]
fn on_panic(panic: &PanicInfo<'_>) -> ! {
    let mut line = Line {
        bytes: [0; 256],
        length: 0,
    };
    let _ = write!(line, "{panic}");
    call(500, [line.bytes.as_ptr() as u64, 0, 0, 0]);
    // SAFETY: this instruction terminates the mod.
    unsafe { asm!("unimp", options(noreturn)) }
}
