#![no_main]

use libfuzzer_sys::fuzz_target;
use synced_protocol::{message::ServerMessage, replica::ReplicaPart};

fuzz_target!(|bytes: &[u8]| {
    synced_protocol_fuzz::frame::<ServerMessage>(bytes);
    // A host's copy of the world is nested in its messages.
    synced_protocol_fuzz::frame::<ReplicaPart>(bytes);
});
