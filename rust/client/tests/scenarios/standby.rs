//! Tests hot standby connections, message by message.

use crate::common::{
    authored_cup, connected, game, give, ms,
    scripted::{
        ME, OTHER, ScriptedServer, TOKEN, commit, resumed, snapshot, spawn_cup, transaction,
        welcome,
    },
};
use crate::rooms::{by_code, info};
use bytes::Bytes;
use synced_client::{
    SessionConfig,
    limits::{
        FAILOVER_GRACE, STANDBY_CONNECTIONS_MAX, STANDBY_RETRY_MIN, STANDBY_SPREAD, SUSPICION_MIN,
    },
};
use synced_protocol::{
    control::{decode, encode, encode_first},
    id::{LogIndex, ServerId, Term},
    link::{CloseCode, CloseReason, ConnectionId, Event, Measurement, Output, Target},
    message::{ClientMessage, Leader, Refusal, ServerEntry, ServerMessage, SnapshotPart, Welcome},
};

const WATCH: ClientMessage = ClientMessage::Watch { room: None };

/// A `Leader` message of a cluster with five servers.
fn leader_message(from: u16, term: u64, leader: Option<u16>) -> Leader {
    let servers = (1..=5_u16).map(|server| ServerEntry {
        server: ServerId(server),
        address: format!("server-{server}:7000"),
        is_up: true,
    });
    let mut servers: Vec<_> = servers.collect();
    servers.sort_by_key(|entry| Some(entry.server.0) == leader);
    Leader {
        from: ServerId(from),
        term: Term(term),
        leader: leader.map(ServerId),
        serves: leader == Some(from),
        go_to: None,
        servers,
        room: None,
    }
}

/// A session that is joined to server 1, the leader in term 3, with standby connections to servers
/// 2 and 3.
struct ScriptedCluster {
    script: ScriptedServer,
    leader: ConnectionId,
    standbys: [ConnectionId; 2],
}

impl ScriptedCluster {
    fn up() -> Self {
        Self::up_with(SessionConfig::new(game(), "ann"))
    }

    fn up_with(config: SessionConfig) -> Self {
        let room = (config.room == by_code()).then(info);
        let status = |from| Leader {
            room: room.as_ref().map(|room| room.code),
            ..leader_message(from, 3, Some(1))
        };
        let mut script = ScriptedServer::new(config);
        script.connect();
        let leader = script.connection();
        script.outputs.clear();
        script.send_first(&ServerMessage::Welcome(Welcome {
            leader: status(1),
            room: room.clone().map(Box::new),
            ..welcome(ME, 10)
        }));
        script.send(&ServerMessage::Snapshot(snapshot(10)));
        let requested_connections = requested_connections(&script);
        let [(second, _), (third, _)] = requested_connections[..] else {
            panic!("{requested_connections:?}");
        };
        let mut cluster = Self {
            script,
            leader,
            standbys: [second, third],
        };
        for (index, connection) in cluster.standbys.into_iter().enumerate() {
            cluster.connected(connection);
            let message = status(index as u16 + 2);
            cluster.send_first(connection, &ServerMessage::Leader(message));
        }
        cluster.script.outputs.clear();
        cluster
    }

    fn connected(&mut self, connection: ConnectionId) {
        self.script.event(connected(connection));
    }

    fn send_first(&mut self, connection: ConnectionId, message: &ServerMessage) {
        let bytes = encode_first(message).unwrap();
        self.script.event(Event::Frame { connection, bytes });
    }

    fn send(&mut self, connection: ConnectionId, message: &ServerMessage) {
        let bytes = encode(message).unwrap();
        self.script.event(Event::Frame { connection, bytes });
    }

    /// A standby server announces a new leader, and the former leader does not respond.
    fn lose_leader(&mut self, connection: ConnectionId, message: Leader) {
        self.send(connection, &ServerMessage::Leader(message));
        assert_eq!(self.closed(), [], "the old leader may still serve players");
        self.script.now = self.script.now + SUSPICION_MIN;
        self.script.event(Event::Woken);
        self.script.event(Event::Woken);
    }

    fn close(&mut self, connection: ConnectionId, reason: CloseReason) {
        self.script.event(Event::Closed { connection, reason });
    }

    fn port_closed(&mut self, connection: ConnectionId) {
        self.script
            .event(Event::Measured(Measurement::PortClosed { connection }));
    }

