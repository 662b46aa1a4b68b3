//! The game under attack: its scenes, and the spawns with which an honest client adds them.

use std::sync::LazyLock;

use synced_protocol::{
    control::PROTOCOL_VERSION,
    id::{NodeId, PlayerId, PropertyId, SpawnerId},
    limits::MAX_PROPERTIES,
    message::{AccountHash, Game},
    moderation::MODERATOR_ROLE,
    mutation::{Access, Lane, OnOwnerLeft, Origin, ParentRef, Policy, Spawn, Transfer},
    room::RoomCode,
    short_text::Role,
    value::Value,
    view::Visibility,
};
use synced_server_core::{
    Grant, TokenVerdict, TokenVerifier,
    scene_rules::{
        NodeRules, OpenedScene, PropertyRules, SceneEntry, SceneRules, SceneRulesFile,
        SpawnerPolicy, SpawnerRules,
    },
};
use synced_testbed::builders::{below, property, under};
use synced_world::{Node, World};

/// The role, and the token, of the honest player who knows the hidden state.
pub(super) const DEALER: &str = "dealer";
/// The role by which the referee recognizes the adversary. It gives no rights.
pub(super) const ADVERSARY: &str = "adversary";
/// The balance of each room's chest.
pub(super) const COINS: &str = "coins";
/// The coins with which a chest starts.
pub(super) const FIRST_COINS: i64 = 100;
/// The property that identifies an item.
pub(super) const SERIAL: &str = "serial";
/// The names of the hidden scenes, and the seats below which the dealer spawns them.
pub(super) const SECRETS: [&str; 2] = ["Wolf", "Seer"];
pub(super) const SEATS: [&str; 2] = ["Seat1", "Seat2"];
/// Anyone may take the ball, which only the server moves. Anyone may move the puck.
pub(super) const BODIES: [&str; 2] = ["Ball", "Puck"];
/// The live property of a crate, which follows its confirmed ones.
pub(super) const LIVE: PropertyId = PropertyId(3);

/// The kinds of spawnable scenes. Each has a spawner of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Only the dealer spawns items. Anyone may take one, and carry it to another room.
    Item,
    /// A player has one avatar, whose purse only the server writes.
    Avatar,
    /// Anyone writes a crate, and can fill it to the size limit.
    Crate,
    /// Only the dealer spawns and sees these.
    Secret,
    /// A player streams a probe's tracker and its many values. Only those nearby receive it.
    Probe,
    /// The dealer's avatar, which nobody else sees.
    Ghost,
}

impl Kind {
    pub(super) const ALL: [Self; 6] = [
        Self::Item,
        Self::Avatar,
        Self::Crate,
        Self::Secret,
        Self::Probe,
        Self::Ghost,
    ];

