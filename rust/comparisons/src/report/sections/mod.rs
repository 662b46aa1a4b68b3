//! The sections of the report, in the order in which they are measured and shown.

mod anti_entropy;
mod apply;
mod bench_output;
mod crowd;
mod godots;
mod headless;
mod rooms;
mod rpc;
mod section;
mod single;
mod soak;
mod synchronizer;
mod transactions;
mod vr_crowd;

pub use section::{Chapter, Section};

/// All sections.
pub const ALL: [Section; 12] = [
    crowd::SECTION,
    godots::SECTION,
    single::SECTION,
    synchronizer::SECTION,
    rpc::SECTION,
    headless::SECTION,
    apply::SECTION,
    rooms::SECTION,
    transactions::SECTION,
    vr_crowd::SECTION,
    anti_entropy::SECTION,
    soak::SECTION,
];
/// The name of the 30-minute section, which runs only on request.
pub const SOAK: &str = soak::SECTION.name;
