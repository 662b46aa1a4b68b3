//! Regression tests for attacks that once succeeded.

use synced_harness::{Outcome, print_uncaptured};
use synced_protocol::{
    attachment::{HolderKind, Offset},
    contact::{ColliderKind, Contact, ContactClaim, ContactKind, Sighting, Witness},
    id::{NodeId, PlayerId},
    message::Change,
    mutation::{Mutation, ParentRef, Spawn, Transaction},
    value::Value,
    whereabouts::{Destination, LevelText, Round, Whereabouts},
};
use synced_testbed::builders::attach;

use super::{
    PURSE, SPARK, Victim, call, property, scene_node,
    server::{HostileServer, VICTIM, now},
    spawn,
};

#[test]
fn a_call_from_the_network_runs_only_marked_methods_and_only_for_their_authority() -> Outcome {
    let mut victim = Victim::start("hostile-calls")?;
    let mut server = victim.join()?;
    let (guest, host) = (server.add_player(false)?, server.add_player(true)?);
    let purse = scene_node("/First");
    let unmarked = [
        "spend",
        "_wipe",
        "\u{feff}_wipe",
        "greet\0",
        "\u{feff}greet",
        "queue_free",
        "free",
    ];
    for method in unmarked {
        assert!(server.act(host, call(purse, method, Vec::new()))?);
    }
    assert!(server.act(host, call(purse, "@coins_setter", vec![Value::Int(9_999)]))?);
    assert!(server.act(
        host,
        call(purse, "call", vec![Value::String("spend".into())])
    )?);
    for player in [guest, host] {
        assert!(server.act(player, call(purse, "fine", Vec::new()))?);
    }
    let to = guest;
    assert!(server.act(guest, Mutation::TransferOwnership { node: purse, to })?);
    for player in [host, guest] {
        assert!(server.act(player, call(purse, "fine", Vec::new()))?);
    }
    for number in 0..500 {
        assert!(server.act(guest, call(purse, &format!("flood{number}"), Vec::new()))?);
    }
    victim.settle(&mut server)?;

    let calls: Vec<(String, u32)> = victim.player.get("purse(\"First\").calls")?;
    assert_eq!(
        calls,
        [host, guest].map(|player| ("fine".to_owned(), player.0))
    );
    assert_eq!(victim.player.get::<u32>("purse(\"First\").coins")?, 100);
    assert_eq!(victim.player.count_in_log("was ignored"), 64);
    victim.assert_unharmed()
}

#[test]
fn a_spawn_from_the_network_sets_only_listed_properties() -> Outcome {
    let mut victim = Victim::start("hostile-spawns")?;
    let mut server = victim.join()?;
    let host = server.add_player(true)?;
    let text = |text: &str| Value::String(text.to_owned());
    let properties = vec![
        property("coins", Value::Int(1)),
        property("exported", Value::Int(2)),
        property("listed", Value::Int(3)),
        property("position", Value::Vector3([4.0, 0.0, 0.0])),
        property("is_admin", Value::Bool(true)),
        property(".:is_admin", Value::Bool(true)),
        property("\u{feff}script", Value::Nil),
        property("\u{feff}name", text("Renamed")),
        property("..:name", text("Renamed")),
        property("scene_file_path", text(&victim.outside_scene())),
        property("process_thread_group", Value::Int(2)),
    ];
    let purse = spawn(server.next_id(host), PURSE, properties);
    assert!(server.act(host, Mutation::Spawn(purse))?);
    let properties = vec![
        property("emitting", Value::Bool(true)),
        property("amount", Value::Int(i32::MAX.into())),
    ];
    let spark = spawn(server.next_id(host), SPARK, properties);
    assert!(server.act(host, Mutation::Spawn(spark))?);
    let purse = format!("Purse_{}_1", host.0);
    for path in ["..", "/root", "%Door", "Door/..", "\u{feff}..", &purse] {
        let mut misplaced = spawn(
            server.next_id(host),
            PURSE,
            vec![property("coins", Value::Int(0))],
        );
        misplaced.parent.path = path.to_owned();
        assert!(server.act(host, Mutation::Spawn(misplaced))?);
    }
    victim.settle(&mut server)?;

    let is_as_listed: bool = victim.player.get(&format!(
        "(func(it): return [it.coins, it.exported, it.listed, it.position.x, \
         it.process_thread_group, it.scene_file_path]).call(purse({purse:?})) == [1, 2, 3, 4.0, 0, \
         \"res://things/purse.tscn\"]"
    ))?;
    assert!(is_as_listed);
    assert_eq!(
        victim
            .player
            .get::<u32>(&format!("world.get_node(\"Spark_{}_2\").amount", host.0))?,
        8
    );
    let purses = "player.get_tree().root.find_children(\"Purse_*\", \"\", true, false).size()";
    assert_eq!(victim.player.get::<u32>(purses)?, 1);
    victim.assert_unharmed()
}

