//! CPU time and resident memory (RSS) of a process, for the statistics of servers and benchmarks.

use std::{fs, time::Duration};

/// Returns the CPU time of this process on all cores in seconds, or `None` if it is unavailable.
#[must_use]
pub fn cpu_s() -> Option<f64> {
    #[cfg(unix)]
    {
        let spent = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
        Some(spent.tv_sec as f64 + spent.tv_nsec as f64 / 1e9)
    }
    #[cfg(not(unix))]
    None
}

/// Returns the CPU time of the calling thread, or `None` if the system has no precise clock for it.
#[must_use]
pub fn thread_cpu_time() -> Option<Duration> {
    #[cfg(unix)]
    {
        let spent = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
        spent.try_into().ok()
    }
    #[cfg(not(unix))]
    None
}

/// Returns the resident memory of this process in bytes, or `None` if it is unavailable. The value
/// includes memory that the allocator has not returned to the system.
#[must_use]
pub fn resident_bytes() -> Option<u64> {
    resident_of("self")
}

/// Returns the resident memory of another process in bytes, or `None` if it is unavailable or the
/// process does not exist.
#[must_use]
pub fn resident_bytes_of(process: u32) -> Option<u64> {
    resident_of(&process.to_string())
}

fn resident_of(process: &str) -> Option<u64> {
    parse_rss(&fs::read_to_string(format!("/proc/{process}/status")).ok()?)
}

/// Parses `/proc/PID/status`, which has a line "VmRSS:     1234 kB".
fn parse_rss(status: &str) -> Option<u64> {
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kilobytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    kilobytes.checked_mul(1_024)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn cpu_time_grows_while_the_process_computes() {
        let before = cpu_s();
        let mut sum = 0_u64;
        while cpu_s() == before {
            sum = std::hint::black_box(sum.wrapping_add(1));
        }
        assert!(cpu_s() > before, "{sum}");
    }

    #[test]
    fn resident_memory_grows_when_memory_is_written() {
        const MORE: usize = 64 * 1024 * 1024;
        let before = resident_bytes().unwrap();
        let held = std::hint::black_box(vec![1_u8; MORE]);
        let grown = resident_bytes().unwrap() - before;
        assert!(grown > MORE as u64 / 2, "{grown} of {}", held.len());
    }

    #[test]
    fn resident_memory_is_reported_only_for_existing_processes() {
        let mut other = Command::new("sleep").arg("60").spawn().unwrap();
        let held = resident_bytes_of(other.id());
        other.kill().and_then(|()| other.wait()).unwrap();
        assert!(held.is_some_and(|bytes| bytes > 0), "{held:?}");
        assert_eq!(resident_bytes_of(u32::MAX), None);
    }

    #[test]
    fn only_a_number_of_kilobytes_is_parsed() {
        assert_eq!(
            parse_rss("VmPeak:\t9 kB\nVmRSS:\t  12 kB\n"),
            Some(12 * 1_024)
        );
        for text in ["", "VmRSS: 12", "VmRSS: x kB", "VmHWM: 12 kB"] {
            assert_eq!(parse_rss(text), None, "{text}");
        }
    }
}
