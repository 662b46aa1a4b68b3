//! The addon's network conditioner, measured by comparing a conditioned player with another one.

use synced_harness::{
    Outcome,
    game_session::{GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
    player::{Player, all_run},
};

const ROUND_TRIP: &str = "SyncedSession.get_round_trip_msec()";
const PACKETS_LOST: &str = "SyncedSession.debug.get_stats().transport.packets_lost";
/// Sends 50 kB of calls.
const SEND_BULK: &str =
    "for call in 5: synced(\"Board\").call_synced(\"ring\", [\"x\".repeat(10_000)])";

#[test]
fn latency_loss_and_bandwidth_affect_only_the_player_who_sets_them() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("conditioner")?;
    let mut both = session.join_all(["ann", "ben"], "things")?;

    set(&mut both[0], "{round_trip_msec = 400}")?;
    both[0].until(&format!("{ROUND_TRIP} >= 400"))?;
    both[1].until(&format!("{ROUND_TRIP} < 400"))?;

    // QUIC itself counts the losses, and still delivers every call.
    set(&mut both[0], "{loss_percent = 30, jitter_msec = 5}")?;
    all_run(&mut both, &[SEND_BULK; 2].join("\n"))?;
    both[0].until(&format!("{PACKETS_LOST} >= 10"))?;
    for player in &mut both {
        player.until("thing(\"Board\").rung.size() == 20")?;
    }
    assert!(both[1].get::<u32>(PACKETS_LOST)? < both[0].get::<u32>(PACKETS_LOST)?);

    // At 8 kbit/s the calls need 50 seconds, so the same calls of the other player arrive first.
    set(&mut both[0], "{bandwidth_kbps = 8}")?;
    both[0].run(&format!("{SEND_BULK}\nthing(\"Board\").label = \"ann\""))?;
    both[1].run(&format!("{SEND_BULK}\nthing(\"Board\").value = \"ben\""))?;
    both[1].until("thing(\"Board\").rung.size() >= 25 and is_settled()")?;
    assert!(both[1].get::<bool>("thing(\"Board\").rung.size() < 30")?);
    set(&mut both[0], "{}")?;
    both[1].until("thing(\"Board\").rung.size() == 30 and thing(\"Board\").label == \"ann\"")?;
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_session_is_lost_in_an_outage_and_resumes_after_it() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_dedicated("conditioner-outage")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run("SyncedSession.debug.simulate_outage(600_000); thing(\"Board\").label = \"late\"")?;
    ann.until("journal.count(\"session_lost\") == 1")?;
    assert!(ben.get::<bool>("thing(\"Board\").label == \"\"")?);
    ann.run("SyncedSession.debug.simulate_outage(100)")?;
    ann.until("journal.count(\"session_resumed\") == 1")?;
    ben.until("thing(\"Board\").label == \"late\"")?;

    set(&mut ann, "{jitter_msec = 2.5}")?;
    for call in [
        "debug.set_network_conditions({latency = 80})",
        "debug.set_network_conditions({loss_percent = 101})",
        "debug.simulate_outage(-1)",
    ] {
        assert!(ann.get::<bool>(&format!("SyncedSession.{call} == ERR_INVALID_PARAMETER"))?);
    }
    assert!(ann.get::<bool>("SyncedSession.debug.get_network_conditions().jitter_msec == 2.5")?);
    ann.quit_expecting(&[
        "unknown option \"latency\"",
        "\"loss_percent\" must be a number from 0 to 100",
        "duration_msec is -1",
    ])?;
    session.end([ben])
}

fn set(player: &mut Player, conditions: &str) -> Outcome {
    let call = format!("SyncedSession.debug.set_network_conditions({conditions}) == OK");
    assert!(player.get::<bool>(&call)?);
    Ok(())
}
