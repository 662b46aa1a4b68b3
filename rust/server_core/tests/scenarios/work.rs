//! An address pays for the nodes that its requests visit, and for the time that they take.

use std::cell::{Cell, RefCell};

use synced_mods::Services;
use synced_protocol::{
    id::{NodeId, PlayerId},
    link::{Event, Logic, Measurement, Task},
    mutation::{Lane, Mutation, Rejection, Spawn, Transaction},
    time::Micros,
    value::Value,
};
use synced_server_core::{Rules, config::NETWORK_WORK, copies_of};
use synced_testbed::builders::{level_report, property, under};
use synced_world::{World, visits};

use crate::common::{TestSession, game, messages::*};

const STRANGER: [u8; 4] = [192, 0, 2, 1];
const NEIGHBOR: [u8; 4] = [192, 0, 2, 2];
const REPORT_TIME: Micros = Micros::from_millis(33);

thread_local! {
    static RUNNING: Cell<Option<Task>> = const { Cell::new(None) };
    /// The last task that anyone has paid for.
    static LATEST: Cell<Option<Task>> = const { Cell::new(None) };
    /// The task of each level report that the test has not charged yet.
    static REPORTS: RefCell<Vec<Task>> = const { RefCell::new(Vec::new()) };
}

fn observed_session() -> TestSession {
    let mut session = TestSession::new();
    session.server.observe_tasks(|task| {
        RUNNING.set(task);
        LATEST.set(task.or(LATEST.get()));
    });
    session
}

/// Stands for work without a price: each level report takes [`REPORT_TIME`].
#[derive(Debug, Clone)]
struct SlowReports;

impl Rules for SlowReports {
    fn decide(
        &mut self,
        _: Micros,
        _: &World,
        _: PlayerId,
        transaction: &mut Transaction,
        _: &mut dyn Services,
    ) -> Result<(), Rejection> {
        if let [Mutation::SetWhereabouts(_)] = transaction.steps[..] {
            REPORTS.with_borrow_mut(|reports| reports.push(RUNNING.get().unwrap()));
        }
        Ok(())
    }

    fn react(
        &mut self,
        _: Micros,
        _: &World,
        _: PlayerId,
        _: &Transaction,
        _: &mut dyn Services,
    ) -> Transaction {
        Transaction::default()
    }

    fn tick_interval(&self) -> Option<Micros> {
        None
    }

    fn tick(&mut self, _: &World, _: Micros, _: &mut dyn Services) -> Transaction {
        Transaction::default()
    }
}

impl TestSession {
    fn charge_time(&mut self, task: Task, time: Micros) {
        self.server
            .handle(self.now, Event::Measured(Measurement::Work { task, time }));
    }
}

#[test]
fn a_level_report_pays_for_its_visits_which_do_not_grow_with_the_depth() {
    const BODIES: u32 = 3_000;
    let mut session = TestSession::new();
    let (ann, eve) = (session.join("Ann"), session.join_from(STRANGER, "Eve"));
    let mut anchor = NodeId::ROOT;
    for counter in 1..=BODIES {
        let properties = vec![property("body", Lane::Body, Value::Nil)];
        let body = Spawn {
            parent: under(anchor),
            properties,
            ..instance(session.player(ann), counter)
        };
        if counter <= 60 {
            anchor = body.node;
        }
        session.propose(ann, Mutation::Spawn(body));
        session.advance(Micros::from_millis(2));
    }
    session.propose(eve, level_report("A"));
    let charged = |session: &TestSession| {
        session
            .server
            .statement(session.now, STRANGER.into())
            .work
            .charged
    };
    let before = (visits(), charged(&session));
    session.propose(eve, level_report("B"));
    let (visited, paid) = (visits() - before.0, charged(&session) - before.1);
    // The world applies the entry with one pass. The leader's preparation skips bodies at rest.
    assert_eq!(visited / u64::from(BODIES), 1);
    assert!(paid >= visited / 16, "{paid} for {visited}");
}

/// The neighbor's frames also run the timers that release the attacker's waiting reports.
#[test]
fn measured_time_alone_limits_level_reports_and_delays_nobody_else() {
    let [unlimited, limited] = [Micros::ZERO, REPORT_TIME].map(|time| {
        let mut session = observed_session();
        session
            .server
            .set_rules(&game(), copies_of(vec![SlowReports]));
        let [eve, ben] = [STRANGER, NEIGHBOR].map(|from| session.join_from(from, "Somebody"));
        let (cup, mut reports) = (session.spawn(ben, 1), 0);
        for step in 0..400 {
            session.now = session.now + Micros::from_millis(5);
            if step % 2 == 0 {
                session.propose(eve, level_report(&step.to_string()));
            } else {
                session.propose(ben, set(cup, CONFIRMED, Value::Int(step)));
                let seen = session.world_of(ben).node(cup).unwrap().property(CONFIRMED);
                assert_eq!(seen.unwrap().value(), &Value::Int(step));
            }
            for task in REPORTS.take() {
                session.charge_time(task, time);
                reports += 1;
            }
        }
        reports
    });
    let allowed = u64::from(NETWORK_WORK.burst + 2 * NETWORK_WORK.per_second) / REPORT_TIME.0;
    assert_eq!(unlimited, 200);
    assert!((allowed..=allowed + 1).contains(&limited), "{limited}");
}

#[test]
fn one_pause_of_the_machine_is_free_but_repeated_long_requests_are_not() {
    let mut session = observed_session();
    let eve = session.join_from(STRANGER, "Eve");
    let is_served = [1, 2].map(|counter| {
        session.charge_time(LATEST.get().unwrap(), Micros::from_millis(500));
        let cup = session.spawn(eve, counter);
        session.world_of(eve).node(cup).is_some()
    });
    assert_eq!(is_served, [true, false]);
}

#[test]
fn datagrams_that_take_too_long_are_dropped_and_delay_no_change() {
    let mut session = observed_session();
    let eve = session.join_from(STRANGER, "Eve");
    let hand = session.spawn(eve, 1);
    for sequence in 0..4 {
        session.send_datagram(eve, samples(sequence, session.session_time(), &[hand]));
        session.charge_time(LATEST.get().unwrap(), Micros::from_millis(45));
    }
    assert_eq!(session.stats().counters.datagrams_throttled, 2);
    let cup = session.spawn(eve, 2);
    assert!(session.world_of(eve).node(cup).is_some());
}
