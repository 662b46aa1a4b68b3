//! Simulation over real QUIC: complete servers and clients with the real transport, on a simulated
//! packet network.
//!
//! Everything runs in one tokio runtime with a paused clock, which advances only while all tasks
//! are idle, a millisecond at a time.

pub mod checker;
pub mod network;
pub mod player;
mod report;
mod scenario;
pub mod server;

use std::{
    sync::{Mutex, PoisonError},
    time::Duration,
};

use synced_transport::clock;

pub use self::report::QuicReport;
use self::scenario::QuicScenario;
use crate::bug::InjectedBug;

/// Runs five servers and two players. For a third of `time` there is only packet loss; then the
/// leader is killed and restarted; then the next leader is isolated for a while; then everything
/// must converge. Only [`InjectedBug::DoubleApply`] can be injected here.
///
/// # Errors
/// Returns an error if the runtime cannot be created or a server cannot start.
pub fn run(seed: u64, time: Duration, bug: Option<InjectedBug>) -> Result<QuicReport, String> {
    in_virtual_time(async { QuicScenario::new(seed, bug)?.run(time).await })?
}

/// Runs a future with a paused clock that starts at zero. The virtual clock is shared by the whole
/// process, so only one run takes place at a time.
///
/// # Errors
/// Returns an error if the runtime cannot be created.
pub fn in_virtual_time<T>(future: impl Future<Output = T>) -> Result<T, String> {
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    synced_protocol::internal_error::make_fatal();
    let _turn = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
    let mut builder = tokio::runtime::Builder::new_current_thread();
    // Blocking tasks, such as creating certificate verifiers, run on one thread, so that they
    // finish in the order in which they start.
    builder
        .enable_all()
        .start_paused(true)
        .max_blocking_threads(1);
    let runtime = builder.build().map_err(|error| error.to_string())?;
    Ok(runtime.block_on(async {
        clock::simulate();
        future.await
    }))
}
