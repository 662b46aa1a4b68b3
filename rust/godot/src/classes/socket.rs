//! `SyncedSocket`: a place that takes one thing.

use std::rc::Rc;

use godot::{classes::notify::Node3DNotification, prelude::*};
use synced_protocol::id::NodeId;

use super::{context, driver, session::SyncedSession};
use crate::{
    engine::hierarchy::self_and_ancestors,
    features::holding::{
        attach::{self, Caller},
        attachments::holders,
        sockets::{self, Occasion, SocketClass, SocketHandle},
        state::attachments,
    },
    scene::{
        advice::{self, Goal},
        report,
    },
    send::propose,
    state::{SessionQueries, SessionState},
};

/// A place that takes one thing, such as a plate, a holster, a lock or a seat.
///
/// A thing with a [SyncedGrab] that is released within [member radius] snaps to the socket for
/// every player, and moves with it until a hand grabs it again. If two players fill a socket at
/// once, exactly one succeeds, and the other's thing drops.
///
/// The socket needs no [SyncedNode] of its own. If it moves, one of its ancestors must be synced. A
/// socket on an avatar takes and gives things only by that player's hands.
#[derive(GodotClass)]
#[class(tool, init, base = Node3D)]
pub(crate) struct SyncedSocket {
    /// If `false`, hands can neither fill nor empty the socket. Scripts still can. Sync this
    /// property if you change it.
    #[export]
    #[init(val = true)]
    enabled: bool,

    /// The maximum distance between the socket and the origin of a thing that it takes, in meters.
    #[export(range = (0.01, 2.0, 0.01, or_greater, suffix = "m"))]
    #[init(val = 0.15)]
    radius: f64,

    /// The socket takes only things whose root is in one of these groups. If the list is empty, it
    /// takes anything.
    #[export]
    accepted_groups: PackedStringArray,

    /// If `true`, the socket takes a thing out of the hand as soon as it is within [member radius].
    #[export]
    take_from_hand: bool,

    /// The thing that is in the socket at the start of each round.
    #[export]
    initial_content: NodePath,

    base: Base<Node3D>,
}

#[godot_api]
impl SyncedSocket {
    /// Emitted in every game when a thing enters the socket. A player who joins later gets it too.
    /// For the player who fills the socket, it comes at once, and [signal removed] follows if
    /// another player was first.
    #[signal]
    fn inserted(thing: Gd<Node3D>);

    /// Emitted in every game when a thing leaves the socket. `thing` is `null` if it was freed.
    #[signal]
    fn removed(thing: Option<Gd<Node3D>>);

    /// Returns the root of the thing in the socket, or `null`.
    #[func(gd_self)]
    fn get_content(this: Gd<Self>) -> Option<Gd<Node3D>> {
        let socket = this.upcast();
        context::session().with(|state| {
            let id = sockets::content(state, &socket)?;
            let is_filtered = attachments(state)
                .mounted(id)
                .is_some_and(|mounted| mounted.holders.iter().any(|holder| holder.is_filtered));
            holders::root(state, id).filter(|_| !is_filtered)
        })
    }

    /// Returns `true` if the socket is empty and accepts `thing`, which no other player owns. The
    /// seat of an absent player counts as empty.
    #[func(gd_self)]
    fn can_insert(this: Gd<Self>, thing: Option<Gd<Node3D>>) -> bool {
        id_of(thing.as_ref()).is_some_and(|id| {
            context::session().with(|state| {
                let is_in_other_hand = attachments(state).shown(id).is_some_and(|held| {
                    held.mount.is_hand() && held.mount.player != state.connection.me()
                });
                (!is_in_other_hand || state.is_left_behind(id))
                    && attach::keeper(state, id).is_none()
                    && sockets::takes(state, &this.upcast(), id)
            })
        })
    }

