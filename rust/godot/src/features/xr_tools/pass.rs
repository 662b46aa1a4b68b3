//! Processes the pickables that hands and snap zones have taken or released, once per frame.

use godot::prelude::*;
use synced_protocol::id::NodeId;

use super::{carrier, pickable::Pickable, pickables, registry::XrTools, snap_zones};
use crate::{
    features::{
        grab::{OwnershipStatus, can_be_taken},
        held::HeldDisplay,
        jumps::Jumps,
    },
    scene::report,
    send::spawn,
    state::{SessionHandle, Shared},
};

/// The scene with the hands that other players see.
pub(crate) const HANDS: &str = "res://addons/synced_node/xr_tools/hands.tscn";

/// The XR Tools pass and its reusable buffers.
#[derive(Debug, Default)]
pub(crate) struct XrToolsPass {
    marked: Vec<InstanceId>,
    jumped: Vec<Gd<Node>>,
    /// Pickables that another player has taken or released.
    locked: Vec<(InstanceId, bool)>,
    /// The scene generation and the number of pickables when the locks were last updated.
    seen: Option<(u64, usize)>,
    /// This player's hands, once the session has confirmed them.
    hands: Option<NodeId>,
}

impl XrToolsPass {
    pub(crate) fn run(
        &mut self,
        session: &SessionHandle,
        tools: &Shared<XrTools>,
        jumps: &Shared<Jumps>,
        held: &Shared<HeldDisplay>,
    ) {
        tools.with(|tools| tools.swap_marked(&mut self.marked));
        for id in self.marked.drain(..) {
            let follow = |pickable: &mut Pickable| {
                let is_pending = pickables::follow(session, tools, pickable);
                if !is_pending && let Some(attached) = snap_zones::attached(pickable.node()) {
                    held.with(|held| held.attach(attached));
                }
                is_pending
            };
            if update(tools, id, follow) == Some(true) {
                tools.with(|tools| tools.mark(id));
            }
        }
        tools.with(|tools| {
            self.jumped
                .extend(tools.carriers().filter_map(|it| it.follow(&jumps.borrow())));
        });
        for holder in self.jumped.drain(..) {
            carrier::forget_motion(&holder);
            pickables::jumped(session, tools, &holder);
        }
        tools.with(|tools| {
            self.jumped.extend(
                tools
                    .carriers()
                    .filter_map(|it| it.follow_root(&jumps.borrow())),
            );
        });
        self.jumped
            .drain(..)
            .for_each(|it| carrier::forget_motion(&it));
        self.lock_taken(session, tools);
        self.watch_hands(session, tools);
        spawn_hands(session, tools);
        let is_joined = session.with(|state| state.connection.is_joined());
        tools.with(|tools| tools.set_joined(is_joined));
    }

    /// Has the hands spawned again after they have ended with a level or a session. A spawn that
    /// was rejected is not repeated.
    fn watch_hands(&mut self, session: &SessionHandle, tools: &Shared<XrTools>) {
        let tools = tools.borrow();
        let Some(node) = tools.nodes().first().filter(|it| it.is_instance_valid()) else {
            return;
        };
        let Some(shown) = node.class().shown_hands() else {
            return;
        };
        let (is_joined, is_confirmed) = session.with(|state| {
            let hands = state.replicated.get(shown);
            (
                state.connection.is_joined_explicitly(),
                hands.map(|it| it.is_confirmed()),
            )
        });
        match is_confirmed {
            Some(true) => self.hands = Some(shown),
            None if self.hands.take() == Some(shown) || !is_joined => node.class().forget_hands(),
            _ => {}
        }
    }

    /// Locks pickables that another player owns, so that they cannot be picked up locally.
    fn lock_taken(&mut self, session: &SessionHandle, tools: &Shared<XrTools>) {
        session.with(|state| {
            let seen = (state.scene.generation(), tools.borrow().pickables().len());
            if self.seen.replace(seen) != Some(seen) {
                tools.with(XrTools::forget_freed);
                let tools = tools.borrow();
                let pickables = tools.pickables().iter();
                self.locked.extend(pickables.filter_map(|(id, pickable)| {
                    let status = OwnershipStatus::of(state, pickable.synced());
                    let is_theirs = matches!(status, OwnershipStatus::Theirs(_));
                    let is_locked = is_theirs && !can_be_taken(state, pickable.synced());
                    (is_locked != pickable.is_locked()).then_some((*id, is_locked))
                }));
            }
        });
        for (id, is_locked) in self.locked.drain(..) {
            update(tools, id, |pickable| pickable.lock(is_locked));
        }
    }
}

/// Modifies a pickable while the state is not borrowed, because that may run scripts.
fn update<R>(
    tools: &Shared<XrTools>,
    id: InstanceId,
    change: impl FnOnce(&mut Pickable) -> R,
) -> Option<R> {
    let mut pickable = tools.with(|tools| {
        let pickable = tools.pickable(id);
        pickable.filter(|pickable| pickable.is_alive()).cloned()
    })?;
    let result = change(&mut pickable);
    tools.with(|tools| tools.replace_pickable(id, pickable));
    Some(result)
}

/// Spawns the hands that other players see, unless they exist.
fn spawn_hands(session: &SessionHandle, tools: &Shared<XrTools>) {
    let (is_joined, me) = session.with(|state| {
        (
            state.connection.is_joined_explicitly(),
            state.connection.me(),
        )
    });
    let is_game_server = session.with(|state| state.roster.is_game_server(me));
    let node = tools.with(|tools| {
        let is_shown = is_joined && tools.hands().has_hand() && !is_game_server;
        tools.nodes().first().filter(|_| is_shown).cloned()
    });
    let Some(node) = node.filter(|node| node.is_instance_valid()) else {
        return;
    };
    let Some(spawner) = node.class().claim_hands_spawner(me) else {
        return;
    };
    // A player who has returned still has its hands.
    let id = spawner.class().id();
    if let Some(hands) = session.with(|state| state.own_spawns(id?).next()) {
        return node.class().set_shown_hands(Some(hands));
    }
    match spawn::spawn(
        session,
        &spawner,
        HANDS,
        &VarDictionary::new(),
        spawn::FirstOwner::Me,
    ) {
        Ok(hands) => {
            let hands = hands.instance_id_unchecked();
            let shown = session.with(|state| state.directory.id_of(hands));
            if node.is_instance_valid() {
                node.class().set_shown_hands(shown);
            }
        }
        Err(fault) => report::error(&node, &format!("cannot spawn the hands: {fault}")),
    }
}
