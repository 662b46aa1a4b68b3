//! The packets of a session with two hands are small enough.

use std::{thread, time::Duration};

use synced_harness::{
    Outcome,
    capture::PacketCapture,
    hands::{HandsComparison, HandsSetup},
};

/// The protocol's maximum UDP payload.
const UDP_PAYLOAD_BYTES_MAX: usize = synced_protocol::limits::MAX_UDP_PAYLOAD_BYTES;
const SECONDS: f64 = 30.0;
const SPAN: Duration = Duration::from_secs(5);
/// Well below the expected rate of 250 datagrams per second in each direction.
const PACKETS_PER_SECOND_MIN: usize = 200;

#[test]
fn no_packet_of_a_session_of_two_hands_is_too_large_or_fragmented() -> Outcome {
    let capture = PacketCapture::begin()?;
    let comparison = HandsComparison::begin("hands-packets", HandsSetup::within_reach(SECONDS, 1))?;
    thread::sleep(SPAN);
    let port = comparison.server().address().port();
    comparison.end()?;
    let packets = capture.end(port);
    assert!(
        packets.len() > SPAN.as_secs() as usize * PACKETS_PER_SECOND_MIN,
        "only {} packets were captured",
        packets.len()
    );
    let bytes: usize = packets.iter().map(|packet| packet.payload_bytes).sum();
    let largest = packets.iter().map(|packet| packet.payload_bytes).max();
    println!(
        "{} packets with {bytes} bytes, the largest with {largest:?}",
        packets.len()
    );
    let wrong = packets.iter().filter(|packet| {
        packet.payload_bytes > UDP_PAYLOAD_BYTES_MAX
            || packet.is_fragment
            || packet.may_be_fragmented
    });
    let wrong: Vec<_> = wrong.take(5).collect();
    assert!(wrong.is_empty(), "among others: {wrong:?}");
    Ok(())
}
