//! `synced-bench transactions`: measures transactions over three rooms on real server processes.

mod options;
mod section;

use std::{
    collections::BTreeMap,
    thread,
    time::{Duration, Instant},
};

use synced_client::SessionConfig;
use synced_harness::{
    Failure, Outcome,
    bot::{
        Bot,
        teller::{Answer, ROOMS, Teller},
    },
    cluster::SyncedCluster,
};
use synced_protocol::time::Micros;
use synced_transport::ClientThread;

use crate::{
    report::samples::{LatencyHistogram, Sample},
    rooms::{DOWN_TIME, join_or_create},
    setup::Setup,
};

pub(crate) use self::{
    options::TransactionsOptions,
    section::{SECTION, TARGETS},
};

/// The tellers, spread evenly over the rooms. The first one in each room opens its accounts.
const TELLERS: u32 = 12;
/// The resolution of the measured times.
const POLL: Duration = Duration::from_micros(100);
/// A transaction without an outcome after this time counts as unknown.
const WAIT_MAX: Duration = Duration::from_secs(30);
/// The minimum time from a restart to the next kill, in which the server catches up.
const UP_TIME: Duration = Duration::from_secs(3);
/// The pause before each timed transaction, in which the other rooms release their locks.
const PAUSE: Duration = Duration::from_millis(5);

/// Measures the latencies without faults, and then the outcomes while leaders are killed.
///
/// # Errors
/// Fails if a server exits, a transaction gets no outcome, or an account differs from the outcomes.
pub(crate) fn measure(setup: &Setup, options: &TransactionsOptions) -> Outcome<Vec<Sample>> {
    if setup.servers < 3 {
        return Err(Failure::new(
            "transactions kills servers: use at least three",
        ));
    }
    let cluster = SyncedCluster::start_temporary(&setup.cluster_for_rooms()?)?;
    let url = cluster.address()?;
    let network = ClientThread::start().map_err(Failure::new)?;
    let join = |account: u32| {
        let mut config = SessionConfig::new(setup.game(), "teller");
        config.room = join_or_create(ROOMS[account as usize % ROOMS.len()].0);
        config.retry.first_connect = true;
        Teller::join(Bot::start_in(&network, &url, config)?, account)
    };
    let tellers = (0..TELLERS).map(join).collect::<Outcome<_>>()?;
    let mut bank = Bank {
        tellers,
        cluster,
        answered_at: Instant::now(),
    };
    bank.in_each_room(|teller| teller.open_accounts(TELLERS))?;
    let mut samples = bank.time(options.timed)?;
    samples.extend(bank.transfer_with_kills(options)?);
    bank.audit()?;
    Ok(samples)
}

struct Bank {
    tellers: Vec<Teller>,
    cluster: SyncedCluster,
    answered_at: Instant,
}

impl Bank {
    fn waiting(&self) -> usize {
        self.tellers
            .iter()
            .filter(|teller| teller.is_waiting())
            .count()
    }

    fn run_frame(&mut self, mut on_answer: impl FnMut(Answer, Micros)) -> Outcome {
        thread::sleep(POLL);
        for teller in &mut self.tellers {
            while let Some((answer, time)) = teller.poll()? {
                self.answered_at = Instant::now();
                on_answer(answer, time);
            }
        }
        if self.answered_at.elapsed() > WAIT_MAX {
            return Err(Failure::new(format_args!(
                "the outcome of {} transactions is unknown after {} s",
                self.waiting(),
                WAIT_MAX.as_secs()
            )));
        }
        Ok(())
    }

    fn await_answers(&mut self, mut on_answer: impl FnMut(Answer, Micros)) -> Outcome {
        while self.waiting() > 0 {
            self.run_frame(&mut on_answer)?;
        }
        Ok(())
    }

    fn in_each_room(&mut self, propose: impl Fn(&mut Teller)) -> Outcome {
        self.tellers[..ROOMS.len()].iter_mut().for_each(propose);
        self.await_answers(|_, _| {})
    }

