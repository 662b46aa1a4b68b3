//! Checks the results of a demo run.

use std::{collections::BTreeMap, fmt};

use crate::{bots::BotResult, host::Failover, session::DemoResult};

/// How many differences between two trees are shown.
const DIFFERENCES_SHOWN: usize = 5;
const FALLEN_CRATES_MIN: u32 = 50;
const FLOWN_ON_METERS_MIN: f64 = 1.0;

/// The old and the new owner of a mug.
type OwnerChange = (u32, u32);

/// The result of one check.
#[derive(Debug)]
pub(crate) struct PromiseCheck {
    pub(crate) holds: bool,
    text: String,
}

impl fmt::Display for PromiseCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "  {}  {}",
            if self.holds { "yes" } else { "NO " },
            self.text
        )
    }
}

/// Runs all checks. The players' exit status and logs have already been checked.
pub(crate) fn checks(played: &DemoResult) -> Vec<PromiseCheck> {
    let always = [
        check_cards(played),
        check_secrecy(played),
        check_table_tennis(played),
        check_tower(played),
        check_flight(played),
        check_score(played),
        check_trees(played),
        check_at_rest(played),
        check_ownership(played),
        check_divergences(played),
    ];
    // A server counts only the players who joined while it was the leader.
    let presence = played.failover.is_none().then(|| check_joins(played));
    let voice = played.has_microphone.then(|| check_voice(played));
    let failover = played.failover.iter().flat_map(|failover| {
        [
            check_new_leader(failover),
            check_history(failover),
            check_server_digests(failover),
        ]
    });
    presence
        .into_iter()
        .chain(voice)
        .chain(always)
        .chain(failover)
        .collect()
}

fn check_new_leader(failover: &Failover) -> PromiseCheck {
    let Failover {
        killed,
        leads_now,
        gap,
        ..
    } = failover;
    PromiseCheck {
        holds: killed != leads_now && gap.is_some(),
        text: match gap {
            Some(gap) => format!(
                "leader {killed} was killed and server {leads_now} took over: {:.1} ms from the \
                 last confirmation before the kill to the first after",
                gap.0 as f64 / 1e3
            ),
            None => {
                format!("leader {killed} was killed, and no write was confirmed afterwards")
            }
        },
    }
}

fn check_history(failover: &Failover) -> PromiseCheck {
    let checked = &failover.history;
    PromiseCheck {
        holds: checked.is_ok(),
        text: match checked {
            Ok(counters) => format!(
                "all {} counter writes were confirmed, and another player saw each exactly once \
                 and in order",
                counters.written()
            ),
            Err(failure) => format!("the counter workload failed: {failure}"),
        },
    }
}

fn check_server_digests(failover: &Failover) -> PromiseCheck {
    let digests = &failover.servers.digests;
    let holds = digests.windows(2).all(|pair| pair[0].1 == pair[1].1);
    let shown: Vec<_> = digests
        .iter()
        .map(|(server, digest)| format!("server {server} {digest}"))
        .collect();
    PromiseCheck {
        holds,
        text: format!(
            "the remaining servers had the same world at the end: {}",
            shown.join(", ")
        ),
    }
}

/// A late joiner never saw the tower standing, but knows each crate's initial position.
fn check_tower(played: &DemoResult) -> PromiseCheck {
    let fallen = played.late.report.fallen_crates;
    let is_same = |player: &BotResult| player.report.fallen_crates == fallen;
    PromiseCheck {
        holds: fallen >= FALLEN_CRATES_MIN && played.all().all(is_same),
        text: format!("the tower has fallen: {fallen} of 100 crates have moved"),
    }
}

/// The mod counts crates that are lower than their initial position, which is most of the moved
/// crates.
fn check_score(played: &DemoResult) -> PromiseCheck {
    let score = played.late.report.score;
    PromiseCheck {
        holds: score > 0 && score <= played.late.report.fallen_crates,
        text: format!("the server has counted a score of {score}"),
    }
}

