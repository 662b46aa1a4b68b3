//! Holds data for the editor's debugger until it is sent.

use synced_client::inspection::Inspection;
use synced_protocol::{id::NodeId, time::Micros};
use synced_transport::clock;

/// The number of different rejections between two reports.
const REJECTIONS_MAX: usize = 40;

/// The data since the last report. It exists only while the debugger records.
#[derive(Debug, Default)]
pub(crate) struct DebugLog {
    inspection: Option<Box<Inspection>>,
    rejections: Vec<LoggedRejection>,
    omitted: u64,
}

/// A change or a call of this player that the server or the extension has refused.
#[derive(Debug)]
pub(crate) struct LoggedRejection {
    /// The local time of the first occurrence.
    pub at: Micros,
    pub node: Option<NodeId>,
    pub text: String,
    pub count: u64,
}

impl DebugLog {
    /// Replaces a report that was not taken in time.
    pub(crate) fn inspected(&mut self, inspection: Box<Inspection>) {
        if let Some(skipped) = self.inspection.replace(inspection) {
            self.omitted += skipped.omitted + skipped.timeline.len() as u64;
        }
    }

    /// Counts repetitions, because a script may repeat its mistake every frame.
    pub(crate) fn rejected(&mut self, node: Option<NodeId>, code: &str, message: &str) {
        let text = format!("{code}: {message}");
        let mut known = self.rejections.iter_mut();
        if let Some(known) = known.find(|known| known.node == node && known.text == text) {
            known.count += 1;
        } else if self.rejections.len() < REJECTIONS_MAX {
            self.rejections.push(LoggedRejection {
                at: clock::now(),
                node,
                text,
                count: 1,
            });
        } else {
            self.omitted += 1;
        }
    }

    /// Takes the network thread's latest report, with the rejections since the previous one.
    pub(crate) fn take(&mut self) -> Option<(Box<Inspection>, Vec<LoggedRejection>)> {
        let mut inspection = self.inspection.take()?;
        inspection.omitted += std::mem::take(&mut self.omitted);
        Some((inspection, std::mem::take(&mut self.rejections)))
    }
}
