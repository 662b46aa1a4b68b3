//! Forwards the embedded server's warnings, errors, mod output and world updates to Godot's output,
//! and the warnings of other threads.

use std::{
    fmt::{self, Write as _},
    sync::{
        Mutex, Once, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use godot::prelude::*;
use tracing::{
    Event, Level, Metadata, Subscriber,
    field::{Field, Visit},
    span,
};

/// The maximum number of buffered lines. Further lines are dropped until the main thread prints
/// them.
const LINES_MAX: usize = 1_000;

static LINES: Mutex<Vec<Line>> = Mutex::new(Vec::new());
static HAS_LINES: AtomicBool = AtomicBool::new(false);

#[derive(Debug)]
struct Line {
    is_warning: bool,
    text: String,
}

/// Starts collecting log lines.
pub(crate) fn collect() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        // Fails only if this library was loaded twice.
        let _ = tracing::subscriber::set_global_default(Collector);
    });
}

/// Prints the lines logged since the last call.
pub(crate) fn print_new() {
    if !HAS_LINES.swap(false, Ordering::Acquire) {
        return;
    }
    let lines = std::mem::take(&mut *LINES.lock().unwrap_or_else(PoisonError::into_inner));
    for Line { is_warning, text } in lines {
        if is_warning {
            godot_warn!("SyncedSession: {text}");
        } else {
            godot_print!("{text}");
        }
    }
}

/// Queues a warning from any thread.
pub(crate) fn warn(text: String) {
    push(Line {
        is_warning: true,
        text,
    });
}

fn push(line: Line) {
    let mut lines = LINES.lock().unwrap_or_else(PoisonError::into_inner);
    if lines.len() < LINES_MAX {
        lines.push(line);
        HAS_LINES.store(true, Ordering::Release);
    }
}

struct Collector;

impl Subscriber for Collector {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let level = *metadata.level();
        match metadata.target() {
            "mod" | "update" => level <= Level::INFO,
            target => level <= Level::WARN && target.starts_with("synced_"),
        }
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}

    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}

    fn event(&self, event: &Event<'_>) {
        let mut text = LineText::default();
        event.record(&mut text);
        let text = text.message + &text.fields;
        // Dropped properties are routine while a game is being developed.
        if *event.metadata().level() <= Level::WARN && event.metadata().target() != "update" {
            warn(format!("hosted server: {text}"));
        } else {
            push(Line {
                is_warning: false,
                text,
            });
        }
    }

    fn enter(&self, _: &span::Id) {}

    fn exit(&self, _: &span::Id) {}
}

#[derive(Debug, Default)]
struct LineText {
    message: String,
    fields: String,
}

impl Visit for LineText {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let written = match field.name() {
            "message" => write!(self.message, "{value:?}"),
            name => write!(self.fields, " {name}={value:?}"),
        };
        // Writing to a `String` cannot fail.
        let _ = written;
    }
}
