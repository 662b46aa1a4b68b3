//! A player's game attacks another one through an honest server.

use std::fs;

use synced_harness::{Failure, Outcome, folder, game_session::GameSession, player::Player};

use super::OUTSIDE_SCENE;

const AVATARS: &str = "world.get_node(\"SyncedAvatar\")";
/// Lets every pass and script of a game react to what has arrived.
const FRAMES: &str = "for frame in 5: await player.get_tree().process_frame";

#[test]
fn the_hands_of_a_player_load_only_listed_scenes() -> Outcome {
    send_foreign_hands(GameSession::begin_dedicated("hostile-hands")?)
}

#[test]
fn the_hands_of_a_guest_load_only_listed_scenes_in_a_hosting_game() -> Outcome {
    send_foreign_hands(GameSession::begin_hosted("hostile-hands-hosted")?)
}

fn send_foreign_hands(session: GameSession) -> Outcome {
    const GLOVE: &str = "res://things/glove.tscn";
    const HAND: &str = "world.get_node_or_null(\"Tools/Hands_2_1/LeftHand\")";
    let outside = session.folder().join("outside.tscn");
    fs::write(&outside, OUTSIDE_SCENE).map_err(Failure::of("outside.tscn"))?;
    let depth = folder::repository().join("tests/godot/e2e").iter().count();
    let escape = format!("res://..{}{}", "/..".repeat(depth), outside.display());
    let mut victim = session.join("victim", "nothing")?;
    let mut stranger = session.join("stranger", "nothing")?;
    assert!(stranger.get::<bool>(&format!("load({escape:?}) != null"))?);
    for player in [&mut victim, &mut stranger] {
        player.run(&format!(
            "var tools := SyncedXRTools.new()\ntools.name = \"Tools\"\n\
             tools.hand_scenes = [{GLOVE:?}]\nworld.add_child(tools)"
        ))?;
    }
    stranger.run(
        "var hands: SyncedSpawner = world.get_node(\"Tools/SyncedSpawner\")\n\
         hands.spawn(hands.spawnable_scenes[0])",
    )?;
    for path in [&escape, "res://things/tower.tscn", GLOVE] {
        stranger.run(&format!("{HAND}.scene = {path:?}"))?;
        victim.until(&format!("{HAND} != null and {HAND}.scene == {path:?}"))?;
        victim.run(FRAMES)?;
    }
    victim.until(&format!("{HAND}.has_node(\"Glove\")"))?;
    assert_eq!(victim.get::<Vec<String>>("Purse.breaches")?, [""; 0]);
    let texts = ["outside.tscn", "tower.tscn", "glove.tscn"];
    assert_eq!(
        texts.map(|text| victim.count_in_log(text) > 0),
        [false, false, true]
    );
    assert_eq!(victim.count_in_log("an unlisted scene"), 1);
    session.end([stranger, victim])
}

#[test]
fn a_given_tracker_starts_only_after_it_is_accepted_or_requested() -> Outcome {
    const HAND: &str = "hand().synced";
    /// Only a running tracker moves the hand of its owner.
    fn is_captured(owner: &mut Player) -> Outcome<bool> {
        owner.until(&format!("hands().size() == 1 and {HAND}.is_owner()"))?;
        owner.run(&format!(
            "hand().position.y = -50\n{FRAMES}\nawait seconds(0.1)"
        ))?;
        owner.get("hand().position.y > 0")
    }
    let session = GameSession::begin_dedicated("hostile-tracker")?;
    // The stranger joins first, and so has the host role.
    let mut stranger = session.join("stranger", "hands")?;
    let mut victim = session.join("victim", "hands")?;
    stranger.run(
        "spawner().spawn(\"res://things/hand.tscn\", {label = \"hand\"}).synced.give_ownership(2)",
    )?;
    for consent in ["accept_ownership", "request_ownership"] {
        assert!(!is_captured(&mut victim)?);
        victim.run(&format!("{HAND}.{consent}()"))?;
        victim.until("hand().position.y > 0")?;
        stranger.run("hand().position.y = -50")?;
        stranger.until("hand().position.y > 0")?;

        victim.run(&format!("{HAND}.give_ownership(1)"))?;
        assert!(!is_captured(&mut stranger)?, "a spawn consents only once");
        victim.until(&format!("not {HAND}.is_owner()"))?;
        victim.run(&format!(
            "{HAND}.accept_ownership()\n{HAND}.request_ownership()"
        ))?;
        victim.until("is_settled()")?;
        stranger.run(&format!("{HAND}.give_ownership(2)"))?;
    }
    assert!(!is_captured(&mut victim)?);
    assert_eq!(victim.count_in_log("the tracker stays off"), 1);
    session.end([victim, stranger])
}

