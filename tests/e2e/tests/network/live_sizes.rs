//! Measures the IP bytes per update of a moving object, from client to server and from server to
//! client.

use std::{
    thread,
    time::{Duration, Instant},
};

use synced_harness::{
    Outcome,
    bot::Bot,
    capture::{CapturedPacket, PacketCapture},
    folder,
    server::SyncedServer,
    traffic::IP_UDP_HEADER_BYTES,
};
use synced_protocol::{
    id::{NodeId, PropertyId},
    mutation::Lane,
    value::Value,
};

use crate::game::{join, server, spawn};

/// The duration of a frame at 60 fps.
const FRAME: Duration = Duration::from_micros(16_667);
const FRAMES: usize = 180;
/// Half the bytes per update that Godot's `MultiplayerSynchronizer` needs with 100 objects.
const UPDATE_BYTES_MAX: f64 = 23.0;
const OBJECTS: usize = 100;
/// The speed of an object, in meters per frame.
const STEP_M: f32 = 0.02;

#[test]
fn with_100_objects_a_pose_takes_at_most_23_ip_bytes_each_way() -> Outcome {
    let each_way = bytes_per_update(OBJECTS)?;
    let [up, down] = each_way;
    println!("{up:.1} bytes up, {down:.1} bytes down per update");
    assert!(
        each_way.iter().all(|bytes| *bytes <= UPDATE_BYTES_MAX),
        "{each_way:?}"
    );
    Ok(())
}

/// Returns the bytes per update from the owner to the server and from the server to another player,
/// including all other traffic.
fn bytes_per_update(objects: usize) -> Outcome<[f64; 2]> {
    let folder = folder::fresh("live-sizes")?;
    let server = SyncedServer::start(&folder, &server().set("segmentation_offload", false))?;
    let mut ann = join(&server, "Ann")?;
    let mut ben = join(&server, "Ben")?;
    let nodes: Vec<_> = (0..objects)
        .map(|_| spawn(&mut ann, vec![(Lane::Live, Value::Transform3D([0.0; 12]))]))
        .collect();
    ann.settle()?;
    ben.wait_until("every object", |ben| ben.seen().spawns == objects)?;
    let capture = PacketCapture::begin()?;
    play(&mut ann, &mut ben, &nodes)?;
    let sent = objects * FRAMES;
    let packets = capture.end(server.address().port());
    let port = server.address().port();
    let up = packets.iter().filter(|packet| packet.to == port);
    let down = packets.iter().filter(|packet| packet.from == port);
    let each_way = [
        busiest(up, |packet| packet.from),
        busiest(down, |packet| packet.to),
    ];
    ann.leave()?;
    ben.leave()?;
    server.stop()?;
    Ok(each_way.map(|bytes| bytes as f64 / sent as f64))
}

/// Moves and rotates every object along its own path. Each frame waits for its values to arrive,
/// because after a machine stall newer values would replace queued ones.
fn play(from: &mut Bot, to: &mut Bot, nodes: &[NodeId]) -> Outcome {
    let before = to.seen().live_values;
    for frame in 0..FRAMES {
        let next = Instant::now() + FRAME;
        for (index, node) in nodes.iter().enumerate() {
            let value = pose(index as f32, frame as f32);
            from.set_live(*node, PropertyId(0), value);
        }
        from.run_frame()?;
        thread::sleep(next.saturating_duration_since(Instant::now()));
        let sent = (nodes.len() * (frame + 1)) as u64;
        to.wait_until("nearly all values", |to| {
            to.seen().live_values - before >= sent * 99 / 100
        })?;
    }
    Ok(())
}

fn pose(index: f32, frame: f32) -> Value {
    let (sine, cosine) = (index + 0.03 * frame).sin_cos();
    let axes = [cosine, 0.0, -sine, 0.0, 1.0, 0.0, sine, 0.0, cosine];
    let along = STEP_M * frame - 1.8;
    let origin = [along, 1.0 + 0.01 * index, 0.07 * index - 3.5];
    let mut transform = [0.0; 12];
    let (basis, rest) = transform.split_at_mut(axes.len());
    basis.copy_from_slice(&axes);
    rest.copy_from_slice(&origin);
    Value::Transform3D(transform)
}

/// Returns the bytes of the peer with the most traffic.
fn busiest<'a>(
    packets: impl Iterator<Item = &'a CapturedPacket>,
    peer: fn(&CapturedPacket) -> u16,
) -> u64 {
    let mut bytes = std::collections::BTreeMap::<u16, u64>::new();
    for packet in packets {
        *bytes.entry(peer(packet)).or_default() +=
            packet.payload_bytes as u64 + IP_UDP_HEADER_BYTES;
    }
    bytes.into_values().max().unwrap_or(0)
}
