//! The host role and its rights.

use crate::common::*;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId},
    message::{Change, JoinKeyHash, NetworkHash, PlayerEntry},
    moderation::{ClientMarks, MAX_BAN_S, MAX_ROOM_BANS, MODERATOR_ROLE, Rank, RoomBan},
    mutation::{Access, Mutation, Policy, Rejection, Transfer},
    short_text::{Reason, Role},
    time::Micros,
    value::Value,
};
use synced_world::{
    ApplyOutcome::{Applied, Duplicate},
    SnapshotWriter, World,
};

fn with_host_rights() -> Session {
    let mut session = Session::default();
    for player in [A, B] {
        let player = PlayerEntry {
            player,
            name: String::new(),
            hosts: false,
            host_rights: true,
            identity: None,
            roles: Vec::new(),
            team: Default::default(),
            returns: 0,
            is_muted: false,
            presence: Default::default(),
            whereabouts: None,
        };
        let joined = Change::PlayerJoined {
            player,
            key_hash: JoinKeyHash::default(),
            network: NetworkHash::UNKNOWN,
            admission: None,
        };
        assert_eq!(session.commit(joined), Ok(Applied));
    }
    session
}

#[test]
fn a_world_with_players_has_one_host_and_a_hosting_game_keeps_the_role() {
    let mut session = with_host_rights();
    let change = |player: PlayerId| Change::HostChanged { player };
    assert_eq!(session.world.host(), A);
    assert_eq!(session.commit(change(B)), Ok(Applied));
    let copy = World::from_snapshot(SnapshotWriter::new(
        session.world.clone(),
        HlcTimestamp(0),
        1_000,
    ))
    .unwrap();
    assert_eq!((copy.host(), copy.digest()), (B, session.world.digest()));
    assert_eq!(
        session.commit(change(HOST)),
        Err(Rejection::PlayerMissing(HOST))
    );
    assert_eq!(session.join(HOST, true), Ok(Applied));
    assert_eq!(session.commit(change(A)), Ok(Duplicate));
    for (leaving, next) in [(HOST, A), (A, B), (B, SERVER)] {
        assert_eq!(session.world.host(), leaving);
        assert_eq!(session.leave(leaving), Ok(Applied));
        assert_eq!(session.world.host(), next);
    }
    assert_eq!(session.world.digest(), World::new().digest());
}

#[test]
fn host_rights_follow_the_role_and_include_neither_roles_nor_ending_scenes() {
    let mut session = with_host_rights();
    let admin = Role::new("admin");
    let protected = Policy {
        players_can_despawn: false,
        ..OWNED
    };
    let policies = [
        (
            "Wall",
            Policy {
                write: Access::Server,
                ..protected
            },
        ),
        (
            "Vault",
            Policy {
                write: Access::Role(admin),
                ..protected
            },
        ),
        (
            "Crown",
            Policy {
                transfer: Transfer::Role(admin),
                ..protected
            },
        ),
    ];
    let [wall, vault, crown] = policies.map(|(path, policy)| {
        session.must(B, Mutation::Spawn(spawn(authored(path), policy)));
        authored(path)
    });
    let write = |node| set(node, 0, Value::Int(1));
    session.must(A, write(wall));
    assert_eq!(
        session.propose(B, write(wall)),
        Err(Rejection::ServerOnly(wall))
    );
    for node in [vault, crown] {
        let end = Mutation::EndScene { nodes: vec![node] };
        for mutation in [write(node), give(node, A), despawn(node), end] {
            assert!(
                session.propose(A, mutation.clone()).is_err(),
                "{mutation:?}"
            );
        }
    }
    let nodes = vec![NodeId::ROOT];
    assert_eq!(
        session.propose(A, Mutation::EndScene { nodes }),
        Err(Rejection::ServerOnly(NodeId::ROOT))
    );
    assert_eq!(
        session.commit(Change::HostChanged { player: B }),
        Ok(Applied)
    );
    assert_eq!(
        session.propose(A, despawn(wall)),
        Err(Rejection::NotDespawnable(wall))
    );
    session.must(B, despawn(wall));
}

#[test]
fn a_host_neither_mutes_a_moderator_nor_lifts_a_moderators_mute_nor_its_own() {
    let mut session = with_host_rights();
    let (moderator, role) = (PlayerId(9), Role::new(MODERATOR_ROLE));
    assert_eq!(session.join_as(moderator, vec![role]), Ok(Applied));
    for (proposer, player, is_muted, is_allowed) in [
        (B, A, true, false),
        (moderator, A, true, true),
        (A, A, false, false),
        (A, moderator, true, false),
        (moderator, A, false, true),
        (A, B, true, true),
        (B, B, false, false),
        (A, B, false, true),
        (moderator, B, true, true),
        (A, B, true, true),
        (A, B, false, false),
        (A, A, true, true),
        (A, A, false, false),
    ] {
        let result = session.propose(proposer, Mutation::SetMuted { player, is_muted });
        let is_set = session.world.player(player).unwrap().is_muted() == is_muted;
        assert_eq!(
            (result.is_ok(), is_set),
            (is_allowed, is_allowed),
            "{proposer} sets {player}"
        );
    }
}

#[test]
fn only_a_higher_rank_can_kick_and_for_a_limited_time() {
    let mut session = with_host_rights();
    let [first, second] = [8, 9].map(PlayerId);
    for moderator in [first, second] {
        let _ = session
            .join_as(moderator, vec![Role::new(MODERATOR_ROLE)])
            .unwrap();
    }
    let allowed = [(A, B), (first, A), (first, B)];
    for proposer in [A, B, first] {
        for player in [A, B, first, second] {
            let (reason, ban_s) = (Reason::default(), u32::MAX);
            let result = session.propose(
                proposer,
                Mutation::Kick {
                    player,
                    reason,
                    ban_s,
                },
            );
            assert_eq!(result.is_ok(), allowed.contains(&(proposer, player)));
        }
    }
    let marks = session.world.player(B).unwrap().marks();
    let restored = World::new().continuing(&session.world).unwrap();
    let is_banned = |at: u32| {
        restored
            .ban_of(Micros::from_secs(at.into()), &marks)
            .is_some()
    };
    assert!(is_banned(MAX_BAN_S - 1) && !is_banned(MAX_BAN_S + 60));

    assert!(
        session
            .propose(B, Mutation::Unban { player: None })
            .is_err()
    );
    // These players have the same marks, so each rank has one ban, which is that of B.
    for (proposer, player, left) in [(A, None, 1), (second, Some(A), 1), (second, Some(B), 0)] {
        let result = session.propose(proposer, Mutation::Unban { player });
        assert_eq!(result, Ok(Applied));
        assert_eq!(session.world.bans().len(), left);
    }
}

#[test]
fn a_host_can_neither_shorten_nor_displace_a_moderators_ban() {
    let ban = |network, rank, until| RoomBan {
        target: ClientMarks {
            network: NetworkHash(network),
            ..ClientMarks::default()
        },
        by: Some(rank),
        until: Micros(until),
        reason: Reason::default(),
        player: B,
        name: Default::default(),
    };
    let (mut world, kept) = (World::new(), ban(1, Rank::Moderator, 5));
    let shorter = [kept, ban(1, Rank::Moderator, 2), ban(1, Rank::Host, 2)];
    for ban in shorter
        .into_iter()
        .chain((2..600).map(|number| ban(number, Rank::Host, 9)))
    {
        world.add_ban(Micros::ZERO, ban);
    }
    assert_eq!(world.bans().len(), MAX_ROOM_BANS);
    assert_eq!(world.ban_of(Micros(1), &kept.target), Some(&kept));
}