/// Returns a victim, and a stranger whose avatar is no longer managed by its `SyncedAvatar`.
fn meet(session: &GameSession) -> Outcome<[Player; 2]> {
    let mut victim = session.join("victim", "avatars")?;
    let mut stranger = session.join("stranger", "avatars")?;
    for player in [&mut victim, &mut stranger] {
        player.until(&format!("{AVATARS}.get_avatars().size() == 2"))?;
    }
    stranger.run(&format!("{AVATARS}.set_process(false)"))?;
    Ok([victim, stranger])
}

#[test]
fn a_player_without_an_avatar_does_not_adopt_a_given_one() -> Outcome {
    let session = GameSession::begin_dedicated("hostile-given-avatar")?;
    let [mut victim, mut stranger] = meet(&session)?;
    victim.run(&format!(
        "{AVATARS}.set_process(false)\n{AVATARS}.despawn_all()"
    ))?;
    stranger.until(&format!("{AVATARS}.get_child_count() == 1"))?;
    stranger.run(&format!("{AVATARS}.get_avatar().synced.give_ownership(1)"))?;
    victim.until(&format!("{AVATARS}.get_avatar(2) == null"))?;
    assert!(victim.get::<bool>(&format!("{AVATARS}.get_avatar() == null"))?);
    assert!(!victim.get::<bool>(&format!("{AVATARS}.has_own_instance()"))?);
    victim.run(&format!("{AVATARS}.set_process(true)"))?;
    stranger.until(&format!(
        "{AVATARS}.get_child_count() == 1 and {AVATARS}.get_avatar(1) != null and \
         {AVATARS}.get_avatar(1).name.begins_with(\"Avatar_1_\")"
    ))?;
    session.end([stranger, victim])
}

#[test]
fn an_avatar_that_is_given_behind_a_hidden_parent_does_not_replace_its_owner() -> Outcome {
    let session = GameSession::begin_dedicated("hostile-hidden-gift")?;
    let [mut carrier, mut stranger] = meet(&session)?;
    carrier.run(&format!(
        "var own: SyncedNode = {AVATARS}.get_avatar().synced\n\
         own.set_visibility_for(2, true)\nown.public_visibility = false"
    ))?;
    carrier.until("is_settled()")?;
    stranger.run(&format!(
        "{AVATARS}.get_avatar().synced.reparent_synced({AVATARS}.get_avatar(1))"
    ))?;
    stranger.until("is_settled()")?;
    let mut victim = session.join("newcomer", "avatars")?;
    carrier.until(&format!("{AVATARS}.get_avatar(3) != null"))?;
    // The gift overtakes the victim's next spawn.
    victim.run(&format!(
        "{AVATARS}.set_process(false)\n{AVATARS}.despawn_all()"
    ))?;
    carrier.until(&format!("{AVATARS}.get_avatar(3) == null"))?;
    let gift = format!("{AVATARS}.find_child(\"Avatar_2_*\", true, false)");
    for part in ["", "Head/", "LeftHand/", "RightHand/"] {
        let synced = format!("{gift}.get_node(\"{part}SyncedNode\")");
        stranger.run(&format!("{synced}.give_ownership(3)"))?;
        carrier.until(&format!("{synced}.get_owner_id() == 3"))?;
        carrier.run(FRAMES)?;
        assert!(!carrier.get::<bool>(&format!(
            "{gift}.visible or {gift}.voice != null or {AVATARS}.get_avatar(3) != null \
             or XRServer.get_tracker(\"/synced/3/head\") != null"
        ))?);
    }
    victim.run(&format!("{AVATARS}.set_process(true)"))?;
    let mut late = session.join("late", "avatars")?;
    carrier.until("SyncedSession.get_players().has(4)")?;
    carrier.run(&format!(
        "{AVATARS}.get_avatar().synced.set_visibility_for(4, true)"
    ))?;
    for witness in [&mut carrier, &mut late] {
        witness.until(&format!(
            "{gift} != null and {AVATARS}.get_avatar(3) != null"
        ))?;
        witness.run(FRAMES)?;
        assert!(witness.get::<bool>(&format!(
            "{gift}.player_id == 0 and {AVATARS}.get_avatar(3).visible"
        ))?);
    }
    session.end([late, victim, stranger, carrier])
}

