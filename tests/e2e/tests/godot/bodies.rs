//! Physics bodies: every player simulates them, and they come to rest at the same position for
//! everyone.

use synced_harness::{
    Outcome,
    game_session::{GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
};

const ALL_REST: &str = "[\"Body1\", \"Body2\", \"Body3\"].all(func(name): return \
    thing(name).sleeping and thing(name).position.y < 0.5)";

#[test]
fn unowned_bodies_fall_and_rest_identically_for_everyone() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("bodies")?;
    let mut both = session.join_all(["ann", "ben"], "bodies")?;
    for player in &mut both {
        player.until(ALL_REST)?;
    }
    let [ann, ben] = both;
    let mut cid = session.join("cid", "bodies")?;
    cid.until(ALL_REST)?;
    let mut all = [ann, ben, cid];
    wait_for_same_tree(&mut all)?;
    session.end(all)
}

#[test]
fn a_body_can_be_given_to_another_player_in_flight() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("body-thrown")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "bodies")?;
    ann.run("synced(\"Body3\").request_ownership()")?;
    ann.until("synced(\"Body3\").is_owner()")?;
    // Fast enough for several seconds of flight, even if the body has already fallen to the floor.
    ann.run("thing(\"Body3\").linear_velocity = Vector3(0, 25, 1)")?;
    ben.until("thing(\"Body3\").position.y > 4.0")?;
    ann.run("synced(\"Body3\").give_ownership(2)")?;
    ben.until("synced(\"Body3\").is_owner()")?;
    assert!(ben.get::<f64>("thing(\"Body3\").linear_velocity.length()")? > 0.1);
    ben.until("thing(\"Body3\").sleeping and thing(\"Body3\").position.y < 0.5")?;
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}
