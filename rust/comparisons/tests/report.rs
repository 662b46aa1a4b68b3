//! A minimal run of `scripts/bench` produces a complete report.

use std::fs;

use synced_comparisons::report::{
    bench::RunLength,
    run::{BenchRun, REPORT, Suite},
};
use synced_tests::{Outcome, folder};

#[test]
fn every_section_runs_its_measurement_and_writes_its_chapter() -> Outcome {
    let out = folder::fresh("report-smallest")?;
    let sections = [
        "crowd",
        "single",
        "synchronizer",
        "headless",
        "apply",
        "soak",
    ];
    let suite = Suite {
        length: RunLength::Smallest,
        seed: 1,
        only: sections.map(str::to_owned).into(),
        soak: false,
    };
    suite.run(&out, &mut |_| {})?;
    let report = fs::read_to_string(out.join(REPORT)).unwrap();
    for text in [
        "one server on loopback, latency of own confirmation, p50 |",
        "| players 3 | confirmed |",
        "| objects 3, clients 1, loss_percent 0 | SyncedNode / MultiplayerSynchronizer |",
        "| objects 5, clients 3, loss_percent 0 | SyncedNode headless / renet |",
        "| updates 100 | confirmed, by a script |",
        "(memory-over-time.svg)",
    ] {
        assert!(report.contains(text), "no {text} in\n{report}");
    }
    BenchRun::load(&out)?.publish(&out)?;
    assert_eq!(fs::read_to_string(out.join(REPORT)).unwrap(), report);
    Ok(())
}
