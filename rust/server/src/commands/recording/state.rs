//! `synced rooms state`: prints a room's state, from a recording or from a running server.

use std::{
    fs::File,
    io::{self, BufWriter, Write},
    path::Path,
};

use serde::Serialize;
use synced_events::{
    json,
    recording::{Content, Recording, RecordingError},
};
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::Lane,
    time::Micros,
};
use synced_world::World;

use super::stream::{RoomStream, START_TIME_MAX, Wanted};
use crate::{
    cli::{RecordedTime, State, TargetDirectory},
    commands::{admin_client::failure, target::Target},
    exit::Failure,
};

/// A world at a session time.
struct Moment {
    world: World,
    time: Micros,
    /// The start of its recording.
    start: Option<Micros>,
}

/// # Errors
/// Fails if the room cannot be reached, or if the file is no recording or lacks the time.
pub(crate) fn show(options: &State, target_dir: &TargetDirectory) -> Result<(), Failure> {
    let moment = match &options.file {
        Some(path) => recorded(path, options.at)?,
        None => current(options, target_dir)?,
    };
    let mut out = BufWriter::new(io::stdout().lock());
    let written = if options.json {
        write_json(&mut out, &moment)
    } else {
        write_text(&mut out, &moment)
    };
    match written.and_then(|()| out.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(Failure::internal(format_args!("standard output: {error}")))
        }
        _ => Ok(()),
    }
}

fn recorded(path: &Path, at: Option<RecordedTime>) -> Result<Moment, Failure> {
    let unreadable = |error: RecordingError| {
        Failure::storage(format_args!("cannot read {}: {error}", path.display()))
    };
    let file = File::open(path).map_err(RecordingError::from);
    let recording = file.and_then(|file| Recording::open(file, || false));
    let mut recording = recording.map_err(unreadable)?;
    if let Some(warning) = recording.warning() {
        eprintln!("warning: {warning}");
    }
    let (start, end) = (recording.start(), recording.end());
    let time = at.map_or(end, |at| at.resolve(start));
    // The times in the message are rounded down, and must be accepted.
    if time + Micros::from_millis(1) <= start || time > end {
        let [time, start, end] = [time, start, end].map(json::time);
        return Err(Failure::configuration(format_args!(
            "{time} is outside the recording, which lasts from {start} to {end}. A time without \
             a zone is in UTC"
        )));
    }
    recording.seek(time, || false).map_err(unreadable)?;
    Ok(Moment {
        world: recording.state().world().clone(),
        time,
        start: Some(start),
    })
}

fn current(options: &State, target_dir: &TargetDirectory) -> Result<Moment, Failure> {
    let target = Target::find(target_dir)?;
    let admin = target.client();
    let snapshot = admin.block_on(async {
        let wanted = Wanted {
            room: options.room.code(),
            has_live: false,
        };
        let opened = RoomStream::open(admin, wanted, START_TIME_MAX).await;
        opened.map(|(_, opening)| opening.snapshot).map_err(failure)
    })?;
    let Content::Snapshot(world) = snapshot.content else {
        return Err(Failure::internal("the server has sent no snapshot"));
    };
    Ok(Moment {
        world: *world,
        time: snapshot.time,
        start: None,
    })
}

fn write_json(out: &mut impl Write, moment: &Moment) -> io::Result<()> {
    #[derive(Serialize)]
    struct Timed<R> {
        time: String,
        #[serde(flatten)]
        room: R,
    }
    let (time, room) = (json::time(moment.time), json::room(&moment.world));
    serde_json::to_writer(&mut *out, &Timed { time, room })?;
    writeln!(out)
}

/// Names and values are escaped, so that a player cannot inject terminal control sequences.
fn write_text(out: &mut impl Write, Moment { world, time, start }: &Moment) -> io::Result<()> {
    write!(out, "{}", json::time(*time))?;
    if let Some(start) = start {
        let seconds = time.since(*start).as_secs_f64();
        write!(out, ", {seconds:.1} s into the recording")?;
    }
    let digest = json::Hex(world.digest());
    writeln!(out, "\n{}, digest {digest}\n\nplayers", world.log_index())?;
    for (id, player) in world.players() {
        let role = if id == world.host() { " (host)" } else { "" };
        writeln!(
            out,
            "  {} {}{role}",
            id.0,
            printable(&player.entry(id).name)
        )?;
    }
    writeln!(out, "\nnodes")?;
    write_children(out, world, NodeId::ROOT, 2)
}

fn write_children(
    out: &mut impl Write,
    world: &World,
    parent: NodeId,
    indent: usize,
) -> io::Result<()> {
    let children = world.children(parent).filter_map(|id| world.node(id));
    let mut children: Vec<_> = children.collect();
    children.sort_by_key(|node| (&node.parent().path, node.name()));
    for node in children {
        let path = format!("{}/{}", node.parent().path, node.name());
        write!(
            out,
            "{:indent$}{}",
            "",
            printable(path.trim_start_matches('/'))
        )?;
        match node.owner() {
            PlayerId::SERVER => writeln!(out)?,
            owner => writeln!(out, " (owner {})", owner.0)?,
        }
        for property in node.properties() {
            let value = serde_json::to_string(&json::value(property.value()))?;
            let line = printable(&format!(".{} = {value}", property.path()));
            let note = if property.lane() == Lane::Spawn {
                " (at spawn)"
            } else {
                ""
            };
            writeln!(out, "{:indent$}  {line}{note}", "")?;
        }
        write_children(out, world, node.id(), indent + 2)?;
    }
    Ok(())
}

fn printable(text: &str) -> String {
    text.replace(char::is_control, "\u{fffd}")
}
