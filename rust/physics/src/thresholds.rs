//! Every tuned value of shared physics, with its reason.
//!
//! A name ends in its unit: `_M` for meters, `_S` for seconds, `_M_S` for meters per second and
//! `_RAD` for radians. A `_SHARE` is a fraction, and a [`Micros`] carries its own unit.

use synced_protocol::{live::MAX_VALUE_AGE, time::Micros};

// Speeds and distances that several parts share.

/// A slower body or collider is almost at rest. Also serves in radians per second.
pub(crate) const CREEP_M_S: f32 = 0.1;
/// A slower copy is within a few centimeters of its simulator's, despite the playout delay.
pub(crate) const SLOW_M_S: f32 = 0.5;
/// A slower body moves so little in a round trip that it needs no flight.
pub(crate) const FAST_M_S: f32 = 1.2;
/// A player can touch a body this far from an anchor.
pub(crate) const REACH_M: f32 = 1.0;
/// The same with a bat or a foot, or for the center of a long body.
pub(crate) const LONG_REACH_M: f32 = 2.0;
/// Engines let bodies overlap by this much, and may separate them by as much in one step.
pub const PENETRATION_M: f32 = 0.025;
/// An error below both of these values is invisible, and waits for the resting pose.
pub(crate) const NEGLIGIBLE_M: f32 = 0.5e-3;
pub(crate) const NEGLIGIBLE_RAD: f32 = 1e-3;
/// An error below both of these values can be removed in one step: 1 cm and 1 degree.
pub(crate) const UNNOTICED_M: f32 = 0.01;
pub(crate) const UNNOTICED_RAD: f32 = 0.0175;

// Contacts.

/// The collision points that an engine must report per body. A flat floor alone takes four.
pub const REPORTED_COLLISIONS: i32 = 16;
/// A velocity that differs by this much from what steady forces explain results from an impact.
pub(crate) const IMPACT_M_S: f32 = 0.3;
/// A harder impact changes a body's course. Softer ones happen all the time in a pile.
pub(crate) const HARD_IMPACT_M_S: f32 = 1.0;
/// Contacts count as one unless they are this far apart, because a pressed body chatters.
pub(crate) const CONTACT_PAUSE: Micros = Micros::from_millis(100);
/// An engine reports what a body has slept on within this many ticks of waking it.
pub(crate) const WAKING_TICKS: u8 = 2;
/// A smaller change of velocity between two steps is a rounding error, and no script's push.
pub(crate) const PUSH_MIN_M_S: f32 = 1e-3;
/// A push can claim a body from this change plus this share of the speed. Scripts that limit the
/// speed on every machine cause smaller changes.
pub(crate) const PUSH_CLAIM_M_S: f32 = 0.02;
pub(crate) const PUSH_CLAIM_SHARE: f32 = 0.03;
/// A push is a stroke from this change plus this share of the speed, if it follows no other within
/// the pause. A script that steers a body pushes in every tick.
pub(crate) const STROKE_M_S: f32 = 0.5;
pub(crate) const STROKE_SHARE: f32 = 0.1;
pub(crate) const STROKE_PAUSE: Micros = Micros::from_millis(60);
/// The radius of a typical ball, which converts an angular velocity to a speed.
pub(crate) const SPIN_RADIUS_M: f32 = 0.1;
/// The simulator's stream shows a push within this time if its script has pushed too.
pub(crate) const PUSH_TRIAL: Micros = Micros::from_millis(120);
/// A push is compared with the stream of one to two such intervals ago, which cannot contain it.
pub(crate) const PUSH_HISTORY: Micros = Micros::from_millis(50);
/// A body that has moved only locally for this long is driven by a local force.
pub(crate) const LOCAL_FORCE_TIME: Micros = Micros::from_millis(200);
/// The rotation per step that an engine may add to separate bodies.
pub(crate) const SEPARATION_RAD: f32 = 0.1;
/// The most that an engine moves a body in one step to separate it from bodies deep inside it.
pub(crate) const SEPARATION_M: f32 = 0.25;
/// An engine does not turn a resting body this far while it pushes the body out of an obstacle.
pub(crate) const SCRIPTED_TURN_MIN_RAD: f32 = 1.0;
/// The assumed distance from a body's origin to its center of mass, about which it turns.
pub(crate) const LEVER_M: f32 = 0.5;

