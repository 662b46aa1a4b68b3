//! The header and the limits of a trace file.

/// The maximum number of samples in a trace: ten minutes at 1 kHz.
pub(super) const SAMPLES_MAX: usize = 600_000;
/// The maximum length of a line, including the newline.
pub(super) const LINE_BYTES_MAX: usize = 384;
/// The maximum size of a recorded trace.
const BYTES_MAX: usize = 256 * 1024 * 1024;
/// The first lines of a trace.
pub(super) const HEADER: &str = "# synced_node trace 1
# time_us px py pz qx qy qz qw vx vy vz wx wy wz buttons trigger grip stick_x stick_y is_jump
";

const _: () = assert!(HEADER.len() + SAMPLES_MAX * LINE_BYTES_MAX <= BYTES_MAX);
