//! Generates well-formed messages, biased towards the names and numbers that could do harm.

use std::array;

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId, SpawnerId},
    mutation::{
        Access, Lane, Mutation, OnOwnerLeft, Origin, ParentRef, Policy, PropertySpec, Spawn,
        Transaction, Transfer,
    },
    simulation::SimulationClaim,
    value::{BodyState, Value},
};
use synced_testbed::{Purpose, Random};

use super::{call, server::HostileServer, spawn};

const METHODS: &[&str] = &[
    "greet",
    "fine",
    "count",
    "pay",
    "share",
    "spend",
    "_wipe",
    "_ready",
    "_init",
    "@coins_setter",
    "@is_admin_setter",
    "@implicit_new",
    "free",
    "queue_free",
    "set_script",
    "set",
    "call",
    "callv",
    "call_deferred",
    "propagate_call",
    "rpc_config",
    "emit_signal",
];
const PROPERTIES: &[&str] = &[
    "is_admin",
    "exported",
    "tags",
    "listed",
    "position",
    "transform",
    "scale",
    "rotation",
    "quaternion",
    "global_transform",
    "script",
    "name",
    "owner",
    "scene_file_path",
    "process_thread_group",
    "process_mode",
    "amount",
    "mesh",
    "linear_velocity",
    "metadata/x",
    "..:name",
    ".:is_admin",
    "SyncedNode:root_path",
    "../First:is_admin",
    "",
];
const PATHS: &[&str] = &[
    "",
    "",
    "",
    "Player",
    "Player/World",
    "Door",
    "First",
    "SyncedNode",
    "Shape",
    "SyncedSpawner",
    "..",
    ".",
    "/root",
    "%Door",
    "Door:name",
    "//",
    "Purse_2_1",
];
const NUMBERS: &[f32] = &[
    0.0,
    0.0,
    1.0,
    1.0,
    -1.0,
    0.5,
    1e-30,
    1e7,
    1e12,
    f32::MAX,
    f32::INFINITY,
];
const INTEGERS: &[i64] = &[0, 1, 2, -1, i32::MAX as i64, i64::MAX, i64::MIN];
/// The synced properties of the listed scenes. A spawn needs them for its scene to be bound.
const SCENES: [&[(&str, Lane)]; 5] = [
    &[("coins", Lane::Confirmed)],
    &[("emitting", Lane::Confirmed)],
    &[
        ("color", Lane::Confirmed),
        ("label", Lane::Confirmed),
        ("value", Lane::Confirmed),
        ("position", Lane::Live),
    ],
    &[
        ("label", Lane::Confirmed),
        ("color", Lane::Confirmed),
        ("transform", Lane::Body),
    ],
    &[("label", Lane::Confirmed)],
];

/// A seeded generator.
pub(super) struct Arbitrary {
    pub(super) random: Random,
    /// Scene files that the game must not load.
    files: [String; 2],
}

impl Arbitrary {
    pub(super) fn new(seed: u64, outside_scene: String) -> Self {
        Self {
            random: Random::new(seed, Purpose::Players),
            files: [outside_scene, "res://things/trap.tscn".to_owned()],
        }
    }

    pub(super) fn transaction(&mut self, server: &mut HostileServer, by: PlayerId) -> Transaction {
        let count = self.pick(&[1, 1, 1, 2, 4]);
        Transaction {
            guards: Vec::new(),
            steps: (0..count).map(|_| self.mutation(server, by)).collect(),
        }
    }

    /// A node of the world, or rarely one that does not exist.
    pub(super) fn node(&mut self, server: &HostileServer) -> NodeId {
        let mut nodes = server.world().nodes();
        let node = nodes.nth(self.random.index(nodes.len() + 1));
        node.map_or(NodeId(self.random.next_u64() | 1), |node| node.id())
    }

    pub(super) fn property_id(&mut self) -> PropertyId {
        PropertyId(self.pick(&[0, 0, 1, 2, 2, 3, 4]))
    }

    pub(super) fn value(&mut self, server: &HostileServer, depth: u32) -> Value {
        let count = self.random.index(4);
        match self.random.below(if depth == 0 { 22 } else { 25 }) {
            0 => Value::Nil,
            1 => Value::Bool(self.random.chance(0.5)),
            2 | 3 => Value::Int(self.pick(INTEGERS)),
            4 => Value::Float(self.pick(NUMBERS).into()),
            5 => Value::String(self.files[count % 2].clone()),
            6 => Value::String(self.name(METHODS)),
            7 => Value::StringName(self.name(METHODS)),
            8 => Value::NodePath(self.name(PATHS)),
            9 => Value::Vector2(self.numbers()),
            10 | 11 => Value::Vector3(self.numbers()),
            12 => Value::Quaternion(self.numbers()),
            13 => Value::Basis(self.numbers()),
            14 => Value::Transform2D(self.numbers()),
            15 => Value::Transform3D(self.numbers()),
            16 => Value::Transform3D(self.pose()),
            17 => Value::Color(self.numbers()),
            18 => Value::Node(self.node(server)),
            19 => Value::PackedStringArray(vec![self.name(PROPERTIES); count]),
            20 => Value::Body(BodyState {
                position: self.numbers(),
                rotation: self.pick(&[[0.0, 0.0, 0.0, 1.0], [0.0; 4], [f32::NAN; 4]]),
                linear_velocity: self.numbers(),
                angular_velocity: self.pick(&[[0.0; 3], [9_999.0, 0.0, 0.0], [f32::NAN; 3]]),
            }),
            21 => Value::Array(vec![Value::Nil; self.pick(&[0, 200, 1_000])]),
            22 | 23 => Value::Array((0..count).map(|_| self.value(server, depth - 1)).collect()),
            _ => {
                let mut next = || self.value(server, depth - 1);
                Value::Dictionary((0..count).map(|_| (next(), next())).collect())
            }
        }
    }