// Claims.

/// A player who has paused this long has stopped pushing or pressing. Until then, a rival who has
/// lost the body leaves it alone, so that it does not change hands in every round trip.
pub(crate) const RIVALRY: Micros = Micros::from_millis(500);
/// A touch after this pause begins a new interaction, whose bodies win against older ones.
pub(crate) const INTERACTION_PAUSE: Micros = Micros::from_secs(2);
/// A simulator is replaced after this silence, which is longer than a hitch or two lost packets.
pub(crate) const SILENCE_MAX: Micros = Micros::from_millis(200);
/// Each further player waits this much longer, so that few players claim at once.
pub(crate) const RANK_DELAY: Micros = Micros::from_millis(40);
/// A player who has not seen an interrupted motion waits this much longer still. The others often
/// stall at that time, because they load the new player's avatar.
pub(crate) const NEW_COPY_DELAY: Micros = Micros::from_secs(3);
/// This near to the end of a view, a body's support may be missing.
pub const VIEW_EDGE_M: f32 = 2.0;
/// A notice is unreliable, so it is sent in this many consecutive ticks.
pub(crate) const NOTICE_TICKS: u8 = 3;
/// A claim that is lost once arrives within this time after its notice.
pub(crate) const NOTICE_PATIENCE: Micros = Micros::from_millis(600);
/// After a notice that no claim has confirmed, that player's notices are ignored for this long.
pub(crate) const NOTICE_DISTRUST: Micros = Micros::from_secs(10);
/// An older notice is too late to hide anything.
pub(crate) const NOTICE_AGE_MAX: Micros = Micros::from_millis(400);
/// An honest notice is shorter, so a longer one is not decoded.
pub(crate) const NOTICE_BYTES_MAX: usize = 128;

// Confirmed contacts.

/// The most contacts in each list of a body, which bounds a hostile player's work.
pub(crate) const CONTACTS_MAX: usize = 32;
/// A touch that has not won the body within this time has had no effect.
pub(crate) const TOUCH_AGE_MAX: Micros = Micros::from_millis(300);
/// A contact that the simulator has not reported within this time has happened only locally.
pub(crate) const CONTACT_LEAD_MAX: Micros = Micros::from_secs(1);
/// A confirmed contact that the copy has not met within this time was skipped by a correction.
pub(crate) const CONTACT_LAG_MAX: Micros = Micros::from_millis(500);

// Streams.

/// The bytes per second for the bodies of all players. With hands and headers, a player then
/// receives less than 256 kbit/s, the target of Fiedler's "Networked Physics in Virtual Reality".
pub(crate) const STREAM_BYTES_PER_S: f32 = 13_500.0;
/// The average size of a body in a datagram.
pub(crate) const BODY_BYTES: f32 = 16.0;
/// In a shortage, states wait until they fill most of a datagram, but for less than a third of
/// [`SILENCE_MAX`].
pub(crate) const BATCH_BYTES: f32 = 900.0;
pub(crate) const BATCH_PAUSE_MAX: Micros = Micros::from_millis(60);
/// The unused budget accumulates up to one datagram.
pub(crate) const CREDIT_BYTES_MAX: f32 = 1_100.0;
/// Receivers cannot predict an impact, so each m/s counts as this many ticks of waiting, up to the
/// maximum.
pub(crate) const IMPACT_PRIORITY_TICKS: f32 = 8.0;
pub(crate) const IMPACT_PRIORITY_TICKS_MAX: f32 = 60.0;
/// The states that wait for their playout: half a second at 240 ticks per second.
pub(crate) const RECEIVED_STATES_MAX: usize = 120;
/// The states from before a teleport that may still arrive after its commit are at most this new.
pub(crate) const JUMP_OVERLAP_MAX: Micros = Micros::from_millis(50);
/// Each tick removes one part in this many of its timestamp's lag, which averages over frames.
pub(crate) const TICK_ERROR_PARTS: u64 = 16;
/// Extrapolation ignores obstacles, so a longer one would put a falling body below the floor.
pub(crate) const EXTRAPOLATION_MAX: Micros = Micros::from_millis(100);
/// A game that returns from a stall takes no older state for news. Playout delays are shorter.
pub(crate) const NEWS_AGE_MAX: Micros = Micros::from_millis(500);
/// A body that was streamed in motion this recently cannot have come to rest yet.
pub(crate) const RECENT_MOTION: Micros = Micros::from_millis(300);

