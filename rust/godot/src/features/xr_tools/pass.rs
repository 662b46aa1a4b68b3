//! Processes the pickables that hands and snap zones have taken or released, once per frame.

use godot::prelude::*;
use synced_physics::HoldEvent;
use synced_protocol::id::{NodeId, PlayerId};
use synced_scene::SessionQueries;

use super::{levers, local_holder, mirror, pickables, registry::XrTools, script, traveling};
use crate::{
    features::{
        holding::{sockets::Sockets, state::HoldingState},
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
    local_holders: Vec<Gd<Node>>,
    /// The hands, and whether each has just closed.
    grips: Vec<(Gd<Node>, bool)>,
    /// This player's hands, once the session has confirmed them.
    hands: Option<NodeId>,
}

impl XrToolsPass {
    pub(crate) fn run(
        &mut self,
        session: &SessionHandle,
        tools: &Shared<XrTools>,
        jumps: &Shared<Jumps>,
        sockets: &Shared<Sockets>,
    ) {
        self.follow_grips(session, tools);
        self.follow_pickables(session, tools, sockets);
        tools.with(|tools| {
            self.local_holders.extend(
                tools
                    .local_holders()
                    .filter_map(|holder| holder.follow(&jumps.borrow())),
            );
        });
        for holder in self.local_holders.drain(..) {
            local_holder::forget_motion(&holder);
            pickables::jumped(session, &holder);
        }
        tools.with(|tools| {
            self.local_holders.extend(
                tools
                    .local_holders()
                    .filter_map(|holder| holder.follow_root(&jumps.borrow())),
            );
        });
        self.local_holders
            .drain(..)
            .for_each(|moved| local_holder::forget_motion(&moved));

        self.watch_hands(session, tools);
        spawn_hands(session, tools);
        session.with(|state| {
            tools.with(|tools| {
                tools
                    .withheld()
                    .retain_mut(|withheld| withheld.goes_on(state))
            })
        });
        for (id, is_pressed) in
            session.with(|state| state.features.attachments_mut().take_actions())
        {
            mirror::act(session, tools, id, is_pressed);
        }
        let is_joined = session.with(|state| state.connection.is_joined());
        tools.with(|tools| tools.set_joined(is_joined));
    }

    /// Has the hands spawned again after they have ended with a level or a session. A spawn that
    /// was rejected is not repeated.
    fn watch_hands(&mut self, session: &SessionHandle, tools: &Shared<XrTools>) {
        let tools = tools.borrow();
        let Some(node) = tools
            .nodes()
            .first()
            .filter(|node| node.is_instance_valid())
        else {
            return;
        };
        let Some(shown) = node.class().shown_hands() else {
            return;
        };
        let (is_joined, is_confirmed) = session.with(|state| {
            let hands = state.replicated.get(shown);
            (
                state.connection.is_joined_explicitly(),
                hands.map(|hands| hands.is_confirmed()),
            )
        });
        match is_confirmed {
            Some(true) => self.hands = Some(shown),
            None if self.hands.take() == Some(shown) || !is_joined => node.class().forget_hands(),
            _ => {}
        }
    }

    fn follow_grips(&mut self, session: &SessionHandle, tools: &Shared<XrTools>) {
        tools.with(|tools| {
            for holder in tools.local_holders() {
                if let Ok(is_gripping) = script::get(holder.node(), "grip_pressed").try_to() {
                    self.grips
                        .push((holder.node().clone(), holder.follow_grip(is_gripping)));
                }
            }
        });
        for (hand, has_closed) in self
            .grips
            .drain(..)
            .filter(|(hand, _)| hand.is_instance_valid())
        {
            pickables::reach_over(session, tools, &hand.cast(), has_closed);
        }
    }

    fn follow_pickables(
        &mut self,
        session: &SessionHandle,
        tools: &Shared<XrTools>,
        sockets: &Shared<Sockets>,
    ) {
        session.with(|state| {
            tools.with(|tools| {
                let mut bound = state
                    .features
                    .attachments()
                    .just_bound()
                    .filter_map(|id| state.directory.root(id))
                    .peekable();
                if bound.peek().is_some() {
                    tools.forget_freed();
                }
                for root in bound {
                    if tools.pickable(root.instance_id()).is_some() {
                        tools.mark(root.instance_id());
                    }
                }
                tools.swap_marked(&mut self.marked);
            })
        });
        for id in self.marked.drain(..) {
            let Some(pickable) = tools.with(|tools| tools.pickable(id).cloned()) else {
                continue;
            };
            let is_pending = if pickable.is_handle {
                levers::follow(session, tools, &pickable)
            } else {
                pickables::follow(session, tools, sockets, &pickable)
            };
            if is_pending {
                tools.with(|tools| tools.mark(id));
            }
        }
    }
}

/// Makes XR Tools follow what has become of this player's hold. Runs scripts.
pub(crate) fn react(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    id: NodeId,
    event: HoldEvent,
) {
    match event {
        HoldEvent::Granted => {}
        HoldEvent::Denied(rival) => pickables::ended(session, tools, id, rival),
        HoldEvent::Lost => pickables::ended(session, tools, id, PlayerId::SERVER),
        HoldEvent::Resumed => traveling::take_back(session, tools, id),
    }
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
