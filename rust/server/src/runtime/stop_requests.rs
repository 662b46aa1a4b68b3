//! Requests for a graceful stop.

use std::io::{self, Read as _};

use tokio::sync::oneshot;

use super::signals::Signals;

/// Waits for a signal or, in a child process, for standard input to close. The input also closes if
/// the parent crashes.
#[derive(Debug)]
pub(crate) struct StopRequests {
    signals: Signals,
    input: Option<oneshot::Receiver<()>>,
}

impl StopRequests {
    /// Installs the signal handlers. Must be called within a runtime.
    pub(crate) fn listen(until_input_ends: bool) -> io::Result<Self> {
        Ok(Self {
            signals: Signals::listen()?,
            input: until_input_ends.then(watch_input).transpose()?,
        })
    }

    /// Waits for the next request and returns its name.
    pub(crate) async fn next(&mut self) -> &'static str {
        let Self { signals, input } = self;
        let input = async {
            match input {
                Some(end) => drop(end.await),
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            signal = signals.next() => signal,
            () = input => "standard input closed",
        }
    }
}

/// Discards standard input, and reports when it closes.
fn watch_input() -> io::Result<oneshot::Receiver<()>> {
    let (at_end, end) = oneshot::channel();
    let read = move || {
        let mut some = [0; 256];
        while matches!(io::stdin().read(&mut some), Ok(1..)) {}
        // Fails if the server is stopping already.
        let _ = at_end.send(());
    };
    std::thread::Builder::new()
        .name("synced-input".to_owned())
        .spawn(read)?;
    Ok(end)
}