#[test]
fn a_server_cannot_make_the_game_load_a_file() -> Outcome {
    let mut victim = Victim::start("hostile-file")?;
    let mut server = victim.join()?;
    let host = server.add_player(true)?;
    let below = |anchor, path: &str| ParentRef {
        anchor,
        path: path.to_owned(),
    };
    // The attack: move the level away, and give its name to an impostor that claims a different
    // scene file. The game must not load that file when it restores a despawned node of the level.
    let [carrier, impostor] = [server.next_id(host), server.next_id(host)];
    let coins = property("coins", Value::Int(0));
    let disguise = vec![
        coins.clone(),
        property("\u{feff}name", Value::String("World".to_owned())),
        property("scene_file_path", Value::String(victim.outside_scene())),
    ];
    let beside_level = |node, properties| {
        Mutation::Spawn(Spawn {
            parent: below(NodeId::ROOT, "Player"),
            ..spawn(node, PURSE, properties)
        })
    };
    let door = scene_node("/Door");
    for step in [
        beside_level(carrier, vec![coins]),
        Mutation::Reparent {
            node: scene_node(""),
            parent: below(carrier, ""),
        },
        beside_level(impostor, disguise),
        Mutation::Despawn { node: door },
        Mutation::EndScene { nodes: vec![door] },
    ] {
        assert!(server.act(PlayerId::SERVER, step.clone())? || server.act(host, step)?);
        victim.settle(&mut server)?;
        victim.player.run("await seconds(0.1)")?;
    }
    victim.assert_unharmed()
}

#[test]
fn the_nodes_of_a_player_who_leaves_are_removed_over_many_frames() -> Outcome {
    const NODES: usize = 8_000;
    /// The default budget covers freeing 200 scenes of two nodes each, if nothing else takes time.
    const NODES_PER_FRAME_MAX: usize = 201;
    let mut victim = Victim::start("hostile-crowd")?;
    let mut server = victim.join()?;
    let guest = server.add_player(false)?;
    victim
        .player
        .run("ProjectSettings.set_setting('synced_node/tuning/apply_budget_usec', 1_000_000)")?;
    for _ in 0..NODES / 100 {
        spawn_purses(&mut server, guest, 100)?;
        victim.settle(&mut server)?;
    }
    victim.player.run(
        "ProjectSettings.set_setting('synced_node/tuning/apply_budget_usec', 2_000)
var clock := FrameClock.new(); clock.name = \"FrameClock\"; player.add_child(clock); \
clock.counted = world
await seconds(0.1)",
    )?;
    let before: usize = victim.player.get("world.get_child_count()")?;
    server.remove_player(guest)?;
    victim.settle(&mut server)?;
    victim
        .player
        .until(&format!("world.get_child_count() == {}", before - NODES))?;

    let frames: Vec<(usize, f64)> = victim.player.get("act(\"FrameClock\").frames")?;
    let removals = frames
        .windows(2)
        .map(|pair| (pair[0].0 - pair[1].0, pair[1].1));
    let (removed, mut msec): (Vec<_>, Vec<_>) = removals.filter(|(nodes, _)| *nodes > 0).unzip();
    let most = removed.iter().copied().max();
    assert!(most.is_some_and(|most| most <= NODES_PER_FRAME_MAX));
    msec.sort_by(f64::total_cmp);
    print_uncaptured(&format!(
        "{NODES} nodes were removed in {} frames, at most {most:?} in one; \
         these frames took {:.1} ms (median) and at most {:.1} ms, and {:.1} ms before",
        removed.len(),
        msec[msec.len() / 2],
        msec[msec.len() - 1],
        frames[1].1,
    ))?;
    victim.assert_unharmed()
}

fn spawn_purses(server: &mut HostileServer, player: PlayerId, count: usize) -> Outcome {
    let mut next = || {
        spawn(
            server.next_id(player),
            PURSE,
            vec![property("coins", Value::Int(0))],
        )
    };
    let steps = (0..count).map(|_| Mutation::Spawn(next())).collect();
    let guards = Vec::new();
    assert!(server.act(player, Transaction { guards, steps })?);
    Ok(())
}

