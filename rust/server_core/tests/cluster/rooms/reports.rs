//! The players' reports of other players, with the real client on three servers.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        mpsc::{Receiver, channel},
    },
};

use serde_json::{Value as Json, json};
use synced_client::{
    LateReporter,
    command::SessionCommand,
    event::SessionEvent,
    voice::{Spoken, voice_channel},
};
use synced_protocol::{
    id::{PlayerId, PropertyId},
    link::{Event, Logic as _},
    moderation::DEPARTURE_TIME,
    mutation::{Lane, Mutation, Spawn},
    player_report::{REPORT_TIMEOUT, ReportOutcome, ReportReason},
    room::RoomRequest,
    time::Micros,
    value::Value,
    voice::{FRAME_DURATION, Frame, MAX_FRAME_BYTES, Payload, Scope, Source, VoiceSettings},
};
use synced_testbed::builders::{property, scene_instance, under};

use super::{SECOND, by_code, cluster, create, replicas};
use crate::{
    messages::{live, samples},
    net::{Net, server},
    views::command,
};

const REASON: &str = "Follows me around";

fn begin(net: &mut Net, reporter: usize, player: PlayerId) -> Receiver<ReportOutcome> {
    let ((answer, outcome), reason) = (channel(), Box::new(ReportReason::new(REASON)));
    command(
        net,
        reporter,
        SessionCommand::ReportPlayer {
            player,
            reason,
            answer,
        },
    );
    outcome
}

fn finish(net: &mut Net, outcome: &Receiver<ReportOutcome>) -> ReportOutcome {
    let poll = |_| {
        net.run(Micros::from_millis(1));
        outcome.try_recv().ok()
    };
    (0..20_000).find_map(poll).unwrap()
}

pub(super) fn report(net: &mut Net, reporter: usize, player: PlayerId) -> ReportOutcome {
    let outcome = begin(net, reporter, player);
    finish(net, &outcome)
}

/// Lets a player whose session has ended send a report.
fn report_late(net: &mut Net, reporter: usize, player: PlayerId) -> ReportOutcome {
    let mut former = net.client(reporter).former();
    let sender = net.begin_late_report(former.report(player, REASON));
    net.run(REPORT_TIMEOUT);
    net.client(sender)
        .reporter
        .as_ref()
        .map(LateReporter::outcome)
        .unwrap()
}

fn list(net: &mut Net) -> Vec<Json> {
    net.run(Micros::from_millis(200));
    let answer = net.operate(&json!({"do": "reports"}));
    answer["reports"].as_array().unwrap().clone()
}

/// Lets a player talk, and walk at 1 m/s with eight trackers.
fn misbehave(net: &mut Net, player: usize, seconds: u16) {
    let (id, body) = (net.client(player).id(), net.own(player, 1));
    let properties = vec![property("position", Lane::Live, Value::Vector3([0.0; 3]))];
    net.propose(
        player,
        Mutation::Spawn(Spawn {
            properties,
            ..scene_instance(body, id)
        }),
    );
    let trackers = Vec::from_iter((2..10).map(|counter| net.own(player, counter)));
    for &node in &trackers {
        net.propose(
            player,
            Mutation::Spawn(Spawn {
                parent: under(body),
                ..scene_instance(node, id)
            }),
        );
    }
    let (mut port, feed) = voice_channel(Arc::new(|| {}));
    command(net, player, SessionCommand::AttachVoice(feed));
    command(net, player, SessionCommand::SetVoice(Box::default()));
    net.run(SECOND);
    for sequence in 1..=50 * seconds {
        let (now, x) = (net.session_time(server(1)), f32::from(sequence) / 50.0);
        let position = (body, PropertyId(0), Value::Vector3([x, 0.0, 0.0]));
        net.send_datagram(player, live(sequence.into(), now, &[position]));
        net.send_datagram(player, samples(sequence.into(), now, &trackers));
        net.act_as_client(player, |client, time| {
            let payload = Payload::new(&[sequence as u8; MAX_FRAME_BYTES]).unwrap();
            let frame = Frame {
                sequence,
                time,
                loudness: 100,
                is_last: false,
                payload,
            };
            port.speak(Spoken {
                scope: Scope::Room,
                source: Source::default(),
                frame,
            });
            client.handle(time, Event::Woken);
        });
        net.run(FRAME_DURATION);
    }
}

