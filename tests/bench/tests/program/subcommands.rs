//! The measurements that are subcommands.

use crate::support::{Printout, folder, synced_bench};

fn measure(subcommand: &str, flags: &str) -> Printout {
    Printout::of(
        synced_bench(&folder(subcommand))
            .arg(subcommand)
            .args(flags.split(' ')),
    )
}

#[test]
#[ignore = "takes half a minute"]
fn rooms_are_measured_while_a_server_is_killed() {
    let flags = "--only=play --servers=3 --playing=8 --kills=1 --seconds=2";
    let figures = measure("rooms", flags).figures.into_iter();
    let pauses =
        figures.filter(|sample| sample.figure == "count" && sample.subject.starts_with("pause"));
    // Each room is probed once before the kill and once with it.
    assert_eq!(pauses.map(|sample| sample.value).sum::<f64>(), 16.0);
}

#[test]
#[ignore = "starts a cluster, and waits for a killed server"]
fn transactions_between_rooms_add_up_although_a_leader_is_killed() {
    let printed = measure(
        "transactions",
        "--servers=3 --count=200 --kills=1 --timed=3",
    );
    assert!(printed.value("committed", "count") >= 100.0, "{printed:?}");
}

#[test]
fn a_small_vr_room_shows_every_tracker_near_its_present_pose() {
    let flags = "--only=room --virtual-time --percent=1 --seconds=1";
    let printed = measure("vr-crowd", flags);
    let value = |figure| printed.value("room", figure);
    assert_eq!(value("not shown"), 0.0);
    assert!((0.1..5.0).contains(&value("error mean")), "{printed:?}");
    assert!(
        (4.0..20.0).contains(&value("unpredicted age max")),
        "{printed:?}"
    );
    assert!((1.0..80.0).contains(&value("received max")), "{printed:?}");
}

#[test]
fn five_hundred_moving_objects_add_at_most_a_tenth_to_the_error_of_their_senders_hands() {
    for link in ["wired", "wifi"] {
        let [alone, beside] = [0, 500].map(|objects| {
            let flags = "--only=room --virtual-time --percent=1";
            measure(
                "vr-crowd",
                &format!("{flags} --link={link} --objects={objects}"),
            )
        });
        let received = beside.value("room", "received max") - alone.value("room", "received max");
        assert!(received > 200.0, "the objects take only {received} kB/s");
        for figure in ["error mean", "error p99"] {
            let [alone, beside] = [&alone, &beside].map(|printed| printed.value("room", figure));
            assert!(
                beside <= 1.1 * alone,
                "{link}, {figure}: {alone} to {beside} mm"
            );
        }
    }
}

#[test]
fn players_who_only_generate_load_send_as_much_as_those_who_sample_at_1_khz() {
    let [cheap, full] = ["--viewers=1", "--viewers=8"].map(|viewers| {
        let mut bench = synced_bench(&folder("vr-load"));
        bench.args([
            "vr-crowd",
            "--only=room",
            "--virtual-time",
            "--seconds=1",
            viewers,
        ]);
        Printout::of(&mut bench).value("room", "sent payload")
    });
    assert!((cheap / full - 1.0).abs() < 0.05, "{cheap} for {full} kB/s");
}

#[test]
fn a_return_costs_the_difference_and_misses_as_often_as_epsilon_says() {
    let printed = measure("anti-entropy", "--nodes=6000 --keys=1");
    assert_eq!(printed.value("10 changed of 6000", "round trips"), 2.0);
    for (subject, figure, range) in [
        ("10 changed of 6000", "sketch", 0.5..2.0),
        ("1000 changed of 6000", "sketch", 30.0..60.0),
        ("epsilon 1/2", "missed", 45.0..55.0),
        ("sockets: 60 changed of 6000", "share", 1.0..25.0),
    ] {
        let value = printed.value(subject, figure);
        assert!(range.contains(&value), "{figure} of {subject}: {value}");
    }
}

/// The report judges the figures. On a busy machine, one round shows only that games can be played.
#[test]
fn bots_return_and_catch_balls_at_150_ms_with_loss() {
    let printed = measure("rally", "dedicated --rounds=1");
    for figure in ["returns lost", "catches lost", "strikes misjudged"] {
        assert!(printed.value("SyncedNode", figure) < 70.0, "{printed:?}");
    }
}
