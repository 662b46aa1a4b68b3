//! The distance between two convex sets, by Gilbert, Johnson and Keerthi (1988).

use glam::{DMat3, DVec3, Vec3};

/// Polyhedra converge within a few iterations, unless rounding makes them cycle.
const ITERATIONS_MAX: usize = 24;
const TOLERANCE_M: f32 = 1e-4;

/// A point of each set.
type Pair = [Vec3; 2];

/// Returns the closest points, which coincide if the sets overlap. `support` returns the first
/// set's farthest point in a direction, and the second set's in the opposite direction.
pub(super) fn closest_points(support: impl Fn(Vec3) -> Pair) -> Pair {
    let mut simplex = Simplex {
        corners: [support(Vec3::X); 4],
        count: 1,
    };
    let mut closest = simplex.corners[0];
    for _ in 0..ITERATIONS_MAX {
        let gap = difference(closest);
        let corner = support(-gap);
        let has_converged = (gap - difference(corner)).dot(gap) < TOLERANCE_M * gap.length();
        if has_converged || gap.length() < TOLERANCE_M || simplex.count == 4 {
            break;
        }
        let faces = (0..1 << simplex.count).map(|kept| simplex.face(corner, kept));
        let nearest = faces
            .filter_map(|face| Some((face, face.project_origin()?)))
            .min_by_key(|(_, pair)| difference(*pair).length_squared().to_bits());
        match nearest {
            Some((face, pair)) if difference(pair).length() < gap.length() => {
                (simplex, closest) = (face, pair)
            }
            _ => break,
        }
    }
    closest
}

fn difference([one, other]: Pair) -> Vec3 {
    one - other
}

/// Up to four corners of the sets' Minkowski difference.
#[derive(Clone, Copy)]
struct Simplex {
    corners: [Pair; 4],
    count: usize,
}

impl Simplex {
    /// Returns the simplex of a new corner and of those whose bits are set in `kept`.
    fn face(&self, corner: Pair, kept: u8) -> Self {
        let mut face = Self {
            corners: [corner; 4],
            count: 1,
        };
        for index in (0..self.count).filter(|index| kept & 1 << index != 0) {
            face.corners[face.count] = self.corners[index];
            face.count += 1;
        }
        face
    }

    /// Returns the point nearest to the origin, unless that lies on a smaller face.
    fn project_origin(&self) -> Option<Pair> {
        let [first, rest @ ..] = self.corners.map(|pair| difference(pair).as_dvec3());
        let edges = DMat3::from_cols(rest[0] - first, rest[1] - first, rest[2] - first);
        // Unused corners equal the first, and get a weight of zero.
        let unused = DVec3::from_array([1, 2, 3].map(|index| f64::from(index >= self.count)));
        let gram = edges.transpose() * edges + DMat3::from_diagonal(unused);
        let is_flat = gram.determinant() <= 1e-12 * gram.x_axis.x * gram.y_axis.y * gram.z_axis.z;
        let weights =
            (!is_flat).then(|| (gram.inverse() * (edges.transpose() * -first)).as_vec3())?;
        (weights.min_element() >= 0.0 && weights.element_sum() <= 1.0).then(|| {
            [0, 1].map(|set| {
                let base = self.corners[0][set];
                (0..3).fold(base, |point, edge| {
                    point + (self.corners[edge + 1][set] - base) * weights[edge]
                })
            })
        })
    }
}
