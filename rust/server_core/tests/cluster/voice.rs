//! Who receives a player's voice, with the real client on three servers.

use std::{collections::BTreeMap, sync::Arc};

use synced_client::{
    command::SessionCommand,
    voice::{Spoken, VoicePort, voice_channel},
};
use synced_protocol::{
    link::{CloseCode, Event, Logic as _},
    message::ClientMessage,
    mutation::Mutation,
    time::Micros,
    view::{Observers, Team},
    voice::{FRAME_DURATION, Frame, Payload, Scope, Source, Speech, VoiceSettings},
    whereabouts::{SceneKey, Whereabouts},
};

use crate::{
    net::{Net, server},
    views::{PRIVATE, SOON, act, command, spawn, try_to, walk},
};

const HOST: usize = 0;
const FRAMES: usize = 25;
const WORDS: [u8; 5] = *b"hello";

/// Players who are spread over the servers, and stand at the origin.
struct Party {
    net: Net,
    ports: Vec<VoicePort>,
    sequence: u16,
    /// With more than 1, the frames in between seem lost.
    step: u16,
}

impl Party {
    fn new(players: usize, servers: u16) -> Self {
        let mut net = Net::stopped(servers, |_| Default::default());
        net.config.host_rights = true;
        net.start_all();
        net.wait_for_leader();
        let mut party = Self {
            net,
            ports: Vec::new(),
            step: 1,
            sequence: 0,
        };
        for index in 0..players {
            let player = party
                .net
                .join_at(&format!("{index}"), server(index as u16 % servers + 1));
            let (port, feed) = voice_channel(Arc::new(|| {}));
            command(&mut party.net, player, SessionCommand::AttachVoice(feed));
            party.ports.push(port);
            command(
                &mut party.net,
                player,
                SessionCommand::SetVoice(Box::default()),
            );
            command(
                &mut party.net,
                player,
                SessionCommand::Observe(Observers::new([[0.0; 3]])),
            );
        }
        party.net.run(SOON);
        party
    }

    fn set(&mut self, player: usize, settings: VoiceSettings) {
        command(
            &mut self.net,
            player,
            SessionCommand::SetVoice(Box::new(settings)),
        );
        self.net.run(SOON);
    }

    /// Lets players talk at once. Returns the number of frames that each player got from each.
    fn talk(&mut self, speakers: &[(usize, Spoken)]) -> Vec<BTreeMap<usize, usize>> {
        let players = 0..self.ports.len();
        players
            .clone()
            .for_each(|player| self.net.client_mut(player).received.voices.clear());
        for _ in 0..FRAMES {
            self.sequence += self.step;
            for &(player, mut spoken) in speakers {
                self.net.act_as_client(player, |client, now| {
                    (spoken.frame.sequence, spoken.frame.time) = (self.sequence, now);
                    self.ports[player].speak(spoken);
                    client.handle(now, Event::Woken);
                });
            }
            self.net.run(FRAME_DURATION);
        }
        self.sequence += 20;
        self.net.run(Micros::from_millis(400));
        let count = |listener| {
            let voices = &self.net.received(listener).voices;
            let from = |speaker| {
                voices
                    .iter()
                    .filter(|voice| voice.speaker == self.net.client(speaker).id())
                    .count()
            };
            players
                .clone()
                .map(|speaker| (speaker, from(speaker)))
                .filter(|(_, count)| *count > 0)
                .collect()
        };
        players.clone().map(count).collect()
    }

    /// Returns those who get the speech. Each of them must get all of it.
    #[track_caller]
    fn listeners(&mut self, speaker: usize, spoken: Spoken) -> Vec<usize> {
        let counts = self.talk(&[(speaker, spoken)]);
        assert!(
            counts
                .iter()
                .flat_map(BTreeMap::values)
                .all(|count| *count == FRAMES),
            "{counts:?}"
        );
        (0..counts.len())
            .filter(|listener| !counts[*listener].is_empty())
            .collect()
    }

    fn mute(&self, player: usize, is_muted: bool) -> Mutation {
        Mutation::SetMuted {
            player: self.net.client(player).id(),
            is_muted,
        }
    }
}

fn say(scope: Scope, x: f32, range_m: u16, loudness: u8) -> Spoken {
    Spoken {
        scope,
        source: Source {
            node: None,
            position: [x, 0.0, 0.0],
            range_m,
        },
        frame: Frame {
            sequence: 0,
            time: Micros::ZERO,
            loudness,
            is_last: false,
            payload: Payload::new(&WORDS).unwrap(),
        },
    }
}

fn to_all() -> Spoken {
    say(Scope::Room, 0.0, 0, 100)
}

