//! No packet exceeds the limit, from the handshake to the close.

use std::{thread, time::Duration};

use rtrb::RingBuffer;
use synced_client::{TrackerFeed, event::SessionEvent};
use synced_harness::{
    Outcome,
    bot::Bot,
    capture::{CapturedPacket, PacketCapture},
    folder,
    server::SyncedServer,
};
use synced_protocol::{
    id::{NodeId, PropertyId},
    input::InputFrame,
    limits::MAX_UDP_PAYLOAD_BYTES,
    mutation::Lane,
    value::Value,
};
use synced_testbed::builders::set;
use synced_transport::clock;

use crate::game::{join, server, spawn};

/// A world of two megabytes, so that a snapshot fills many packets.
const NODES: usize = 200;
const NODE_BYTES: usize = 10_000;
const LIVE_PROPERTIES: u8 = 60;
const LIVE_ROUNDS: usize = 1_500;
/// The length of a round on the live lane.
const ROUND: Duration = Duration::from_millis(2);
const BURST: usize = 100;
/// Fewer packets would prove nothing.
const PACKETS_MIN: usize = 1_000;

#[test]
fn no_packet_between_server_and_players_is_too_large_or_fragmented() -> Outcome {
    let capture = PacketCapture::begin()?;
    let folder = folder::fresh("packets")?;
    let server = SyncedServer::start(&folder, &server().set("segmentation_offload", false))?;
    let port = server.address().port();
    let mut ann = join(&server, "Ann")?;
    let nodes = fill_the_world(&mut ann)?;
    let mut ben = join(&server, "Ben")?;
    assert_eq!(
        ben.seen().spawns,
        NODES + 1,
        "the snapshot is not the whole world"
    );
    stream(&mut ann, &mut ben, nodes.live)?;
    burst(&mut ann, &mut ben, nodes.first)?;
    ann.leave()?;
    ben.leave()?;
    server.stop()?;
    assert_in_bounds(&capture.end(port), port);
    Ok(())
}

struct Nodes {
    first: NodeId,
    live: NodeId,
}

fn fill_the_world(player: &mut Bot) -> Outcome<Nodes> {
    let first = NodeId::spawned(player.player(), 1);
    for _ in 0..NODES {
        spawn(
            player,
            vec![(Lane::Confirmed, Value::PackedByteArray(vec![7; NODE_BYTES]))],
        );
        // Wait for the confirmation, to stay below the player's bandwidth limit.
        player.settle()?;
    }
    let live = (0..LIVE_PROPERTIES)
        .map(|_| (Lane::Live, Value::Transform3D([0.0; 12])))
        .collect();
    let live = spawn(player, live);
    player.settle()?;
    Ok(Nodes { first, live })
}

/// Sends many live values and samples at 1 kHz to another player.
fn stream(from: &mut Bot, to: &mut Bot, node: NodeId) -> Outcome {
    let (mut samples, consumer) = RingBuffer::new(LIVE_ROUNDS * 2);
    from.channel()
        .attach_tracker(node, TrackerFeed::new(consumer));
    for round in 0..LIVE_ROUNDS {
        let value = Value::Transform3D([round as f32 * 0.37; 12]);
        for property in 0..LIVE_PROPERTIES {
            from.set_live(node, PropertyId(property), value.clone());
        }
        for _ in 0..2 {
            let sample = InputFrame {
                sampled_at: clock::now(),
                ..InputFrame::default()
            };
            let _ = samples.push(sample);
            thread::sleep(ROUND / 2);
        }
        from.run_frame()?;
        to.run_frame()?;
    }
    // Most samples of a tracker at rest are omitted.
    to.wait_until("live values and samples", |to| {
        to.seen().live_values > 1_000 && to.seen().samples > 100
    })
}

/// Sends large proposals back to back.
fn burst(from: &mut Bot, to: &mut Bot, node: NodeId) -> Outcome {
    for number in 0..BURST {
        let value = Value::PackedByteArray(vec![number as u8; NODE_BYTES]);
        from.queue(set(node, PropertyId(0), value));
    }
    from.settle()?;
    let mut values = 0;
    to.wait_for("every value", |event| {
        let is_value = matches!(event, SessionEvent::PropertySet { node: of, .. } if of == node);
        values += usize::from(is_value);
        (values == BURST).then_some(())
    })
}

fn assert_in_bounds(packets: &[CapturedPacket], port: u16) {
    for (direction, count) in [
        (
            "to the server",
            packets.iter().filter(|packet| packet.to == port).count(),
        ),
        (
            "from the server",
            packets.iter().filter(|packet| packet.from == port).count(),
        ),
    ] {
        assert!(
            count > PACKETS_MIN,
            "only {count} packets {direction} were captured"
        );
    }
    let largest = packets.iter().map(|packet| packet.payload_bytes).max();
    assert!(
        largest > Some(MAX_UDP_PAYLOAD_BYTES / 2),
        "no large packet was captured: {largest:?}"
    );
    let wrong = packets.iter().filter(|packet| {
        packet.payload_bytes > MAX_UDP_PAYLOAD_BYTES
            || packet.is_fragment
            || packet.may_be_fragmented
    });
    let wrong: Vec<_> = wrong.take(5).collect();
    assert!(
        wrong.is_empty(),
        "of {} packets, among others: {wrong:?}",
        packets.len()
    );
}