    /// Whether the session has sent a hello over a connection since the last call.
    fn sent_hello(&mut self, connection: ConnectionId) -> bool {
        let sent_hello = self.sent_hello_keeping_outputs(connection);
        self.script.outputs.clear();
        sent_hello
    }

    fn sent_hello_keeping_outputs(&self, connection: ConnectionId) -> bool {
        let frames = frames_by(&self.script, connection);
        let is_hello = |frame: &Bytes| matches!(decode(frame), Ok(ClientMessage::Hello(_)));
        frames.iter().any(is_hello)
    }

    fn closed(&self) -> Vec<(ConnectionId, CloseCode)> {
        let outputs = self.script.outputs.iter();
        let closed = outputs.filter_map(|output| match output {
            Output::Close { connection, code } => Some((*connection, *code)),
            _ => None,
        });
        closed.collect()
    }
}

/// The welcome of a resumed player by a server at log index 22.
fn resumed_at(leader: Leader) -> ServerMessage {
    let ServerMessage::Welcome(welcome) = resumed(0) else {
        panic!()
    };
    ServerMessage::Welcome(Welcome {
        leader,
        log_index: LogIndex(22),
        ..welcome
    })
}

fn requested_connections(script: &ScriptedServer) -> Vec<(ConnectionId, Target)> {
    let outputs = script.outputs.iter();
    let requested_connections = outputs.filter_map(|output| match output {
        Output::Connect { connection, to } => Some((*connection, to.clone())),
        _ => None,
    });
    requested_connections.collect()
}

fn frames_by(script: &ScriptedServer, by: ConnectionId) -> Vec<Bytes> {
    let outputs = script.outputs.iter();
    let frames = outputs.filter_map(|output| match output {
        Output::Frame { connection, bytes } if *connection == by => Some(bytes.clone()),
        _ => None,
    });
    frames.collect()
}

#[test]
fn standby_connections_go_to_the_likeliest_next_leaders() {
    let mut script = ScriptedServer::new(SessionConfig::new(game(), "ann"));
    script.connect();
    script.outputs.clear();
    script.send_first(&ServerMessage::Welcome(Welcome {
        leader: leader_message(1, 3, Some(1)),
        ..welcome(ME, 10)
    }));
    script.send(&ServerMessage::Snapshot(snapshot(10)));
    let requested_connections = requested_connections(&script);
    let addresses: Vec<_> = requested_connections
        .iter()
        .map(|(_, target)| target)
        .collect();
    let at = |address: &str| Target::At(address.to_owned());
    assert_eq!(addresses, [&at("server-2:7000"), &at("server-3:7000")]);
    for (connection, _) in requested_connections {
        script.event(connected(connection));
        let first = encode_first(&WATCH).unwrap();
        assert_eq!(frames_by(&script, connection), [first]);
    }
}

#[test]
fn a_standby_connection_takes_over_without_another_handshake() {
    let mut cluster = ScriptedCluster::up();
    let [second, _] = cluster.standbys;
    cluster.lose_leader(second, leader_message(2, 4, Some(2)));
    assert_eq!(cluster.closed(), [(cluster.leader, CloseCode::Done)]);
    let frames = frames_by(&cluster.script, second);
    let Ok(ClientMessage::Hello(hello)) = decode(&frames[0]) else {
        panic!("{frames:?}");
    };
    let resume = hello.resume.unwrap();
    assert_eq!((resume.token, resume.cursor), (TOKEN, LogIndex(10)));
    let ServerMessage::Welcome(welcome) = resumed(0) else {
        panic!()
    };
    let leader = leader_message(2, 4, Some(2));
    let welcome = ServerMessage::Welcome(Welcome { leader, ..welcome });
    cluster.send(second, &welcome);
    cluster.send(second, &commit(21, spawn_cup(1)));
    let game = &cluster.script.game;
    assert_eq!((game.nodes.len(), game.joins.len()), (1, 1));
    assert_eq!(game.leaders.last(), Some(&(ServerId(2), Term(4))));
    assert_eq!(game.attempts, [] as [u32; 0]);
}

#[test]
fn a_closed_port_moves_the_player_to_a_standby_connection_at_once() {
    let mut cluster = ScriptedCluster::up();
    let (own, [second, _]) = (cluster.leader, cluster.standbys);
    cluster.port_closed(own);
    assert_eq!(cluster.closed(), [(own, CloseCode::Done)]);
    assert!(cluster.sent_hello(second));
}

