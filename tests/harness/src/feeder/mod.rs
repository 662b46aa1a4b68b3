//! Sends head and hand poses along known motions to Monado's remote driver.

mod driver_frame;

use std::{
    io::{self, Write},
    net::{Ipv4Addr, TcpStream},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    thread::{self, JoinHandle},
    time::Duration,
};

use glam::DVec3;
use synced_testbed::motion::{HEAD_HOME, LEFT_HOME, Motion, RIGHT_HOME};

use crate::{
    Failure, Outcome,
    clock::{self, Nanos},
};
use driver_frame::DriverFrame;

pub use driver_frame::HandControls;

/// The default frame rate.
pub const RATE_HZ: u32 = 1_000;
/// The retry interval of a failed connection.
const RETRY: Duration = Duration::from_millis(20);
/// The timeout for the first connection and for each read and write.
const CONNECT_TIME_MAX: Duration = Duration::from_secs(10);

/// The motions of the head and both hands.
#[derive(Debug, Clone)]
pub struct Motions {
    /// The head.
    pub head: Motion,
    /// The left hand.
    pub left: Motion,
    /// The right hand.
    pub right: Motion,
}

impl Motions {
    /// Both hands perform all motions, for at least `seconds`.
    #[must_use]
    pub fn programme(seconds: f64) -> Self {
        Self {
            head: Motion::sway(HEAD_HOME, seconds),
            left: Motion::programme(LEFT_HOME, seconds, 1),
            right: Motion::rest(RIGHT_HOME, 0.73, 2)
                .then(Motion::programme(RIGHT_HOME, seconds, 3)),
        }
    }

    /// Both hands are at rest, and the head is offset from the origin of the tracking space.
    #[must_use]
    pub fn at_rest(seconds: f64) -> Self {
        let aside = DVec3::new(0.5, 0.0, 0.3);
        Self {
            head: Motion::rest(HEAD_HOME + aside, seconds, 1),
            left: Motion::rest(LEFT_HOME, seconds, 2),
            right: Motion::rest(RIGHT_HOME, seconds, 3),
        }
    }

    /// Both hands move in circles for `seconds`.
    #[must_use]
    pub fn circles(seconds: f64) -> Self {
        Self {
            head: Motion::sway(HEAD_HOME, seconds),
            left: Motion::circles(LEFT_HOME, seconds),
            right: Motion::circles(RIGHT_HOME, seconds),
        }
    }
}

/// The left or the right hand.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hand {
    /// The left hand.
    Left,
    /// The right hand.
    Right,
}

/// A pose that was sent.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct FedPose {
    /// The send time on the monotonic clock.
    pub sent_at: Nanos,
    /// The time since the motions began, in seconds.
    pub seconds: f64,
}

/// A thread that sends poses to Monado. Dropping it stops the thread.
#[derive(Debug)]
pub struct Feeder {
    motions: Arc<Motions>,
    begun_at: Nanos,
    shared: Arc<Mutex<FeederState>>,
    thread: Option<JoinHandle<()>>,
}

/// The state that is shared with the thread.
#[derive(Debug)]
struct FeederState {
    command: FeederCommand,
    is_connected: bool,
    controls: [HandControls; 2],
    fed: Vec<FedPose>,
}

/// A command to the thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum FeederCommand {
    Feed,
    Pause,
    Disconnect,
    End,
}

/// The state of the thread.
struct FeederWorker {
    port: u16,
    interval: Nanos,
    motions: Arc<Motions>,
    begun_at: Nanos,
    shared: Arc<Mutex<FeederState>>,
    connection: Option<(TcpStream, DriverFrame)>,
}

impl Feeder {
    /// Connects to a remote driver and sends `rate_hz` frames per second. The motions start
    /// immediately.
    ///
    /// # Errors
    /// Fails if no compatible driver is listening on the port.
    pub fn start(port: u16, motions: Motions, rate_hz: u32) -> Outcome<Self> {
        let motions = Arc::new(motions);
        let connection = first_connection(port)
            .map_err(Failure::of(format!("feeding Monado at port {port}")))?;
        let begun_at = clock::now();
        let shared = Arc::new(Mutex::new(FeederState {
            command: FeederCommand::Feed,
            is_connected: true,
            controls: [HandControls::default(); 2],
            fed: Vec::new(),
        }));
        let worker = FeederWorker {
            port,
            interval: Nanos(1_000_000_000 / u64::from(rate_hz)),
            motions: motions.clone(),
            begun_at,
            shared: shared.clone(),
            connection: Some(connection),
        };
        let thread = thread::Builder::new()
            .name("feeder".to_owned())
            .spawn(move || worker.run());
        Ok(Self {
            motions,
            begun_at,
            shared,
            thread: Some(thread.map_err(Failure::of("the feeder's thread"))?),
        })
    }