#[test]
fn an_accepted_avatar_shows_nobody_while_its_giver_keeps_the_head() -> Outcome {
    let session = GameSession::begin_dedicated("hostile-kept-head")?;
    let [mut victim, mut stranger] = meet(&session)?;
    victim.run(&format!(
        "{AVATARS}.set_process(false)\n{AVATARS}.despawn_all()"
    ))?;
    stranger.until(&format!("{AVATARS}.get_child_count() == 1"))?;
    for part in ["", "LeftHand/", "RightHand/", "Head/"] {
        stranger.run(FRAMES)?;
        assert!(stranger.get::<bool>(&format!("{AVATARS}.get_avatar(1) == null"))?);
        let synced = format!("{AVATARS}.get_child(0).get_node(\"{part}SyncedNode\")");
        stranger.run(&format!("{synced}.give_ownership(1)"))?;
        victim.until(&format!("{synced}.is_owner()"))?;
        victim.run(&format!("{synced}.accept_ownership()"))?;
        stranger.until(&format!("{synced}.get_accepted_owner_id() == 1"))?;
    }
    stranger.until(&format!("{AVATARS}.get_avatar(1) != null"))?;
    session.end([stranger, victim])
}

#[test]
fn a_second_avatar_is_shown_once_the_first_is_gone() -> Outcome {
    let session = GameSession::begin_dedicated("hostile-second-avatar")?;
    let [mut victim, mut stranger] = meet(&session)?;
    victim.run(&format!("{AVATARS}.set_process(false)"))?;
    let second = format!("{AVATARS}.find_child(\"Avatar_2_*\", false, false)");
    let parts = format!("{second}.find_children(\"*\", \"SyncedNode\")");
    stranger.run(&format!("for part in {parts}: part.give_ownership(1)"))?;
    victim.until(&format!("{parts}.all(func(part): return part.is_owner())"))?;
    victim.run(&format!("for part in {parts}: part.accept_ownership()"))?;
    stranger.until(&format!("{second}.player_id == 1"))?;
    assert!(!stranger.get::<bool>(&format!("{second}.visible"))?);
    victim.run(&format!("{AVATARS}.get_avatar().synced.despawn()"))?;
    stranger.until(&format!(
        "{AVATARS}.get_child_count() == 1 and {AVATARS}.get_child(0).visible"
    ))?;
    session.end([stranger, victim])
}

#[test]
fn an_avatar_without_its_parts_is_hidden_and_prints_no_error() -> Outcome {
    let session = GameSession::begin_dedicated("hostile-headless-avatar")?;
    let [mut victim, mut stranger] = meet(&session)?;
    stranger.run(&format!(
        "for part: String in [\"Head\", \"LeftHand\"]:\n\
         \t{AVATARS}.get_avatar().get_node(part + \"/SyncedNode\").despawn()"
    ))?;
    stranger.until("is_settled()")?;
    // For this player, the avatar is spawned without these parts.
    let mut late = session.join("late", "avatars")?;
    let avatar = format!("{AVATARS}.find_child(\"Avatar_2_*\", false, false)");
    for player in [&mut victim, &mut late] {
        player.until(&format!("not {avatar}.has_node(\"Head\")"))?;
        player.run(FRAMES)?;
        let is_shown = format!("{avatar}.visible or {AVATARS}.get_avatar(2) != null");
        assert!(!player.get::<bool>(&is_shown)?);
    }
    session.end([late, stranger, victim])
}

