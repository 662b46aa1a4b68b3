//! Prints each error and warning once per session, and counts its repetitions.
//!
//! The log belongs to the thread, like Godot's output to the process, so that every layer reaches
//! it. The session's state must not be borrowed while printing, because a script may listen.

use std::{
    cell::RefCell,
    collections::{BTreeMap, HashSet},
    hash::{DefaultHasher, Hash, Hasher},
    sync::LazyLock,
};

use godot::{classes::Os, prelude::*};

/// The maximum number of remembered texts, and of keys. Beyond it, messages may be repeated.
const TEXTS_MAX: usize = 1_024;
/// The number of nodes for which one text is printed. A script may spawn a node in every frame.
const PLACES_MAX: usize = 16;
/// The maximum length of the line that a count refers to, in characters.
const LABEL_LENGTH_MAX: usize = 256;
/// The first count that is printed during a session. Each further one is ten times as high.
const FIRST_COUNT: u64 = 100;
/// The maximum number of errors per session that are caused by data from the network.
const REMOTE_ERRORS_MAX: usize = 64;

thread_local! {
    static LOG: RefCell<ErrorLog> = RefCell::default();
}

/// Whether the editor or a debug export runs the game. Only these spend time on searching for a
/// script's mistakes, because nobody reads the warnings of a released game.
pub(crate) fn is_debug_build() -> bool {
    static IS_DEBUG_BUILD: LazyLock<bool> = LazyLock::new(|| Os::singleton().is_debug_build());
    *IS_DEBUG_BUILD
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Severity {
    /// A mistake in the game.
    Error,
    /// A correct game can cause this too, for example if another player was faster.
    Warning,
    /// The script learns of it in another way, and may well expect it.
    Notice,
}

/// Prints `"{place}: {text}{details}"`, unless it is a repetition. The details and the numbers in
/// the text may vary between repetitions.
pub(crate) fn print(severity: Severity, place: &str, text: &str, details: &str) {
    print_kind(severity, 0, place, text, details);
}

/// Like [`print()`], for requests that have the same text, and are told apart by `kind`.
pub(crate) fn print_kind(severity: Severity, kind: u64, place: &str, text: &str, details: &str) {
    match (
        LOG.with_borrow_mut(|log| log.note(kind, place, text)),
        severity,
    ) {
        (Output::Message, Severity::Error) => godot_error!("{place}: {text}{details}"),
        (Output::Message, Severity::Warning) => godot_warn!("{place}: {text}{details}"),
        (Output::Message, Severity::Notice) => godot_print!("{place}: {text}{details}"),
        (Output::Count(line), _) => godot_print!("{line}"),
        (Output::Nothing, _) => {}
    }
}

/// Prints an error about a method that belongs to no node, such as `SyncedSession.host`.
pub(crate) fn error(method: &str, text: &str) {
    print(Severity::Error, method, text, "");
}

/// Like [`error`], for a warning.
pub(crate) fn warning(method: &str, text: &str) {
    print(Severity::Warning, method, text, "");
}

/// Whether a script handles a signal, which then replaces the message. An object does not count for
/// the signals in its metadata `_observes_only`: the addon's scripts list those that they connect
/// without telling the player.
pub(crate) fn is_handled(emitter: &Object, signal: &str) -> bool {
    let connections = emitter.get_signal_connection_list(signal);
    connections.iter_shared().any(|connection| {
        let handler = connection.get_or_nil("callable").try_to::<Callable>();
        let object = handler.ok().and_then(|handler| handler.object());
        object.is_none_or(|object| !observes_only(&object, signal))
    })
}

fn observes_only(object: &Object, signal: &str) -> bool {
    const KEY: &str = "_observes_only";
    object.has_meta(KEY)
        && object
            .get_meta(KEY)
            .try_to::<VarArray>()
            .is_ok_and(|signals| signals.contains(&signal.to_variant()))
}

/// Returns whether the key is new. It identifies a problem that shows at many places.
pub(crate) fn is_first(key: impl Hash) -> bool {
    LOG.with_borrow_mut(|log| {
        if log.keys.len() == TEXTS_MAX {
            log.keys.clear();
        }
        log.keys.insert(hash(key))
    })
}

/// Returns whether to print an error that data from the network has caused. These errors are
/// capped, so that a peer cannot flood the log.
pub(crate) fn admits_remote(key: impl Hash) -> bool {
    let remaining = LOG.with_borrow_mut(|log| log.note_remote(key));
    if remaining == Some(0) {
        godot_warn!(
            "SyncedSession: other players or the server keep sending invalid data. After the \
             next error, further errors of this kind are suppressed for this session"
        );
    }
    remaining.is_some()
}

/// Prints the final counts, and forgets all messages.
pub(crate) fn end_session() {
    for entry in LOG.take().texts.values() {
        if entry.count > entry.places.len() as u64 && !entry.is_count_due() {
            godot_print!("{}", entry.count_line());
        }
    }
}

#[derive(Debug, PartialEq, Eq)]
enum Output {
    Message,
    Count(String),
    Nothing,
}

#[derive(Debug, Default)]
struct ErrorLog {
    texts: BTreeMap<u64, Entry>,
    keys: HashSet<u64>,
    remote_keys: HashSet<u64>,
}

#[derive(Debug)]
struct Entry {
    /// The first place, and the text up to its reason.
    label: String,
    places: Vec<u64>,
    count: u64,
}

impl ErrorLog {
    fn note(&mut self, kind: u64, place: &str, text: &str) -> Output {
        let key = hash_without_numbers(text) ^ kind;
        if self.texts.len() == TEXTS_MAX && !self.texts.contains_key(&key) {
            // The text that a script repeats must outlast those that occur once.
            let rarest = self.texts.iter().min_by_key(|(_, entry)| entry.count);
            if let Some((&rarest, _)) = rarest {
                self.texts.remove(&rarest);
            }
        }
        let entry = self
            .texts
            .entry(key)
            .or_insert_with(|| Entry::new(place, text));
        entry.count += 1;
        let place = hash(place);
        if entry.places.len() < PLACES_MAX && !entry.places.contains(&place) {
            entry.places.push(place);
            Output::Message
        } else if entry.is_count_due() {
            Output::Count(entry.count_line())
        } else {
            Output::Nothing
        }
    }

    /// Returns how many more errors may follow, or `None` if this one must not be printed.
    fn note_remote(&mut self, key: impl Hash) -> Option<usize> {
        let remaining = REMOTE_ERRORS_MAX.checked_sub(self.remote_keys.len() + 1)?;
        self.remote_keys.insert(hash(key)).then_some(remaining)
    }
}

impl Entry {
    fn new(place: &str, text: &str) -> Self {
        let start = text.split(": ").next().unwrap_or(text);
        Self {
            label: format!("{place}: {start}")
                .chars()
                .take(LABEL_LENGTH_MAX)
                .collect(),
            places: Vec::new(),
            count: 0,
        }
    }

    const fn is_count_due(&self) -> bool {
        self.count >= FIRST_COUNT && self.count == 10_u64.pow(self.count.ilog10())
    }

    fn count_line(&self) -> String {
        let others = if self.places.len() > 1 {
            ", here and elsewhere"
        } else {
            ""
        };
        format!("Occurred {} times{others}: {}", self.count, self.label)
    }
}

fn hash(key: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.hash(&mut hasher);
    hasher.finish()
}

/// Skips the words that are numbers, such as a size or a player's id.
fn hash_without_numbers(text: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    let words = text
        .split(' ')
        .filter(|word| word.contains(char::is_alphabetic));
    words.for_each(|word| word.hash(&mut hasher));
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_text_is_printed_once_and_counted() {
        let mut log = ErrorLog::default();
        let outputs =
            (0..5_000).map(|size| log.note(0, "Cup", &format!("send: {size} is too much")));
        let printed: Vec<_> = outputs
            .filter(|output| *output != Output::Nothing)
            .collect();
        let count = |count| Output::Count(format!("Occurred {count} times: Cup: send"));
        assert_eq!(printed, [Output::Message, count(100), count(1_000)]);
    }

    #[test]
    fn ever_new_nodes_and_texts_take_bounded_memory() {
        let mut log = ErrorLog::default();
        let mut messages = 0;
        for index in 0..2 * TEXTS_MAX {
            messages += usize::from(log.note(0, &format!("Cup{index}"), "same") == Output::Message);
            let text = format!("slot{index}").repeat(100);
            assert_eq!(log.note(0, "Cup", &text), Output::Message);
        }
        assert_eq!((messages, log.texts.len()), (PLACES_MAX, TEXTS_MAX));
        assert!(
            log.texts
                .values()
                .all(|entry| entry.label.len() <= LABEL_LENGTH_MAX)
        );
    }

    #[test]
    fn errors_from_the_network_are_reported_once_and_up_to_a_limit() {
        let mut log = ErrorLog::default();
        let keys = (0..10 * REMOTE_ERRORS_MAX).flat_map(|key| [key, key]);
        let remaining: Vec<_> = keys.filter_map(|key| log.note_remote(key)).collect();
        assert_eq!(remaining, Vec::from_iter((0..REMOTE_ERRORS_MAX).rev()));
    }
}
