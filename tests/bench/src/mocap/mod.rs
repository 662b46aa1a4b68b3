//! Compares the final bones of a humanoid avatar in Godot with motion capture.
//!
//! Each actor gets a skeleton with their proportions but a standard height, so the avatar has to
//! calibrate itself. It is posed once from head and wrists, and once with hips and feet as well.

mod clip;
mod fit;
mod formats;
mod score;
mod skeleton;

use std::{
    array, fs, iter,
    path::{Path, PathBuf},
    time::Duration,
};

use glam::Vec3;
use serde_json::json;
use synced_harness::{Failure, Outcome, folder, godot::Godot, process::Process};
use synced_posture::Weights;

use self::clip::{BONES, Clip, EYES, Joints};
use crate::report::{samples::Sample, target::Limit};

const PROJECT: &str = "tests/godot/e2e";
const SCENE: &str = "res://mocap/mocap.tscn";
/// The first pose is held for this many frames, while the avatars are created.
const LEAD_IN: usize = 18;
const TIME_MAX: Duration = Duration::from_secs(1800);

const MEAN: &str = "mean of the clips";
const WORST: &str = "worst clip";
const FIGURES: [(&str, &str); 9] = [
    ("three points", "cm"),
    ("relative to doll", "times"),
    ("six points", "cm"),
    ("wrist in reach max", "cm"),
    ("wrists over 1 cm", "%"),
    ("planted foot slides", "cm/s"),
    ("tracked foot slides", "cm/s"),
    ("foot in the air", "%"),
    ("below the floor", "cm"),
];

const TARGETS: [Limit; 6] = [
    Limit::new(MEAN, "three points", "cm", 10.0),
    Limit::new(MEAN, "six points", "cm", 6.0),
    Limit::new(WORST, "relative to doll", "times", 1.0),
    Limit::new(WORST, "wrist in reach max", "cm", 1.0),
    Limit::new(WORST, "planted foot slides", "cm/s", 2.0),
    Limit::new(WORST, "tracked foot slides", "cm/s", 2.0),
];

#[derive(Debug, clap::Args)]
pub(crate) struct MocapOptions {
    /// A folder of .bvh clips, or of .amc clips such as 02_01.amc with their skeleton 02.asf
    folder: PathBuf,
    /// The frame rate of the game
    #[arg(long, default_value_t = 72, value_parser = clap::value_parser!(u16).range(5..=240))]
    fps: u16,
    /// Search for better weights of the solver instead, without Godot. Every second clip is held
    /// out, to show whether a gain carries over
    #[arg(long, value_name = "ROUNDS")]
    fit: Option<usize>,
    /// Fit only the weights whose names start with this
    #[arg(long, value_name = "PREFIX", requires = "fit")]
    weights: Option<String>,
}

impl MocapOptions {
    /// A search has none.
    pub(crate) fn targets(&self) -> &'static [Limit] {
        if self.fit.is_some() { &[] } else { &TARGETS }
    }
}

pub(crate) fn measure(options: &MocapOptions) -> Outcome<Vec<Sample>> {
    let hz = f32::from(options.fps);
    let paths = clip_paths(&options.folder)?;
    let clips = paths
        .iter()
        .map(|path| Clip::read(path, hz).map_err(Failure::new));
    let clips = clips.collect::<Outcome<Vec<Clip>>>()?;
    if let Some(rounds) = options.fit {
        let prefix = options.weights.as_deref().unwrap_or_default();
        return Ok(fit_weights(&clips, hz, rounds, prefix));
    }
    let run = folder::fresh("mocap")?;
    play(&clips, options.fps, &run)?;

    let mut rows = Vec::new();
    for (index, (clip, path)) in clips.iter().zip(&paths).enumerate() {
        let shown = |points| read_joints(&run.join(format!("{index}.{points}")), clip);
        let (three, six) = (shown(3)?, shown(6)?);
        let error = score::joint_error(clip, &three);
        let (wrist_max, wrists_missed) = score::wrist_errors(clip, &three);
        let (sliding, planted) = score::sliding(clip, &three, hz);
        let values = [
            100.0 * error,
            error / score::joint_error(clip, &score::doll(clip)),
            100.0 * score::joint_error(clip, &six),
            100.0 * wrist_max,
            100.0 * wrists_missed,
            100.0 * sliding,
            100.0 * score::sliding(clip, &six, hz).0,
            100.0 * (1.0 - planted),
            100.0 * score::sinking(&three),
        ];
        rows.push((
            path.file_name().unwrap_or_default().to_string_lossy(),
            values,
        ));
    }
    let column = |figure: usize| rows.iter().map(move |(_, values)| values[figure]);
    let mean = array::from_fn(|figure| score::mean(column(figure)));
    let worst = array::from_fn(|figure| column(figure).fold(0.0, f32::max));
    rows.extend([(MEAN.into(), mean), (WORST.into(), worst)]);
    let samples = rows.iter().flat_map(|(subject, values)| {
        let figures = FIGURES.into_iter().zip(*values);
        figures.map(move |((figure, unit), value)| Sample::new(subject, figure, unit, value.into()))
    });
    Ok(samples.collect())
}

