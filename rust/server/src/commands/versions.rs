//! Describes the versions of servers in `synced status`.

use synced_server_core::requests::{ServerStatus, Versions};

/// Returns the format that a server writes and the newest that it reads, such as `23/24`.
pub(super) fn formats(versions: Versions) -> String {
    format!("{}/{}", versions.format, versions.newest_format)
}

/// Returns a paragraph with the operator's next step if an upgrade is unfinished.
pub(super) fn advice(answers: &[&ServerStatus]) -> &'static str {
    let all = || answers.iter().map(|answer| answer.versions);
    let in_use = all().map(|server| server.format).max();
    let readable = || all().map(|server| server.newest_format);
    if readable().min() < in_use {
        "\nThe upgrade is finalized: update the servers that cannot read the newest format.\n"
    } else if readable().min() < readable().max() {
        "\nThe servers run different releases: update the older ones, or take the others back.\n"
    } else if in_use < readable().max() {
        "\nThe upgrade can still be taken back. To complete it, run `synced maintenance \
         finalize`.\n"
    } else {
        ""
    }
}
