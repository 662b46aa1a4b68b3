//! The side of a game or a server: works during its turns, and lets time pass only when it waits.

use std::{
    env, fmt, io,
    net::{Ipv4Addr, TcpStream},
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
};

use synced_protocol::time::Micros;
use tokio::{
    runtime::{Builder, Runtime},
    sync::Notify,
};

use super::{
    alarms,
    sockets::Uplink,
    ticket::{TICKET_VARIABLE, Ticket},
    wire::Wire,
};
use crate::{clock, socket::simulated::PacketNetwork};

static CURRENT: OnceLock<Participant> = OnceLock::new();

/// Gets the period since its last call. It is dropped once it returns false.
type Sampler = Box<dyn FnMut(Micros, Micros) -> bool + Send>;

/// This process's part in a run. Only the main thread may wait.
pub struct Participant {
    ticket: Ticket,
    uplink: Uplink,
    runtime: Runtime,
    /// Notified when no task of the runtime is ready.
    idle: Arc<Notify>,
    /// The samplers, each with the time of its last call.
    samplers: Mutex<Vec<(Micros, Sampler)>>,
}

/// Makes this process a participant if its environment has a ticket. Call this before anything
/// reads the [clock].
///
/// # Errors
/// Returns a message if the ticket is malformed or its coordinator does not run.
pub fn join() -> Result<Option<&'static Participant>, String> {
    let ticket = env::var(TICKET_VARIABLE).unwrap_or_default();
    if ticket.is_empty() {
        return Ok(None);
    }
    let connect = |ticket| {
        Participant::connect(ticket).map_err(|error| format!("no test runner answers: {error}"))
    };
    let participant = ticket
        .parse()
        .and_then(connect)
        .map_err(|error| format!("{TICKET_VARIABLE}: {error}. Remove this environment variable"))?;
    clock::begin_virtual(participant.ticket.started_at);
    Ok(Some(CURRENT.get_or_init(|| participant)))
}

/// Returns `None` if this process runs in real time.
#[must_use]
pub fn current() -> Option<&'static Participant> {
    CURRENT.get()
}

/// The network that endpoints use by default, instead of the system's.
pub(crate) fn network() -> Option<Arc<dyn PacketNetwork>> {
    current().map(|participant| Arc::new(participant.uplink.clone()) as _)
}

impl Participant {
    fn connect(ticket: Ticket) -> io::Result<Self> {
        let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, ticket.port))?;
        let idle = Arc::<Notify>::default();
        let on_idle = idle.clone();
        let mut runtime = Builder::new_current_thread();
        runtime.on_thread_park(move || on_idle.notify_one());
        Ok(Self {
            ticket,
            uplink: Uplink::new(Wire::new(stream, None)?, ticket.seed),
            runtime: runtime.build()?,
            idle,
            samplers: Mutex::default(),
        })
    }

    /// Returns the ticket that has admitted this process.
    #[must_use]
    pub const fn ticket(&self) -> &Ticket {
        &self.ticket
    }

    /// Blocks until a local time. The drivers keep running, as they do during a long frame.
    pub fn wait_until(&self, until: Micros) {
        self.wait(until, || false);
    }

    /// Like [`wait_until`](Self::wait_until), but returns early with the next mail.
    #[must_use]
    pub fn wait_for_mail(&self, until: Micros) -> Option<String> {
        self.wait(until, || self.uplink.has_mail());
        self.take_mail()
    }

    /// Stops the whole process until a local time.
    pub fn sleep_until(&self, until: Micros) {
        clock::advance_to(self.uplink.next_turn(until, true));
        let now = clock::now();
        self.samplers().iter_mut().for_each(|(last, _)| *last = now);
    }

    /// Counts a frame, so that the coordinator can tell where a game has stopped.
    pub fn count_frame(&self) {
        self.uplink.count_frame();
    }

    /// Returns the next text that the coordinator has sent.
    #[must_use]
    pub fn take_mail(&self) -> Option<String> {
        self.uplink.take_mail()
    }

    /// Sends a text to the coordinator, at the end of this turn.
    pub fn send_mail(&self, text: String) {
        self.uplink.send_mail(text);
    }

    /// Takes the place of a thread that samples at a high rate, which would need a turn for each
    /// sample. `sampler` gets the start and the end of each period in which the process was awake,
    /// before anything else runs, until it returns false.
    pub fn add_sampler(&self, sampler: impl FnMut(Micros, Micros) -> bool + Send + 'static) {
        self.samplers().push((clock::now(), Box::new(sampler)));
    }

    pub(crate) const fn runtime(&self) -> &Runtime {
        &self.runtime
    }

    pub(crate) fn fill_random(&self, bytes: &mut [u8]) {
        self.uplink.fill_random(bytes);
    }

    /// Always ends the turn at least once, so that no participant keeps the others from running.
    fn wait(&self, until: Micros, is_interrupted: impl Fn() -> bool) {
        self.work();
        loop {
            let next = alarms::next().map_or(until, |alarm| alarm.min(until));
            clock::advance_to(self.uplink.next_turn(next, false));
            self.work();
            if clock::now() >= until || is_interrupted() {
                return;
            }
        }
    }

    /// Runs all that is due, until nothing is left to do at this time.
    fn work(&self) {
        let now = clock::now();
        self.samplers()
            .retain_mut(|(last, sampler)| sampler(std::mem::replace(last, now), now));
        alarms::ring(now);
        self.runtime.block_on(self.idle.notified());
    }

    fn samplers(&self) -> MutexGuard<'_, Vec<(Micros, Sampler)>> {
        self.samplers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Participant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.ticket, f)
    }
}