#[test]
fn a_closed_port_never_ends_the_last_connection() {
    let mut cluster = ScriptedCluster::up();
    let (own, [second, third]) = (cluster.leader, cluster.standbys);
    for connection in [second, third, own] {
        cluster.port_closed(connection);
    }
    let closed = cluster
        .closed()
        .into_iter()
        .map(|(connection, _)| connection);
    assert_eq!(Vec::from_iter(closed), [second, third]);
}

#[test]
fn a_used_standby_connection_is_replaced_only_after_the_failover() {
    let mut cluster = ScriptedCluster::up();
    let [second, _] = cluster.standbys;
    cluster.lose_leader(second, leader_message(2, 4, Some(2)));
    cluster.send(second, &resumed_at(leader_message(2, 4, Some(2))));
    assert_eq!(requested_connections(&cluster.script), []);
    cluster.script.now = cluster.script.now + STANDBY_RETRY_MIN + STANDBY_SPREAD;
    cluster.script.event(Event::Woken);
    assert_eq!(requested_connections(&cluster.script).len(), 1);
}

#[test]
fn a_player_of_a_room_resumes_at_the_new_leader_without_a_redirect() {
    let mut cluster = ScriptedCluster::up_with(SessionConfig {
        room: by_code(),
        ..SessionConfig::new(game(), "ann")
    });
    let [second, third] = cluster.standbys;
    let status = |from| Leader {
        serves: true,
        room: Some(info().code),
        ..leader_message(from, 4, Some(2))
    };
    cluster.send(third, &ServerMessage::Leader(status(3)));
    cluster.lose_leader(second, status(2));
    assert!(cluster.sent_hello(second));
}

#[test]
fn an_unresponsive_server_is_quickly_skipped() {
    let mut cluster = ScriptedCluster::up();
    let [second, third] = cluster.standbys;
    for (standby, id) in [(second, 2), (third, 3)] {
        let message = Leader {
            serves: true,
            ..leader_message(id, 3, Some(1))
        };
        cluster.send(standby, &ServerMessage::Leader(message));
    }
    let lost = cluster.leader;
    cluster.close(lost, CloseReason::TimedOut);
    cluster.script.event(Event::Woken);
    assert!(cluster.sent_hello(second));
    cluster.script.advance(FAILOVER_GRACE);
    assert_eq!(cluster.closed(), [(second, CloseCode::HandshakeTimeout)]);
    assert!(
        cluster.sent_hello(third),
        "the next server is tried before the loss is reported"
    );
    assert_eq!(cluster.script.game.attempts.len(), 1);
}

#[test]
fn the_only_server_that_accepts_players_is_found() {
    for leader in [None, Some(4)] {
        find_the_fifth(leader);
    }
}

/// Server 1 is lost. Servers 2 to 4 do not accept players, although one of them may be the leader.
fn find_the_fifth(leader: Option<u16>) {
    let takes_none = |server| {
        ServerMessage::Leader(Leader {
            serves: false,
            ..leader_message(server, 4, leader)
        })
    };
    let mut cluster = ScriptedCluster::up();
    let lost = cluster.leader;
    let [second, third] = cluster.standbys;
    let mut connected = vec![(second, 2), (third, 3)];
    cluster.close(lost, CloseReason::TimedOut);
    for _ in 0..50 {
        cluster.script.advance(ms(50));
        for (connection, server) in &connected {
            if cluster.sent_hello_keeping_outputs(*connection) {
                cluster.send(*connection, &takes_none(*server));
            }
        }
        let attempts = requested_connections(&cluster.script);
        cluster.script.outputs.clear();
        for (attempt, target) in attempts {
            match target {
                Target::At(address) if address == "server-5:7000" => return,
                Target::At(address) if address == "server-1:7000" => {
                    cluster.close(attempt, CloseReason::TimedOut);
                }
                // Connect to the first configured address that responds.
                _ => {
                    cluster.connected(attempt);
                    cluster.send_first(attempt, &takes_none(4));
                    connected.push((attempt, 4));
                }
            }
        }
    }
    panic!("server 5 was never asked");
}

#[test]
fn leader_messages_with_an_old_term_or_no_leader_are_ignored() {
    let mut cluster = ScriptedCluster::up();
    let [second, third] = cluster.standbys;
    cluster.send(
        second,
        &ServerMessage::Leader(leader_message(2, 2, Some(3))),
    );
    cluster.send(third, &ServerMessage::Leader(leader_message(3, 4, None)));
    assert_eq!(cluster.closed(), []);
    cluster.send(third, &ServerMessage::Leader(leader_message(3, 5, Some(1))));
    assert_eq!(cluster.closed(), [], "the connection already exists");
    assert!(!cluster.sent_hello(second) && !cluster.sent_hello(third));
}

