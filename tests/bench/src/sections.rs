//! The sections of the report, in the order in which they are measured and shown.

use crate::{
    anti_entropy, apply, crowd, etcd, failover, frame, godots, hands, headless, physics, push,
    rally, report::section::Section, rooms, rpc, single, soak, synchronizer, transactions, voice,
    vr_crowd,
};

/// All sections.
pub(crate) const ALL: [Section; 22] = [
    crowd::SECTION,
    godots::SECTION,
    single::SECTION,
    failover::SECTION,
    crowd::regions::SECTION,
    etcd::SECTION,
    rooms::SECTION,
    transactions::SECTION,
    anti_entropy::SECTION,
    push::SECTION,
    synchronizer::SECTION,
    hands::SECTION,
    physics::SECTION,
    rally::SECTION,
    rpc::SECTION,
    headless::SECTION,
    apply::SECTION,
    frame::SECTION,
    frame::hitches::SECTION,
    vr_crowd::SECTION,
    voice::SECTION,
    soak::SECTION,
];
/// The name of the section that shows a separate run of the soak test.
pub(crate) const SOAK: &str = soak::SECTION.name;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_report_has_at_most_sixty_targets() {
        let chapters = ALL.iter().filter(|section| section.name != SOAK);
        let counts = chapters.map(|section| (section.chapter)(&[]).unwrap().targets.len());
        let count: usize = counts.sum();
        assert!(
            (1..=60).contains(&count),
            "{count}: keep those that a player would miss"
        );
    }
}
