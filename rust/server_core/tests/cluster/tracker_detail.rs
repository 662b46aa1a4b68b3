//! The detail at which players see each other's trackers, measured against the true motion.

use glam::{Quat, Vec3};
use rtrb::{Producer, RingBuffer};
use synced_client::{
    SessionConfig,
    command::SessionCommand,
    event::SessionEvent,
    feed::TrackerFeed,
    playout::{DelaySlew, Trajectory},
};
use synced_protocol::{
    id::NodeId,
    input::{Controls, InputFrame, PIXEL_ERROR_PER_M},
    mutation::Mutation,
    time::Micros,
    view::{Observers, VisibilityChange},
    voice::VoiceSettings,
};

use crate::net::{Net, client_config, server};

const FRAME: Micros = Micros::from_millis(10);
/// A button is pressed for 5 ms once per period.
const PRESS_PERIOD_MS: u64 = 500;

/// A hand that swings at up to 1.5 m/s with a tremor, in the space of its player.
fn hand_at(time: Micros) -> InputFrame {
    let seconds = time.as_secs_f64() as f32;
    let (rates, reach) = (Vec3::new(4.0, 6.0, 19.0), Vec3::new(0.25, 0.2, 0.01));
    let (sine, cosine) = (
        (rates * seconds).map(f32::sin),
        (rates * seconds).map(f32::cos),
    );
    InputFrame {
        sampled_at: time,
        position: reach * sine,
        orientation: Quat::from_rotation_y(sine.x),
        linear_velocity: reach * rates * cosine,
        angular_velocity: Vec3::Y * rates.x * cosine.x,
        controls: Controls {
            buttons: (time.0 / 1_000 % PRESS_PERIOD_MS < 5).into(),
            ..Controls::default()
        },
        is_jump: false,
    }
}

/// A player who moves a hand, and what the viewer shows of it.
struct Mover {
    player: usize,
    node: NodeId,
    x: f32,
    samples: Producer<InputFrame>,
    trajectory: Trajectory,
    slew: Option<DelaySlew>,
    seen: Seen,
}

#[derive(Debug, Default, Clone, Copy)]
struct Seen {
    /// The largest error in meters, and in pixels.
    error_m: f32,
    pixels: f32,
    /// The longest playout delay.
    delay: Micros,
    samples: usize,
    presses: usize,
    jumps: usize,
    /// The live datagrams that the player has sent.
    sent: usize,
}

/// Players along the x axis. The viewer is on server 1, and the others are on the last server.
struct Scene {
    net: Net,
    viewer: usize,
    movers: Vec<Mover>,
    /// Whether the next samples are jumps.
    jumps: bool,
}

impl Scene {
    fn new(servers: u16, bandwidth: u32, places: &[f32]) -> Self {
        let mut net = Net::stopped(servers, |_| Default::default());
        net.config.limits.player_bandwidth = bandwidth;
        net.start_all();
        let mut join = |name: &str, x, at| {
            let observers = Observers::new([[x, 0.0, 0.0]]);
            net.join_with(
                SessionConfig {
                    observers,
                    ..client_config(name)
                },
                server(at),
            )
        };
        let viewer = join("Viewer", 0.0, 1);
        // The others look from far away, so that only the viewer needs detail.
        let players: Vec<_> = places
            .iter()
            .map(|x| join(&format!("At {x}"), -500.0, servers))
            .collect();
        let movers = players.into_iter().zip(places).map(|(player, &x)| {
            let (node, (samples, feed)) = (net.spawn(player, 1), RingBuffer::new(64));
            let feed = TrackerFeed::new(feed);
            net.act_as_client(player, |client, now| {
                client.command(now, SessionCommand::AttachTracker { node, feed })
            });
            Mover {
                player,
                node,
                x,
                samples,
                trajectory: Trajectory::new(),
                slew: None,
                seen: Seen::default(),
            }
        });
        let movers = movers.collect();
        // Senders adapt only to a viewer whom they may see.
        let (head, (mut samples, feed)) = (net.spawn(viewer, 1), RingBuffer::new(1));
        net.run(FRAME);
        net.act_as_client(viewer, |client, now| {
            samples.push(hand_at(now)).unwrap();
            client.command(
                now,
                SessionCommand::AttachTracker {
                    node: head,
                    feed: TrackerFeed::new(feed),
                },
            );
        });
        net.run(Micros(100_000 - net.now().0 % 1_000));
        Self {
            net,
            viewer,
            movers,
            jumps: false,
        }
    }