    pub(super) fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        from[self.random.index(from.len())]
    }

    fn mutation(&mut self, server: &mut HostileServer, by: PlayerId) -> Mutation {
        let node = self.node(server);
        match self.random.below(20) {
            0..=4 => Mutation::Spawn(self.spawn(server, by)),
            5..=9 => {
                let count = self.pick(&[0, 0, 1, 2]);
                let arguments = (0..count).map(|_| self.value(server, 2)).collect();
                call(node, &self.name(METHODS), arguments)
            }
            10..=13 => Mutation::SetProperties {
                node,
                properties: vec![(self.property_id(), self.value(server, 2))],
            },
            14 | 15 => Mutation::Reparent {
                node,
                parent: self.parent(server),
            },
            16 | 17 => Mutation::TransferOwnership {
                node,
                to: PlayerId(self.pick(&[0, 1, by.0])),
            },
            18 => Mutation::Simulate {
                nodes: vec![node],
                claim: SimulationClaim::Takeover {
                    from: PlayerId::SERVER,
                },
            },
            // Despawn scene nodes only rarely, or little would be left to attack.
            _ if node.is_derived() && self.random.chance(0.9) => call(node, "greet", Vec::new()),
            _ if self.random.chance(0.5) => Mutation::Despawn { node },
            _ => Mutation::EndScene {
                nodes: server.world().despawned().chain([node]).collect(),
            },
        }
    }

    fn spawn(&mut self, server: &mut HostileServer, by: PlayerId) -> Spawn {
        let scene = self.pick(&[0, 0, 1, 2, 3, 4, 77, u16::MAX]);
        let listed = SCENES.get(usize::from(scene)).copied().unwrap_or_default();
        let mut names: Vec<_> = listed
            .iter()
            .map(|(path, lane)| ((*path).to_owned(), *lane))
            .collect();
        for _ in 0..self.random.below(4) {
            names.push((self.name(PROPERTIES), Lane::Confirmed));
        }
        let properties = names.into_iter().map(|(path, lane)| PropertySpec {
            path,
            lane,
            value: match lane {
                Lane::Body => Value::Transform3D(self.pose()),
                _ => self.value(server, 2),
            },
        });
        let properties = properties.collect();
        let mut spawn = spawn(server.next_id(by), scene, properties);
        spawn.name = self.name(PATHS);
        spawn.policy = self.policy();
        if self.random.chance(0.4) {
            spawn.parent = self.parent(server);
        }
        match self.random.below(12) {
            0 => {
                (spawn.node, spawn.origin) =
                    (NodeId::derived(NodeId::ROOT, &spawn.name), Origin::Authored)
            }
            1 => {
                spawn.parent.anchor = self.node(server);
                (spawn.node, spawn.origin) = (NodeId::derived(spawn.node, "Part"), Origin::Part);
            }
            2 => {
                let spawner = SpawnerId::opened(&self.name(PATHS));
                spawn.origin = Origin::listed(spawner, scene);
            }
            _ => {}
        }
        spawn
    }

    fn parent(&mut self, server: &HostileServer) -> ParentRef {
        let node = self.node(server);
        ParentRef {
            anchor: self.pick(&[NodeId::ROOT, node, node]),
            path: self.name(PATHS),
        }
    }

    fn policy(&mut self) -> Policy {
        Policy {
            write: self.pick(&[Access::Anyone, Access::Anyone, Access::Owner]),
            transfer: self.pick(&[Transfer::Always, Transfer::WhenFree]),
            on_owner_left: self.pick(&[OnOwnerLeft::Release, OnOwnerLeft::Despawn]),
            ..Policy::default()
        }
    }

    /// Picks one of the names, and often adds characters that the engine strips or truncates at.
    fn name(&mut self, names: &[&str]) -> String {
        let name = self.pick(names);
        match self.random.below(8) {
            0 => format!("\u{feff}{name}"),
            1 => format!("{name}\0x"),
            _ => name.to_owned(),
        }
    }

    fn numbers<const N: usize>(&mut self) -> [f32; N] {
        // Limit the set of numbers, or long lists would nearly always contain a number that the
        // protocol rejects.
        let allowed = &NUMBERS[..self.pick(&[6, 9, NUMBERS.len()])];
        array::from_fn(|_| self.pick(allowed))
    }

    fn pose(&mut self) -> [f32; 12] {
        let [x, y, z] = array::from_fn(|_| self.pick(&[0.0, 0.1, -3.0, 1e5]));
        [1.0, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0, 1.0, x, y, z]
    }
}