#[test]
fn a_false_socket_holds_nothing_and_a_node_without_a_live_position_stays() -> Outcome {
    let mut victim = Victim::start("hostile-holders")?;
    let mut server = victim.join()?;
    let guest = server.add_player(false)?;
    victim.player.run("purse('Second').position.x = 3")?;
    for (path, kind) in [
        ("/Door", HolderKind::Socket),
        ("/First", HolderKind::Node),
        ("/Crate", HolderKind::Node),
    ] {
        assert!(server.act(
            guest,
            attach(scene_node(path), scene_node("/Second"), kind, guest)
        )?);
    }
    victim.player.until("thing('Crate').position.x > 2.9")?;
    assert!(victim.player.get::<bool>(
        "synced('Door').get_holder() == null and thing('Door').position.x == 0 \
         and purse('First').position.x == 0"
    )?);
    victim.assert_unharmed()
}

#[test]
fn a_partner_whose_hand_is_far_from_the_thing_is_removed() -> Outcome {
    let mut victim = Victim::start("hostile-partner")?;
    let mut server = victim.join()?;
    let (guest, node, hand) = (
        server.add_player(false)?,
        scene_node("/Crate"),
        scene_node("/Second"),
    );
    victim.player.run(
        "purse('Second').position.x = 50\n\
         var own: Node3D = spawner().spawn('res://things/hand.tscn')\n\
         var grab := SyncedGrab.new()\ngrab.shareable = true\nthing('Crate').add_child(grab)\n\
         grab.grab(own.synced)",
    )?;
    let mut await_single_holder = |server: &mut HostileServer| {
        for _ in 0..500 {
            victim.settle(server)?;
            let held = server.world().node(node).unwrap().attachment();
            if held.is_some_and(|held| held.mount.player == VICTIM && held.partner.is_none()) {
                return Outcome::Ok(());
            }
        }
        panic!("the victim does not hold the crate alone");
    };
    await_single_holder(&mut server)?;
    let mut join = attach(node, hand, HolderKind::Hand, guest);
    if let Mutation::Attach { beside, .. } = &mut join {
        *beside = VICTIM;
    }
    assert!(server.act(
        guest,
        Mutation::TransferOwnership {
            node: hand,
            to: guest
        }
    )?);
    assert!(server.act(guest, join)?);
    await_single_holder(&mut server)
}

#[test]
fn only_the_host_sends_a_game_to_a_level_and_only_to_a_listed_one() -> Outcome {
    let mut victim = Victim::start("hostile-levels")?;
    let mut server = victim.join()?;
    for (number, hosts) in [(1, false), (2, true)] {
        let player = server.add_player(hosts)?;
        let file = LevelText::new("res://things/tower.tscn");
        let destination = Destination {
            number,
            file,
            ..Destination::default()
        };
        let order = Whereabouts {
            destination,
            ..Whereabouts::default()
        };
        assert!(server.act(player, Mutation::SetWhereabouts(Box::new(order)))?);
        victim.settle(&mut server)?;
        victim
            .player
            .run("for frame in 5: await player.get_tree().process_frame")?;
        assert_eq!(
            victim.player.get::<u32>("journal.count('level_failed')")?,
            u32::from(hosts)
        );
    }
    victim.assert_unharmed()
}

#[test]
fn a_verdict_names_no_collider_through_the_anchor_of_another_node() -> Outcome {
    let mut victim = Victim::start("hostile-verdicts")?;
    let mut server = victim.join()?;
    let (referee, weapon) = (server.add_player(true)?, scene_node("/First"));
    server.commit_unchecked(Change::HostChanged { player: referee })?;
    victim.player.run(
        "purse('First').set_meta('hit', [])\n\
         synced('First').contact_confirmed.connect(func(contact): \
         purse('First').get_meta('hit').append(contact.other_collider == thing('Door')))",
    )?;
    let side = |anchor, path: &str, kind| Sighting {
        collider: ParentRef {
            anchor,
            path: path.to_owned(),
        },
        kind,
        player: referee,
        cause: referee,
        at: now(),
        pose: Offset {
            position: [0.0; 3],
            rotation: [0.0, 0.0, 0.0, 1.0],
        },
    };
    for (anchor, path) in [("/Door", ""), ("", "Door")] {
        let verdict = Contact {
            claim: ContactClaim {
                kind: ContactKind::Shot,
                striker: side(weapon, "", ColliderKind::Ray),
                target: side(scene_node(anchor), path, ColliderKind::Body),
                position: [0.0; 3],
                sticks: false,
                round: Round::default(),
            },
            witness: Witness::Referee {
                is_repetition: false,
            },
        };
        assert!(server.act(referee, Mutation::Contact(Box::new(verdict)))?);
    }
    victim.settle(&mut server)?;
    let is_door: Vec<bool> = victim.player.get("purse('First').get_meta('hit')")?;
    assert_eq!(is_door, [true, false]);
    victim.assert_unharmed()
}
