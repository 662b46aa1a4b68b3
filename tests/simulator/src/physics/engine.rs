//! A physics engine of equal spheres in a box of planes, with the behavior of Godot's engines that
//! matters here: sleep, freezing, shifts that appear only in the next step, and a notification of
//! movement, which a push causes only with the next step.

use glam::{Mat3, Vec3};
use synced_physics::{
    Command, EngineBody, Mode, ObjectId, Obstruction, PENETRATION_M, Response, Velocities,
};
use synced_protocol::value::BodyState;

pub(super) const GRAVITY: Vec3 = Vec3::new(0.0, -9.8, 0.0);
/// The radius of balls and of paddles.
pub(super) const RADIUS_M: f32 = 0.12;
/// The floor and four walls, as a normal and the distance from the origin in meters.
const PLANES: [(Vec3, f32); 5] = [
    (Vec3::Y, 0.0),
    (Vec3::X, 4.0),
    (Vec3::NEG_X, 4.0),
    (Vec3::Z, 4.0),
    (Vec3::NEG_Z, 4.0),
];
const BOUNCE: f32 = 0.5;
/// A slower collision does not bounce.
const BOUNCE_MIN_M_S: f32 = 0.8;
const FRICTION_M_S2: f32 = 5.0;
/// A drawer moves along the x axis, up to this distance from the origin.
const RAIL_M: f32 = 0.5;
const RAIL_DAMPING_PER_S: f32 = 5.0;
/// A ball falls asleep after it has stood still for this long.
const SLEEP_S: f32 = 0.5;

/// A ball or a paddle, as other balls meet it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Obstacle {
    pub(super) id: ObjectId,
    pub(super) position: Vec3,
    pub(super) velocity: Vec3,
    /// The share of a collision's effect that the other ball takes.
    pub(super) firmness: f32,
}

#[derive(Debug)]
pub(super) struct Sphere {
    id: ObjectId,
    position: Vec3,
    velocity: Vec3,
    mode: Mode,
    /// Whether the sphere is a drawer, which a joint keeps on a rail.
    is_on_rail: bool,
    still_s: f32,
    shift: Vec3,
    /// Whether the position was set since [`Self::take_notification`].
    has_moved: bool,
    colliders: Vec<ObjectId>,
    ignored: Vec<ObjectId>,
    /// The other spheres in the last step.
    obstacles: Vec<Obstacle>,
}

impl Sphere {
    pub(super) const fn new(id: ObjectId, position: Vec3, is_on_rail: bool) -> Self {
        Self {
            id,
            is_on_rail,
            position,
            velocity: Vec3::ZERO,
            mode: Mode::Asleep,
            still_s: 0.0,
            shift: Vec3::ZERO,
            has_moved: false,
            colliders: Vec::new(),
            ignored: Vec::new(),
            obstacles: Vec::new(),
        }
    }

    pub(super) const fn position(&self) -> Vec3 {
        self.position
    }

    pub(super) const fn is_on_rail(&self) -> bool {
        self.is_on_rail
    }

    pub(super) const fn velocity(&self) -> Vec3 {
        self.velocity
    }

    /// The shift that the next step will draw.
    pub(super) const fn shift(&self) -> Vec3 {
        self.shift
    }

    pub(super) const fn move_to(&mut self, position: Vec3) {
        (self.position, self.shift, self.has_moved) = (position, Vec3::ZERO, true);
    }

    /// Returns whether Godot would have sent `NOTIFICATION_TRANSFORM_CHANGED` since the last call.
    pub(super) const fn take_notification(&mut self) -> bool {
        std::mem::replace(&mut self.has_moved, false)
    }

    pub(super) fn sleep_at(&mut self, position: Vec3) {
        self.move_to(position);
        self.velocity = Vec3::ZERO;
        if self.mode == Mode::Awake {
            self.mode = Mode::Asleep;
        }
    }

    pub(super) fn set_velocity(&mut self, velocity: Vec3) {
        self.velocity = velocity;
        if velocity != Vec3::ZERO {
            self.execute(Command::Wake);
        }
    }

    pub(super) fn as_obstacle(&self) -> Obstacle {
        Obstacle {
            id: self.id,
            position: self.position + self.shift,
            velocity: self.velocity,
            firmness: if self.is_frozen() { 1.0 } else { 0.5 },
        }
    }

    /// Simulates `seconds` among the spheres as they were before the step.
    pub(super) fn step(&mut self, seconds: f32, spheres: &[Obstacle]) {
        self.obstacles.clear();
        self.obstacles
            .extend(spheres.iter().filter(|other| other.id != self.id));
        let is_disturbed = self.solid().any(|other| {
            other.velocity.length() > 0.01
                && other.position.distance(self.position) < 2.0 * RADIUS_M
        });
        if is_disturbed || self.shift != Vec3::ZERO {
            self.execute(Command::Wake);
        }
        self.position += std::mem::take(&mut self.shift);
        if self.mode != Mode::Awake {
            return;
        }
        self.has_moved = true;
        self.colliders.clear();
        if self.is_on_rail {
            self.slide(seconds);
        } else {
            self.fly(seconds);
        }
        self.still_s = if self.velocity.length() < 0.01 {
            self.still_s + seconds
        } else {
            0.0
        };
        if self.still_s > SLEEP_S {
            self.sleep_at(self.position);
        }
    }

    fn slide(&mut self, seconds: f32) {
        let speed = self.velocity.x * (1.0 - RAIL_DAMPING_PER_S * seconds);
        let x = self.position.x + speed * seconds;
        self.position = Vec3::new(x.clamp(-RAIL_M, RAIL_M), RADIUS_M, 0.0);
        self.velocity = Vec3::X * if x.abs() < RAIL_M { speed } else { 0.0 };
    }

