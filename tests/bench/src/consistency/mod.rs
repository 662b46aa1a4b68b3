//! `synced-bench consistency`: tests the claims of probabilistic synchronization against
//! consensus, in virtual time.

mod cluster;
mod experiment;
mod latencies;
mod page;
mod player;

use std::fs;

use synced_harness::{Failure, Outcome, folder};

use self::{experiment::Experiment, page::Page};

const SEED: u64 = 1;
const REPLICAS: usize = 500;
const FOLDER: &str = "addons/synced_node/docs";
const PAGE: &str = "consistency_experiment.md";

/// Runs the experiment, and writes its page and charts into the manual.
///
/// # Errors
/// Fails if a trial fails or a file cannot be written.
pub(crate) fn write_page() -> Outcome {
    let page = Page::new(&Experiment::run(SEED, REPLICAS)?)?;
    for (file, text) in page.files(PAGE) {
        fs::write(folder::repository().join(FOLDER).join(file), text)
            .map_err(|error| Failure::new(format!("cannot write {FOLDER}/{file}: {error}")))?;
        println!("Wrote {FOLDER}/{file}.");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consistency::cluster::{Cut, MARGIN, PARTITION};

    #[test]
    #[ignore = "runs the whole experiment twice"]
    fn partitions_delay_both_paths_and_the_same_seed_gives_the_same_page() -> Outcome {
        let mut experiment = Experiment::run(SEED, 21)?;
        let page = Page::new(&experiment)?;
        assert!(page == Page::new(&Experiment::run(SEED, 21)?)?);
        for (epsilon, trial) in &experiment.epsilons {
            assert_eq!(
                (trial.recoveries.len(), trial.diverged),
                (2, 0),
                "{epsilon:?}"
            );
            assert!(trial.patches >= 2, "{epsilon:?}");
        }
        for trial in experiment.setups.iter_mut().flat_map(|(_, trials)| trials) {
            assert_eq!(
                (trial.diverged, trial.recoveries.is_empty()),
                (0, trial.cut != Cut::Site)
            );
            for delivery in trial.deliveries.iter().flatten() {
                assert!(!delivery.is_lost);
                // Servers notice the partition well within the margin.
                if delivery.is_cut_off && delivery.written > MARGIN + MARGIN {
                    assert!(delivery.written + delivery.latency > MARGIN + PARTITION);
                }
            }
            // With a far slower quorum path, the verdict must change.
            trial.deliveries[1]
                .iter_mut()
                .for_each(|delivery| delivery.latency.0 *= 100);
        }
        let holds = |page: &Page| {
            page.files(PAGE)
                .any(|(_, text)| text.contains("lower than that of the quorum path | **Holds** |"))
        };
        assert!(!holds(&page) && holds(&Page::new(&experiment)?));
        Ok(())
    }
}