    /// Plays while everyone walks along the axis, and returns what was seen meanwhile and the
    /// viewer's bytes per second.
    fn play(&mut self, milliseconds: u64, speed_m_s: f32) -> (Vec<Seen>, u64) {
        let bytes = self.net.received(self.viewer).datagram_bytes;
        for mover in &mut self.movers {
            mover.seen = Seen {
                sent: self.net.client(mover.player).live_sent,
                ..Seen::default()
            };
        }
        for _ in 0..milliseconds {
            self.net.run(Micros(1_000));
            let (now, is_jump) = (self.net.now(), std::mem::take(&mut self.jumps));
            for mover in &mut self.movers {
                mover.x += speed_m_s / 1_000.0;
                mover
                    .samples
                    .push(InputFrame {
                        is_jump,
                        ..hand_at(now)
                    })
                    .unwrap();
                if now.0.is_multiple_of(100_000) {
                    let command = SessionCommand::SetPosition {
                        node: mover.node,
                        position: [mover.x, 0.0, 0.0],
                    };
                    self.net
                        .act_as_client(mover.player, |client, now| client.command(now, command));
                }
            }
            if now.0.is_multiple_of(FRAME.0) {
                self.show();
            }
        }
        let seen = self.movers.iter().map(|mover| Seen {
            sent: self.net.client(mover.player).live_sent - mover.seen.sent,
            ..mover.seen
        });
        (
            seen.collect(),
            (self.net.received(self.viewer).datagram_bytes - bytes) * 1_000 / milliseconds,
        )
    }

    fn show(&mut self) {
        let now = self.net.session_time(server(1));
        let events = std::mem::take(&mut self.net.client_mut(self.viewer).received.streams);
        for mover in &mut self.movers {
            for event in &events {
                match *event {
                    SessionEvent::Input { node, frame } if node == mover.node => {
                        let before = mover.trajectory.sample_at(frame.sampled_at - Micros(1));
                        let was_released =
                            before.is_some_and(|sample| sample.controls.buttons == 0);
                        mover.seen.presses +=
                            usize::from(was_released && frame.controls.buttons == 1);
                        mover.seen.jumps += usize::from(frame.is_jump);
                        mover.seen.samples += 1;
                        mover.trajectory.insert(frame);
                    }
                    SessionEvent::PlayoutDelay { player, delay }
                        if Some(player) == mover.node.spawner() =>
                    {
                        mover
                            .slew
                            .get_or_insert(DelaySlew::new(delay.trackers))
                            .aim(now, delay.trackers);
                    }
                    _ => {}
                }
            }
            let delay = mover.slew.map_or(Micros::ZERO, |slew| slew.delay_at(now));
            let truth = hand_at(self.net.now() - delay).position;
            let error = mover
                .trajectory
                .sample_at(now - delay)
                .map_or(f32::INFINITY, |sample| sample.position.distance(truth));
            mover.seen.delay = mover.seen.delay.max(delay);
            mover.seen.error_m = mover.seen.error_m.max(error);
            mover.seen.pixels = mover.seen.pixels.max(error / (mover.x * PIXEL_ERROR_PER_M));
        }
    }
}