    fn fly(&mut self, seconds: f32) {
        for index in 0..self.obstacles.len() {
            let other = self.obstacles[index];
            let away = self.position - other.position;
            if away.length() < 2.0 * RADIUS_M && !self.ignored.contains(&other.id) {
                let depth = (2.0 * RADIUS_M - away.length()).min(PENETRATION_M);
                self.collide(other, away.normalize_or(Vec3::X), depth);
            }
        }
        self.velocity += GRAVITY * seconds;
        self.position += self.velocity * seconds;
        for (number, (normal, distance)) in (1..).zip(PLANES) {
            let depth = RADIUS_M - distance - self.position.dot(normal);
            if depth > 0.0 {
                let plane = Obstacle {
                    id: ObjectId(number),
                    position: -normal * distance,
                    velocity: Vec3::ZERO,
                    firmness: 1.0,
                };
                self.collide(plane, normal, depth);
                self.velocity = self
                    .velocity
                    .move_towards(Vec3::ZERO, FRICTION_M_S2 * seconds);
            }
        }
    }

    fn collide(&mut self, other: Obstacle, normal: Vec3, depth: f32) {
        let closing = (other.velocity - self.velocity).dot(normal).max(0.0);
        let bounce = if closing > BOUNCE_MIN_M_S {
            BOUNCE
        } else {
            0.0
        };
        self.velocity += normal * closing * (1.0 + bounce) * other.firmness;
        self.position += normal * depth * other.firmness;
        self.colliders.push(other.id);
    }

    fn solid(&self) -> impl Iterator<Item = &Obstacle> {
        self.obstacles
            .iter()
            .filter(|other| !self.ignored.contains(&other.id))
    }
}

impl EngineBody for Sphere {
    fn id(&self) -> ObjectId {
        self.id
    }

    fn is_alive(&self) -> bool {
        true
    }

    fn mode(&self) -> Mode {
        self.mode
    }

    fn state(&self) -> BodyState {
        BodyState {
            position: self.position.into(),
            rotation: [0.0, 0.0, 0.0, 1.0],
            linear_velocity: self.velocity.into(),
            angular_velocity: [0.0; 3],
        }
    }

    fn velocities(&self) -> Velocities {
        (&self.state()).into()
    }

    fn colliders(&self, visit: &mut dyn FnMut(ObjectId)) {
        self.colliders.iter().copied().for_each(visit);
    }

    fn touches_moving(&self, speed_m_s: f32, counts: &dyn Fn(ObjectId) -> bool) -> bool {
        self.obstacles.iter().any(|other| {
            self.colliders.contains(&other.id)
                && other.velocity.length() > speed_m_s
                && counts(other.id)
        })
    }

    fn gravity(&self) -> Vec3 {
        GRAVITY
    }

    fn contains(&self, node: ObjectId) -> bool {
        node == self.id
    }

    fn overlaps(&self, _: ObjectId) -> bool {
        false
    }

    fn can_collide_with(&self, _: ObjectId) -> bool {
        true
    }

    fn would_collide(&self, from: Vec3, to: Vec3) -> bool {
        let way = to - from;
        let meets = |other: &Obstacle| {
            let share = (other.position - from).dot(way) / way.length_squared();
            other.position.distance(from + way * share.clamp(0.0, 1.0)) < 2.0 * RADIUS_M
        };
        PLANES
            .iter()
            .any(|(normal, distance)| to.dot(*normal) + distance < RADIUS_M - PENETRATION_M)
            || self.solid().any(meets)
    }

    fn cast(&self, from: &BodyState, way: Vec3) -> Option<Obstruction> {
        let from = Vec3::from(from.position);
        let planes = (1..)
            .zip(PLANES)
            .filter_map(|(number, (normal, distance))| {
                let share = (from.dot(normal) + distance - RADIUS_M).max(0.0) / -way.dot(normal);
                (way.dot(normal) < 0.0 && share < 1.0).then(|| Obstruction {
                    object: ObjectId(number),
                    layer: 1,
                    share,
                    position: from + way * share - normal * RADIUS_M,
                })
            });
        planes.min_by(|one, other| one.share.total_cmp(&other.share))
    }

    fn response(&self, other: ObjectId) -> Option<Response> {
        (!self.ignored.contains(&other)).then_some(Response {
            inverse_mass: 1.0,
            inverse_inertia: Mat3::ZERO,
            center: Vec3::ZERO,
            restitution: BOUNCE,
            friction: 0.0,
        })
    }

    fn passes_through(&self) -> bool {
        !self.ignored.is_empty()
    }

    fn execute(&mut self, command: Command) {
        match command {
            Command::Freeze => (self.mode, self.velocity) = (Mode::Frozen, Vec3::ZERO),
            Command::Wake if self.is_frozen() => {}
            Command::Thaw | Command::Wake => (self.mode, self.still_s) = (Mode::Awake, 0.0),
            Command::SetVelocities(velocities) => self.set_velocity(velocities.linear),
            Command::Shift(offset) => self.shift = offset.distance,
            Command::PassThrough {
                root,
                center,
                radius_m,
            } => {
                if self
                    .obstacles
                    .iter()
                    .any(|other| other.id == root && other.position.distance(center) < radius_m)
                {
                    self.ignored.push(root);
                }
            }
            Command::RestoreCollisions => self.ignored.clear(),
        }
    }
}