    /// Returns the motions of the head and both hands.
    #[must_use]
    pub fn motions(&self) -> &Motions {
        &self.motions
    }

    /// Returns the time at which the motions began.
    #[must_use]
    pub const fn begun_at(&self) -> Nanos {
        self.begun_at
    }

    /// Converts a time of the monotonic clock to seconds since the motions began.
    #[must_use]
    pub fn seconds_at(&self, at: Nanos) -> f64 {
        at.seconds_since(self.begun_at)
    }

    /// Returns the last pose that was sent before `at`.
    #[must_use]
    pub fn fed_before(&self, at: Nanos) -> Option<FedPose> {
        let shared = self.shared();
        let after = shared.fed.partition_point(|fed| fed.sent_at <= at);
        Some(shared.fed[after.checked_sub(1)?])
    }

    /// Returns the poses between `from` and `to`, in seconds since the motions began.
    #[must_use]
    pub fn fed_between(&self, from: f64, to: f64) -> Vec<FedPose> {
        let fed = &self.shared().fed;
        let [first, end] = [from, to].map(|at| fed.partition_point(|fed| fed.seconds < at));
        fed[first..end].to_vec()
    }

    /// All poses that were sent, in order.
    #[must_use]
    pub fn fed(&self) -> Vec<FedPose> {
        self.shared().fed.clone()
    }

    /// Sets a hand's controls from the next frame on.
    pub fn set_controls(&self, hand: Hand, controls: HandControls) {
        self.shared().controls[hand as usize] = controls;
    }

    /// Stops sending. The head and hands keep their poses, but the motions' time keeps running.
    pub fn pause(&self) {
        self.shared().command = FeederCommand::Pause;
    }

    /// Drops the connection.
    pub fn disconnect(&self) {
        self.shared().command = FeederCommand::Disconnect;
    }

    /// Resumes sending, and reconnects if necessary.
    pub fn resume(&self) {
        self.shared().command = FeederCommand::Feed;
    }

    /// Whether the last frame could be sent.
    #[must_use]
    pub fn is_connected(&self) -> bool {
        self.shared().is_connected
    }

    fn shared(&self) -> MutexGuard<'_, FeederState> {
        lock(&self.shared)
    }
}

impl Drop for Feeder {
    fn drop(&mut self) {
        self.shared().command = FeederCommand::End;
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

impl FeederWorker {
    fn run(mut self) {
        let mut deadline = self.begun_at;
        loop {
            let (command, controls) = self.commands();
            match command {
                FeederCommand::End => return,
                FeederCommand::Pause => {}
                FeederCommand::Disconnect => self.connection = None,
                FeederCommand::Feed => self.feed(controls),
            }
            lock(&self.shared).is_connected = self.connection.is_some();
            deadline = clock::next_deadline(deadline, self.interval);
            clock::sleep_until(deadline);
        }
    }

    fn commands(&self) -> (FeederCommand, [HandControls; 2]) {
        let shared = lock(&self.shared);
        (shared.command, shared.controls)
    }

    fn feed(&mut self, [left, right]: [HandControls; 2]) {
        if self.connection.is_none() {
            self.connection = connect(self.port).ok();
        }
        let Some((stream, frame)) = &mut self.connection else {
            return thread::sleep(RETRY);
        };
        let sent_at = clock::now();
        let seconds = sent_at.seconds_since(self.begun_at);
        frame.set_head(&self.motions.head.sensed_at(seconds));
        frame.set_left(&self.motions.left.sensed_at(seconds), &left);
        frame.set_right(&self.motions.right.sensed_at(seconds), &right);
        if stream.write_all(frame.bytes()).is_err() {
            self.connection = None;
            return;
        }
        lock(&self.shared).fed.push(FedPose { sent_at, seconds });
    }
}

fn first_connection(port: u16) -> io::Result<(TcpStream, DriverFrame)> {
    let deadline = clock::now() + CONNECT_TIME_MAX;
    loop {
        match connect(port) {
            Err(error)
                if error.kind() == io::ErrorKind::ConnectionRefused && clock::now() < deadline =>
            {
                thread::sleep(RETRY);
            }
            result => return result,
        }
    }
}

fn connect(port: u16) -> io::Result<(TcpStream, DriverFrame)> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(CONNECT_TIME_MAX))?;
    stream.set_write_timeout(Some(CONNECT_TIME_MAX))?;
    let frame = DriverFrame::greeting(&mut stream)?;
    Ok((stream, frame))
}

fn lock(shared: &Mutex<FeederState>) -> MutexGuard<'_, FeederState> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}
