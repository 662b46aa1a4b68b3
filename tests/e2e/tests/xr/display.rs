//! Other players' hands are posed for the time at which the headset displays the frame.

use synced_harness::{Outcome, feeder::Motions};

use crate::fixture::XrFixture;

#[test]
fn a_remote_hand_is_predicted_beyond_the_frame_toward_the_display_time() -> Outcome {
    let fixture = XrFixture::begin("xr-display", Motions::circles(600.0))?;
    let mut ann = fixture.player("ann")?;
    ann.run("SyncedSession.playout_delay_max_msec = 10; SyncedSession.host({port = 0})")?;
    ann.until("SyncedSession.is_joined()")?;
    let mut ben = fixture.start_onlooker("ben", &mut ann)?;
    for player in [&mut ann, &mut ben] {
        player.run(
            "var hand := Node3D.new(); hand.name = \"Hand\"; \
             var node := SyncedNode.new(); node.name = \"SyncedNode\"; \
             node.tracker = \"right_hand\"; node.set(\"tracker_source\", 2); \
             hand.add_child(node); world.add_child(hand); await seconds(0.2)",
        )?;
    }
    ben.run("world.get_node(\"Hand/SyncedNode\").request_ownership()")?;
    ann.run("HandWatcher.begin(player, world.get_node(\"Hand\"))")?;
    // The frame's own time is only 10 ms ahead of the playout time.
    ann.until("absf(HandWatcher.usual(act(\"HandWatcher\").frame_leads) - 24.0) < 8.0")?;
    ben.quit()?;
    ann.quit()
}
