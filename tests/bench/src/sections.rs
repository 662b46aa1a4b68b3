//! The sections of the report, in the order in which they are measured and shown.

mod anti_entropy;
mod apply;
mod bench_output;
mod crowd;
mod etcd;
mod failover;
mod godots;
mod hands;
mod headless;
mod physics;
mod push;
mod rooms;
mod rpc;
mod section;
mod single;
mod soak;
mod synchronizer;
mod transactions;
mod voice;
mod vr_crowd;

pub use section::{Chapter, Section};

/// All sections.
pub const ALL: [Section; 18] = [
    crowd::SECTION,
    godots::SECTION,
    single::SECTION,
    failover::SECTION,
    etcd::SECTION,
    rooms::SECTION,
    transactions::SECTION,
    anti_entropy::SECTION,
    push::SECTION,
    synchronizer::SECTION,
    hands::SECTION,
    physics::SECTION,
    rpc::SECTION,
    headless::SECTION,
    apply::SECTION,
    vr_crowd::SECTION,
    voice::SECTION,
    soak::SECTION,
];
/// The name of the section that shows a separate run of the soak test.
pub const SOAK: &str = soak::SECTION.name;
