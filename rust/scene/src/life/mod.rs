//! The life of each node: whether it is missing, waiting, bound, ending, hidden or gone.
//!
//! An event becomes [`Work`], a stack of steps. Scripts run between two steps and may change
//! anything, so each step looks at the present state again.

mod answers;
mod binding;
mod command;
mod departures;
mod event;
mod frame;
mod instances;
mod log;
mod parents;
mod removal;
mod rounds;
pub(crate) mod table;
mod updates;
mod view;
mod work;

pub use answers::is_of_ended_round;
pub use command::{Fault, LevelSignal, NodeSignal, TreeCommand};
pub use event::{Answer, LifeEvent};
pub use table::Lives;
pub use updates::must_await_update;
pub use work::{SMALL_SCENE_NODES, Work};

use self::work::Step;
use crate::game::Game;

/// Applies an event. The caller must [`poll`] the result until it is done.
pub fn handle<G: Game>(game: &mut G, event: LifeEvent<'_, G>) -> Work<G> {
    let mut result = Work::new(game.lives().epoch());
    let work = &mut result;
    match event {
        LifeEvent::Spawned(node) => log::spawned(game, node, work),
        LifeEvent::Reshaped(node) => log::reshaped(game, node, work),
        LifeEvent::Despawned { id, more_follow } => removal::despawned(game, id, more_follow, work),
        LifeEvent::RemovalFinished => removal::finish(game, work),
        LifeEvent::LeftView(id) => view::leave(game, id, work),
        LifeEvent::SceneEnded(nodes) => rounds::scene_ended(game, nodes, work),
        LifeEvent::Reparented { id, parent, is_now } => {
            parents::reparented(game, id, parent, is_now, work);
        }
        LifeEvent::LevelChanged => binding::announce_held(game, work),
        LifeEvent::Answered(change, answer) => answers::answered(game, change, answer, work),
        LifeEvent::Joined { deadline } => frame::joined(game, deadline, work),
        LifeEvent::SessionEnded => frame::end_session(game, work),
        LifeEvent::Entered { id, replaced } => instances::entered(game, id, replaced, work),
        LifeEvent::Left { id, departure } => departures::left(game, id, departure),
        LifeEvent::Rescued(id) => departures::rescued(game, id),
        LifeEvent::Parked { id, root } => departures::parked(game, id, root),
        LifeEvent::Found { id, root } => instances::found(game, id, root, work),
        LifeEvent::SceneLoaded { path, is_reload } => rounds::loaded(game, path, is_reload),
        LifeEvent::SpawnerEntered(spawner) => departures::spawner_entered(game, spawner, work),
        LifeEvent::Needed(id) => frame::needed(game, id, work),
        LifeEvent::AllNeeded => frame::bind_small(game, work),
        LifeEvent::Spawning(id) => rounds::spawning(game, id, work),
        LifeEvent::OwnSpawn(id) => work.then(Step::Advance(id)),
        LifeEvent::Resetting { outside } => rounds::resetting(outside, work),
        LifeEvent::Sought => frame::sought(game),
        LifeEvent::Rewound(id) => binding::rebind(game, id, work),
        LifeEvent::Near {
            id,
            is_near,
            patience,
        } => view::near(game, id, is_near, patience, work),
        LifeEvent::Read { id, properties } => binding::propose(game, id, properties, work),
        LifeEvent::Bound(id) => binding::bound(game, id, work),
        LifeEvent::DeparturesDue { only_final } => departures::begin(game, only_final, work),
        LifeEvent::ReturnsDue { all } => {
            work.then(Step::FreeReplaced);
            removal::restore_returning(game, all, work);
        }
        LifeEvent::Tick => frame::tick(game, work),
        LifeEvent::Frame {
            deadline,
            is_between_commits,
            announces,
        } => {
            frame::begin(game, deadline, is_between_commits, announces, work);
        }
    }
    result.schedule();
    result
}

/// Returns the next command, or `None` once the work is done or its session has ended.
pub fn poll<G: Game>(game: &mut G, work: &mut Work<G>) -> Option<TreeCommand<G>> {
    loop {
        match work.next(game.lives().epoch())? {
            Step::Command(command) => return Some(command),
            Step::Advance(id) => binding::advance(game, id, work),
            Step::Declare(id) => binding::declare(game, id, work),
            Step::Place(id) => parents::place_unbound(game, id, work),
            Step::Bind { id, has_parent } => binding::bind(game, id, has_parent, work),
            Step::Follow(id) => _ = parents::follow(game, id, work),
            Step::Escape(id) => parents::escape(game, id, work),
            Step::Move(id) => parents::move_to_parent(game, id, work),
            Step::Supply(id) => instances::supply(game, id, work),
            Step::Poll(id) => frame::poll_node(game, id, work),
            Step::Hide(id) => view::hide(game, id, work),
            Step::LeaveView(id) => view::leave(game, id, work),
            Step::Despawn(id) => removal::remove(game, id, false, work),
            Step::Free(nodes) => removal::free(game, nodes, work),
            Step::EndScene(id) => rounds::end_scene(game, id, work),
            Step::EndNodes { top, nodes } => rounds::end_nodes(game, top, &nodes, work),
            Step::FreeReplaced => removal::free_replaced(game, work),
            Step::Recover(attempts) => removal::recover(game, attempts),
            Step::CheckParts { former, id } => instances::check_parts(game, former, id, work),
            Step::ForgetHomes => game.lives_mut().forget_homes(),
            Step::Started(round) => game.levels_mut().started(round),
            Step::Stage(stage) => frame::run(game, stage, work),
        }
        work.schedule();
    }
}
