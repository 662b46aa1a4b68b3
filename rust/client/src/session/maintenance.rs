//! Reports the operator's announcements, which servers repeat after each welcome.

use synced_protocol::maintenance::Maintenance;

use super::Session;
use crate::event::SessionEvent;

impl Session {
    pub(super) fn handle_maintenance(&mut self, latest: Maintenance) {
        let now = self.session_time(self.now).unwrap_or_default();
        let before = self
            .maintenance
            .filter(|maintenance| !maintenance.is_over(now));
        self.maintenance = Some(latest).filter(|maintenance| !maintenance.is_over(now));
        if self.has_joined() && self.maintenance != before {
            self.emit_maintenance();
        }
    }

    pub(super) fn emit_maintenance(&mut self) {
        let now = self.session_time(self.now).unwrap_or_default();
        self.emit(match self.maintenance {
            Some(maintenance) => SessionEvent::MaintenanceAnnounced {
                starts_in: maintenance.starts_at.since(now),
                duration: maintenance.ends_at.since(maintenance.starts_at.max(now)),
                message: maintenance.message.to_string(),
            },
            None => SessionEvent::MaintenanceCancelled,
        });
    }
}