#[test]
fn distance_costs_no_time_and_less_than_a_pixel_and_senders_on_other_servers_send_less() {
    let mut scene = Scene::new(3, 2_000_000, &[0.6, 1.5, 5.0, 20.0]);
    scene.play(4_500, 0.0);
    let (seen, _) = scene.play(2_000, 0.0);
    assert!(
        seen.iter()
            .all(|seen| seen.pixels < 1.0 && seen.presses == 4),
        "{seen:#?}"
    );
    assert!(
        seen.iter().all(|seen| seen.delay < Micros::from_millis(20)),
        "{seen:#?}"
    );
    let rates: Vec<_> = seen
        .iter()
        .map(|seen| seen.sent.div_ceil(2).next_multiple_of(5))
        .collect();
    assert_eq!(rates, [250, 100, 100, 100]);
}

#[test]
fn playout_stays_within_a_pixel_while_a_player_walks_away_and_returns() {
    let mut scene = Scene::new(1, 2_000_000, &[0.7]);
    scene.play(1_000, 0.0);
    for speed_m_s in [1.4, -1.4] {
        let (seen, _) = scene.play(7_000, speed_m_s);
        assert!(
            seen[0].pixels < 1.0 && seen[0].presses.abs_diff(14) <= 1,
            "{seen:#?}"
        );
    }
    scene.play(1_000, 0.0);
    assert_eq!(scene.play(1_000, 0.0).0[0].sent, 250);
    assert_eq!(
        scene
            .net
            .received(scene.movers[0].player)
            .pongs
            .iter()
            .map(|(.., pong)| pong.peers_loss.0)
            .max(),
        Some(0)
    );
}

#[test]
fn a_short_budget_costs_the_nearest_least_and_starves_nobody() {
    let places: Vec<_> = (0..12_u8)
        .map(|index| 0.7 + 0.5 * f32::from(index))
        .collect();
    let mut scene = Scene::new(1, 8_000, &places);
    scene.play(4_000, 0.0);
    let (seen, bytes) = scene.play(2_000, 0.0);
    assert!((4_000..8_000).contains(&bytes), "{bytes}");
    assert!(
        seen[0].error_m < 0.01 && seen[0].delay < Micros::from_millis(100),
        "{seen:#?}"
    );
    assert!(
        seen[11].pixels > 1.0 && seen[11].samples * 5 < seen[0].samples * 3,
        "{seen:#?}"
    );
    assert!(
        seen.iter()
            .all(|seen| seen.error_m < 0.2 && seen.presses.abs_diff(4) <= 1),
        "{seen:#?}"
    );
}

#[test]
fn the_nearest_keeps_its_detail_in_a_crowd_that_exceeds_the_budget_at_any_lod() {
    let places: Vec<_> = [1.2]
        .into_iter()
        .chain((20..100_u8).map(f32::from))
        .collect();
    let mut scene = Scene::new(1, 8_000, &places);
    scene.play(2_000, 0.0);
    // The farthest hands have their turn a little less often than every two seconds.
    let (seen, bytes) = scene.play(3_000, 0.0);
    assert!(bytes < 8_000, "{bytes}");
    assert!(
        seen[0].error_m < 0.01 && seen[0].delay < Micros::from_millis(100),
        "{:?}",
        seen[0]
    );
    assert!(seen.iter().all(|seen| seen.samples > 0), "{seen:#?}");
}

#[test]
fn seven_senders_share_each_bundle_without_a_wait() {
    let delays = [&[3.0][..], &[3.0, 4.0, 5.0, 6.0, 7.0, 8.0, 9.0]].map(|places| {
        let mut scene = Scene::new(1, 1_000_000, places);
        scene.play(4_000, 0.0);
        let before = scene.net.received(scene.viewer).bundles;
        let (seen, _) = scene.play(1_000, 0.0);
        assert_eq!(scene.net.received(scene.viewer).bundles - before, 100);
        seen.iter().map(|seen| seen.delay).max().unwrap()
    });
    assert!(
        delays[1] <= delays[0] + Micros::from_millis(1),
        "{delays:?}"
    );
}

