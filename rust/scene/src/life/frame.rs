//! Spreads the work on large scenes over frames, and tells when a level is ready.

use synced_protocol::{id::NodeId, time::Micros};

use super::{
    binding,
    command::{LevelSignal, TreeCommand},
    instances, parents, rounds,
    table::{Life, Turn},
    updates,
    work::{SMALL_SCENE_NODES, Stage, Step, Work},
};
use crate::{
    game::{Game, LinkStatus},
    tree,
};

/// The number of blocked scenes that a frame retries. Another player can create thousands.
const RETRIES_PER_FRAME: usize = 64;

pub(super) fn begin<G: Game>(
    game: &mut G,
    deadline: Micros,
    is_between_commits: bool,
    announces: bool,
    work: &mut Work<G>,
) {
    work.set_frame(deadline, is_between_commits);
    let mut polled = Vec::new();
    game.lives_mut()
        .polled()
        .next(SMALL_SCENE_NODES, &mut polled);
    let ended = polled.extract_if(.., |id| matches!(game.lives().life(*id), Some(Life::Ended)));
    let ended = Vec::from_iter(ended);
    rounds::reset(game, ended, work);
    work.then_all(polled.into_iter().map(Step::Poll));
    work.then(Step::Stage(Stage::Supply));
    work.then_all(announces.then_some(Step::Stage(Stage::Announce)));
    work.then(Step::FreeReplaced);
}

pub(super) fn poll_node<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    updates::poll_awaited(game, id, work);
    match game.lives().life(id) {
        Some(Life::Parked { root, .. }) => instances::poll_parked(game, id, root.clone(), work),
        Some(Life::Bound { has_parent: false }) => parents::retry(game, id, work),
        _ if game.lives().turn(id) == Turn::Polled => work.then(Step::Advance(id)),
        _ => {}
    }
}

pub(super) fn run<G: Game>(game: &mut G, stage: Stage, work: &mut Work<G>) {
    let next = match stage {
        Stage::Supply => supply(game, work),
        Stage::Retry(left) => retry(game, left, work),
        // Until the world has arrived, the log decides when a node is bound.
        Stage::Bind if !game.link().is_joined() => None,
        Stage::Bind => {
            let queued = game.lives_mut().take_queued();
            if queued.len() > SMALL_SCENE_NODES {
                defer(game, queued, work);
                Some(Stage::Backlog { is_first: false })
            } else {
                binding::advance_all(game, queued, work);
                Some(Stage::Backlog { is_first: true })
            }
        }
        Stage::Backlog { is_first } => backlog(game, is_first, work),
        Stage::Announce => {
            announce(game, work);
            None
        }
        // A handler may report, which must not claim the rounds that have yet to be set up.
        Stage::Start => {
            let (me, now) = (game.link().me, game.now());
            if let Some(round) = game.levels().due_start(me) {
                work.command(TreeCommand::Announce(
                    round.level,
                    LevelSignal::RoundStarted,
                ));
                work.then(Step::Started(round));
                Some(Stage::Start)
            } else {
                game.levels_mut().take_ready(now).map(|level| {
                    work.command(TreeCommand::Announce(level, LevelSignal::Ready));
                    Stage::Start
                })
            }
        }
    };
    work.then_all(next.map(Step::Stage));
}

fn supply<G: Game>(game: &G, work: &mut Work<G>) -> Option<Stage> {
    let due = game.lives().due();
    if due.len() <= SMALL_SCENE_NODES / 8 {
        work.then_all(due.iter().copied().map(Step::Supply));
        return Some(Stage::Retry(RETRIES_PER_FRAME));
    }
    work.then_all(due.first().copied().map(Step::Supply));
    Some(if game.now() < work.deadline() {
        Stage::Supply
    } else {
        Stage::Bind
    })
}

fn retry<G: Game>(game: &mut G, left: usize, work: &mut Work<G>) -> Option<Stage> {
    let revisions = [game.revision(), game.replicated().revision()];
    let Some(id) = game.lives_mut().next_blocked(revisions) else {
        return Some(Stage::Bind);
    };
    work.then(Step::Supply(id));
    let goes_on = left > 1 && game.now() < work.deadline();
    Some(if goes_on {
        Stage::Retry(left - 1)
    } else {
        Stage::Bind
    })
}

