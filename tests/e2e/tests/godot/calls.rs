//! Remote calls (RPCs) to all players and to a single player.

use synced_harness::{Outcome, game_session::GameSession, lockstep::in_lockstep};

#[test]
fn a_call_to_one_player_reaches_only_that_player_and_in_order() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("call-to-one")?;
    let [mut ann, mut ben, mut cleo] = session.join_all(["ann", "ben", "cleo"], "things")?;
    ann.run(
        "synced(\"Cup1\").call_synced_to(2, \"ring\", [\"for ben\"]); \
         synced(\"Cup1\").call_synced(\"ring\", [\"for all\"]); \
         synced(\"Cup1\").call_synced_to(me, \"ring\", [\"for me\"])",
    )?;
    ann.until("thing(\"Cup1\").rung == [\"for all\", \"for me\"]")?;
    ben.until("thing(\"Cup1\").rung == [\"for ben\", \"for all\"]")?;
    cleo.until("thing(\"Cup1\").rung == [\"for all\"]")?;

    ben.quit()?;
    ann.until("journal.all(\"player_left\") == [[2]]")?;
    assert!(ann.get::<bool>(
        "[2, 99, -1].all(func(id): return synced(\"Cup1\").call_synced_to(id, \"ring\") == 0)"
    )?);
    ann.quit_expecting(&[
        "Cup1/SyncedNode: call_synced_to(\"ring\"): player 2 is not in the session",
    ])?;
    session.end([cleo])
}

#[test]
fn an_immediate_call_runs_locally_without_delay_and_only_once() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("call-immediate")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    let at_once: bool = ann.get(
        "synced(\"Cup1\").call_synced(\"ring\", [1], true) > 0 and thing(\"Cup1\").rung == [1]",
    )?;
    assert!(at_once, "the immediate call did not run immediately");
    ann.run("synced(\"Cup1\").call_synced(\"ring\", [2])")?;
    for player in [&mut ann, &mut ben] {
        player.until("thing(\"Cup1\").rung == [1, 2]")?;
    }

    ben.run("synced(\"Rules\").call_synced(\"ring\", [3], true)")?;
    ben.until(
        "journal.of(synced(\"Rules\"), \"write_rejected\").map(func(it): return it[0]) == \
         [\"server_only\"]",
    )?;
    assert!(ben.get::<bool>("thing(\"Rules\").rung == [3]")?);
    assert!(ann.get::<bool>("thing(\"Rules\").rung == []")?);

    ben.run("SyncedSession.leave(); await SyncedSession.session_left")?;
    ben.run("synced(\"Cup1\").call_synced(\"ring\", [4], true)")?;
    assert!(
        ben.get::<bool>("thing(\"Cup1\").rung == [1, 2, 4]")?,
        "without a session nothing is called"
    );
    session.end([ann, ben])
}

#[test]
fn only_marked_methods_are_called_and_the_caller_gets_one_error() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("call-marks")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "purses")?;
    let sequences: Vec<u64> = ben.get(
        "[\"spend\", \"spend\", \"_wipe\", \"queue_free\", \"@coins_setter\", \"fine\", \"fine\"]\
         .map(func(method): return synced(\"First\").call_synced(method, [], true))",
    )?;
    assert_eq!(sequences, [0; 7]);
    ben.run("SyncedTransaction.new().call_method(synced(\"First\"), \"spend\").commit()")?;
    ben.run(
        "synced(\"First\").call_synced(\"_underscored\"); \
         synced(\"First\").call_synced(\"greet_twice\")",
    )?;
    // Each player runs `greet_twice`, which greets the local player immediately and also greets the
    // other player.
    ann.until(
        "purse(\"First\").calls == [[\"_underscored\", 2], [\"greet\", 1], [\"greet_twice\", 2], \
         [\"greet\", 2]]",
    )?;
    ben.until(
        "purse(\"First\").calls == [[\"_underscored\", 2], [\"greet\", 2], [\"greet_twice\", 2], \
         [\"greet\", 1]]",
    )?;
    for player in [&mut ann, &mut ben] {
        assert!(
            player.get::<bool>(
                "Purse.breaches == [] and SyncedSession.get_remote_sender_id() == 0"
            )?
        );
    }
    assert_eq!(
        ben.count_in_log("First/SyncedNode: call_synced(\"spend\")"),
        1
    );
    assert_eq!(ben.count_in_log("call_synced(\"fine\")"), 1);
    ben.quit_expecting(&["Add @rpc(", "only the node's authority may call"])?;
    session.end([ann])
}

