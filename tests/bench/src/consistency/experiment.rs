//! Runs all trials.

use std::{panic, thread};

use synced_harness::{Failure, Outcome};
use synced_protocol::sketch::Epsilon;

use super::cluster::{Cluster, Cut, LAYOUTS, LOADS, Layout, Load, Trial};

/// The trials of each setup. A cut of the servers is last, because it empties two of them.
const CUTS: [Cut; 3] = [Cut::Nothing, Cut::Site, Cut::Servers];
/// The values of log2(1/epsilon).
const CHECKSUM_BITS: [u8; 4] = [2, 8, Epsilon::DEFAULT.bits(), 64];

pub(crate) struct Experiment {
    pub(crate) seed: u64,
    pub(crate) replicas: usize,
    /// The trials that compare the paths, in the order of [`CUTS`].
    pub(crate) setups: Vec<((Layout, Load), Vec<Trial>)>,
    /// The trials in which players catch up by sketch.
    pub(crate) epsilons: Vec<(Epsilon, Trial)>,
}

impl Experiment {
    /// Each cluster runs on its own thread, which does not affect the results.
    pub(crate) fn run(seed: u64, replicas: usize) -> Outcome<Self> {
        let compare = move |setup| -> Outcome<_> {
            let mut cluster = Cluster::start(seed, replicas, setup, None)?;
            Ok((
                setup,
                CUTS.into_iter()
                    .map(|cut| cluster.trial(cut))
                    .collect::<Outcome<_>>()?,
            ))
        };
        let converge = move |bits: u8| -> Outcome<_> {
            let epsilon =
                Epsilon::try_from(bits).map_err(|error| Failure::new(error.to_string()))?;
            Ok((
                epsilon,
                Cluster::start(seed, replicas, (LAYOUTS[0], LOADS[0]), Some(epsilon))?
                    .trial(Cut::Players)?,
            ))
        };
        let setups =
            LAYOUTS.map(|layout| LOADS.map(|load| thread::spawn(move || compare((layout, load)))));
        let epsilons = CHECKSUM_BITS.map(|bits| thread::spawn(move || converge(bits)));
        Ok(Self {
            seed,
            replicas,
            setups: join(setups.into_iter().flatten())?,
            epsilons: join(epsilons)?,
        })
    }
}

fn join<T>(threads: impl IntoIterator<Item = thread::JoinHandle<Outcome<T>>>) -> Outcome<Vec<T>> {
    threads
        .into_iter()
        .map(|thread| {
            thread
                .join()
                .unwrap_or_else(|cause| panic::resume_unwind(cause))
        })
        .collect()
}
