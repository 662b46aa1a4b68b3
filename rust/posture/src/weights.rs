//! The numbers that are fitted to motion capture, by `synced-bench mocap FOLDER --fit ROUNDS`.

/// Declares each weight once, so that the search cannot miss one.
macro_rules! weights {
    ($($name:ident: $value:literal,)*) => {
        /// The coefficients of the solver's formulas, in meters, seconds and radians, for a body
        /// with its eyes at 1.6 m. All are positive. `a_by_b` is the factor of `b` in `a`.
        #[derive(Debug, Clone, PartialEq)]
        pub struct Weights {
            $(pub(crate) $name: f32,)*
        }

        impl Weights {
            /// The weights that the addon uses.
            pub const FITTED: Self = Self { $($name: $value,)* };

            /// Every weight with its name, in the order of the table.
            pub fn entries(&mut self) -> impl Iterator<Item = (&'static str, &mut f32)> {
                [$((stringify!($name), &mut self.$name),)*].into_iter()
            }
        }
    };
}

weights! {
    // The time constants of the head's movement, and the excursion up to which all is a lunge.
    sway_seconds: 0.041,
    drift_seconds: 0.22,
    excursion_seconds: 1.4,
    lunge_length: 0.26,

    // The heading of the trunk, where the gaze has a weight of 1.
    heading_by_hand_line: 1.2,
    heading_by_hand_center: 0.6,
    heading_by_course: 2.0,

    // The forward lean at any height. The overhang counts up to `balance_speed`.
    balance_speed: 1.23,
    lean_by_crown: 0.01,
    lean_by_hands: 0.09,
    lean_by_speed: 0.022,
    lean_by_overhang: 0.52,

    // The further lean in a crouch and in a deep squat.
    crouch_lean: 0.26,
    crouch_by_crown: 0.42,
    crouch_by_hands: 0.75,
    crouch_by_lunge: 0.66,
    crouch_by_overhang: 0.26,
    squat_lean: 0.15,
    squat_by_crown: 0.51,

    // The lean on a seat, and to the side.
    seat_lean: 0.35,
    seat_by_overhang: 0.8,
    seat_by_crown: 0.2,
    side_lean_by_hands: 0.12,
    side_lean_by_overhang: 0.75,

    // How the spine shares the lean, and how chest and neck follow the head and the hands.
    hips_lean_deficit: 0.45,
    chest_lean_excess: 0.1,
    twist_by_gaze: 0.12,
    twist_by_hands: 0.47,
    roll_by_hands: 0.08,
    neck_by_head: 0.57,
    spine_bend_share: 0.7,

    // Collarbones and elbows, by the wrist's offset in arm lengths and by the hand's axes.
    shoulder_by_reach: 0.12,
    shrug_by_height: 0.33,
    elbow_swivel: 0.31,
    elbow_by_reach: 0.23,
    elbow_by_thumb: 0.52,
    elbow_by_fingers: 0.59,
    elbow_by_palm: 0.21,

    // The share by which a knee points where its foot does.
    knee_by_foot: 0.49,

    // Where the feet stand. A braced body has slightly bent knees.
    feet_below_head: 0.6,
    feet_below_head_squatting: 0.5,
    feet_before_stool: 0.3,
    feet_before_chair: 0.1,
    feet_before_floor_seat: 0.3,
    feet_behind: 0.037,
    feet_by_lunge: 0.11,
    feet_by_lunge_braced: 0.43,
    feet_spread: 0.045,
    feet_spread_braced: 0.03,
    feet_by_hip_width: 0.34,
    stagger_by_hands: 0.29,
    toe_out: 0.04,
    toe_out_by_spread: 0.7,

    // The cosine and sine of the gait's phase, from the arms' swing and the head's sway.
    swing_seconds: 0.05,
    swing_mean_seconds: 3.1,
    cosine_by_swing: 0.7,
    sine_by_swing: 6.0,
    cosine_by_swing_speed: 1.26,
    sine_by_swing_speed: 0.91,
    cosine_by_sway: 8.3,
    sine_by_sway: 7.6,
    pace_by_phase: 0.91,

    // The speeds at which a player walks and runs, and the cycles per second.
    walk_by_sway: 0.49,
    walk_by_drop: 1.9,
    walk_speed: 0.93,
    jog_speed: 1.78,
    run_speed: 2.4,
    cadence: 0.74,
    cadence_by_speed: 0.29,
    cadence_by_side_speed: 0.42,

    // A step: its share of the cycle, and how far ahead it lands.
    airborne: 0.45,
    airborne_running: 0.16,
    step_lead: 0.51,
    step_lead_max: 0.27,

    // When a foot is out of place, and which one lifts first.
    strain_seconds: 0.32,
    strain_distance: 0.15,
    strain_distance_by_drop: 0.36,
    strain_angle: 0.95,
    strain_to_continue: 0.87,
    strain_to_settle: 0.63,
    first_foot_by_strain: 0.7,
    first_foot_by_cosine: 0.42,
    first_foot_by_sine: 1.05,

    // The offset from the hips to the head on the way down.
    lying_down_by_path: 0.5,
    lying_down_by_crown: 0.3,
    lying_down_by_gaze: 0.05,

    // That offset on the floor, where the crown has a weight of 1, its limit and its time constant.
    lying_by_memory: 0.6,
    lying_by_gaze: 0.1,
    lying_by_hand_line: 0.8,
    lying_by_hand_center: 0.3,
    lying_lever: 0.6,
    lying_seconds: 0.5,

    // The preference for the back and the belly, and the angles of the legs.
    lying_flat: 0.3,
    lying_leg_bend: 0.3,
    lying_leg_bend_on_side: 0.3,
    lying_leg_spread: 0.05,
    lying_leg_slope: 0.07,
}
