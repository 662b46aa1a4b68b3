//! The share of each layer in the processor time of processes, sampled by Linux's `perf`.

use std::{io, path::Path, process::Command};

use synced_harness::{Failure, Outcome};
use tempfile::TempDir;

use crate::report::samples::Sample;

pub(super) const UNIT: &str = "%";

/// Each layer with parts of the names of its functions and libraries. The first match counts.
/// Inlined code counts for its caller.
const LAYERS: [(&str, &[&str]); 10] = [
    ("kernel", &["[kernel", "ffffffff"]),
    ("libc", &["libc.so", "libm.so", "[vdso]"]),
    (
        "encryption",
        &["ring::aead", "ring_core", "rustls", "aes", "ghash", "gcm_"],
    ),
    ("transport", &["synced_transport"]),
    ("QUIC", &["quinn"]),
    ("tokio", &["tokio", "mio::"]),
    ("consensus", &["synced_consensus", "raft", "synced_storage"]),
    ("benchmark", &["synced_bench", "synced_harness"]),
    ("logic", &["synced_"]),
    ("other libraries", &[""]),
];

/// Whether `perf` is installed and may sample the kernel.
pub(super) fn is_available() -> bool {
    perf(&["stat", "-e", "cpu-clock:k", "true"], Path::new("/")).is_ok()
}

/// Samples groups of processes for some seconds.
pub(super) struct Profile {
    folder: TempDir,
    groups: [(&'static str, String); 2],
}

impl Profile {
    /// Each group is a subject with the ids of its processes.
    ///
    /// # Errors
    /// Fails if `perf` is missing or not permitted.
    pub(super) fn record(groups: [(&'static str, Vec<u32>); 2], seconds: f64) -> Outcome<Self> {
        let folder = TempDir::with_prefix("synced-profile-")
            .map_err(Failure::of("cannot create a temporary folder"))?;
        let groups = groups.map(|(subject, ids)| {
            (
                subject,
                ids.iter().map(u32::to_string).collect::<Vec<_>>().join(","),
            )
        });
        let (ids, seconds) = (
            format!("{},{}", groups[0].1, groups[1].1),
            seconds.to_string(),
        );
        perf(
            &[
                "record",
                "--no-buildid",
                "-e",
                "cpu-clock",
                "-F",
                "999",
                "-o",
                "perf.data",
                "-p",
                &ids,
                "sleep",
                &seconds,
            ],
            folder.path(),
        )?;
        Ok(Self { folder, groups })
    }

    /// Returns each layer's share for each group.
    pub(super) fn samples(&self) -> Outcome<Vec<Sample>> {
        let mut samples = Vec::new();
        for (subject, ids) in &self.groups {
            let lines = perf(
                &[
                    "script",
                    "-i",
                    "perf.data",
                    "-F",
                    "ip,sym,dso",
                    "--pid",
                    ids,
                ],
                self.folder.path(),
            )?;
            let (mut counts, total) = ([0.0; LAYERS.len()], lines.lines().count() as f64);
            for line in lines.lines() {
                if let Some(layer) = LAYERS
                    .iter()
                    .position(|(_, parts)| parts.iter().any(|part| line.contains(part)))
                {
                    counts[layer] += 1.0;
                }
            }
            samples.extend(LAYERS.iter().zip(counts).map(|((layer, _), count)| {
                Sample::new(subject, layer, UNIT, 100.0 * count / total)
            }));
        }
        Ok(samples)
    }
}

fn perf(arguments: &[&str], folder: &Path) -> Outcome<String> {
    let missing =
        |error: io::Error| Failure::new(format!("cannot run perf: {error}; install linux-perf"));
    let output = Command::new("perf")
        .args(arguments)
        .current_dir(folder)
        .output()
        .map_err(missing)?;
    if !output.status.success() {
        return Err(Failure::new(String::from_utf8_lossy(&output.stderr)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