fn defer<G: Game>(game: &mut G, nodes: Vec<NodeId>, work: &mut Work<G>) {
    nodes
        .iter()
        .for_each(|id| game.lives_mut().set_turn(*id, Turn::Deferred));
    work.command(TreeCommand::Defer(nodes));
}

fn backlog<G: Game>(game: &mut G, is_first: bool, work: &mut Work<G>) -> Option<Stage> {
    let id = game.lives_mut().first_deferred()?;
    let is_known = game.replicated().contains(id) && !game.lives().is_ending(id);
    let may_declare = game.link().status == LinkStatus::Up;
    if !(is_known || may_declare) || !is_first && game.now() >= work.deadline() {
        return None;
    }
    work.then(Step::Advance(id));
    Some(Stage::Backlog { is_first: false })
}

fn announce<G: Game>(game: &mut G, work: &mut Work<G>) {
    binding::announce_held(game, work);
    let (is_settled, pending) = (game.lives().is_settled(), game.proposals().span());
    let now = game.now();
    game.levels_mut().advance(now, is_settled, pending);
    work.then(Step::Stage(Stage::Start));
}

/// Ends the wait of one node.
pub(super) fn needed<G: Game>(game: &G, id: NodeId, work: &mut Work<G>) {
    if game.link().is_joined() && game.lives().is_waiting(id) {
        work.then_all([Step::Supply(id), Step::Advance(id)]);
    }
}

/// Binds the nodes that have just entered the tree, unless they are many.
pub(super) fn bind_small<G: Game>(game: &mut G, work: &mut Work<G>) {
    if game.link().is_joined() && game.lives().count_queued() <= SMALL_SCENE_NODES {
        let queued = game.lives_mut().take_queued();
        binding::advance_all(game, queued, work);
    }
}

/// Binds the known nodes of a scene that was opened since the last frame, before physics finds them
/// at their places in the scene file.
pub(super) fn tick<G: Game>(game: &mut G, work: &mut Work<G>) {
    let lives = game.lives();
    if lives.count_queued() == 0 || lives.has_changes() || game.link().status != LinkStatus::Up {
        return;
    }
    let mut queued = game.lives_mut().take_queued();
    if queued.len() > SMALL_SCENE_NODES {
        return defer(game, queued, work);
    }
    let is_known = |id: &mut NodeId| binding::is_bindable(game, *id);
    binding::advance_all(game, Vec::from_iter(queued.extract_if(.., is_known)), work);
    game.lives_mut().put_queued(&queued);
}

/// Looks at every unbound instance again.
pub(super) fn joined<G: Game>(game: &mut G, deadline: Micros, work: &mut Work<G>) {
    work.set_frame(deadline, true);
    for id in game
        .lives()
        .select(|life| matches!(life, Life::Opening | Life::Outdated))
    {
        game.lives_mut().open(id);
    }
    work.then(Step::Stage(Stage::Bind));
}

pub(super) fn sought<G: Game>(game: &mut G) {
    for id in game
        .lives()
        .select(|life| matches!(life, Life::Opening | Life::Proposed))
    {
        game.lives_mut().open(id);
    }
}

/// Leaves only the instances, and the homes of the despawned authored nodes.
pub(super) fn end_session<G: Game>(game: &mut G, work: &mut Work<G>) {
    game.lives_mut().end_session();
    *work = Work::new(game.lives().epoch());
    for id in game
        .lives()
        .select(|life| !matches!(life, Life::Gone(_) | Life::Returning(_)))
    {
        match game.lives_mut().remove(id) {
            Some(Life::Hidden { .. }) => work.command(TreeCommand::Show(id)),
            Some(Life::Departed { .. }) | None => {}
            Some(life) => {
                let parked = life.outside_root().filter(|root| tree::exists(game, root));
                work.then_all(parked.cloned().map(TreeCommand::Free).map(Step::Command));
                if let Life::Parked {
                    home: home @ Some(_),
                    ..
                } = life
                {
                    game.lives_mut().set(id, Life::Gone(home));
                }
            }
        }
        match game.instance(id).map(|instance| instance.spawned_with) {
            Some(None) => game.lives_mut().open(id),
            // The game frees the spawned scenes.
            Some(Some(_)) => _ = game.lives_mut().set(id, Life::Gone(None)),
            None => {}
        }
    }
}
