//! The motion of the hands in the benchmarks: synthetic, or from a folder of recordings.

use std::{
    fs,
    path::{Path, PathBuf},
};

use clap::Args;
use glam::{DQuat, DVec3, EulerRot};
use serde::Deserialize;
use synced_harness::{Failure, Outcome};
use synced_testbed::motion::{Clip, ClipPose};

#[derive(Debug, Clone, Default, Args)]
pub(crate) struct HandMotion {
    /// Play the hands of the JSON files in this folder, which are recordings at 90 Hz in the format
    /// of aframe-motion-capture-components
    #[arg(long, value_name = "FOLDER")]
    recordings: Option<PathBuf>,
}

#[derive(Deserialize)]
struct Recording {
    left: Track,
    right: Track,
}

/// The timestamps are ignored, because they jitter far more than the sampling did.
#[derive(Deserialize)]
struct Track {
    poses: Vec<RecordedPose>,
}

#[derive(Deserialize)]
struct RecordedPose {
    position: Triple,
    /// Euler angles in degrees.
    rotation: Triple,
}

#[derive(Deserialize)]
struct Triple {
    x: f64,
    y: f64,
    z: f64,
}

impl HandMotion {
    pub(crate) const fn is_recorded(&self) -> bool {
        self.recordings.is_some()
    }

    /// Returns all recorded hands as one clip, or the synthetic clip.
    ///
    /// # Errors
    /// Fails if the folder has no recording, or a file cannot be read or parsed.
    pub(crate) fn clip(&self) -> Outcome<Clip> {
        let Some(folder) = &self.recordings else {
            return Ok(Clip::lively());
        };
        let entries = fs::read_dir(folder).map_err(Failure::of(folder.display()))?;
        let mut paths: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
        paths.retain(|path| {
            path.extension()
                .is_some_and(|extension| extension == "json")
        });
        paths.sort();
        let mut takes = Vec::new();
        for path in paths {
            takes.extend(read(&path)?);
        }
        Clip::of_takes(takes).ok_or_else(|| {
            Failure::new(format!(
                "{} has no JSON file with poses: choose another folder for --recordings",
                folder.display()
            ))
        })
    }
}

fn read(path: &Path) -> Outcome<[Vec<ClipPose>; 2]> {
    let text = fs::read_to_string(path).map_err(Failure::of(path.display()))?;
    let Recording { left, right } = serde_json::from_str(&text).map_err(|error| {
        Failure::new(format!(
            "{} is no recording of two hands ({error}): move it out of the folder",
            path.display()
        ))
    })?;
    let pose = |RecordedPose { position, rotation }| {
        let [y, x, z] = [rotation.y, rotation.x, rotation.z].map(f64::to_radians);
        (
            DVec3::new(position.x, position.y, position.z),
            DQuat::from_euler(EulerRot::YXZ, y, x, z),
        )
    };
    Ok([left, right].map(|track| track.poses.into_iter().map(pose).collect()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn recordings_play_at_90_hz_and_a_wrong_file_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let motion = HandMotion {
            recordings: Some(folder.path().into()),
        };
        assert!(motion.clip().is_err());
        let up = |y: f64| json!({"x": 0, "y": y, "z": 0});
        let pose = |step: f64| json!({"position": up(step / 100.0), "rotation": up(step)});
        let track = json!({"poses": (0..90).map(f64::from).map(pose).collect::<Vec<_>>()});
        let recording = json!({"left": track, "right": track});
        fs::write(folder.path().join("a.json"), recording.to_string()).unwrap();
        let state = motion.clip().unwrap().at(DVec3::ZERO, 0.5);
        assert!((state.linear_velocity.y - 0.9).abs() < 1e-3);
        assert!((state.angular_velocity.y.to_degrees() - 90.0).abs() < 0.1);
        fs::write(folder.path().join("b.json"), "{}").unwrap();
        assert!(motion.clip().unwrap_err().to_string().contains("b.json"));
    }
}