fn check_cards(played: &DemoResult) -> PromiseCheck {
    let winner = played
        .players
        .first()
        .map_or("", |first| &first.report.winner);
    let is_agreed = played
        .players
        .iter()
        .all(|player| player.report.winner == winner);
    let [cards, cheats, refused] =
        ["cards_played", "cheats", "cheats_refused"].map(|action| played.count(action));
    PromiseCheck {
        holds: !winner.is_empty() && is_agreed && cards > 0 && cheats > 0 && refused == cheats,
        text: format!(
            "{winner} won a round of cards, and the dealer refused {refused} of {cheats} \
             attempts to cheat"
        ),
    }
}

/// Bots miss the ball on a busy machine, so no number of returns is required.
fn check_table_tennis(played: &DemoResult) -> PromiseCheck {
    let score = played.late.report.tennis_score;
    let seen: Vec<_> = played
        .players
        .iter()
        .map(|player| &player.report.tennis_points)
        .collect();
    let total = |points: &[usize]| {
        [0, 1].map(|side| points.iter().filter(|scorer| **scorer == side).count())
    };
    PromiseCheck {
        holds: seen
            .iter()
            .all(|points| *points == seen[0] && total(points) == score),
        text: format!(
            "table tennis stands at {} : {} after {} returns, and each player awarded the points \
             to the same sides: {seen:?}",
            score[0],
            score[1],
            played.count("returns")
        ),
    }
}

fn check_secrecy(played: &DemoResult) -> PromiseCheck {
    let [hidden, seen] = ["hands_hidden", "hands_seen"].map(|action| played.count(action));
    PromiseCheck {
        holds: hidden > 0 && seen == 0,
        text: format!(
            "no player received another's hand: {seen} of {} looks at one showed its cards",
            hidden + seen
        ),
    }
}

/// Only the first player speaks. In a short run, the late joiner may arrive during a pause.
fn check_voice(played: &DemoResult) -> PromiseCheck {
    let heard: Vec<_> = played
        .all()
        .skip(1)
        .map(|player| player.report.count("voice_frames"))
        .collect();
    PromiseCheck {
        holds: heard.iter().any(|frames| *frames > 0),
        text: format!(
            "the first player spoke into a microphone, and the others heard it for {heard:?} frames"
        ),
    }
}

fn check_flight(played: &DemoResult) -> PromiseCheck {
    let ways = played.players.iter();
    let shortest = ways
        .map(|player| player.report.flown_on_meters)
        .fold(f64::INFINITY, f64::min);
    PromiseCheck {
        holds: shortest >= FLOWN_ON_METERS_MIN,
        text: format!("a ball whose thrower left in mid-throw traveled another {shortest:.1} m"),
    }
}

fn check_trees(played: &DemoResult) -> PromiseCheck {
    let first = &played.late;
    let other = played
        .players
        .iter()
        .find(|player| player.report.digest != first.report.digest);
    match other {
        None => PromiseCheck {
            holds: true,
            text: format!(
                "all {} players see the same tree, including the late joiner: {} nodes, {} strokes",
                played.all().count(),
                first.report.tree.len(),
                first.report.strokes,
            ),
        },
        Some(other) => PromiseCheck {
            holds: false,
            text: differences(first, other),
        },
    }
}

fn differences(one: &BotResult, other: &BotResult) -> String {
    let (ours, theirs) = (&one.report.tree, &other.report.tree);
    let all: BTreeMap<_, _> = ours.iter().chain(theirs).collect();
    let differing = all.keys().filter(|id| ours.get(**id) != theirs.get(**id));
    let lines = differing.take(DIFFERENCES_SHOWN).map(|id| {
        let seen = |tree: &BTreeMap<String, String>| {
            tree.get(*id).map_or("not there".to_owned(), String::clone)
        };
        format!(
            "\n       {}: {}\n       {}: {}",
            one.name,
            seen(ours),
            other.name,
            seen(theirs)
        )
    });
    format!(
        "{} and {} see different trees:{}",
        one.name,
        other.name,
        lines.collect::<String>()
    )
}

