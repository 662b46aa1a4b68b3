//! The announcement of maintenance.

use synced_protocol::{
    maintenance::Maintenance, message::ServerMessage, short_text::Reason, time::Micros,
};

use crate::golden::assert_frame;

#[test]
fn an_announcement_matches_golden_bytes() {
    let maintenance = Maintenance {
        starts_at: Micros(5),
        ends_at: Micros(7),
        message: Reason::new("go"),
    };
    assert_frame(&ServerMessage::Maintenance(maintenance), "0c 05 07 02 676f");
}
