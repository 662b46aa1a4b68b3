use std::{
    net::{Ipv4Addr, TcpStream},
    thread,
    time::Duration,
};

use synced_protocol::time::Micros;

use super::{
    switch::Switch,
    wire::{Need, Packet, Report, Turn, Wire},
    *,
};
use crate::NetworkConditions;

const PATIENT: Duration = Duration::from_secs(60);
const SECOND: Micros = Micros::from_secs(1);

fn packet(to: u16) -> Packet {
    Packet {
        ip: Ipv4Addr::LOCALHOST.into(),
        from: 1,
        to,
        bytes: vec![0; 100],
    }
}

fn connect(ticket: Ticket) -> Wire {
    Wire::new(
        TcpStream::connect(("127.0.0.1", ticket.port)).unwrap(),
        None,
    )
    .unwrap()
}

fn wait(wire: &mut Wire, until: Micros, frames: u64) {
    let (actions, is_asleep) = (Vec::new(), false);
    let need = Need::Turn { until, is_asleep };
    let report = Report {
        actions,
        need,
        frames,
    };
    wire.send(&report).unwrap();
}

#[test]
fn a_ticket_survives_the_environment_and_other_text_is_refused() {
    let pace = Pace {
        fixed_fps: 72,
        has_hitches: true,
        has_sleeps: false,
    };
    let (_, ticket) = Coordinator::new(u64::MAX, PATIENT).invite(pace).unwrap();
    assert_eq!(ticket.to_string().parse(), Ok(ticket));
    for text in ["1", "example.org:80,0,0,0,true,true", "1,2,3,4,true,true,7"] {
        assert!(text.parse::<Ticket>().is_err(), "{text}");
    }
}

#[test]
fn a_port_has_one_owner_until_it_is_closed_or_its_owner_has_left() {
    let mut switch = Switch::new(1);
    assert_eq!(switch.bind(0, 7), Some(7));
    assert_eq!(switch.bind(1, 7), None);
    switch.remove(0);
    assert_eq!(switch.bind(1, 7), Some(7));
    let any = switch.bind(1, 0).unwrap();
    switch.close(any);
    assert_ne!(switch.bind(1, 0), Some(any));
}

#[test]
fn conditions_apply_in_both_directions_but_not_within_a_process() {
    let mut switch = Switch::new(1);
    switch.set_conditions(0, NetworkConditions::default().with_round_trip(SECOND));
    for (sender, receiver, is_slow) in [(0, 1, true), (1, 0, true), (0, 0, false), (1, 2, false)] {
        let port = switch.bind(receiver, 0).unwrap();
        switch.send(Micros::ZERO, sender, &packet(port));
        let at = switch.next_arrival(receiver).unwrap();
        assert_eq!(at > Micros(SECOND.0 / 2), is_slow);
        assert_eq!(switch.take_arrived(receiver, at - Micros(1)), []);
        assert_eq!(switch.take_arrived(receiver, at), [packet(port)]);
    }
}

#[test]
fn the_clock_jumps_from_turn_to_turn_and_a_frozen_participant_gets_none() {
    let mut coordinator = Coordinator::new(1, PATIENT);
    let (seat, ticket) = coordinator.invite(Pace::default()).unwrap();
    let mut wire = connect(ticket);
    let participant = thread::spawn(move || {
        [1, 2].map(|seconds| {
            wait(&mut wire, Micros::from_secs(seconds), seconds);
            wire.receive::<Turn>().unwrap().now
        })
    });
    let run_until = |coordinator: &mut Coordinator, limit| {
        while coordinator.step(limit).unwrap() != Progress::Limit {}
    };
    run_until(&mut coordinator, SECOND + Micros(SECOND.0 / 2));
    coordinator.set_frozen(seat, true);
    run_until(&mut coordinator, Micros::from_secs(9));
    coordinator.set_frozen(seat, false);
    assert_eq!(
        coordinator.step(coordinator.now()),
        Ok(Progress::Left(seat))
    );
    let [first, second] = participant.join().unwrap();
    assert!(first == SECOND && second > Micros::from_secs(8));
}

#[test]
fn a_participant_that_keeps_its_turn_is_reported_with_its_frame() {
    let mut coordinator = Coordinator::new(1, Duration::from_millis(200));
    let (seat, ticket) = coordinator.invite(Pace::default()).unwrap();
    let mut wire = connect(ticket);
    wait(&mut wire, Micros::ZERO, 41);
    let fault = std::iter::repeat_with(|| coordinator.step(SECOND))
        .find_map(Result::err)
        .unwrap();
    assert_eq!((fault.seat, fault.frame), (seat, 41));
    assert!(coordinator.has_left(seat));
}