#[test]
fn a_welcome_from_an_old_term_is_declined() {
    let mut cluster = ScriptedCluster::up();
    let [second, third] = cluster.standbys;
    cluster.lose_leader(second, leader_message(2, 4, Some(2)));
    assert!(cluster.sent_hello(second));
    cluster.send(third, &ServerMessage::Leader(leader_message(3, 5, Some(3))));
    assert!(
        !cluster.sent_hello(third),
        "the second server also accepts players"
    );
    cluster.send(second, &resumed_at(leader_message(2, 4, Some(2))));
    assert_eq!(cluster.closed().last(), Some(&(second, CloseCode::Done)));
    assert_eq!(cluster.script.game.leaders.len(), 1);
}

#[test]
fn a_welcome_is_accepted_although_a_candidate_has_announced_a_later_term() {
    let mut cluster = ScriptedCluster::up();
    let [second, third] = cluster.standbys;
    cluster.lose_leader(second, leader_message(2, 4, Some(2)));
    assert!(cluster.sent_hello(second));
    cluster.send(third, &ServerMessage::Leader(leader_message(3, 5, None)));
    cluster.send(second, &resumed_at(leader_message(2, 4, Some(2))));
    assert_eq!(cluster.closed(), []);
    assert_eq!(cluster.script.game.leaders.len(), 2);
}

#[test]
fn a_welcome_from_a_leader_that_lacks_commits_is_declined() {
    for is_resumed in [true, false] {
        let mut cluster = ScriptedCluster::up();
        let [second, _] = cluster.standbys;
        cluster.lose_leader(second, leader_message(2, 4, Some(2)));
        cluster.script.outputs.clear();
        let back = Welcome {
            resumed: is_resumed,
            leader: leader_message(2, 4, Some(2)),
            ..welcome(ME, 9)
        };
        cluster.send(second, &ServerMessage::Welcome(back));
        assert_eq!(cluster.closed(), [(second, CloseCode::Done)]);
        assert_eq!(cluster.script.game.leaders.len(), 1);
        assert_eq!(cluster.script.game.ended, None);
    }
}

#[test]
fn an_error_on_a_standby_connection_closes_only_that_one() {
    let refused = ServerMessage::Refused(Refusal::NameTooLong);
    let unasked = ServerMessage::Welcome(welcome(ME, 10));
    let stray = commit(11, spawn_cup(1));
    let mut other_version = encode_first(&refused).unwrap().to_vec();
    other_version[4..6].copy_from_slice(&77_u16.to_le_bytes());
    let first_words = [
        (encode_first(&refused).unwrap(), CloseCode::Done),
        (other_version.into(), CloseCode::Done),
        (encode_first(&unasked).unwrap(), CloseCode::Malformed),
        (encode_first(&stray).unwrap(), CloseCode::Malformed),
        (Bytes::from_static(b"what?"), CloseCode::Malformed),
    ];
    for (bytes, code) in first_words {
        let mut cluster = ScriptedCluster::up();
        let [second, _] = cluster.standbys;
        cluster.close(second, CloseReason::TimedOut);
        let (connection, _) = requested_connections(&cluster.script)[0].clone();
        cluster.connected(connection);
        cluster.script.outputs.clear();
        cluster.script.event(Event::Frame { connection, bytes });
        assert_eq!(cluster.closed(), [(connection, code)]);
        cluster.send(cluster.leader, &commit(11, spawn_cup(1)));
        let game = &cluster.script.game;
        assert_eq!((game.nodes.len(), game.attempts.len()), (1, 0));
    }
}

#[test]
fn one_untrusted_server_of_a_cluster_does_not_end_the_session() {
    let mut cluster = ScriptedCluster::up();
    cluster.lose_leader(cluster.standbys[0], leader_message(2, 4, Some(5)));
    let (attempt, target) = requested_connections(&cluster.script)[0].clone();
    assert_eq!(target, Target::At("server-5:7000".into()));
    let reason = CloseReason::Untrusted("another fingerprint".into());
    cluster.close(attempt, reason);
    assert_eq!(cluster.script.game.ended, None);
}

