//! A minimal run of `scripts/bench` produces a complete report.

use std::fs;

use crate::support::{folder, succeeds, synced_bench};

#[test]
#[ignore = "runs five sections, two of them in Godot"]
fn every_section_runs_its_measurement_and_writes_its_chapter() {
    let out = folder("report");
    let samples = "second,subject,figure,value\n0,server 1,memory,20\n10,server 1,memory,21\n";
    fs::write(out.join("samples.csv"), samples).unwrap();
    fs::write(out.join("verdict.md"), "Passed.").unwrap();
    let write_report = |flags: &[&str]| {
        succeeds(
            synced_bench(&out)
                .args(["report", "--out"])
                .arg(&out)
                .args(flags),
        );
        fs::read_to_string(out.join("report.md")).unwrap()
    };
    let only = "--only=crowd,single,synchronizer,headless,apply";
    let report = write_report(&["--smoke", only, "--soak", out.to_str().unwrap()]);
    for text in [
        "| servers 1, players 2 | own confirmation |",
        "| players 3 | confirmed |",
        "| players 3 | confirmed, added by the disk |",
        "| objects 3, clients 1, loss percent 0 | SyncedNode / MultiplayerSynchronizer |",
        "| objects 5, clients 3, loss percent 0 | SyncedNode headless / renet |",
        "| updates 100 | confirmed by a script |",
        "Measured at commit `",
        "(design.svg)",
        "(memory-over-time.svg)",
    ] {
        assert!(report.contains(text), "no {text} in\n{report}");
    }
    fs::remove_file(out.join("report.md")).unwrap();
    assert_eq!(write_report(&["--again"]), report);
}

#[test]
#[ignore = "exports two games, and plays them for a minute"]
fn whole_games_are_measured_in_the_release_template() {
    let out = folder("frame");
    let flags = ["report", "--smoke", "--only=frame,hitches", "--out"];
    succeeds(synced_bench(&out).args(flags).arg(&out));
    let report = fs::read_to_string(out.join("report.md")).unwrap();
    for row in [
        "| game party | built-in guest |",
        "| game busy party | guest |",
        "| calls 10, nodes 10 | host |",
        "| spawns 2, nodes 10 | control |",
        "| level of sleeping bodies 10 | guest |",
        "| nodes 20 | built-in guest |",
        "| nodes 20, round trip ms 80 | guest |",
    ] {
        assert!(report.contains(row), "no {row} in\n{report}");
    }
}
