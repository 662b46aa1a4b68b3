//! State without an instance in a game adds no work to that game's idle frames.

use std::time::{Duration, Instant};

use synced_harness::{Failure, Outcome};
use synced_protocol::{
    attachment::{Attachment, HolderKind, Mount},
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    mutation::{Lane, Mutation, Origin, ParentRef, Policy, Spawn},
    simulation::SimulationClaim,
    value::Value,
    view::{Location, Team, VisibilityChange},
    whereabouts::{OpenScene, Round, SceneKey, Whereabouts},
};
use synced_testbed::builders::{
    self, authored_node, below, despawn, give, scene_instance, set, steps, under,
};

use super::{
    SPARK, Victim, property, scene_node,
    server::{self, HostileServer, VICTIM},
    spawn,
};

const NODES_PER_KIND: usize = 100;
const FRAMES: u64 = 50;
/// New nodes are examined once, a few in each frame, so the first measurements are higher.
const MEASUREMENTS_MAX: usize = 60;
/// Physics looks for its anchors at this interval, twice among 128 nodes of each player.
const ANCHOR_INTERVAL: Duration = Duration::from_millis(400);
const ANCHOR_VISITS: u64 = 2 * 2 * 128;
const LIVE: PropertyId = PropertyId(1);

/// Returns the steps by which a player leaves one kind of state on a node.
type Kind = fn(NodeId, PlayerId) -> Vec<Mutation>;

const KINDS: &[Kind] = &[
    |node, by| vec![give(node, by)],
    |node, by| vec![give(node, by), give(node, VICTIM)],
    |node, by| vec![give(node, by), despawn(node)],
    |node, by| vec![give(node, by), set(node, PropertyId(0), Value::Node(node))],
    |node, by| vec![attach(node, HolderKind::Hand, by)],
    |node, by| vec![attach(node, HolderKind::Socket, by)],
    |node, by| vec![attach(node, HolderKind::Rack, by)],
    |node, by| vec![attach(node, HolderKind::Node, by)],
    |node, by| {
        vec![
            give(node, by),
            reparent(node, below(NodeId::ROOT, "Closed")),
        ]
    },
    |node, by| {
        vec![
            give(node, by),
            reparent(node, below(scene_node(""), "Missing")),
        ]
    },
    |node, by| {
        vec![
            attach(node, HolderKind::Hand, by),
            reparent(node, ParentRef::transit("Far")),
        ]
    },
    |node, by| {
        vec![
            give(node, by),
            show(node, VisibilityChange::Player(VICTIM, true)),
        ]
    },
    |node, by| vec![give(node, by), show(node, VisibilityChange::Team(Team(1)))],
    |node, by| {
        let nodes = vec![(node, Location::At([1.0; 3]))];
        vec![
            give(node, by),
            show(node, VisibilityChange::Radius(500)),
            Mutation::Locate { nodes },
        ]
    },
    |node, _| {
        let (nodes, since) = (vec![node], LogIndex(u64::from(u32::MAX)));
        vec![Mutation::Simulate {
            nodes,
            claim: SimulationClaim::Touch { since },
        }]
    },
];

#[test]
fn no_state_without_an_instance_adds_work_to_an_idle_frame() -> Outcome {
    let mut victim = Victim::start("hostile-idle")?;
    // Every frame has exactly one tick, and the passes for sockets and contacts run. A measurement
    // takes long enough to include the work that is due at intervals.
    victim.player.run(
        "Engine.physics_ticks_per_second = 1000\nEngine.max_physics_steps_per_frame = 1\n\
         Engine.max_fps = 80\nworld.add_child(SyncedSocket.new())\n\
         var blade := Area3D.new()\nvar part := SyncedNode.new()\npart.confirm_contacts = true\n\
         blade.add_child(part, true)\nworld.add_child(blade, true)",
    )?;
    let mut server = victim.join()?;
    let stranger = server.add_player(false)?;
    assert!(server.act(stranger, enter("Far"))?);
    victim.settle(&mut server)?;
    let before = work(&mut victim)?;
    assert!(before[0] > 0, "the visits are not counted");

    for kind in KINDS {
        for number in 0..NODES_PER_KIND {
            let node = add_missing_node(&mut server, stranger, number)?;
            for step in kind(node, stranger) {
                assert!(server.act(stranger, step.clone())?, "{step:?}");
            }
            let (sequence, now) = (server.world().log_index().0 as u32, server::now());
            server.send_datagram(builders::samples(sequence, now, &[node]).into())?;
            let values = [(node, LIVE, Value::Int(1))];
            server.send_datagram(builders::values_datagram(stranger, sequence, now, &values))?;
        }
        victim.settle(&mut server)?;
    }
    add_bans_and_mutes(&mut server)?;
    victim.settle(&mut server)?;
    assert_returns_to(before, &mut victim)?;
    // The empty level ends, and its saved nodes become vacant.
    server.remove_player(stranger)?;
    victim.settle(&mut server)?;
    assert_returns_to(before, &mut victim)?;

    // A waiting scene still appears as soon as its parent does.
    victim
        .player
        .run("var parent := Node.new()\nparent.name = 'Soon'\nworld.add_child(parent)")?;
    assert_returns_to(before, &mut victim)?;
    victim
        .player
        .run("world.get_node('Soon').name = 'Missing'")?;
    victim
        .player
        .until("world.get_node('Missing').get_child_count() > 0")
}