#[test]
fn the_evidence_of_a_blocked_player_who_has_left_another_server_outlasts_every_disk() {
    let mut net = cluster(3, |net| {
        net.cluster.consensus.log_bytes_kept_max = 1024;
        net.config.voice_in_reports = vec![net.config.game.name.clone()];
    });
    net.player_address = Some([203, 0, 113, 7]);
    let (mallory, ann) = (
        net.join_at("Mallory", server(2)),
        net.join_at("Ann", server(3)),
    );
    let id = net.client(mallory).id();
    let settings = VoiceSettings {
        blocked: vec![id],
        ..VoiceSettings::default()
    };
    command(&mut net, ann, SessionCommand::SetVoice(Box::new(settings)));
    misbehave(&mut net, mallory, 36);
    assert_ne!(net.client(ann).home(), net.client(mallory).home());
    assert!(net.received(ann).voices.is_empty());
    net.leave(mallory);
    net.run(Micros::from_secs(5));
    assert_eq!(report(&mut net, ann, id), ReportOutcome::Stored);

    for lost in [3, 2, 1].map(server) {
        net.kill(lost);
        net.wipe_disk(lost, 3);
        net.start(lost);
        net.run(SECOND);
        net.run_until(Micros::from_secs(5), |net| net.core(lost).has_caught_up());
    }
    let id = list(&mut net)[0]["id"].clone();
    let details = net.operate(&json!({"do": "report", "report": id}));
    assert_eq!(details["report"]["reported"]["name"], "Mallory");
    let tracks = details["movement"].as_array().unwrap();
    assert_eq!(tracks.len(), 8 + 1);
    for samples in tracks
        .iter()
        .map(|track| track["samples"].as_array().unwrap())
    {
        assert!(samples.len() >= 250, "{}", samples.len());
        for sample in samples {
            let expected = 6.0 + sample["time_ms"].as_f64().unwrap() / 1e3;
            assert!(
                (sample["position"][0].as_f64().unwrap() - expected).abs() < 0.1,
                "{sample}"
            );
        }
    }
    let voice = net.operate(&json!({"do": "report_voice", "report": id}));
    let packets = voice.as_array().unwrap().iter().rev().take(1_495);
    let spoken =
        (0..1_495).map(|age| format!("{:02x}", (1_800 - age) as u8).repeat(MAX_FRAME_BYTES));
    assert!(packets.map(|packet| packet.as_str().unwrap()).eq(spoken));
}

#[test]
fn decoys_keep_no_visible_tracker_out_of_the_evidence_and_do_not_enlarge_it() {
    let mut net = cluster(3, |_| ());
    let (mallory, ann) = (
        net.join_at("Mallory", server(2)),
        net.join_at("Ann", server(3)),
    );
    let id = net.client(mallory).id();
    let nodes = Vec::from_iter((1..=140).map(|counter| net.own(mallory, counter)));
    for &node in &nodes {
        let name = node.0.to_string();
        net.propose(
            mallory,
            Mutation::Spawn(Spawn {
                name,
                ..scene_instance(node, id)
            }),
        );
    }
    net.run(SECOND);
    for (sequence, some) in (1..700).zip(nodes.chunks(10).cycle()) {
        net.send_datagram(
            mallory,
            samples(sequence, net.session_time(server(1)), some),
        );
        net.run(Micros::from_millis(50));
    }
    assert_eq!(report(&mut net, ann, id), ReportOutcome::Stored);
    let id = list(&mut net)[0]["id"].clone();
    let details = net.operate(&json!({"do": "report", "report": id}));
    let recorded = details["movement"].as_array().unwrap().iter().map(|track| {
        let count = track["samples"].as_array().unwrap().len();
        assert!((17..=19).contains(&count), "{count}");
        track["name"].as_str().unwrap().parse().unwrap()
    });
    let seen = net
        .received(ann)
        .streams
        .iter()
        .filter_map(|event| match event {
            SessionEvent::Input { node, .. } => Some(node.0),
            _ => None,
        });
    let seen = BTreeSet::from_iter(seen);
    assert_eq!((seen.len(), seen), (128, recorded.collect()));
}

#[test]
fn a_report_is_stored_once_at_whatever_stage_its_server_fails() {
    let mut net = cluster(3, |net| {
        net.config.voice_in_reports = vec![net.config.game.name.clone()]
    });
    let (mallory, ann) = (
        net.join_at("Mallory", server(1)),
        net.join_at("Ann", server(2)),
    );
    let id = net.client(mallory).id();
    misbehave(&mut net, mallory, 1);
    for (earlier, delay_ms) in [25, 0, 1, 3, 8].into_iter().enumerate() {
        let (home, outcome) = (net.client(ann).home().unwrap(), begin(&mut net, ann, id));
        net.run(Micros::from_millis(delay_ms));
        net.kill(home);
        assert_eq!(finish(&mut net, &outcome), ReportOutcome::Stored);
        assert_eq!(list(&mut net).len(), earlier + 1);
        net.start(home);
        net.run(SECOND);
    }
}