// Corrections.

/// The time constant of a slow body's correction. About a third of the error remains after it.
pub(crate) const CORRECTION_TIME: Micros = Micros::from_millis(80);
/// The speed that a correction adds to a slow body: under 2 cm per tick at 60 Hz.
pub(crate) const CORRECTION_M_S: f32 = 1.08;
/// Motion hides a correction, which may therefore add this share of the body's speed.
pub(crate) const CORRECTION_SPEED_SHARE: f32 = 0.7;
/// The fastest correction: 5 cm per tick at 60 Hz.
pub(crate) const CORRECTION_MAX_M_S: f32 = 3.0;
/// A body with a larger error jumps, because it could hit other bodies on its way.
pub(crate) const FAR_M: f32 = 1.0;
/// The same for a body that the player has seen moving. Copies of a tumbling body drift apart.
pub(crate) const DRIFT_MAX_M: f32 = 5.0;
/// A body that stays far away for this long is blocked, and jumps.
pub(crate) const DRIFT_TIME_MAX: Micros = Micros::from_secs(3);
/// A throw whose first state is further away begins a flight, in which the copy catches up.
pub(crate) const THROW_ERROR_MAX_M: f32 = 0.1;
/// A shift of the world loses at most this many steps. A script has moved a body that is further.
pub(crate) const LOST_STEPS_MAX: f32 = 3.0;

// Rest.

/// How long a body must remain near one pose to be at rest.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RestThreshold {
    pub(crate) time: Micros,
    pub(crate) distance_m: f32,
    pub(crate) angle_rad: f32,
}

/// Stops stacks from creeping and jittering. A thrown body pauses at its apex for a shorter time.
/// Velocity is ignored, because it is never zero for a vehicle on its suspension.
pub(crate) const STILL: RestThreshold = RestThreshold {
    time: Micros::from_millis(433),
    distance_m: 2e-3,
    angle_rad: 5e-3,
};
/// A looser threshold for tall towers, which would otherwise sway slightly for minutes.
pub(crate) const CALM: RestThreshold = RestThreshold {
    time: Micros::from_secs(2),
    distance_m: 1e-2,
    angle_rad: 2e-2,
};
/// The same for a small box that Godot Physics rocks by three degrees in each tick, without end.
pub(crate) const RATTLING: RestThreshold = RestThreshold {
    angle_rad: 0.25,
    ..CALM
};
/// The bodies per transaction of resting poses. If one has moved again, all are proposed again.
pub const RESTS_PER_TRANSACTION: usize = 16;
/// A body that misses its confirmed pose after this many corrections is blocked, and glides.
pub(crate) const SETTLING_ATTEMPTS: u32 = 2;
/// A gliding body turns at most half a turn in about half a second.
pub(crate) const GLIDE_RAD_S: f32 = 6.0;
/// The same for a body on a joint, whose far end then moves at a few meters per second.
pub(crate) const JOINTED_GLIDE_RAD_S: f32 = 2.0;
/// An anchor that is slower than this, in m/s and in rad/s, leaves its mechanism in the world's
/// frame. It makes a few millimeters in a round trip.
pub(crate) const ANCHOR_STILL_M_S: f32 = 0.02;
/// A larger change of an anchor's velocity in one tick, in m/s, is a jolt. That is 3 g at 60 Hz.
pub(crate) const ANCHOR_JOLT_M_S: f32 = 0.5;
/// A stream has caught up after this many jolts in a row.
pub(crate) const ANCHOR_JOLTS_MAX: u8 = 16;
/// A body that moves only locally is put back after this time. A claim would have arrived by then.
pub(crate) const SLIP_TIME_MAX: Micros = Micros::from_millis(500);
/// Resting bodies are put to sleep at this interval, because engines keep some of them awake.
pub(crate) const SLEEP_INTERVAL: Micros = Micros::from_secs(1);
/// The longest rest time of a frozen body that its authority moves. Its pose must be confirmed
/// before the other players take the silent body over.
pub const CARRIED_REST_TIME_MAX: Micros = Micros(SILENCE_MAX.0 / 2);

