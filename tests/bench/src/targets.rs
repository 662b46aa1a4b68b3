//! The targets of the subcommands of `synced-bench`, which the benchmark report also shows.

/// The subject, figure, unit and upper limit of each target of `vr-crowd`.
pub const VR_CROWD_TARGETS: [(&str, &str, &str, f64); 17] = [
    ("room", "received max", "IP kB/s", 80.0),
    ("room", "visible p99", "pixels", 1.0),
    ("room", "not shown", "%", 0.0),
    ("rooms", "server CPU", "cores", 1.0),
    ("rooms", "visible p99", "pixels", 1.0),
    ("crowd", "received max", "IP kB/s", 56.0),
    ("crowd", "server CPU", "cores", 0.7),
    ("crowd", "not shown", "%", 0.0),
    ("crowd: nearest hands", "error p99", "mm", 2.0),
    ("talking crowd", "received max", "IP kB/s", 76.0),
    ("talking crowd: nearest hands", "error p99", "mm", 2.0),
    ("cluster", "received max", "IP kB/s", 56.0),
    ("cluster", "not shown", "%", 0.0),
    ("world / seen nodes", "received ratio", "", 1.5),
    ("world / seen nodes", "join bytes ratio", "", 1.5),
    ("world / seen nodes", "join time ratio", "", 1.5),
    ("slow link", "confirmation p95", "ms", 100.0),
];

/// The same for `anti-entropy`.
pub const ANTI_ENTROPY_TARGETS: [(&str, &str, &str, f64); 8] = [
    ("10 changed of 100000", "sketch max", "kB", 2.0),
    ("10 changed of 100000", "round trips max", "", 2.0),
    ("1000 changed of 100000", "sketch max", "kB", 60.0),
    ("1000 changed of 100000", "share max", "%", 5.0),
    ("sockets: 1000 changed of 100000", "share", "%", 5.0),
    ("epsilon 1/2", "deviation", "sigma", 3.0),
    ("epsilon 1/8", "deviation", "sigma", 3.0),
    ("epsilon 1/32", "deviation", "sigma", 3.0),
];