#[test]
fn a_report_is_not_confirmed_without_a_majority_of_the_directory() {
    let mut net = cluster(3, |_| ());
    let mallory = net.enter("Mallory", create(replicas(1)));
    let (code, id) = (net.code(mallory), net.client(mallory).id());
    let ann = net.enter("Ann", by_code(code));
    net.partition(&net.holders(code));
    assert_eq!(report(&mut net, ann, id), ReportOutcome::Unavailable);
}

#[test]
fn reports_are_hidden_from_the_host_and_limited_per_address_in_all_rooms() {
    let mut net = cluster(1, |net| net.config.host_rights = true);
    let mallory = net.enter("Mallory", create(replicas(1)));
    let (code, id) = (net.code(mallory), net.client(mallory).id());
    let other = net.enter("Other", RoomRequest::Default);
    let other = net.client(other).id();
    net.player_address = Some([203, 0, 113, 1]);
    let (ann, neighbor) = (
        net.enter("Ann", by_code(code)),
        net.enter("Ben", RoomRequest::Default),
    );
    net.player_address = Some([203, 0, 113, 2]);
    let stranger = net.enter("Cleo", by_code(code));
    misbehave(&mut net, mallory, 1);
    let log_index = |net: &Net| net.core(server(1)).room_world(code).unwrap().log_index();
    let before = log_index(&net);

    for unknown in [net.client(ann).id(), PlayerId::SERVER, PlayerId(99)] {
        assert_eq!(report(&mut net, ann, unknown), ReportOutcome::UnknownPlayer);
    }
    for _ in 0..10 {
        assert_eq!(report(&mut net, ann, id), ReportOutcome::Stored);
    }
    assert_eq!(report(&mut net, neighbor, other), ReportOutcome::TooMany);
    assert_eq!(log_index(&net), before);
    let traffic = String::from_utf8_lossy(&net.received(mallory).traffic).into_owned();
    assert!(traffic.contains("Cleo") && !traffic.contains(REASON));

    let _unanswered = begin(&mut net, stranger, id);
    net.leave(stranger);
    let newest = &list(&mut net)[0];
    assert_eq!(
        json!([
            newest["reporter"]["name"],
            newest["room"],
            newest["has_movement"],
            newest["has_voice"]
        ]),
        json!(["Cleo", code.to_string(), true, false])
    );
    net.leave(mallory);
    net.run(DEPARTURE_TIME + SECOND);
    assert_eq!(report(&mut net, ann, id), ReportOutcome::UnknownPlayer);
    assert_eq!(report(&mut net, neighbor, other), ReportOutcome::Stored);
}

#[test]
fn a_banned_player_reports_what_the_host_did_before_the_ban_although_the_room_is_empty() {
    for servers in [1, 5] {
        let mut net = cluster(servers, |net| net.config.host_rights = true);
        let mallory = net.enter("Mallory", create(replicas(3)));
        let (code, id) = (net.code(mallory), net.client(mallory).id());
        let ann = net.enter("Ann", by_code(code));
        misbehave(&mut net, mallory, 2);
        net.kick(mallory, ann, 3_600);
        net.run(Micros::from_secs(40));
        let resting = samples(999, net.session_time(server(1)), &[net.own(mallory, 2)]);
        net.send_datagram(mallory, resting);
        net.run(SECOND);
        net.leave(mallory);
        net.run(Micros::from_secs(100));
        assert_eq!(report_late(&mut net, ann, id), ReportOutcome::Stored);
        let stored = list(&mut net)[0]["id"].clone();
        let details = net.operate(&json!({"do": "report", "report": stored}));
        assert_eq!(details["report"]["reporter"]["name"], "Ann");
        assert!(details["movement"][0]["samples"].as_array().unwrap().len() > 15);

        net.run(Micros::from_secs(30));
        assert_eq!(net.holders(code), []);
        assert_eq!(report_late(&mut net, ann, id), ReportOutcome::UnknownPlayer);
    }
}

#[test]
fn a_player_who_has_left_reports_for_a_while_even_if_its_server_has_failed() {
    let mut net = cluster(3, |_| ());
    let leader = net.leader().unwrap();
    let [mallory, ann] = ["Mallory", "Ann"].map(|name| net.join_at(name, leader));
    let id = net.client(mallory).id();
    net.leave(ann);
    net.run(SECOND);
    net.kill(leader);
    assert_eq!(report_late(&mut net, ann, id), ReportOutcome::Stored);
    net.run(DEPARTURE_TIME);
    assert_eq!(report_late(&mut net, ann, id), ReportOutcome::UnknownPlayer);
}
