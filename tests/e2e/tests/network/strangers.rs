//! Attackers at one IP address use up their quotas, and new players can still join.

use std::{net::Ipv4Addr, thread, time::Duration};

use synced_harness::{Failure, Outcome, folder, server::SyncedServer};
use synced_protocol::{
    control,
    id::{ClientSeq, NodeId},
    message::{ClientMessage, Refusal, ServerMessage},
    mutation::{Access, Lane, Mutation, Policy, Spawn, Transfer},
    value::Value,
};
use synced_testbed::builders::{property, scene_instance};
use synced_transport::limits::SITE_HANDSHAKES;

use crate::{
    game::{assert_undisturbed, server, start_bystanders},
    raw::RawClient,
};

const STRANGER: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
const SEATS: u32 = 64;
/// The number of large nodes that each of two attackers spawns, which exceeds their combined quota.
const NODES: u64 = 230;
const NODE_BYTES: usize = 30_000;
/// How long the honest players play during the attack.
const PLAY: Duration = Duration::from_secs(3);

#[tokio::test]
async fn attackers_exhaust_their_quota_and_new_players_are_unaffected() -> Outcome {
    let folder = folder::fresh("strangers")?;
    let server = SyncedServer::start(&folder, &server().set("players_max", SEATS))?;
    let (address, identity) = (server.address(), folder.join("server"));
    let mut seated = Vec::new();
    loop {
        let raw = RawClient::connect_from(STRANGER, address, &identity).await?;
        match raw.say_hello(&format!("stranger {}", seated.len())).await? {
            (raw, ServerMessage::Welcome(welcome)) => seated.push((raw, welcome.player)),
            (_, answer) => {
                assert_eq!(answer, ServerMessage::Refused(Refusal::NetworkFull));
                break;
            }
        }
    }
    assert_eq!(seated.len(), SEATS as usize / 2);
    for (raw, player) in &mut seated[..2] {
        for number in 1..=NODES {
            let proposal = ClientMessage::Propose {
                seq: ClientSeq(number),
                transaction: Mutation::Spawn(large(*player, number as u32)).into(),
            };
            raw.frame(&control::encode(&proposal).map_err(Failure::new)?)
                .await?;
        }
    }
    let newcomers = start_bystanders(&server)?;
    thread::sleep(PLAY);
    assert_undisturbed(newcomers)?;
    let stats = server.stop_with_stats()?;
    let nodes = stats["server"]["nodes"].as_u64().unwrap_or_default();
    // Spawns are paced to the rate at which other players can receive them.
    assert!((10..2 * NODES).contains(&nodes), "{nodes} nodes");
    Ok(())
}

#[tokio::test]
async fn an_address_that_connects_too_often_is_refused_and_others_are_not() -> Outcome {
    let folder = folder::fresh("stranger-churn")?;
    let server = SyncedServer::start(&folder, &server())?;
    let (address, identity) = (server.address(), folder.join("server"));
    // Close each connection immediately, so that only the rate limit applies.
    let mut accepted = 0;
    while let Ok(raw) = RawClient::connect_from(STRANGER, address, &identity).await {
        raw.connection.close(0_u32.into(), b"");
        accepted += 1;
        assert!(
            accepted < 3 * SITE_HANDSHAKES.burst,
            "no connection was refused"
        );
    }
    assert!(accepted >= SITE_HANDSHAKES.burst, "{accepted}");
    let neighbour = Ipv4Addr::new(127, 0, 0, 3);
    let raw = RawClient::connect_from(neighbour, address, &identity).await?;
    let (_raw, answer) = raw.say_hello("neighbour").await?;
    assert!(matches!(answer, ServerMessage::Welcome(_)), "{answer:?}");
    server.stop()
}

fn large(owner: synced_protocol::id::PlayerId, counter: u32) -> Spawn {
    let bytes = |path: &str| {
        property(
            path,
            Lane::Confirmed,
            Value::PackedByteArray(vec![7; NODE_BYTES / 2]),
        )
    };
    Spawn {
        name: "Large".to_owned(),
        policy: Policy {
            call: Access::Owner,
            transfer: Transfer::ByOwner,
            ..Policy::default()
        },
        properties: vec![bytes("one"), bytes("two")],
        ..scene_instance(NodeId::spawned(owner, counter), owner)
    }
}
