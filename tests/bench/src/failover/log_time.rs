//! Finds when a line was logged.

use synced_protocol::time::Micros;

const DAY: u64 = 24 * 60 * 60 * 1_000_000;

/// The time from `since`, a Unix time, to the first later log line that contains `text`. Lines must
/// be within half a day of that time.
pub(super) fn first_after(log: &str, text: &str, since: Micros) -> Option<Micros> {
    let lines = log.lines().filter(|line| line.contains(text));
    lines
        .filter_map(|line| time_of_day(line.split_whitespace().next()?))
        .map(|at| Micros((at.0 + DAY - since.0 % DAY) % DAY))
        .find(|after| after.0 < DAY / 2)
}

/// Parses the time of day from an RFC 3339 timestamp in UTC with fractional seconds.
fn time_of_day(stamp: &str) -> Option<Micros> {
    let (_, time) = stamp.split_once('T')?;
    let (whole, fraction) = time.strip_suffix('Z')?.split_once('.')?;
    let mut seconds = 0;
    for part in whole.split(':') {
        seconds = seconds * 60 + part.parse::<u64>().ok()?;
    }
    let micros: u64 = format!("{fraction:0<6}").get(..6)?.parse().ok()?;
    Some(Micros(seconds * 1_000_000 + micros))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: &str = "2026-11-20T23:59:59.999000Z  INFO a: this server is the leader term=1\n\
        2026-11-21T00:00:00.25Z  INFO a: this server is the leader term=2\n\
        2026-11-21T00:00:07.0Z  INFO a: something else\n";

    #[test]
    fn the_first_later_line_is_used_even_across_midnight() {
        let midnight = Micros(20_000 * DAY);
        assert_eq!(
            first_after(LOG, "this server is the leader", midnight),
            Some(Micros(250_000))
        );
        let before = Micros(midnight.0 - 1_000_000);
        assert_eq!(
            first_after(LOG, "this server is the leader", before),
            Some(Micros(999_000))
        );
        assert_eq!(first_after(LOG, "another", midnight), None);
    }
}