#[test]
fn a_session_follows_its_leader_even_if_reconnection_is_disabled() {
    let mut config = SessionConfig::new(game(), "ann");
    config.retry.reconnect = false;
    let mut cluster = ScriptedCluster::up_with(config);
    let leader = cluster.leader;
    cluster.send(
        leader,
        &ServerMessage::Leader(leader_message(1, 4, Some(2))),
    );
    assert_eq!(cluster.closed(), [], "the former leader is a standby now");
    assert!(cluster.sent_hello(cluster.standbys[0]));
    assert_eq!(cluster.script.game.ended, None);
}

#[test]
fn a_reelected_leader_is_rejoined_over_the_same_connection() {
    let mut cluster = ScriptedCluster::up();
    let leader = cluster.leader;
    cluster.send(leader, &ServerMessage::Leader(leader_message(1, 4, None)));
    assert!(!cluster.sent_hello(leader), "other servers are tried first");
    cluster.send(
        leader,
        &ServerMessage::Leader(leader_message(1, 5, Some(1))),
    );
    assert!(cluster.sent_hello(leader));
}

#[test]
fn two_welcomes_are_accepted_after_two_hellos_on_one_connection() {
    let mut cluster = ScriptedCluster::up();
    let [second, _] = cluster.standbys;
    cluster.lose_leader(second, leader_message(2, 4, Some(2)));
    assert!(cluster.sent_hello(second));
    // The server sent both messages before it received the hello.
    cluster.send(second, &ServerMessage::Leader(leader_message(2, 5, None)));
    cluster.send(
        second,
        &ServerMessage::Leader(leader_message(2, 6, Some(2))),
    );
    cluster.script.now = cluster.script.now + ms(10);
    cluster.script.event(Event::Woken);
    assert!(cluster.sent_hello(second));
    let welcome = resumed_at(leader_message(2, 6, Some(2)));
    for answer in [
        &welcome,
        &commit(21, spawn_cup(1)),
        &welcome,
        &commit(21, spawn_cup(1)),
        &commit(22, transaction(OTHER, 2, give(authored_cup().node, OTHER))),
    ] {
        cluster.send(second, answer);
    }
    let game = &cluster.script.game;
    let committed: Vec<_> = game.commits.iter().map(|end| end.log_index.0).collect();
    assert_eq!(committed, [10, 21, 22]);
    assert_eq!((game.joins.len(), game.attempts.len()), (1, 0));
    cluster.send(second, &welcome);
    let malformed = (second, CloseCode::Malformed);
    assert_eq!(
        cluster.closed().last(),
        Some(&malformed),
        "no hello was pending"
    );
}

#[test]
fn a_late_welcome_may_repeat_the_commits_of_another_server() {
    let mut cluster = ScriptedCluster::up();
    let [second, third] = cluster.standbys;
    cluster.lose_leader(second, leader_message(2, 4, Some(2)));
    assert!(cluster.sent_hello(second));
    // The second server sent this message before it received the hello.
    cluster.send(second, &ServerMessage::Leader(leader_message(2, 5, None)));
    let led_by_third = |from| leader_message(from, 5, Some(3));
    cluster.send(third, &ServerMessage::Leader(led_by_third(3)));
    cluster.script.now = cluster.script.now + ms(10);
    cluster.script.event(Event::Woken);
    assert!(cluster.sent_hello(third));
    for (connection, message) in [
        (third, resumed_at(led_by_third(3))),
        (third, commit(21, spawn_cup(1))),
        (third, ServerMessage::Leader(led_by_third(3))),
        (second, resumed_at(led_by_third(2))),
        (second, commit(21, spawn_cup(1))),
        (
            second,
            commit(22, transaction(OTHER, 2, give(authored_cup().node, OTHER))),
        ),
    ] {
        cluster.send(connection, &message);
    }
    let commits = cluster.script.game.commits.iter();
    let committed: Vec<_> = commits.map(|end| end.log_index.0).collect();
    assert_eq!(committed, [10, 21, 22]);
}

#[test]
fn after_a_redirect_a_slow_snapshot_does_not_time_out() {
    let mut script = ScriptedServer::new(SessionConfig::new(game(), "ann"));
    let first = script.connect();
    script.outputs.clear();
    script.send_first(&ServerMessage::Leader(leader_message(1, 3, Some(2))));
    let second = script.connect();
    assert_eq!(first.key, second.key, "the join key is unchanged");
    script.send_first(&ServerMessage::Welcome(Welcome {
        leader: leader_message(2, 3, Some(2)),
        ..welcome(ME, 10)
    }));
    let silence = SessionConfig::new(game(), "ann").handshake_timeout - ms(1);
    let part = SnapshotPart {
        players: Vec::new(),
        last: false,
        ..snapshot(10)
    };
    for _ in 0..5 {
        script.advance(silence);
        script.send(&ServerMessage::Snapshot(part.clone()));
    }
    script.advance(silence);
    script.send(&ServerMessage::Snapshot(snapshot(10)));
    assert_eq!(
        (script.game.joins.len(), script.game.attempts.len()),
        (1, 0)
    );
    assert!(script.game.ended.is_none());
}