#[test]
fn a_distant_player_keeps_a_high_rate_for_a_while_after_exchanging_an_object() {
    let places: Vec<_> = (2..30_u8).map(f32::from).collect();
    let mut scene = Scene::new(1, 14_000, &places);
    let delay = |scene: &mut Scene, after_ms| {
        scene.play(after_ms, 0.0);
        scene.play(200, 0.0).0[27].delay.0 / 1_000
    };
    let node = scene.net.spawn(scene.viewer, 1);
    assert!(delay(&mut scene, 3_000) > 100);
    let to = scene.movers[27].node.spawner().unwrap();
    scene
        .net
        .propose(scene.viewer, Mutation::TransferOwnership { node, to });
    assert!(delay(&mut scene, 3_000) < 50);
    assert!(delay(&mut scene, 9_000) > 100);
}

#[test]
fn presses_and_jumps_survive_lost_bundles() {
    let mut scene = Scene::new(1, 2_000_000, &[10.0]);
    scene.play(4_000, 0.0);
    scene.net.client_mut(scene.viewer).drops_bundles = true;
    for _ in 0..3 {
        scene.jumps = true;
        let (seen, _) = scene.play(1_000, 0.0);
        assert_eq!(seen[0].jumps, 1);
    }
    let (seen, _) = scene.play(6_000, 0.0);
    assert!(seen[0].presses.abs_diff(12) <= 1, "{seen:#?}");
}

#[test]
fn hidden_trackers_are_not_sent_and_arrive_when_shown_even_if_they_have_paused() {
    let mut scene = Scene::new(1, 2_000_000, &[0.6, 3.0]);
    let show = |scene: &mut Scene, is_public| {
        for Mover { player, node, .. } in &scene.movers {
            let change = VisibilityChange::Public(is_public);
            scene.net.propose(
                *player,
                Mutation::SetVisibility {
                    node: *node,
                    change,
                },
            );
        }
    };
    let counts = |scene: &Scene| {
        let received = scene.net.received(scene.viewer);
        [received.relayed, received.bundles]
    };
    scene.play(2_000, 0.0);
    show(&mut scene, false);
    scene.play(3, 0.0);
    let before = counts(&scene);
    scene.play(500, 0.0);
    let last = hand_at(scene.net.now()).position;
    scene.net.run(Micros::from_secs(3));
    assert!(before.iter().all(|count| *count > 0));
    assert_eq!(counts(&scene), before);

    show(&mut scene, true);
    scene.net.run(Micros::from_millis(100));
    scene.show();
    for mover in &scene.movers {
        assert!(mover.trajectory.newest().unwrap().position.distance(last) < 0.002);
    }
}

#[test]
fn blocked_trackers_are_sent_by_no_server_and_arrive_when_unblocked_even_if_they_have_paused() {
    let mut scene = Scene::new(3, 2_000_000, &[0.6, 3.0]);
    let block = |scene: &mut Scene, count| {
        let movers = scene.movers.iter().take(count);
        let settings = Box::new(VoiceSettings {
            blocked: movers
                .map(|mover| scene.net.client(mover.player).id())
                .collect(),
            ..VoiceSettings::default()
        });
        crate::views::command(
            &mut scene.net,
            scene.viewer,
            SessionCommand::SetVoice(settings),
        );
    };
    let count = |scene: &Scene| {
        let received = scene.net.received(scene.viewer);
        received.relayed + received.bundles
    };
    block(&mut scene, 1);
    scene.net.run(Micros::from_millis(100));
    let (seen, _) = scene.play(2_000, 0.0);
    assert!(seen[0].samples == 0 && seen[1].samples > 0, "{seen:#?}");
    block(&mut scene, 2);
    for next in [2, 3, 1] {
        scene.play(200, 0.0);
        let before = count(&scene);
        scene.play(500, 0.0);
        assert_eq!(count(&scene), before);
        scene.net.move_to(scene.viewer, server(next));
    }

    scene.play(700, 0.0);
    let last = hand_at(scene.net.now()).position;
    scene.net.run(Micros::from_secs(3));
    block(&mut scene, 0);
    scene.net.run(Micros::from_millis(300));
    scene.show();
    for mover in &scene.movers {
        assert!(mover.trajectory.newest().unwrap().position.distance(last) < 0.002);
    }
}
