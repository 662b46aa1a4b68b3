//! Tells the session which scenes a game has open. The world decides when their rounds end.

use synced_protocol::{
    mutation::Mutation,
    presence::Presence,
    whereabouts::{Destination, LevelText},
};

use crate::{
    game::Game,
    proposals::{OptimisticChange, Proposal},
};

/// Sends all players to a level. That restarts it if this host is in it.
pub fn send_all_to<G: Game>(game: &mut G, file: LevelText) {
    let (open, levels) = (game.level_of_file(file.as_str()), game.levels());
    let ends = open.map(|level| levels.rounds().restart_of(level));
    let destination = Destination {
        number: levels.destination().number.wrapping_add(1),
        file,
        ends: ends.unwrap_or_default(),
    };
    game.levels_mut().head_for(&destination, false);
    report(game);
}

/// Follows a new destination of the host. A player who joins may be there already.
pub fn follow_host<G: Game>(game: &mut G, is_joining: bool) {
    let host = game.roster().whereabouts(game.roster().acting_host());
    follow(game, host.map(|host| host.destination), is_joining);
}

/// Lets a player who becomes the host among sleepers continue where the last host has sent them.
///
/// Only a host's destination is trusted otherwise. Here, each of the others could have had the role
/// by staying awake.
pub fn take_over<G: Game>(game: &mut G) {
    let (roster, me) = (game.roster(), game.link().me);
    let others = || roster.players().keys().filter(|player| **player != me);
    if roster.acting_host() == me
        && others().all(|player| roster.presence(*player) != Presence::Present)
    {
        let known = others().filter_map(|player| Some(roster.whereabouts(*player)?.destination));
        let newest = known.reduce(|one, other| if other.supersedes(&one) { other } else { one });
        follow(game, newest, true);
    }
}

fn follow<G: Game>(game: &mut G, destination: Option<Destination>, may_have_arrived: bool) {
    if let Some(to) = destination.filter(|to| to.supersedes(game.levels().destination())) {
        let has_arrived = may_have_arrived && game.level_of_file(to.file.as_str()).is_some();
        game.levels_mut().head_for(&to, has_arrived);
    }
}

/// Tells the session where this player is, if that has changed. A new node gets the round of the
/// last report, so this must precede each spawn and declaration.
pub fn report<G: Game>(game: &mut G) {
    game.before_report();
    if is_player(game) && game.levels().is_report_due(game.now()) {
        let own = game.whereabouts();
        if let Some(own) = game.levels_mut().report(own) {
            let step = Mutation::SetWhereabouts(own);
            game.propose(Proposal::new(step, OptimisticChange::Whereabouts));
        }
    }
    for end in game.levels_mut().take_ends() {
        game.propose(end);
    }
}

pub(crate) fn is_player<G: Game>(game: &G) -> bool {
    game.link().is_joined() && !game.link().is_replaying
}
