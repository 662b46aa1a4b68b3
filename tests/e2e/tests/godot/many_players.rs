//! Many players who change everything at once.

use std::collections::BTreeMap;

use synced_harness::{
    Outcome,
    game_session::{GameSession, open_players, wait_for_same_tree},
    lockstep::in_lockstep,
    player::{Player, all_run},
};
use synced_protocol::time::Micros;
use synced_transport::NetworkConditions;

const PLAY_SEC: u32 = 30;
const CONTESTS: u32 = 10;

/// The ownership changes of each node.
type Passes = BTreeMap<String, Vec<(u32, u32)>>;

#[test]
fn four_players_who_change_everything_at_random_see_the_same_tree() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("many-players")?;
    let mut players = session.join_all(["ann", "ben", "cid", "dot"], "things")?;
    for (seed, player) in (1..).zip(&mut players) {
        player.run(&format!("Churn.begin(player, world, {seed}, {PLAY_SEC})"))?;
    }
    for player in &mut players {
        player.until("act(\"Churn\").is_done")?;
    }
    let digest = wait_for_same_tree(&mut players)?;
    assert_all_did_everything(&mut players)?;
    assert_all_saw_the_same_order(&mut players)?;
    assert_every_grab_was_decided(&mut players)?;
    let late = session.join("eve", "things")?;
    let mut all: Vec<_> = players.into_iter().chain([late]).collect();
    assert_eq!(
        wait_for_same_tree(&mut all)?,
        digest,
        "a late joiner changed what the others see"
    );
    session.end(all)
}

#[test]
fn high_latency_players_who_keep_rebuilding_the_tree_converge() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("many-builders")?;
    let network = NetworkConditions::default().with_round_trip(Micros::from_millis(80));
    let names = ["ann", "ben", "cid"];
    let mut players = open_players(session.godot(), session.folder(), &names, "things")?;
    for player in &mut players {
        session.connect(player)?;
        player.set_network(network)?;
    }
    all_run(
        &mut players,
        "Churn.begin(player, world, me, 6); act(\"Churn\").act_sec = 0.01; \
         act(\"Churn\").weights = [1, 0.5, 1, 0.5, 3, 0.5, 8, 0, 0, 0.5]",
    )?;
    for player in &mut players {
        player.until("act(\"Churn\").is_done")?;
    }
    players.push(session.join("late", "things")?);
    wait_for_same_tree(&mut players)?;
    session.end(players)
}

#[test]
fn when_four_players_grab_at_once_exactly_one_gets_it() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("contest")?;
    let mut players = session.join_all(["ann", "ben", "cid", "dot"], "things")?;
    for contest in 1..=CONTESTS {
        all_run(&mut players, "synced(\"Cup1\").request_ownership()")?;
        let is_decided = format!(
            "journal.of(synced(\"Cup1\"), \"ownership_changed\").size() == {}",
            2 * contest - 1
        );
        let mut winners = 0;
        for player in &mut players {
            player.until(&is_decided)?;
            player.until("not synced(\"Cup1\").is_pending()")?;
            winners += u32::from(player.get::<bool>("synced(\"Cup1\").is_owner()")?);
        }
        assert_eq!(winners, 1, "contest {contest}");
        all_run(
            &mut players,
            "if synced(\"Cup1\").is_owner(): synced(\"Cup1\").release_ownership()",
        )?;
        for player in &mut players {
            player.until("synced(\"Cup1\").get_owner_id() == 0")?;
        }
    }
    let mut denials = 0;
    for player in &mut players {
        denials +=
            player.get::<u32>("journal.of(synced(\"Cup1\"), \"ownership_denied\").size()")?;
    }
    assert_eq!(
        denials,
        3 * CONTESTS,
        "every loser of every contest must be notified"
    );
    assert_all_saw_the_same_order(&mut players)?;
    session.end(players)
}

fn assert_all_did_everything(players: &mut [Player]) -> Outcome {
    for player in players {
        let done: BTreeMap<String, u32> = player.get("act(\"Churn\").done")?;
        assert_eq!(done.len(), 9, "an action was never performed: {done:?}");
    }
    Ok(())
}

/// Asserts that all players saw each node's ownership changes and calls in the same order.
fn assert_all_saw_the_same_order(players: &mut [Player]) -> Outcome {
    let mut seen = Vec::new();
    for player in players {
        let passes: Passes = player.get("journal.of_nodes(\"ownership_changed\")")?;
        let rung: BTreeMap<String, Vec<i64>> = player.get("what_was_rung()")?;
        seen.push((passes, rung));
    }
    assert!(
        seen.windows(2).all(|pair| pair[0] == pair[1]),
        "players saw different orders: {seen:#?}"
    );
    for (node, passes) in &seen[0].0 {
        let is_chain = passes.windows(2).all(|pair| pair[0].1 == pair[1].0);
        assert!(
            is_chain,
            "node {node} was transferred by a player who did not own it: {passes:?}"
        );
    }
    Ok(())
}

/// Each request is confirmed or rejected exactly once; each confirmed one made its player the owner
/// of a free node.
fn assert_every_grab_was_decided(players: &mut [Player]) -> Outcome {
    for player in players {
        let requests: Vec<u64> = player.get("act(\"Churn\").requests")?;
        let confirmed: Vec<(u64,)> = player.get("journal.all(\"mutation_confirmed\")")?;
        let rejected: Vec<(u64, String, String)> =
            player.get("journal.all(\"mutation_rejected\")")?;
        let won = requests
            .iter()
            .filter(|request| confirmed.iter().any(|(seq,)| seq == *request));
        let lost = requests
            .iter()
            .filter(|request| rejected.iter().any(|(seq, ..)| seq == *request));
        let (won, lost) = (won.count(), lost.count());
        assert_eq!(
            won + lost,
            requests.len(),
            "a request was not decided exactly once"
        );
        let me: u32 = player.get("me")?;
        let passes: Passes = player.get("journal.of_nodes(\"ownership_changed\")")?;
        let granted = passes
            .values()
            .flatten()
            .filter(|pass| **pass == (0, me))
            .count();
        // The addon itself briefly takes an unowned node whose carrier was despawned, to confirm
        // the node's new transform. A player can therefore have more grants than requests.
        assert!(
            won <= granted,
            "{won} requests were confirmed, but only {granted} granted"
        );
    }
    Ok(())
}
