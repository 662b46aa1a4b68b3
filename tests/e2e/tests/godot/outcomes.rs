//! All players learn the same touches, hits and area entries of a body.

use synced_harness::{
    Outcome,
    bot::Bot,
    game_session::{GAME_NAME, GAME_VERSION, GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
    player::{Player, all_run},
};
use synced_protocol::{
    contact::{ContactKind, Witness},
    id::{LogIndex, NodeId, PlayerId},
    mutation::Mutation,
};
use synced_testbed::builders::{contact, give};

const TAKE: &str = "world.synced.request_ownership()";
const PUSH: &str = "world.ball.linear_velocity = Vector3(3, 0, 0)";

#[test]
fn a_return_confirms_what_only_the_receivers_copy_has_met() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("outcomes-return")?;
    let mut players = join_with_latency(&session)?;
    let [ann, ben] = &mut players;
    // However late the return is, Ann's copy meets only the near area.
    ann.run("world.get_node('Far').monitoring = false; world.get_node('Wall').free()")?;
    ben.run("world.return_from_far()")?;
    ann.run(&format!("{TAKE}; {PUSH}"))?;
    assert_events(&mut players, &["touch 1", "Near 1", "Far 1", "touch 2"])?;
    session.end(players)
}

#[test]
fn a_push_and_a_paddle_are_touches_and_a_late_joiner_learns_the_last() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("outcomes-paddle")?;
    let mut players = join_with_latency(&session)?;
    players[1].run("synced('Paddle').request_ownership()")?;
    players[0].until("synced('Paddle').get_owner_id() == 2")?;
    players[0].run("world.ball.add_collision_exception_with(world.get_node('Paddle'))")?;
    players[0].run("world.ball.apply_central_impulse(Vector3(-2, 0, 0))")?;
    assert_events(&mut players, &["touch 1", "touch 2"])?;
    let mut cid = session.join("cid", "pitch")?;
    cid.until("world.synced.get_last_toucher() == 2")?;
    session.end(players.into_iter().chain([cid]))
}

#[test]
fn without_a_session_each_stroke_counts_and_lasting_contact_is_one_hit() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("outcomes-alone")?;
    let mut alone = [session.open("ann", "pitch")?];
    alone[0].until("world.ball.sleeping")?;
    alone[0].run(&format!(
        "{PUSH}
await world.hit
world.ball.gravity_scale = 1.0; world.ball.linear_velocity = Vector3(-0.5, 0, 3)"
    ))?;
    let mut events = vec!["touch 1", "Near 1", "Far 1", "Wall 1", "touch 1", "Floor 1"];
    assert_events(&mut alone, &events)?;
    alone[0].until("world.ball.sleeping")?;
    alone[0].run(PUSH)?;
    alone[0].until("world.ball.position.x > 4.0 and world.ball.sleeping")?;
    events.push("touch 1");
    assert_events(&mut alone, &events)?;
    session.end(alone)
}

#[test]
fn each_serve_of_a_frozen_ball_is_a_touch_and_repeats_no_old_hit() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("outcomes-serve")?;
    let mut alone = [session.join("ann", "pitch")?];
    alone[0].run(
        &format!(
            "for serve in 2:
    {TAKE}; world.ball.freeze = true; world.ball.position = Vector3(2.5, 1, 0)
    for tick in 15: await player.get_tree().physics_frame
    world.ball.freeze = false; world.ball.gravity_scale = 2.0
    await world.hit"
        )
        .replace("    ", "\t"),
    )?;
    assert_events(&mut alone, &["touch 1", "Near 1", "Floor 1"].repeat(2))?;
    session.end(alone)
}

#[test]
fn only_the_player_who_moves_a_body_can_report_and_paths_are_checked() -> Outcome {
    let session = GameSession::begin_dedicated("outcomes-forged")?;
    let mut ann = [session.join("ann", "pitch")?];
    ann[0].until("is_settled()")?;
    let world: String = ann[0].get("str(world.get_path()).trim_prefix('/root/')")?;
    let ball = NodeId(
        ann[0]
            .get::<i64>("world.synced.get_synced_id()")?
            .cast_unsigned(),
    );
    let config = Bot::config(GAME_NAME, GAME_VERSION, "mallory");
    let mut mallory = Bot::join(&session.server().url(), config)?;
    let witness = Witness::Mover {
        seen: LogIndex::ZERO,
    };
    let report = |kind, path: &str| {
        let mut step = contact(kind, [ball, NodeId::ROOT], PlayerId(1), witness);
        if let Mutation::Contact(contact) = &mut step {
            contact.claim.target.collider.path = format!("{world}{path}");
        }
        step
    };
    mallory.propose(report(ContactKind::AreaEntry, "/Near"));
    mallory.propose(give(ball, mallory.player()));
    for path in ["/Far", "/Wall", "/Wall/../Far"] {
        mallory.propose(report(ContactKind::AreaEntry, path));
    }
    assert_events(&mut ann, &["Far 2", "null 2", "null 2"])?;
    session.end(ann)
}

fn join_with_latency(session: &GameSession) -> Outcome<[Player; 2]> {
    let mut players = [session.open("ann", "pitch")?, session.open("ben", "pitch")?];
    all_run(
        &mut players,
        "SyncedSession.debug.set_network_conditions({round_trip_msec = 75})",
    )?;
    for player in &mut players {
        session.connect(player)?;
    }
    wait_for_same_tree(&mut players)?;
    Ok(players)
}

fn assert_events(players: &mut [Player], expected: &[&str]) -> Outcome {
    for player in players {
        let arrival = player.until(&format!("world.events.size() >= {}", expected.len()));
        assert_eq!(player.get::<Vec<String>>("world.events")?, expected);
        arrival?;
    }
    Ok(())
}
