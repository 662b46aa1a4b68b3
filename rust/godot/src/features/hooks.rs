//! Passes the calls of the lower layers on to the features.

use std::any::Any;

use godot::prelude::*;
use synced_client::event::MethodCall;
use synced_physics::receive_notice;
use synced_protocol::{
    contact::ConfirmedContact,
    id::{NodeId, PlayerId, SpawnerId},
    time::Micros,
    value::Value,
};
use synced_transport::clock;

use super::{
    contacts::{confirmed, state::Contacts},
    holding::{
        attachments::{self, rescue},
        news,
        state::Holding,
        travel::leaving,
    },
    physics::scene::PhysicsScene,
};
use crate::{
    features::holding::state::HoldingState,
    state::{Hooks, News, PropertyKey, ScriptHooks, SessionHandle, SessionState, SpawnerHandle},
};

#[derive(Debug)]
pub(crate) struct FeatureHooks;

impl Hooks<SessionState> for FeatureHooks {
    fn initial_states(&self) -> Vec<Box<dyn Any>> {
        vec![Box::<Holding>::default(), Box::<Contacts>::default()]
    }

    fn hear(&self, state: &mut SessionState, news: News<'_>) {
        match news {
            News::Spawned(id) => PhysicsScene::new(state).adopt(id),
            News::Touch(message) => {
                let (scene, number) = (&mut PhysicsScene::new(state), message.channel.number);
                receive_notice(scene, message.from, number, &message.bytes, clock::now());
            }
            _ => {
                state.features.get_mut::<Contacts>().hear(news);
                news::hear(state, news);
            }
        }
    }

    fn takes_live_value(
        &self,
        state: &mut SessionState,
        at: PropertyKey,
        stamp: Micros,
        value: &Value,
    ) -> bool {
        attachments::receive(state, at, stamp, value)
    }

    fn takes_call(&self, state: &mut SessionState, call: &MethodCall) -> bool {
        news::take_action(state, call)
    }

    fn end_session(&self, state: &mut SessionState, has_lost_host: bool) -> Vec<Gd<Node>> {
        *state.features.get_mut() = Contacts::default();
        news::end_session(state, has_lost_host)
    }

    fn is_attached(&self, state: &SessionState, id: NodeId) -> bool {
        state.features.attachments().get(id).is_some()
    }

    fn follows_tracker(&self, state: &SessionState, id: NodeId) -> bool {
        news::follows_tracker(state, id)
    }

    fn is_stowed(&self, state: &SessionState, id: NodeId) -> bool {
        news::is_stowed(state, id)
    }

    fn followed_player(&self, state: &SessionState, id: NodeId) -> Option<PlayerId> {
        leaving::followed_player(state, id)
    }

    fn found_spawner<'a>(
        &self,
        state: &'a SessionState,
        id: SpawnerId,
    ) -> Option<&'a SpawnerHandle> {
        state.features.travelers().spawner(id)
    }
}

impl ScriptHooks for FeatureHooks {
    fn rescue(
        &self,
        session: &SessionHandle,
        id: NodeId,
        root: &Gd<Node>,
        home: Option<InstanceId>,
    ) -> bool {
        rescue::prepare(session, id, root, home)
    }

    fn grab_rejected(&self, session: &SessionHandle, id: NodeId) {
        attachments::drop_from_hand(session, id);
    }

    fn despawn_proposed(&self, session: &SessionHandle, id: NodeId) {
        attachments::update_node(session, id);
    }

    fn contact_confirmed(&self, session: &SessionHandle, contact: &ConfirmedContact) {
        confirmed::run(session, contact);
    }
}
