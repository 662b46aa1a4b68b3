//! Runs the fuzzer's checks on short inputs. Its own crate is outside the workspace.

use proptest::prelude::*;
use synced_protocol::{
    message::{ClientMessage, ServerMessage},
    replica::ReplicaPart,
};

#[path = "../../fuzz/src/lib.rs"]
#[allow(unreachable_pub, clippy::expect_used, reason = "the fuzzer's library")]
mod checks;

proptest! {
    #[test]
    fn short_inputs_pass_the_checks_of_the_fuzzer(
        bytes in prop::collection::vec(prop_oneof![0..2_u8, 0..24_u8, any::<u8>()], 0..48),
    ) {
        checks::frame::<ClientMessage>(&bytes);
        checks::frame::<ServerMessage>(&bytes);
        checks::frame::<ReplicaPart>(&bytes);
        checks::value(&bytes);
        checks::datagram(&bytes);
        checks::input_batch(&bytes);
        checks::detail(&bytes);
    }
}