// Dormant bodies, which no tick visits.

/// A body becomes dormant after its steps have had nothing to do for this long. One that confirms
/// its contacts waits for [`CONTACT_LEAD_MAX`] instead, until their records have expired.
pub(crate) const DORMANCY_DELAY: Micros = Micros::from_millis(250);
/// The number of dormant bodies that each tick checks for a change without a notification.
pub(crate) const DORMANT_CHECKS: usize = 4;
/// A body that wakes up faster than this, apart from its fall, was pushed. A stack that an engine
/// wakes trembles less.
pub(crate) const WAKING_PUSH_M_S: f32 = 0.05;

// Anchors, and the player whom a body approaches.

/// Anchors are chosen, and their drift is measured, at this interval. A swing is shorter than two.
pub(crate) const ANCHOR_INTERVAL: Micros = Micros::from_millis(400);
/// An anchor's velocity is averaged over this time, because frames and ticks do not coincide.
pub(crate) const ANCHOR_SMOOTHING_S: f32 = 0.025;
/// The number of a player's anchors other than trackers, which bounds the work per tick.
pub(crate) const MOVED_ANCHORS_MAX: usize = 4;
/// An anchor with this share of a body's velocity keeps up with it. A struck ball is faster.
pub(crate) const ESCORT_SPEED_SHARE: f32 = 0.5;
/// A body that drifts along with an anchor within this distance is on the same vehicle.
pub(crate) const VEHICLE_M: f32 = 5.0;
/// Gravity and bounces make the future height uncertain, so only this share of it counts.
pub(crate) const HEIGHT_SHARE: f32 = 0.2;
/// A distant player has time to move, so the reach grows by this share of the distance.
pub(crate) const REACH_DISTANCE_SHARE: f32 = 0.25;
/// A body that has passed a player by less than this can still be touched.
pub(crate) const BEHIND_M: f32 = 0.3;
/// A straight course says little about a later time.
pub(crate) const HORIZON_S: f32 = 2.0;
/// An anchor with this share of the likeliest one's weight may be the first to touch the body.
pub(crate) const LIKELY_SHARE: f32 = 0.3;
/// A player within reach of a course comes first if the body passes it this much earlier than
/// another one, and has flown for long enough to allow a reaction.
pub(crate) const INTERCEPTION_M: f32 = 0.7;
pub(crate) const REACTION_S: f32 = 0.25;
/// The sender's own hands are no target for this long after a stroke, because they swing on.
pub(crate) const FOLLOW_THROUGH_S: f32 = 0.15;
/// With more fast bodies, no flight begins. They would mostly collide with each other.
pub(crate) const FAST_BODIES_MAX: usize = 24;
/// A course meets a body of a typical size whose origin it passes within this distance.
pub(crate) const OBSTACLE_M: f32 = 0.35;

// Flights.