/// Reports the errors before and after the search, and each weight that it has changed.
fn fit_weights(clips: &[Clip], hz: f32, rounds: usize, prefix: &str) -> Vec<Sample> {
    let error = |first: usize, weights: &Weights| {
        fit::error(clips.iter().skip(first).step_by(2), hz, weights)
    };
    let mut before = Weights::FITTED;
    let mut after = fit::search(Weights::FITTED, rounds, prefix, |weights| error(0, weights));
    // Standard output may be JSON.
    eprint!("{}", fit::changed_rows(after.clone()));
    let errors = [(0, "fitted clips"), (1, "held-out clips")].map(|(first, subject)| {
        (
            subject,
            "cm",
            [&before, &after].map(|weights| 100.0 * error(first, weights)),
        )
    });
    let changes = before
        .entries()
        .zip(after.entries())
        .filter(|(old, new)| old != new);
    let changes = changes.map(|((name, old), (_, new))| (name, "", [*old, *new]));
    let samples = errors
        .into_iter()
        .chain(changes)
        .flat_map(|(subject, unit, values)| {
            let figures = ["before", "after"].into_iter().zip(values);
            figures.map(move |(figure, value)| Sample::new(subject, figure, unit, value.into()))
        });
    samples.collect()
}

fn clip_paths(folder: &Path) -> Outcome<Vec<PathBuf>> {
    let entries = fs::read_dir(folder).map_err(Failure::of(folder.display()))?;
    let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    paths.retain(|path| {
        path.extension()
            .is_some_and(|extension| extension == "bvh" || extension == "amc")
    });
    paths.sort();
    if paths.is_empty() {
        return Err(Failure::new(format!(
            "{} has no .bvh or .amc file",
            folder.display()
        )));
    }
    Ok(paths)
}

/// Exchanges files with Godot in the folder `run`. The scene's script describes them.
fn play(clips: &[Clip], fps: u16, run: &Path) -> Outcome {
    for (index, clip) in clips.iter().enumerate() {
        let scaled = |position: Vec3| (position * clip.model_scale()).to_array();
        let bones = BONES.iter().zip(clip.rest);
        let bones = bones.map(|((name, parent, _), rest)| json!([name, parent, scaled(rest)]));
        let frames = iter::repeat_n(&clip.frames[0], LEAD_IN).chain(&clip.frames);
        let frames = frames.map(|frame| {
            frame
                .trackers
                .map(|(at, turn)| (at.to_array(), turn.to_array()))
        });
        let text = json!({
            "bones": Vec::from_iter(bones),
            "eyes": scaled(EYES),
            "frames": Vec::from_iter(frames),
        });
        let path = run.join(format!("{index}.json"));
        fs::write(&path, text.to_string()).map_err(Failure::of(path.display()))?;
    }
    let project = folder::repository().join(PROJECT);
    let mut command = Godot::find()?.headless(&project, &run.join("home"))?;
    command
        .args(["--fixed-fps", &fps.to_string(), SCENE, "--"])
        .arg(run);
    let mut godot = Process::spawn("Godot", &mut command, &run.join("log"))?;
    if godot.wait(TIME_MAX)?.success() {
        Ok(())
    } else {
        Err(godot.failure("did not play the clips"))
    }
}

fn read_joints(path: &Path, clip: &Clip) -> Outcome<Vec<Joints>> {
    let bytes = fs::read(path).map_err(Failure::of(path.display()))?;
    let numbers: Vec<f32> = bytes
        .as_chunks()
        .0
        .iter()
        .map(|chunk| f32::from_le_bytes(*chunk))
        .collect();
    let (frames, _) = numbers.as_chunks::<{ 3 * BONES.len() }>();
    let frames = frames.iter().skip(LEAD_IN);
    if frames.len() != clip.frames.len() || !numbers.iter().all(|number| number.is_finite()) {
        let problem = "lacks frames or has NaN: see the log beside it";
        return Err(Failure::new(format!("{} {problem}", path.display())));
    }
    Ok(frames
        .map(|frame| array::from_fn(|bone| Vec3::from_slice(&frame[3 * bone..])))
        .collect())
}