    /// Times both kinds of transactions in turn, so that they meet the same conditions.
    fn time(&mut self, count: u32) -> Outcome<Vec<Sample>> {
        let [mut confirmed, mut decided, mut committed] = <[LatencyHistogram; 3]>::default();
        for round in 0..count as usize {
            for propose in [Teller::transfer, |teller: &mut Teller| {
                teller.write_notes(1)
            }] {
                thread::sleep(PAUSE);
                propose(&mut self.tellers[round % ROOMS.len()]);
                self.await_answers(|answer, time| match answer {
                    Answer::Confirmed => confirmed.record(time),
                    Answer::Decided => decided.record(time),
                    Answer::Committed => committed.record(time),
                    Answer::Aborted(_) => {}
                })?;
            }
        }
        let samples = [
            Sample::counted_times("one room", &confirmed),
            Sample::counted_times("three rooms until the decision", &decided),
            Sample::counted_times("three rooms until the outcome", &committed),
        ];
        Ok(samples.concat())
    }

    /// Keeps all tellers busy, and kills the leader of one room after another.
    fn transfer_with_kills(&mut self, run: &TransactionsOptions) -> Outcome<Vec<Sample>> {
        let (mut started, mut committed, mut kills) = (0, 0_u32, 0_u32);
        let (mut aborted, mut down) = (BTreeMap::<_, u32>::new(), None);
        let began = Instant::now();
        let mut next_kill = began;
        loop {
            let goes_on = started < run.count || kills < run.kills || down.is_some();
            if !goes_on && self.waiting() == 0 {
                break;
            }
            for teller in self
                .tellers
                .iter_mut()
                .filter(|teller| goes_on && !teller.is_waiting())
            {
                teller.transfer();
                started += 1;
            }
            let now = Instant::now();
            let is_due = kills < run.kills && started > run.count / (run.kills + 1) * (kills + 1);
            if let Some((server, _)) = down.take_if(|(_, until)| now >= *until) {
                self.cluster.launch(server)?;
                next_kill = now + UP_TIME;
            } else if is_due && down.is_none() && now >= next_kill {
                let server = self.tellers[kills as usize % ROOMS.len()].leader().0;
                self.cluster.crash(server)?;
                down = Some((server, now + DOWN_TIME));
                kills += 1;
            }
            self.run_frame(|answer, _| match answer {
                Answer::Committed => committed += 1,
                Answer::Aborted(reason) => *aborted.entry(reason.code()).or_default() += 1,
                Answer::Confirmed | Answer::Decided => {}
            })?;
        }
        let all_aborted: u32 = aborted.values().sum();
        let counts = [
            ("killed leaders", kills),
            ("committed", committed),
            ("aborted", all_aborted),
            ("unknown", started - committed - all_aborted),
        ];
        let counts = counts.into_iter().chain(aborted);
        let counts = counts.map(|(subject, count)| Sample::count(subject, count.into()));
        let percent = 100.0 * f64::from(all_aborted) / f64::from(started);
        let rate = f64::from(committed) / began.elapsed().as_secs_f64();
        let rates = [
            Sample::new("aborted", "share", "%", percent),
            Sample::new("committed", "rate", "1/s", rate),
        ];
        Ok(counts.chain(rates).collect())
    }

    /// Checks that each account reflects exactly its committed transfers, so that the sum is zero.
    fn audit(mut self) -> Outcome {
        self.in_each_room(|teller| teller.write_notes(TELLERS as usize))?;
        let committed: Vec<_> = self.tellers.iter().map(Teller::committed).collect();
        for (teller, (room, coins)) in self.tellers.drain(..).zip(ROOMS) {
            let expected: Vec<_> = committed.iter().map(|count| Some(count * coins)).collect();
            let found = teller.leave()?;
            if found != expected {
                return Err(Failure::new(format_args!(
                    "the accounts in room {room} hold {found:?}, but the committed transactions \
                     add up to {expected:?}"
                )));
            }
        }
        Ok(())
    }
}
