//! The client: receiving on the network thread, reading events on the game thread, and sending.

use bytes::Bytes;
use rtrb::{Producer, RingBuffer};
use synced_client::TrackerFeed;
use synced_protocol::{
    id::NodeId, input::InputFrame, link::Event, live::MAX_UP_DATAGRAM_BYTES, time::Micros,
};

use super::{
    benchmark::{Benchmark, BenchmarkVisitor},
    fixtures::{BATCH, EPOCH, FRAME, POSE, entry, set, transform},
    samples::{self, Datagrams},
    session::{ME, OTHER, SessionFixture},
    world::NODES,
};

pub(crate) fn visit(visitor: &mut impl BenchmarkVisitor) {
    for commits in [1, 100] {
        visitor.visit(&format!("client/hear-commits/{commits}"), || {
            ReceiveCommits(CommitFrames::new(commits))
        });
        visitor.visit(&format!("client/read-commits/{commits}"), || {
            ReadCommits(CommitFrames::new(commits))
        });
    }
    visitor.visit("client/see-hand/1", ReceiveHand::new);
    visitor.visit("client/send-hands/2", SendHands::new);
    for values in [1, 100] {
        visitor.visit(&format!("client/send-values/{values}"), || {
            SendValues::new(values)
        });
    }
}

/// Commits of one frame, each of which moves another node.
struct CommitFrames {
    session: SessionFixture,
    commits: u64,
}

impl CommitFrames {
    fn new(commits: u64) -> Self {
        let session = SessionFixture::new(OTHER, NODES);
        Self { session, commits }
    }

    fn next(&mut self) -> Vec<Bytes> {
        self.session.idle(FRAME);
        (0..self.commits).map(|_| self.frame()).collect()
    }

    fn frame(&mut self) -> Bytes {
        let number = self.session.log_index();
        let node = NodeId::spawned(OTHER, number as u32 % NODES + 1);
        let change = set(node, transform(number));
        let frame = self.session.commit(entry(OTHER, number, change));
        // A received frame is already shared. The first clone allocates, and must not be counted.
        frame.clone()
    }

    fn receive(&mut self, frames: &[Bytes]) {
        for frame in frames {
            self.session.receive_frame(frame.clone());
        }
    }
}

/// The network thread decodes commits, applies them to the replica and queues events for the game.
struct ReceiveCommits(CommitFrames);

impl Benchmark for ReceiveCommits {
    type Input = Vec<Bytes>;
    type Output = Vec<Bytes>;

    const IN_TURN: bool = true;

    fn input(&mut self) -> Vec<Bytes> {
        self.0.next()
    }

    fn run(&mut self, frames: Vec<Bytes>) -> Vec<Bytes> {
        self.0.receive(&frames);
        frames
    }
}

/// The game thread takes the events of commits from the queue.
struct ReadCommits(CommitFrames);

impl Benchmark for ReadCommits {
    type Input = ();
    type Output = ();

    const IN_TURN: bool = true;

    fn input(&mut self) {
        let frames = self.0.next();
        self.0.receive(&frames);
    }

    fn run(&mut self, (): ()) {
        // Each commit produces `PropertySet` and `CommitEnd`.
        assert_eq!(self.0.session.read() as u64, 2 * self.0.commits);
    }
}

/// A datagram with the hand of another player arrives, and the game reads it.
struct ReceiveHand {
    session: SessionFixture,
    datagrams: Datagrams,
}

impl ReceiveHand {
    fn new() -> Self {
        Self {
            session: SessionFixture::new(OTHER, 2),
            datagrams: Datagrams::new(NodeId::spawned(OTHER, 1)),
        }
    }
}

impl Benchmark for ReceiveHand {
    type Input = Bytes;
    type Output = ();

    const IN_TURN: bool = true;

    fn input(&mut self) -> Bytes {
        self.session.idle(BATCH);
        let bytes = self
            .datagrams
            .next_relayed(OTHER, self.session.session_time());
        bytes.into()
    }

    fn run(&mut self, datagram: Bytes) {
        self.session.receive_datagram(datagram);
        assert!(self.session.read() > samples::SAMPLES / 3);
    }
}

/// Sends a batch of samples for both of the player's hands, tracked at 1,000 Hz.
struct SendHands {
    session: SessionFixture,
    feeds: [Producer<InputFrame>; 2],
}

impl SendHands {
    fn new() -> Self {
        let mut session = SessionFixture::new(ME, 2);
        let feeds = [1, 2].map(|counter| {
            let (samples, taken) = RingBuffer::new(samples::SAMPLES);
            let feed = TrackerFeed::new(taken);
            session
                .channel()
                .attach_tracker(NodeId::spawned(ME, counter), feed);
            samples
        });
        session.channel().flush();
        Self { session, feeds }
    }
}

impl Benchmark for SendHands {
    type Input = ();
    type Output = ();

    const IN_TURN: bool = true;

    fn input(&mut self) {
        // Timers that expire in the first half of the interval run here, so that they do not delay
        // this batch.
        let half = Micros(BATCH.0 / 2);
        self.session.idle(half);
        self.session.skip(half);
        let new = BATCH.0 as usize / 1_000;
        let hand = samples::hand(self.session.session_time());
        for sample in &hand[hand.len() - new..] {
            let sampled_at = sample.sampled_at - EPOCH;
            for feed in &mut self.feeds {
                feed.push(InputFrame {
                    sampled_at,
                    ..*sample
                })
                .unwrap();
            }
        }
    }

    fn run(&mut self, (): ()) {
        assert!(self.session.handle(Event::Woken) > 0);
    }
}

/// Sends live values of the player's nodes, all of which change every third frame. 100 values are
/// close to a session's limit.
struct SendValues {
    session: SessionFixture,
    values: u32,
}

impl SendValues {
    fn new(values: u32) -> Self {
        let session = SessionFixture::new(ME, values);
        Self { session, values }
    }
}

impl Benchmark for SendValues {
    type Input = ();
    type Output = ();

    const IN_TURN: bool = true;

    fn input(&mut self) {
        self.session.idle(Micros(3 * FRAME.0));
    }

    fn run(&mut self, (): ()) {
        let now = self.session.now();
        for counter in 1..=self.values {
            let node = NodeId::spawned(ME, counter);
            let value = transform(now.0 + u64::from(counter));
            self.session.channel().set_live(node, POSE, now, value);
        }
        self.session.channel().flush();
        let immediate = self.session.handle(Event::Woken);
        // A datagram that is not full waits up to this long for more values.
        self.session.skip(BATCH);
        let later = self.session.handle(Event::Woken);
        let bytes = self.values as usize * 10;
        assert!(immediate + later >= bytes.div_ceil(MAX_UP_DATAGRAM_BYTES));
    }
}