    pub(super) fn of(node: &Node) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|kind| kind.origin().is_like(node.origin()))
    }

    /// Returns a scene of this kind that a player has spawned and still owns.
    pub(super) fn owned_by(self, player: PlayerId, world: &World) -> Option<NodeId> {
        let is_own = |node: &&Node| node.owner() == player && node.id().spawner() == Some(player);
        world
            .nodes()
            .filter(is_own)
            .find(|node| Self::of(node) == Some(self))
            .map(Node::id)
    }

    pub(super) fn origin(self) -> Origin {
        let spawner = SpawnerId::opened(self.spawner_path());
        Origin::listed(spawner, 0)
    }

    pub(super) fn policy(self) -> SpawnerPolicy {
        let (access, limit_per_player) = match self {
            Self::Item | Self::Secret | Self::Ghost => (dealer_only(), 0),
            Self::Avatar | Self::Probe => (Access::Anyone, 1),
            Self::Crate => (Access::Anyone, 3),
        };
        SpawnerPolicy {
            access,
            limit_per_player,
            accepts_arrivals: self == Self::Item,
        }
    }

    /// The root, followed by the parts.
    pub(super) fn nodes(self) -> &'static [NodeRules] {
        static SCENES: LazyLock<[Vec<NodeRules>; 6]> = LazyLock::new(|| {
            [
                vec![
                    node("", Access::Owner, &["wear"]),
                    node("Tag", dealer_only(), &[SERIAL]),
                ],
                vec![
                    personal(node("", Access::Owner, &["hat"])),
                    node("Purse", Access::Server, &["gems"]),
                ],
                vec![node("", Access::Anyone, &["a", "b", "c", "live"])],
                vec![private(node("", dealer_only(), &["face"]))],
                vec![probe()],
                vec![private(node("", dealer_only(), &["live"]))],
            ]
        });
        &SCENES[self as usize]
    }

    pub(super) fn spawns(self, id: NodeId, owner: PlayerId) -> Vec<Spawn> {
        let spawn = |rules: &NodeRules| match rules.root.as_str() {
            "" => Spawn {
                name: format!(
                    "{self:?}_{}_{}",
                    id.spawner().unwrap_or_default().0,
                    id.counter()
                ),
                owner,
                ..spawn_of(rules, id, self.origin(), below(NodeId::ROOT, "Main"))
            },
            _ => Spawn {
                owner,
                ..spawn_of(
                    rules,
                    NodeId::derived(id, &rules.path),
                    Origin::Part,
                    under(id),
                )
            },
        };
        self.nodes().iter().map(spawn).collect()
    }

    const fn spawner_path(self) -> &'static str {
        [
            "Main/Items",
            "Main/Avatars",
            "Main/Crates",
            "Main/Secrets",
            "Main/Probes",
            "Main/Ghosts",
        ][self as usize]
    }
}

/// The nodes of the main scene, parents first. Only its deck hides the card.
pub(super) static LEVEL: LazyLock<Vec<NodeRules>> = LazyLock::new(|| {
    let mut board = node("Board", dealer_only(), &["face"]);
    board.policy.visibility.owner_only = 1;
    let mut ball = node(BODIES[0], Access::Server, &["pose"]);
    ball.policy.transfer = Transfer::Always;
    vec![
        node("Chest", Access::Anyone, &[COINS]),
        node("Door", Access::Server, &["angle"]),
        node("Door/Knob", Access::Owner, &["angle"]),
        node(SEATS[0], dealer_only(), &[]),
        node(SEATS[1], dealer_only(), &[]),
        private(node("Deck", dealer_only(), &[])),
        node("Deck/Card", dealer_only(), &["face"]),
        board,
        ball,
        node(BODIES[1], Access::Owner, &["pose"]),
    ]
});

pub(super) fn game() -> Game {
    Game {
        name: "attacked".to_owned(),
        version: "1".to_owned(),
    }
}

pub(super) fn rooms() -> [RoomCode; 2] {
    [1, 2].map(RoomCode::from)
}

pub(super) fn scene_rules() -> SceneRules {
    let spawner = |kind: Kind| SpawnerRules {
        path: kind.spawner_path().replace("Main/", ""),
        policy: kind.policy(),
        scenes: vec![format!("{kind:?}")],
        spawn_path: "..".to_owned(),
    };
    let scene = |name: String, nodes: &[NodeRules], spawners| {
        (
            name.clone(),
            SceneEntry {
                name,
                nodes: nodes.to_vec(),
                spawners,
                ..SceneEntry::default()
            },
        )
    };
    let main = || "Main".to_owned();
    let spawnable = Kind::ALL.map(|kind| scene(format!("{kind:?}"), kind.nodes(), Vec::new()));
    let level = scene(main(), &LEVEL, Kind::ALL.map(spawner).into());
    SceneRules::new(SceneRulesFile {
        protocol: PROTOCOL_VERSION,
        opened: vec![OpenedScene {
            path: main(),
            scene: main(),
        }],
        scenes: spawnable.into_iter().chain([level]).collect(),
        balances: [COINS.to_owned()].into(),
    })
}

/// Returns the id of a node of the main scene.
pub(super) fn authored(root: &str) -> NodeId {
    NodeId::derived(NodeId::ROOT, &format!("Main/{root}/SyncedNode"))
}