#[test]
fn the_number_of_standby_connections_is_limited() {
    let mut config = SessionConfig::new(game(), "ann");
    config.standby_connections = usize::MAX;
    let mut script = ScriptedServer::new(config);
    script.connect();
    script.outputs.clear();
    let mut leader = leader_message(1, 3, Some(1));
    leader.servers = (1..=9)
        .map(|server| ServerEntry {
            server: ServerId(server),
            address: format!("server-{server}:7000"),
            is_up: true,
        })
        .collect();
    let welcome = Welcome {
        leader,
        ..welcome(ME, 10)
    };
    script.send_first(&ServerMessage::Welcome(welcome));
    script.send(&ServerMessage::Snapshot(snapshot(10)));
    assert_eq!(
        requested_connections(&script).len(),
        STANDBY_CONNECTIONS_MAX
    );
}

#[test]
fn a_silent_standby_server_times_out_and_is_replaced() {
    let mut cluster = ScriptedCluster::up();
    cluster.close(cluster.standbys[0], CloseReason::TimedOut);
    let (silent, _) = requested_connections(&cluster.script)[0].clone();
    cluster.connected(silent);
    cluster.script.outputs.clear();
    let timeout = SessionConfig::new(game(), "ann").handshake_timeout;
    cluster.script.now = cluster.script.now + timeout;
    cluster.script.event(Event::Woken);
    assert_eq!(cluster.closed(), [(silent, CloseCode::HandshakeTimeout)]);
    let next: Vec<_> = requested_connections(&cluster.script);
    assert_eq!(next.len(), 1);
    assert_eq!(cluster.script.game.attempts, [] as [u32; 0]);
}

#[test]
fn a_server_removed_from_the_cluster_is_replaced_as_a_standby() {
    let mut cluster = ScriptedCluster::up();
    let [second, third] = cluster.standbys;
    let mut message = leader_message(3, 3, Some(1));
    message.servers.retain(|entry| entry.server != ServerId(2));
    cluster.send(third, &ServerMessage::Leader(message));
    assert_eq!(cluster.closed(), [(second, CloseCode::Done)]);
    let (_, target) = requested_connections(&cluster.script)[0].clone();
    assert_eq!(target, Target::At("server-4:7000".into()));
    assert_eq!(cluster.script.game.servers.len(), 4);
}

#[test]
fn a_duplicate_connection_to_a_server_is_closed() {
    let mut cluster = ScriptedCluster::up();
    let [second, third] = cluster.standbys;
    cluster.send(third, &ServerMessage::Leader(leader_message(2, 3, Some(1))));
    assert_eq!(cluster.closed(), [(second, CloseCode::Done)]);
}

#[test]
fn a_responsive_server_is_kept_after_a_leader_change() {
    let mut cluster = ScriptedCluster::up();
    let (own, [second, _]) = (cluster.leader, cluster.standbys);
    cluster.send(
        second,
        &ServerMessage::Leader(leader_message(2, 4, Some(2))),
    );
    cluster.script.now = cluster.script.now + SUSPICION_MIN - ms(1);
    cluster.send(own, &commit(11, spawn_cup(1)));
    cluster.script.now = cluster.script.now + ms(100);
    cluster.script.event(Event::Woken);
    assert_eq!(cluster.closed(), []);
    assert!(!cluster.sent_hello(second));
    assert_eq!(cluster.script.game.leaders.len(), 1);
}

#[test]
fn a_server_reported_as_unreachable_must_respond() {
    let mut cluster = ScriptedCluster::up();
    let (own, [second, _]) = (cluster.leader, cluster.standbys);
    let mut message = leader_message(2, 3, Some(1));
    message.serves = true;
    let down = message.servers.iter_mut();
    down.for_each(|entry| entry.is_up = entry.server != ServerId(1));
    cluster.lose_leader(second, message);
    assert_eq!(cluster.closed(), [(own, CloseCode::Done)]);
    assert!(cluster.sent_hello(second));
}