#[test]
fn calls_with_wrong_arguments_give_each_player_one_error() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("call-arguments")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "purses")?;
    ben.run(
        "for arguments in [[], [\"text\"], [1, 2], [null], [7]]: \
         synced(\"First\").call_synced(\"pay\", arguments)",
    )?;
    for player in [&mut ann, &mut ben] {
        player.until("purse(\"First\").calls == [[\"pay 7\", 2]]")?;
    }
    let error =
        "First/SyncedNode: a call of \"pay\" by player 2 was ignored: the number or the types";
    for player in [ben, ann] {
        assert_eq!(player.count_in_log(error), 1);
        player.quit_expecting(&[error])?;
    }
    session.end([])
}

#[test]
fn arrays_and_dictionaries_get_the_types_of_the_receiving_script() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("call-typed")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "purses")?;
    ben.run(
        r#"for arguments in [[["x"], {}, [], []], [[], {}, [thing("Door")], []],
		[[1, 2], {"a": 1}, [purse("Second")], [3]]]:
	synced("First").call_synced("share", arguments)
spawner().spawn("res://things/purse.tscn", {tags = ["gold"]})"#,
    )?;
    for player in [&mut ann, &mut ben] {
        player.until("purse(\"First\").calls.size() == 1")?;
        let call: String = player.get("purse(\"First\").calls[0][0]")?;
        assert_eq!(call, r#"share [1, 2] { "a": 1.0 } ["Second"] [3]"#);
        player.until(
            "world.get_children().any(func(it): return it is Purse and it.tags == [\"gold\"])",
        )?;
    }
    for player in [ben, ann] {
        player.quit_expecting(&["a call of \"share\" by player 2 was ignored"])?;
    }
    session.end([])
}

#[test]
fn the_authority_is_the_owner_or_else_the_host() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("call-authority")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "purses")?;
    let is_called: bool = ann.get("synced(\"Second\").call_synced(\"fine\") > 0")?;
    assert_eq!(is_called, session.is_hosted());
    if is_called {
        ben.until("purse(\"Second\").calls == [[\"fine\", 1]]")?;
    }

    // Ben makes two calls while he owns the node, and three more after releasing it.
    ben.run(
        "var node := synced(\"First\"); node.request_ownership(); node.call_synced(\"fine\"); \
         node.call_synced(\"notify_others\"); node.release_ownership(); \
         node.call_synced(\"fine\"); node.call_synced_to(1, \"notify_others\"); \
         node.call_synced(\"greet\")",
    )?;
    ann.until("purse(\"First\").calls == [[\"fine\", 2], [\"notify_others\", 2], [\"greet\", 2]]")?;
    ben.until("purse(\"First\").calls == [[\"fine\", 2], [\"greet\", 2]]")?;
    assert_eq!(
        ben.get::<u32>("journal.of(synced(\"First\"), \"write_rejected\").size()")?,
        2
    );
    assert_eq!(
        ben.get::<u64>("synced(\"First\").call_synced_to(me, \"notify_others\")")?,
        0
    );
    ben.quit_expecting(&[
        "call_synced(\"fine\"): only the node's authority",
        "call_synced(\"notify_others\"): only the node's authority",
        "Add \"call_local\"",
    ])?;
    let denied = ["Second/SyncedNode: call_synced(\"fine\"): only the node's authority"];
    ann.quit_expecting(if is_called { &[] } else { &denied })?;
    session.end([])
}