fn check_at_rest(played: &DemoResult) -> PromiseCheck {
    let restless: Vec<_> = played
        .all()
        .filter(|player| !player.report.is_at_rest)
        .collect();
    let shown = restless
        .iter()
        .map(|player| format!("{}: {}", player.name, player.report.problem));
    let (confirmed, rejected) = played.all().fold((0, 0), |(confirmed, rejected), player| {
        let counters = &player.report.stats.client.counters;
        (confirmed + counters.confirmed, rejected + counters.rejected)
    });
    PromiseCheck {
        holds: restless.is_empty(),
        text: if restless.is_empty() {
            format!(
                "no proposal is pending: {confirmed} proposals were confirmed, {rejected} \
                 rejected with a reason"
            )
        } else {
            format!(
                "some proposals are pending: {}",
                shown.collect::<Vec<_>>().join("; ")
            )
        },
    }
}

/// Each player saw the ownership changes since it joined, so they must be a suffix of the longest
/// list.
fn check_ownership(played: &DemoResult) -> PromiseCheck {
    let mut witnesses: BTreeMap<&str, Vec<&[OwnerChange]>> = BTreeMap::new();
    for player in played.all() {
        for (mug, changes) in &player.report.ownership_changes {
            witnesses.entry(mug).or_default().push(changes);
        }
    }
    let disputed = witnesses
        .iter()
        .find(|(_, seen)| agreed_chain(seen).is_none());
    let changes: usize = witnesses
        .values()
        .filter_map(|seen| agreed_chain(seen))
        .map(<[OwnerChange]>::len)
        .sum();
    let [lost, passed] = ["grabs_lost", "mugs_received"].map(|action| played.count(action));
    PromiseCheck {
        holds: disputed.is_none() && passed == 2,
        text: match disputed {
            None => format!(
                "each mug had one owner at a time, the same for everyone: {changes} changes, \
                 {lost} grabs lost to another player, {passed} of 2 passes from hand to hand"
            ),
            Some((mug, seen)) => {
                format!("players disagree on the ownership changes of mug {mug}: {seen:?}")
            }
        },
    }
}

/// Returns the ownership changes if all players agree on them and each change starts from the
/// previous change's new owner.
fn agreed_chain<'a>(seen: &[&'a [OwnerChange]]) -> Option<&'a [OwnerChange]> {
    let longest = *seen.iter().max_by_key(|changes| changes.len())?;
    let is_agreed = seen.iter().all(|changes| longest.ends_with(changes));
    let is_chain = longest.windows(2).all(|pair| pair[0].1 == pair[1].0);
    (is_agreed && is_chain).then_some(longest)
}

fn check_divergences(played: &DemoResult) -> PromiseCheck {
    let divergences: u64 = played
        .all()
        .map(|player| player.report.stats.client.counters.divergences)
        .sum();
    let counters = &played.stats.server.counters;
    PromiseCheck {
        holds: divergences == 0,
        text: format!(
            "no replica ever differed from the leader's world: {} commits, {} rejections",
            counters.commits, counters.rejections
        ),
    }
}

fn check_joins(played: &DemoResult) -> PromiseCheck {
    let joined = played.stats.server.counters.players_joined;
    let code = &played.code;
    // Includes the player who left.
    let players = played.all().count() + 1;
    PromiseCheck {
        holds: joined == players as u64
            && !code.is_empty()
            && played.all().all(|player| player.report.room == *code),
        text: format!(
            "the first player created the room {code}, and the friends joined by its code: \
             {joined} of {players} players joined exactly once"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_joiner_may_miss_events_but_must_not_see_different_ones() {
        let all: &[OwnerChange] = &[(0, 1), (1, 0), (0, 2)];
        assert_eq!(agreed_chain(&[&all[1..], all, &[]]), Some(all));
        assert_eq!(agreed_chain(&[all, &all[..2]]), None);
        assert_eq!(agreed_chain(&[all, &[(0, 1)]]), None);
    }

    #[test]
    fn an_ownership_change_by_a_non_owner_is_detected() {
        assert_eq!(agreed_chain(&[&[(0, 1), (2, 0)]]), None);
    }
}
