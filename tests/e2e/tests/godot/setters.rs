//! Properties whose setters write other properties.

use synced_harness::{Outcome, game_session::GameSession, lockstep::in_lockstep};

const WEAPON: &str = "world.get_node(\"Weapon\")";

#[test]
fn writes_by_a_setter_during_replication_are_not_sent_back() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("setters")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "weapons")?;
    ann.run(&format!("{WEAPON}.kind = 2; {WEAPON}.shots = 5"))?;
    ben.until(&format!("{WEAPON}.kind == 2"))?;
    let [mut late] = session.join_all(["late"], "weapons")?;
    late.until(&format!("{WEAPON}.kind == 2"))?;
    ben.run(&format!("{WEAPON}.kind = 3"))?;
    for player in [&mut ann, &mut late] {
        player.until(&format!("{WEAPON}.kind == 3 and {WEAPON}.shots == 10"))?;
    }
    ann.run(&format!("{WEAPON}.kind = 4; {WEAPON}.shots = 7"))?;
    late.until(&format!("{WEAPON}.kind == 4"))?;
    for player in [&mut ann, &mut ben, &mut late] {
        player.run("await seconds(0.3)")?;
        player.until(&format!("is_settled() and {WEAPON}.shots == 7"))?;
    }
    session.end([ann, ben, late])
}

#[test]
fn a_subproperty_of_the_root_can_be_synced() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("sub-property")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "weapons")?;
    ann.run(&format!("{WEAPON}.position = Vector3(1, 2, 3)"))?;
    ben.until(&format!("{WEAPON}.position == Vector3(0, 2, 0)"))?;
    session.end([ann, ben])
}
