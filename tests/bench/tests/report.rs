//! A minimal run of `scripts/bench` produces a complete report.

use std::fs;

use synced_comparisons::report::{
    bench::RunLength,
    run::{BenchRun, REPORT, Suite},
};
use synced_harness::{Outcome, folder};

#[test]
fn every_section_runs_its_measurement_and_writes_its_chapter() -> Outcome {
    let out = folder::fresh("report-smallest")?;
    let samples = "second,subject,figure,value\n0,server 1,memory,20\n10,server 1,memory,21\n";
    fs::write(out.join("samples.csv"), samples).unwrap();
    fs::write(out.join("verdict.md"), "Passed.").unwrap();
    let sections = ["crowd", "single", "synchronizer", "headless", "apply"];
    let suite = Suite {
        length: RunLength::Smallest,
        seed: 1,
        only: sections.map(str::to_owned).into(),
        soak: Some(out.clone()),
    };
    suite.run(None, &out, &mut |_| {})?;
    let report = fs::read_to_string(out.join(REPORT)).unwrap();
    for text in [
        "one server on loopback, latency of own confirmation, p50 |",
        "| players 3 | confirmed |",
        "| objects 3, clients 1, loss_percent 0 | SyncedNode / MultiplayerSynchronizer |",
        "| objects 5, clients 3, loss_percent 0 | SyncedNode headless / renet |",
        "| updates 100 | confirmed by a script |",
        "Measured at commit `",
        "(design.svg)",
        "(memory-over-time.svg)",
    ] {
        assert!(report.contains(text), "no {text} in\n{report}");
    }
    BenchRun::load(&out)?.write(&out)?;
    assert_eq!(fs::read_to_string(out.join(REPORT)).unwrap(), report);
    Ok(())
}