    /// Puts a thing into the socket from any distance, and from this player's hand too. `thing` is
    /// the root of a [SyncedNode] with a live `transform`. Returns [method can_insert], and prints
    /// the reason if that is `false`. Also returns `false` while this player leaves the session.
    #[func(gd_self)]
    fn insert(this: Gd<Self>, thing: Option<Gd<Node3D>>) -> bool {
        let (session, target) = (context::session(), sockets::target(&this.clone().upcast()));
        if propose::is_too_late(&session, "insert", || report::place(&this)) {
            return false;
        }
        let id = id_of(thing.as_ref()).ok_or("the thing is null, or not the root of a SyncedNode");
        let result = id.and_then(|id| {
            session.with(|state| attach::check(state, id, &target))?;
            if !Self::can_insert(this.clone(), thing) {
                let fault = session.with(|state| obstacle(state, &target.holder, id));
                report::warning(&this, &format!("insert: {fault}"));
                return Ok(false);
            }
            attach::to_node(&session, id, &target, Caller::Script).map(|_| true)
        });
        result
            .inspect_err(|fault| report::error(&this, &format!("insert: {fault}")))
            .unwrap_or(false)
    }

    /// Drops the thing in the socket, if there is one.
    #[func(gd_self)]
    fn eject(this: Gd<Self>) {
        let session = context::session();
        if let Some(id) = session.with(|state| sockets::content(state, &this.upcast())) {
            attach::detach(&session, id, Caller::Script);
        }
    }
}

/// Explains why a node cannot be inserted.
fn obstacle(state: &SessionState, socket: &Gd<Node3D>, id: NodeId) -> String {
    let is_accepted =
        holders::root(state, id).is_some_and(|root| holders::is_socket_for(socket, &root));
    if sockets::content(state, socket).is_some() {
        "the socket is occupied. Check can_insert(), or call eject() first".to_owned()
    } else if !is_accepted {
        "the socket does not accept the thing. Add it to one of the accepted_groups".to_owned()
    } else if !sockets::takes(state, socket, id) {
        "another player wears the socket. Let that player's game insert the thing".to_owned()
    } else {
        let advice = advice::for_rights(state, id, Goal::Change);
        format!("another player has the thing. {advice}")
    }
}

fn id_of(thing: Option<&Gd<Node3D>>) -> Option<NodeId> {
    context::session().with(|state| state.directory.id_of(thing?.instance_id_unchecked()))
}

#[godot_api]
impl INode3D for SyncedSocket {
    fn on_notification(&mut self, what: Node3DNotification) {
        match what {
            _ if godot::init::is_editor_hint() => {}
            Node3DNotification::ENTER_TREE => {
                let this = self.to_gd();
                driver::add_to_tree(&mut SyncedSession::singleton());
                context::features().sockets.with(|sockets| {
                    sockets.entered(SocketHandle::new(&this, Rc::new(this.clone())))
                });
            }
            Node3DNotification::EXIT_TREE => context::features()
                .sockets
                .with(|sockets| sockets.left(self.base().instance_id())),
            _ => {}
        }
    }

    fn get_configuration_warnings(&self) -> PackedStringArray {
        let is_in_rig =
            self_and_ancestors(&self.to_gd().upcast()).any(|above| above.is_class("XROrigin3D"));
        let warning =
            "Other players do not see this player's XROrigin3D. Put the socket on the avatar.";
        is_in_rig
            .then(|| GString::from(warning))
            .into_iter()
            .collect()
    }
}

impl SocketClass for Gd<SyncedSocket> {
    fn reach(&self, occasion: Occasion) -> Option<f32> {
        let this = self.bind();
        (this.enabled && (this.take_from_hand || occasion == Occasion::Release))
            .then_some(this.radius as f32)
    }

    fn is_enabled(&self) -> bool {
        self.bind().enabled
    }

    fn initial_content(&self) -> Option<Gd<Node>> {
        let path = &self.bind().initial_content;
        (!path.is_empty()).then(|| self.get_node_or_null(path))?
    }
}