#[test]
fn voice_reaches_those_in_range_in_the_team_on_the_channel_and_in_sight() {
    let mut party = Party::new(4, 3);
    assert_eq!(party.listeners(1, to_all()), [0, 2, 3]);
    let heard: Vec<_> = std::iter::from_fn(|| party.ports[2].next_heard()).collect();
    assert_eq!(
        (heard.len(), &heard[0].frame.payload[..]),
        (FRAMES, &WORDS[..])
    );
    assert!(
        heard
            .iter()
            .all(|voice| (0..20_000).contains(&voice.received_at.since(voice.frame.time).0))
    );

    walk(&mut party.net, 2, 11.0);
    walk(&mut party.net, 3, -9.0);
    assert_eq!(party.listeners(1, say(Scope::Room, 0.0, 10, 100)), [0, 3]);
    assert_eq!(party.listeners(1, say(Scope::Room, 2.0, 10, 100)), [0, 2]);

    assert_eq!(party.listeners(1, say(Scope::Team, 0.0, 0, 100)), [0; 0]);
    let teams = [(1, 7), (2, 7), (3, 8)].map(|(player, team)| Mutation::SetTeam {
        player: party.net.client(player).id(),
        team: Team(team),
    });
    act(&mut party.net, HOST, teams);
    assert_eq!(party.listeners(1, say(Scope::Team, 0.0, 0, 100)), [2]);

    party.set(
        3,
        VoiceSettings {
            channels: 1 << 31,
            ..Default::default()
        },
    );
    assert_eq!(
        party.listeners(1, say(Scope::Channel(31), 0.0, 0, 100)),
        [3]
    );

    let (node, hidden) = spawn(&party.net, 1, 1, PRIVATE);
    act(&mut party.net, 1, [Mutation::Spawn(hidden)]);
    let mut unseen = to_all();
    unseen.source.node = Some(node);
    assert_eq!(party.listeners(1, unseen), [0; 0]);

    // Only a radio reaches another level. The first player has reported none.
    for (player, level) in [(1, "Cave"), (2, "Forest"), (3, "Cave")] {
        let report = Mutation::SetWhereabouts(Box::new(Whereabouts {
            level: SceneKey::of(level),
            ..Whereabouts::default()
        }));
        act(&mut party.net, player, [report]);
    }
    assert_eq!(party.listeners(1, to_all()), [0, 3]);
    assert_eq!(party.listeners(1, say(Scope::Team, 0.0, 0, 100)), [2]);
}

#[test]
fn muting_and_blocking_hold_on_every_server_and_after_a_failover() {
    let mut party = Party::new(4, 3);
    let id = party.net.client(1).id();
    party.set(
        2,
        VoiceSettings {
            muted: vec![id],
            ..Default::default()
        },
    );
    party.set(
        3,
        VoiceSettings {
            blocked: vec![id],
            ..Default::default()
        },
    );
    let mute = party.mute(HOST, true);
    assert!(try_to(&mut party.net, 2, mute.clone()).is_some());
    act(&mut party.net, HOST, [mute]);
    let unmute = party.mute(HOST, false);
    assert!(try_to(&mut party.net, HOST, unmute).is_some());
    for _ in 0..2 {
        let listeners = [0, 1, 2, 3].map(|speaker| party.listeners(speaker, to_all()));
        assert_eq!(listeners, [vec![], vec![0], vec![0, 1, 3], vec![0, 2]]);
        let home = party.net.client(3).home().unwrap();
        party.net.stop(home);
        party.net.run(Micros::from_secs(5));
        party.net.start(home);
        party.net.run(Micros::from_secs(1));
    }
}

#[test]
fn a_listener_gets_the_loudest_few_at_its_position() {
    // A server with 26 listeners serves them in batches.
    for (players, servers) in [(8, 3), (26, 1)] {
        let mut party = Party::new(players, servers);
        party.set(
            0,
            VoiceSettings {
                speakers_max: 2,
                ..Default::default()
            },
        );
        let speakers = [
            (1, 1.0, 80),
            (2, 1.0, 82),
            (3, 40.0, 110),
            (4, 2.0, 105),
            (5, 1.0, 100),
        ];
        let counts = party.talk(
            &speakers.map(|(speaker, x, loudness)| (speaker, say(Scope::Room, x, 50, loudness))),
        );
        let total: usize = counts[0].values().sum();
        assert!(
            total <= 2 * FRAMES + 2 && counts[0][&4].min(counts[0][&5]) >= FRAMES / 2,
            "{:?}",
            counts[0]
        );
        assert!(
            counts
                .iter()
                .all(|heard| heard.values().sum::<usize>() <= 4 * FRAMES + 2)
        );
    }
}

#[test]
fn a_flood_is_cut_to_the_frame_rate_and_invalid_settings_close_the_connection() {
    let mut party = Party::new(2, 1);
    let Spoken {
        scope,
        source,
        frame,
    } = to_all();
    let mut datagram = Vec::new();
    Speech {
        scope,
        source: Some(source),
        frame,
    }
    .encode(&mut datagram);
    for _ in 0..250 {
        party.net.send_datagram(1, datagram.clone());
        party.net.run(Micros::from_millis(4));
    }
    assert!((50..=70).contains(&party.net.received(0).voices.len()));

    let settings = VoiceSettings {
        speakers_max: 9,
        ..Default::default()
    };
    party.net.act_as_client(1, |player, _| {
        player.inject_message(&ClientMessage::Voice(settings))
    });
    party.net.run(SOON);
    assert_eq!(party.net.received(1).closed, [CloseCode::Malformed]);
}

#[test]
fn speakers_learn_the_loss_that_the_server_and_the_listeners_measure() {
    let mut party = Party::new(2, 1);
    let talk = |party: &mut Party, step| {
        party.step = step;
        (0..6).for_each(|_| drop(party.talk(&[(1, to_all())])));
        [0, 1].map(|player| party.ports[player].loss().ratio())
    };
    assert_eq!(talk(&mut party, 1), [0.0; 2]);
    // The report of a listener at a hidden place would show that it is in range.
    let [_, speaker] = talk(&mut party, 2);
    assert!((0.4..0.6).contains(&speaker), "{speaker}");
    for player in 0..2 {
        command(
            &mut party.net,
            player,
            SessionCommand::Observe(Observers::default()),
        );
    }
    // With only one speaker, the listener cannot tell that the frames were lost on their way up.
    let [listener, speaker] = talk(&mut party, 2);
    assert!(listener == 0.0 && speaker > 0.9, "{listener} {speaker}");
}