#[test]
fn an_avatar_that_is_moved_to_a_closed_level_prints_no_error() -> Outcome {
    let session = GameSession::begin_dedicated("hostile-parked-avatar")?;
    let [mut victim, mut stranger] = meet(&session)?;
    victim.run(&format!(
        "world.set_meta('avatar', {AVATARS}.get_avatar(2))"
    ))?;
    stranger.run(&format!(
        "var closed := Node3D.new()\nclosed.name = 'Closed'\n\
         player.get_tree().root.add_child(closed)\n\
         {AVATARS}.get_avatar().synced.reparent_synced(closed)"
    ))?;
    victim.until("not world.get_meta('avatar').is_inside_tree()")?;
    victim.run(&format!(
        "{FRAMES}\n{AVATARS}.get_nearest_avatar(Vector3.ZERO)"
    ))?;
    session.end([victim, stranger])
}

#[test]
fn a_singular_transform_of_an_avatar_prints_no_error() -> Outcome {
    let session = GameSession::begin_dedicated("hostile-singular-avatar")?;
    let [mut victim, mut stranger] = meet(&session)?;
    // The stranger's own game would print the errors.
    stranger.run(&format!(
        "var own: Node = {AVATARS}.get_avatar()\nown.set_process(false)\n\
         for part: Node in [own.humanoid, own.voice, own.name_tag]: part.free()"
    ))?;
    let bases = [
        "Basis() * 0.0",
        "Basis() * 1e-30",
        "Basis() * 1e11",
        "Basis.from_scale(Vector3(1, 0, 1))",
        "Basis(Vector3.ONE, Vector3.ONE, Vector3.ONE)",
        "Basis()",
    ];
    let avatar = format!("{AVATARS}.get_avatar(2)");
    for (x, basis) in (10..).zip(bases) {
        stranger.run(&format!(
            "{avatar}.transform = Transform3D({basis}, Vector3({x}, 0, 0))"
        ))?;
        victim.until(&format!("{avatar}.position.x == {x}"))?;
        victim.run(FRAMES)?;
        assert!(victim.get::<bool>(&format!("{avatar}.basis.inverse().is_finite()"))?);
        if basis.contains('*') || basis == "Basis()" {
            let is_shown = basis == "Basis()";
            victim.until(&format!("{avatar}.humanoid.visible == {is_shown}"))?;
        }
    }
    session.end([stranger, victim])
}

#[test]
fn no_synced_property_makes_a_transform_singular() -> Outcome {
    let session = GameSession::begin_dedicated("hostile-singular-properties")?;
    let [mut stranger, mut victim] = session.join_all(["stranger", "victim"], "nothing")?;
    let cases = [
        ("Node3D", "scale", "Vector3.ZERO"),
        ("Node3D", "scale:y", "0.0"),
        ("Node3D", "basis:x", "Vector3.UP"),
        ("Node3D", "global_transform", "Transform3D() * 0.0"),
        ("Node2D", "transform", "Transform2D() * 0.0"),
    ];
    for (index, (class, property, value)) in cases.into_iter().enumerate() {
        let node = format!("world.get_node('Flat{index}')");
        for player in [&mut stranger, &mut victim] {
            player.run(&format!(
                "var node := {class}.new()\nnode.name = 'Flat{index}'\n\
                 var part := SyncedNode.new()\npart.write_access = SyncedNode.ACCESS_ANYONE\n\
                 part.confirmed_properties = ['.:{property}', 'visible']\n\
                 node.add_child(part, true)\nworld.add_child(node)"
            ))?;
            player.until(&format!(
                "synced('Flat{index}').get_property_version('visible') > 0"
            ))?;
        }
        stranger.run(&format!(
            "{node}.set_indexed('{property}', {value})\n{node}.hide()"
        ))?;
        victim.until(&format!("not {node}.visible"))?;
        assert!(victim.get::<bool>(&format!("{node}.transform.affine_inverse().is_finite()"))?);
    }
    session.end([victim, stranger])
}
