//! Receives other players' trackers at reduced levels of detail.

use synced_protocol::{
    error::DecodeError,
    input::Lod,
    live::{BundleItem, Group, TrackerBundle},
    time::Micros,
};
use synced_world::{Node, World};

use super::{DatagramSummary, Downstream, TRACKER_PAUSE, remote};
use crate::{event::SessionEvent, inspection::Waits, stats::Counters};

impl Downstream {
    /// Emits events for the new data in a bundle that arrived at session time `at`.
    ///
    /// # Errors
    /// Returns a `DecodeError` if an item is malformed. Earlier items have already been emitted.
    pub(crate) fn receive_bundle(
        &mut self,
        bundle: &TrackerBundle<'_>,
        at: Micros,
        world: &World,
        counters: &mut Counters,
        mut emit: impl FnMut(SessionEvent),
    ) -> Result<(), DecodeError> {
        bundle.read(|item| {
            let (group, record, waited) = match item {
                BundleItem::Record(group, record, waited) => (group, record, waited),
                BundleItem::Notice(player, lod) => {
                    if let Some(remote) = self.remotes.get_mut(&player) {
                        remote.notice(at, lod);
                        remote
                            .changed_delay(at)
                            .into_iter()
                            .for_each(|delay| emit(SessionEvent::PlayoutDelay { player, delay }));
                    }
                    return Ok(());
                }
            };
            let Group { player, lod, time } = group;
            let node = record.node.resolve(player, |ids| world.only_node_in(ids));
            let node = node.and_then(|node| world.node(node));
            let Some(node) = node
                .filter(|node| world.may_track(player, node))
                .map(Node::id)
            else {
                counters.live_foreign += 1;
                return Ok(());
            };
            let [before, newest] =
                self.trackers
                    .receive_frames(node, record.frames, counters, &mut emit);
            if let Some(aim) = record.aim {
                self.trackers.receive_aim(node, time, aim, &mut emit);
            }
            if let Some((stamp, packed)) = record.detail {
                self.trackers
                    .receive_detail(node, stamp, packed, &mut emit)?;
            }
            // The records of paused trackers have no LOD.
            if lod != Lod::EXACT && newest > before {
                let mut summary = DatagramSummary::default();
                summary.observe_motion(
                    before,
                    newest,
                    TRACKER_PAUSE + Micros(2 * lod.interval().0),
                    at,
                );
                let remote = remote(&mut self.remotes, player, self.config);
                remote.reduced(lod, at.since(time));
                let delay = summary.lateness.and_then(|lateness| {
                    let lost = remote.measure(Waits {
                        interval: summary.interval,
                        uplink: bundle.sent_at.since(time) - waited,
                        server: waited,
                        downlink: at.since(bundle.sent_at),
                        is_reduced: lod >= Lod::HALF_RATE,
                    });
                    remote.arrived(at, lateness - lost)
                });
                if let Some(delay) = delay.or_else(|| remote.changed_delay(at)) {
                    emit(SessionEvent::PlayoutDelay { player, delay });
                }
            }
            Ok(())
        })
    }
}
