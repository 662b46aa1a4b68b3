//! Announces and cancels maintenance.

use synced_protocol::{
    limits::MAX_REASON_BYTES, maintenance::Maintenance, short_text::Reason, time::Micros,
};

use super::rooms::submit;
use crate::{
    cluster::config::DOWNTIME_MAX,
    directory::change::DirectoryChange,
    requests::{Announcement, MaintenanceStatus, RequestError},
    room_table::io::ServerIo,
};

pub(super) fn status(io: &ServerIo<'_>) -> MaintenanceStatus {
    let seconds = |time: Micros| (time.0 / Micros::from_secs(1).0) as u32;
    let (latest, now) = (
        io.directory.state().maintenance(),
        io.cluster.session_time(io.now),
    );
    let announcement = latest
        .filter(|maintenance| !maintenance.is_over(now))
        .map(|maintenance| Announcement {
            starts_at_s: seconds(io.cluster.date_of(maintenance.starts_at)),
            duration_s: seconds(maintenance.ends_at.since(maintenance.starts_at)),
            message: maintenance.message.to_string(),
        });
    MaintenanceStatus { announcement }
}

pub(super) fn announce(
    request: &Announcement,
    io: &mut ServerIo<'_>,
) -> Result<MaintenanceStatus, RequestError> {
    let message = Reason::whole(&request.message)
        .ok_or_else(|| format!("the message is too long: use at most {MAX_REASON_BYTES} bytes"))?;
    let starts_at = session_time_of(Micros::from_secs(request.starts_at_s.into()), io);
    let ends_at = starts_at + Micros::from_secs(request.duration_s.into());
    let maintenance = Maintenance {
        starts_at,
        ends_at,
        message,
    };
    if maintenance.is_over(io.cluster.session_time(io.now)) {
        return Err("the maintenance would already be over: check its start and your clock".into());
    }
    set(maintenance, io).map(|_| MaintenanceStatus {
        announcement: Some(request.clone()),
    })
}

/// Converts an operator's date. If this server's wall clock is days from session time, either may
/// be wrong, and the date shows which one the operator's clock agrees with.
fn session_time_of(date: Micros, io: &ServerIo<'_>) -> Micros {
    let (now, converted) = (
        io.cluster.session_time(io.now),
        io.cluster.session_time_of(date),
    );
    let is_wall_clock_wrong = converted.0.abs_diff(date.0) > DOWNTIME_MAX.0
        && date.0.abs_diff(now.0) < converted.0.abs_diff(now.0);
    if is_wall_clock_wrong { date } else { converted }
}

pub(super) fn cancel(io: &mut ServerIo<'_>) -> Result<MaintenanceStatus, RequestError> {
    set(Maintenance::cancellation(), io)
}

fn set(maintenance: Maintenance, io: &mut ServerIo<'_>) -> Result<MaintenanceStatus, RequestError> {
    if io.directory.state().maintenance() == Some(maintenance) {
        Ok(status(io))
    } else {
        Err(submit(DirectoryChange::Announce(maintenance), io))
    }
}