/// A larger shift in one tick would look like a jump.
pub(crate) const SHIFT_MAX_M: f32 = 0.08;
/// The most time that a copy gains and loses per tick. A faster ball would be hard to hit, and a
/// slower one would seem to stop.
pub(crate) const GAIN_MAX_SHARE: f32 = 0.6;
pub(crate) const LOSS_MAX_SHARE: f32 = 0.8;
/// The same for both directions while no touch is ahead, and there is no hurry.
pub(crate) const IDLE_SHIFT_SHARE: f32 = 0.25;
/// The longest lag. A later answer cannot be hidden.
pub(crate) const LAG_MAX_S: f32 = 0.35;
/// The most by which the times of two copies differ, because the lags of both can add up.
pub(crate) const LEAD_MAX_S: f32 = 2.0 * LAG_MAX_S;
/// A copy has its natural speed this near to a player, so that a stroke can be timed.
pub(crate) const NEAR_M: f32 = 0.4;
pub(crate) const NEAR_TICKS: f32 = 3.0;
/// An answer takes this much longer than a hand: one tick to be noticed, and one to be applied.
pub(crate) const ANSWER_TICKS: f32 = 2.0;
/// A copy lingers this long at another player's hand, which covers the jitter of an answer.
pub(crate) const LINGER_S: f32 = 0.05;
/// A player begins a stroke this long before the touch, and must hit what the screen has shown.
pub(crate) const SWING_S: f32 = 0.12;
/// A copy that has flown past a touch joins the new course at most this long before its start.
pub(crate) const REWIND_MAX_S: f32 = 0.12;
/// A copy does not hurry to a touch that is further beside its course.
pub(crate) const ASIDE_MAX_M: f32 = 1.5;
/// A smaller deviation is within the precision of the stream and of the comparison.
pub(crate) const DEVIATION_MIN_M: f32 = 0.015;
/// The share of a deviation that is corrected per tick. A flight is too short for a slower rate.
pub(crate) const CORRECTED_SHARE: f32 = 0.5;
/// A copy leaves its path after this many states that are not on it. An engine may report one odd
/// state during a collision.
pub(crate) const STRAYS_MAX: u8 = 3;
/// A path of this length covers the largest lead at 120 ticks per second.
pub(crate) const PATH_TICKS: usize = 96;
/// A state is on the path within this distance plus half a step, which one shift can remove.
pub(crate) const PATH_TOLERANCE_M: f32 = SHIFT_MAX_M;
/// A difference of velocities counts as the distance that it causes in a typical lead.
pub(crate) const VELOCITY_WEIGHT_S: f32 = 0.1;
/// The stream shows what the sender's paddle has done. The copy of that paddle is never quite in
/// the same place, so the body passes through the sender's colliders this near to a touch.
pub(crate) const PASS_THROUGH_M: f32 = 0.75;
pub(crate) const PASS_THROUGH_TIME: Micros = Micros::from_millis(200);

// The lead on a moving player.

/// A body is led within this time of its launch, before any screen can show a reaction to it.
pub(crate) const LAUNCH_TIME: Micros = Micros::from_millis(150);
/// A player moves steadily at the velocity that it has kept in both halves of this time. The
/// shorter time serves if this game has only begun to track the player.
pub(crate) const STEADY_TIME: Micros = Micros::from_millis(100);
pub(crate) const STEADY_TIME_MIN: Micros = Micros::from_millis(40);
/// A throw is aimed at a player if it would miss a part of the body by less than this.
pub(crate) const AIM_M: f32 = 0.3;
/// A larger turn would look like a fault of the throw.
pub(crate) const LEAD_MAX_RAD: f32 = 0.25;

// Attachments.

/// The time in which a node moves to a holder that this player has not chosen.
pub(crate) const ATTACHMENT_BLEND: Micros = Micros::from_millis(200);
/// How long a caught body may still be flying toward the hand on this screen.
pub(crate) const APPROACH_TIME_MAX: Micros = Micros::from_millis(500);
/// A change of holder that is further ahead is shown at once. A game that has just joined dates
/// changes before it knows the session's clock.
pub(crate) const ATTACHMENT_WAIT_MAX: Micros = Micros::from_secs(1);
/// A node that is farther from its new holder jumps there, in meters.
pub(crate) const ATTACHMENT_BLEND_M_MAX: f32 = 2.0;
/// A rotation in a hand counts as the movement of a point at this distance, in meters.
pub(crate) const GRIP_LEVER_M: f32 = 0.15;
/// A partner loses a node if its hand is this far from its grip, in meters. It allows for a round
/// trip of 300 ms at a run.
pub(crate) const GRIP_STRAIN_M_MAX: f32 = 1.0;
/// A partner begins to steer a node, and steers it fully, at these distances between the two hands,
/// in meters. The direction between close hands is unsteady.
pub(crate) const STEERING_SPAN_M: [f32; 2] = [0.2, 0.5];
/// The same for the two hands of one player, which are shown at one time.
pub(crate) const TWO_HANDED_SPAN_M: [f32; 2] = [0.1, 0.15];
/// A hand lets go of a body on a joint at this distance from its grip, in meters.
pub(crate) const PULL_STRAIN_M_MAX: f32 = 0.5;
/// The part of the distance between a hand and its grip that one tick aims to close.
pub(crate) const PULL_GAIN: f32 = 0.5;
/// The highest speed at which that distance is closed. It also limits the lasting force of a
/// blocked hand, under which the joints of Godot Physics give way.
pub(crate) const PULL_MAX_M_S: f32 = 0.8;
/// The time by which a pull aims ahead of the hand's last pose.
pub(crate) const PULL_LEAD_TICKS: f32 = 0.75;
/// The slack of another player's hand, relative to the recent movement of the own one.
pub(crate) const PULL_SLACK_SHARE: f32 = 1.25;
/// The range of the mass that stands for a pulling hand.
pub(crate) const ARM_MASS_KG: [f32; 2] = [0.2, 10.0];
/// The limits of a pull. The second one protects the joints of a light mechanism.
pub(crate) const ARM_FORCE_MAX_N: f32 = 500.0;
pub(crate) const ARM_ACCELERATION_MAX_M_S2: f32 = 120.0;
/// A wrist turns an anchored body like the arm's mass at this distance from the axis.
pub(crate) const WRIST_LEVER_M: f32 = 0.04;
/// The largest torque of a wrist per kilogram of the arm, on an anchored and on a loose mechanism.
pub(crate) const WRIST_TORQUE_NM_KG: [f32; 2] = [0.3, 4.0];
/// The time by which the former mover's clock can date its last state after a grab.
pub(crate) const GRAB_STAMP_ERROR: Micros = Micros::from_millis(30);
/// An older state is not taken for a throw. Games and servers repeat the last state from before a
/// grab, such as after a reconnection, and raise its stamp to the oldest that a datagram can carry.
pub(crate) const THROW_AGE_MAX: Micros = Micros(MAX_VALUE_AGE.0 / 2);