/// Adds a declared node, a scene without its spawner, or one without its parent.
fn add_missing_node(server: &mut HostileServer, by: PlayerId, number: usize) -> Outcome<NodeId> {
    let id = server.next_id(by);
    let base = match number % 3 {
        0 => authored_node(NodeId::derived(NodeId::ROOT, &id.to_string())),
        1 => scene_instance(id, by),
        _ => spawn(id, SPARK, Vec::new()),
    };
    let (node, has_part) = (base.node, base.origin != Origin::Authored);
    let root = Spawn {
        parent: below(NodeId::ROOT, "Far"),
        owner: PlayerId::SERVER,
        policy: Policy {
            players_can_despawn: true,
            saved: number as u64 % 2,
            ..Policy::default()
        },
        properties: vec![
            property("target", Value::Nil),
            builders::property("speed", Lane::Live, Value::Int(0)),
            builders::property("linear_velocity", Lane::Body, Value::Vector3([0.0; 3])),
        ],
        ..base
    };
    let part = has_part.then(|| Spawn {
        origin: Origin::Part,
        parent: under(node),
        ..authored_node(NodeId::derived(node, "Part"))
    });
    assert!(server.act(
        by,
        steps([root].into_iter().chain(part).map(Mutation::Spawn))
    )?);
    Ok(node)
}

fn add_bans_and_mutes(server: &mut HostileServer) -> Outcome {
    let host = server.add_player(true)?;
    for _ in 0..NODES_PER_KIND {
        let player = server.add_player(false)?;
        for step in [
            Mutation::SetTeam {
                player,
                team: Team(1),
            },
            Mutation::SetMuted {
                player,
                is_muted: true,
            },
            Mutation::Kick {
                player,
                reason: Default::default(),
                ban_s: 600,
            },
        ] {
            assert!(server.act(host, step)?);
        }
        server.remove_player(player)?;
    }
    server.remove_player(host)
}

fn assert_returns_to(before: [u64; 2], victim: &mut Victim) -> Outcome {
    let mut now = before;
    for _ in 0..MEASUREMENTS_MAX {
        let began = Instant::now();
        now = work(victim)?;
        let searches = began.elapsed().div_duration_f64(ANCHOR_INTERVAL).ceil() as u64;
        // Other work that is due at intervals may add less than one to each frame.
        if now[0] < before[0] + FRAMES + searches * ANCHOR_VISITS && now[1] < before[1] + FRAMES {
            assert!(victim.player.get::<bool>("SyncedSession.is_joined()")?);
            return Ok(());
        }
    }
    Err(Failure::new(format!(
        "{FRAMES} idle frames have {now:?} visits and allocations, instead of {before:?}"
    )))
}

/// Returns the visits of nodes and the allocations in [`FRAMES`] frames.
fn work(victim: &mut Victim) -> Outcome<[u64; 2]> {
    victim.player.run(&format!(
        "await player.get_tree().process_frame\n\
         var first: Dictionary = SyncedSession.debug.get_stats().frame\n\
         for frame in {FRAMES}: await player.get_tree().process_frame\n\
         var last: Dictionary = SyncedSession.debug.get_stats().frame\n\
         world.set_meta('work', [last.visits - first.visits, last.allocations - first.allocations])"
    ))?;
    victim.player.get("world.get_meta('work')")
}

fn enter(level: &str) -> Mutation {
    let level = SceneKey::of(level);
    let round = Round {
        level,
        number: Round::UNKNOWN,
    };
    Mutation::SetWhereabouts(Box::new(Whereabouts {
        level,
        scenes: vec![OpenScene {
            round,
            is_level: true,
            visit: 0,
            has_started: true,
        }],
        ..Whereabouts::default()
    }))
}

fn attach(node: NodeId, kind: HolderKind, by: PlayerId) -> Mutation {
    let travels = kind == HolderKind::Hand;
    let holder = if travels {
        under(NodeId::ROOT)
    } else {
        below(NodeId::ROOT, &format!("Far/{}", node.0))
    };
    Mutation::Attach {
        node,
        attachment: Box::new(Attachment {
            travels,
            ..Attachment::new(Mount::new(holder, kind, by))
        }),
        beside: PlayerId::SERVER,
    }
}

const fn reparent(node: NodeId, parent: ParentRef) -> Mutation {
    Mutation::Reparent { node, parent }
}

const fn show(node: NodeId, change: VisibilityChange) -> Mutation {
    Mutation::SetVisibility { node, change }
}