pub(super) fn declaration(rules: &NodeRules) -> Spawn {
    let parent = match rules.root.rsplit_once('/') {
        Some((above, _)) => under(authored(above)),
        None => below(NodeId::ROOT, "Main"),
    };
    spawn_of(rules, authored(&rules.root), Origin::Authored, parent)
}

/// Returns `None` for a node that is in no scene, which an honest game ignores.
pub(super) fn rules_of(world: &World, node: &Node) -> Option<&'static NodeRules> {
    match node.origin() {
        Origin::Authored => LEVEL.iter().find(|kind| authored(&kind.root) == node.id()),
        Origin::Scene { .. } => Kind::of(node)?.nodes().first(),
        Origin::PlayerData => None,
        Origin::Part => {
            let mut parts = Kind::of(world.node(node.home())?)?.nodes().iter().skip(1);
            parts.find(|part| NodeId::derived(node.home(), &part.path) == node.id())
        }
    }
}

/// Takes each token for the name of its only role.
#[derive(Debug)]
pub(super) struct RoleTokens;

impl TokenVerifier for RoleTokens {
    fn account(&self, _: &str) -> AccountHash {
        AccountHash::default()
    }

    fn verify(&mut self, token: &str) -> TokenVerdict {
        TokenVerdict::Valid(Box::new(Grant {
            subject: String::new(),
            name: None,
            roles: match token {
                DEALER => vec![Role::new(DEALER), Role::new(MODERATOR_ROLE)],
                _ => vec![Role::new(token)],
            },
            rooms: None,
            may_create_rooms: true,
            identity: None,
            admission: None,
        }))
    }
}

pub(super) fn has_role(roles: &[Role], name: &str) -> bool {
    roles.iter().any(|role| role.as_str() == name)
}

fn dealer_only() -> Access {
    Access::Role(Role::new(DEALER))
}

fn node(root: &str, write: Access, properties: &[&str]) -> NodeRules {
    let property = |&path: &&str| PropertyRules {
        path: path.to_owned(),
        lane: match path {
            "pose" => Lane::Body,
            _ if path.starts_with("live") => Lane::Live,
            _ => Lane::Confirmed,
        },
        value: Some(match path {
            "pose" => Value::Vector3([0.0; 3]),
            COINS => Value::Int(FIRST_COINS),
            _ => Value::Int(0),
        }),
        is_typed: false,
    };
    NodeRules {
        path: format!("{root}/SyncedNode")
            .trim_start_matches('/')
            .to_owned(),
        root: root.to_owned(),
        policy: Policy {
            write,
            ..Policy::default()
        },
        properties: properties.iter().map(property).collect(),
    }
}

fn probe() -> NodeRules {
    let paths = Vec::from_iter((0..MAX_PROPERTIES).map(|index| format!("live{index}")));
    let mut probe = node(
        "",
        Access::Owner,
        &Vec::from_iter(paths.iter().map(String::as_str)),
    );
    probe.policy.visibility.radius_cm = 1_500;
    probe
}

const fn personal(mut node: NodeRules) -> NodeRules {
    node.policy.on_owner_left = OnOwnerLeft::Despawn;
    node
}

fn private(mut node: NodeRules) -> NodeRules {
    node.policy.visibility = Visibility {
        is_public: false,
        role: Some(Role::new(DEALER)),
        ..Visibility::OPEN
    };
    node
}

fn spawn_of(rules: &NodeRules, node: NodeId, origin: Origin, parent: ParentRef) -> Spawn {
    let spec = |rules: &PropertyRules| {
        property(
            &rules.path,
            rules.lane,
            rules.value.clone().unwrap_or(Value::Nil),
        )
    };
    Spawn {
        node,
        origin,
        parent,
        name: rules.root.rsplit('/').next().unwrap_or_default().to_owned(),
        policy: rules.policy,
        owner: PlayerId::SERVER,
        properties: rules.properties.iter().map(spec).collect(),
    }
}