// Meetings of two flying bodies.

/// Bodies of a typical size may collide if their origins pass within this distance.
pub(crate) const MEETING_M: f32 = 0.6;
/// Bodies that close in more slowly are usually parts of one collapsing pile.
pub(crate) const MEETING_M_S: f32 = 3.0;
/// Drag and spin make a later meeting uncertain.
pub(crate) const MEETING_HORIZON_S: f32 = 1.2;
/// A meeting is computed and announced again at this interval.
pub(crate) const MEETING_INTERVAL: Micros = Micros::from_millis(60);
/// Bounds the memory that a hostile player can claim.
pub(crate) const MEETINGS_PER_PLAYER_MAX: usize = 8;

// Contacts between the things of two players.

/// Shapes that are closer are in contact.
pub(crate) const TOUCH_M: f32 = 0.002;
/// A contact ends at this distance.
pub(crate) const PARTING_M: f32 = 0.1;
/// Only a graze takes more steps of a sweep.
pub(crate) const SWEEP_STEPS_MAX: usize = 64;
/// The colliders near one striker that are swept in a tick.
pub(crate) const SWEPT_PAIRS_MAX: usize = 24;
/// A longer way in one tick is a teleport: 70 m/s for a hand at 72 Hz, and 200 m/s for an arrow.
pub(crate) const HELD_SWEEP_MAX_M: f32 = 1.0;
pub(crate) const FREE_SWEEP_MAX_M: f32 = 3.0;
/// A hit waits this long for the defender's view, after the time that a claim has for its way.
pub(crate) const DEFENSE_WAIT_MAX: Micros = Micros::from_millis(200);
pub(crate) const CLAIM_WAY_MAX: Micros = Micros::from_millis(100);
/// A defender watches this much longer before it reports a miss, because it may be hit a tick
/// later.
pub(crate) const VIEW_MARGIN: Micros = Micros::from_millis(20);
/// The age of a claim, and the time by which it may show the other player late.
pub(crate) const REWIND_MAX: Micros = Micros::from_millis(400);
/// The claims of two players within this time describe one contact.
pub(crate) const SAME_CONTACT: Micros = Micros::from_millis(180);
/// Cases and tracks are kept for this long, which covers the oldest claim and its wait.
pub(crate) const CASE_LIFETIME: Micros = Micros::from_secs(1);
/// A player's cases within that time. Each can cost the referee one proposal.
pub(crate) const CASES_PER_PLAYER_MAX: usize = 48;
/// A predicted contact has failed if it is not confirmed within this time. It covers a defender's
/// longest delay and the way of the verdict.
pub(crate) const PREDICTION_LIFETIME: Micros = Micros::from_secs(1);
/// A contact waits this long for a silent referee to be replaced, which takes about half as long.
pub(crate) const REFEREE_SILENCE_MAX: Micros = Micros::from_secs(8);
/// A game has stalled if its ticks are this far apart. Messages have waited meanwhile.
pub(crate) const STALL_MIN: Micros = Micros::from_millis(60);
/// Ticks within this time belong to one frame.
pub(crate) const SAME_FRAME: Micros = Micros::from_millis(4);
/// A player runs if it has moved for this long, with this share of its way in each half.
pub(crate) const RUN_TIME: Micros = Micros::from_millis(300);
pub(crate) const RUN_HALF_SHARE: f32 = 0.3;
/// A runner has left its course at this distance plus its way in this time. Ticks and frames make
/// a run uneven. The distance is at most half of the way that the attacker has not seen.
pub(crate) const SWERVE_M: f32 = 0.06;
pub(crate) const SWERVE_S: f32 = 0.035;
/// A body that has stuck on this screen falls off unless the log attaches it within this time.
pub const STICKING_TIME_MAX: Micros = PREDICTION_LIFETIME;
/// The most contacts that wait for their outcome. Further ones are not predicted.
pub(crate) const PREDICTIONS_MAX: usize = 256;
/// How fast a collider may leave its course while the referee lacks it, because it was despawned.
/// A shot gets more, since its shooter could as well have stood there.
pub(crate) const UNSEEN_DRIFT_M_S: f32 = 0.5;
pub(crate) const UNSEEN_AIM_M_S: f32 = 3.0;
/// An honest message is shorter, so a longer one is not decoded.
pub(crate) const CLAIM_BYTES_MAX: usize = 768;
/// A claimed pose may be this far from the referee's track, plus this share of a tick's way, within
/// this time. That covers lost samples, and frames that do not coincide with ticks.
pub(crate) const CLAIM_ERROR_M: f32 = 0.06;
pub(crate) const CLAIM_STEP_SHARE: f32 = 0.3;
pub(crate) const CLAIM_TIME_ERROR: Micros = Micros::from_millis(50);
/// A claimed bounce may be this many steps beyond the point at which the referee's copy has turned.
pub(crate) const BOUNCE_STEPS: f32 = 4.0;
/// A shooter aims at a predicted pose, which may be this far off, and this far ahead.
pub(crate) const PREDICTION_ERROR_M: f32 = 0.08;
pub(crate) const PREDICTION_TIME_MAX: Micros = Micros::from_millis(150);
/// A miss is refuted if the striker reaches this inner share of the target within this time.
pub(crate) const CORE_SHARE: f32 = 0.7;
pub(crate) const DODGE_TIME: Micros = Micros::from_millis(100);
/// A block stops a stroke for this long, unless the chord is less than this share of its way.
pub(crate) const BLOCK_TIME_MAX: Micros = Micros::from_millis(600);
pub(crate) const STRAIGHT_SHARE: f32 = 0.8;
/// A stroke has paused if it makes less than this share of its way in a quarter of its time.
pub(crate) const PAUSE_SHARE: f32 = 0.03;
/// It goes on nevertheless if its mean speed is this share of that before the block.
pub(crate) const PACE_SHARE: f32 = 0.7;
/// No hand makes a step of this length that is this many times as long as the one before.
pub(crate) const LEAP_M: f32 = 0.1;
pub(crate) const LEAP_GROWTH: f32 = 4.0;
/// An engine notices a kinematic body one step after it has moved.
pub(crate) const REPLAY_TICKS: u8 = 2;

// Swept collisions.

/// An engine resolves slower collisions reliably. A slower body does not stick either.
pub(crate) const SWEPT_M_S: f32 = 3.0;
/// An engine's bounce is kept if it differs from the computed one by less than this share.
pub(crate) const BOUNCE_ERROR_SHARE: f32 = 0.07;
/// Frames and ticks do not coincide, so a held thing may stand still in one tick, or make two
/// steps. A step counts if it is within these multiples of the recent median.
pub(crate) const EVEN_STEP_SHARES: [f32; 2] = [0.5, 1.75];
