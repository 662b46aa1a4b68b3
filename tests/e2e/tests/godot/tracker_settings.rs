//! Invalid settings cause errors that name the node and say how to fix it.

use synced_harness::{Outcome, game_session::GameSession, lockstep::in_lockstep};

#[test]
fn a_session_does_not_begin_with_stream_settings_out_of_bounds() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("stream-settings")?;
    let mut ann = session.open("ann", "things")?;
    let url = session.server().url();
    let attempts = [
        (
            "batch_interval_msec",
            "51.0",
            "4.0",
            "batch_interval_msec is 51: choose 1 to 50 milliseconds",
        ),
        (
            "tracker_redundancy",
            "9",
            "2",
            "tracker_redundancy is 9: choose 0 to 8",
        ),
        (
            "playout_delay_max_msec",
            "501.0",
            "200.0",
            "playout_delay_max_msec is 501: choose 0 to 500 milliseconds",
        ),
        (
            "playout_delay_min_msec",
            "201.0",
            "10.0",
            "lower the minimum or raise the maximum",
        ),
    ];
    let set = |setting: &str, value: &str| {
        if setting.starts_with("playout") {
            format!("SyncedSession.{setting} = {value}")
        } else {
            format!("ProjectSettings.set_setting('synced_node/tuning/{setting}', {value})")
        }
    };
    for (setting, wrong, right, _) in attempts {
        ann.run(&set(setting, wrong))?;
        for call in [
            format!("connect_to_server({url:?})"),
            "host({port = 0})".to_owned(),
        ] {
            let is_refused = format!("SyncedSession.{call} == ERR_INVALID_PARAMETER");
            assert!(ann.get::<bool>(&is_refused)?, "{setting} = {wrong}");
        }
        ann.run(&set(setting, right))?;
    }
    session.connect(&mut ann)?;
    ann.quit_expecting(&attempts.map(|(.., error)| error))?;
    session.end([])
}

#[test]
fn a_wrong_tracker_setting_is_reported_and_the_node_is_still_synced() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("tracker-settings")?;
    let [mut ann, ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run("add_synced(\"Foot\", Node3D.new(), {tracker = \"left_foot\"})")?;
    ann.run("add_synced(\"Flat\", Node2D.new(), {tracker = \"head\"})")?;
    ann.run(
        "add_synced(\"Untraced\", Node3D.new(), {tracker = \"head\", tracker_source = \
         SyncedNode.SOURCE_TRACE})",
    )?;
    ann.run(
        "add_synced(\"Lost\", Node3D.new(), {tracker = \"head\", tracker_source = \
         SyncedNode.SOURCE_TRACE, trace_file = \"res://none.trace\"})",
    )?;
    ann.run("add_synced(\"Vague\", Node3D.new(), {tracker = \"head\", tracker_precision = 3})")?;
    for name in ["Vague", "Foot", "Flat", "Untraced", "Lost"] {
        let synced = format!("(world.get_node({name:?}).get_node(\"SyncedNode\") as SyncedNode)");
        ann.until(&format!("{synced}.request_ownership() != 0"))?;
        ann.until(&format!("{synced}.is_owner()"))?;
        assert!(ann.get::<bool>(&format!("{synced}.get_controls().is_empty()"))?);
    }
    ann.quit_expecting(&[
        "/World/Foot/SyncedNode: unknown tracker \"left_foot\": choose left_hand, right_hand or \
         head, or leave it empty. The tracker is disabled.",
        "/World/Flat/SyncedNode: a tracker moves a Node3D, but the root \"Flat\" is a Node2D: \
         choose another root, or leave the tracker empty. The tracker is disabled.",
        "/World/Untraced/SyncedNode: the tracker's source is a trace, but no trace file is set: \
         choose a file or another source. The tracker is disabled.",
        "/World/Vague/SyncedNode: invalid tracker_precision: choose PRECISION_EXACT, \
         PRECISION_FINE or PRECISION_COARSE. The tracker is disabled.",
        "/World/Lost/SyncedNode: trace \"res://none.trace\"",
    ])?;
    ben.quit()?;
    session.end([])
}
