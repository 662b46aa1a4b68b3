//! Client-side prediction and reconciliation of the player's own writes.

use synced_protocol::id::{ClientSeq, LogIndex};

/// A value that the player may write. Writes are shown immediately and confirmed or rejected later.
///
/// Decisions arrive in proposal order, so only the newest write is tracked. While it is undecided,
/// its value is shown even if other writes are confirmed. Once it is decided, the confirmed value
/// is shown.
#[derive(Debug, Clone, PartialEq)]
pub struct OptimisticValue<V> {
    confirmed: V,
    version: LogIndex,
    pending: Option<PendingWrite<V>>,
}

/// The player's newest write, while it is undecided.
#[derive(Debug, Clone, PartialEq)]
struct PendingWrite<V> {
    value: V,
    seq: ClientSeq,
}

impl<V: PartialEq> OptimisticValue<V> {
    /// Starts with a confirmed value.
    #[must_use]
    pub const fn new(value: V, version: LogIndex) -> Self {
        Self {
            confirmed: value,
            version,
            pending: None,
        }
    }

    /// The value to show.
    #[must_use]
    pub fn shown(&self) -> &V {
        self.pending
            .as_ref()
            .map_or(&self.confirmed, |pending| &pending.value)
    }

    /// The last value that the log has confirmed, without this player's pending writes.
    #[must_use]
    pub const fn confirmed(&self) -> &V {
        &self.confirmed
    }

    /// The log index of the commit that wrote the confirmed value.
    #[must_use]
    pub const fn version(&self) -> LogIndex {
        self.version
    }

    /// The sequence number of the player's newest undecided write.
    #[must_use]
    pub fn pending(&self) -> Option<ClientSeq> {
        self.pending.as_ref().map(|pending| pending.seq)
    }

    /// Records a local write that was proposed with sequence number `seq`.
    pub fn wrote(&mut self, value: V, seq: ClientSeq) {
        self.pending = Some(PendingWrite { value, seq });
    }

    /// Records a committed write. `own` is the sequence number if this player proposed the commit.
    /// Returns the value to show, if it has changed.
    pub fn committed(&mut self, value: V, version: LogIndex, own: Option<ClientSeq>) -> Option<&V> {
        let decided = own.and_then(|seq| self.decided(seq));
        let is_shown = decided.as_ref().unwrap_or(&self.confirmed) == &value;
        self.confirmed = value;
        self.version = version;
        (self.pending.is_none() && !is_shown).then_some(&self.confirmed)
    }

    /// Like [`committed`](Self::committed), for another player's write that is known to differ from
    /// the confirmed value. This saves a comparison.
    pub fn committed_other(&mut self, value: V, version: LogIndex) -> Option<&V> {
        self.confirmed = value;
        self.version = version;
        self.pending.is_none().then_some(&self.confirmed)
    }

    /// Records that a proposal was rejected or that its outcome is unknown. Returns the value to
    /// show, if it has changed.
    pub fn rejected(&mut self, seq: ClientSeq) -> Option<&V> {
        let decided = self.decided(seq)?;
        (decided != self.confirmed).then_some(&self.confirmed)
    }

    /// Removes and returns the pending write if `seq` decides it.
    fn decided(&mut self, seq: ClientSeq) -> Option<V> {
        self.pending
            .take_if(|pending| pending.seq <= seq)
            .map(|pending| pending.value)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use proptest::prelude::*;

    use super::*;

    /// Runs lines like `wrote red 1`, `committed red own 1`, `committed blue`, `rejected 1` and
    /// appends the shown value to each, with `*` while a write is undecided.
    fn transcript(lines: &str) -> String {
        let mut slot = OptimisticValue::new("white".to_owned(), LogIndex(1));
        let mut version = 1;
        let seq = |word: &str| ClientSeq(word.parse().unwrap());
        let play = |line: &str| {
            let before = slot.shown().clone();
            let changed = match *line.split_whitespace().collect::<Vec<_>>() {
                ["wrote", value, at] => {
                    slot.wrote(value.into(), seq(at));
                    None
                }
                ["committed", value, ref own @ ..] => {
                    version += 1;
                    let own = own.get(1).map(|word| seq(word));
                    slot.committed(value.into(), LogIndex(version), own)
                        .cloned()
                }
                ["rejected", at] => slot.rejected(seq(at)).cloned(),
                _ => panic!("no such line: {line}"),
            };
            if !line.starts_with("wrote") {
                assert_eq!(changed.is_some(), before != *slot.shown(), "at {line}");
            }
            let star = if slot.pending().is_some() { "*" } else { "" };
            format!("{line} -> {}{star}\n", slot.shown())
        };
        lines
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
            .map(play)
            .collect()
    }

    #[test]
    fn a_local_write_is_shown_immediately_and_kept_when_confirmed() {
        let seen = transcript("wrote red 1\ncommitted red own 1");
        assert_eq!(seen, "wrote red 1 -> red*\ncommitted red own 1 -> red\n");
    }

    #[test]
    fn a_rejected_write_reverts_to_the_latest_confirmed_value() {
        let seen = transcript("wrote red 1\ncommitted blue\nrejected 1");
        assert_eq!(
            seen,
            "wrote red 1 -> red*\ncommitted blue -> red*\nrejected 1 -> blue\n"
        );
    }

    #[test]
    fn only_the_newest_pending_write_is_shown() {
        let seen = transcript("wrote red 1\nwrote blue 2\ncommitted red own 1\nrejected 2");
        assert_eq!(
            seen,
            "wrote red 1 -> red*\nwrote blue 2 -> blue*\ncommitted red own 1 -> blue*\n\
             rejected 2 -> red\n"
        );
    }

    #[test]
    fn the_loser_of_a_grab_sees_the_winner_after_the_rejection() {
        let seen = transcript("wrote me 1\ncommitted other\nrejected 1");
        assert_eq!(
            seen,
            "wrote me 1 -> me*\ncommitted other -> me*\nrejected 1 -> other\n"
        );
    }

    #[test]
    fn rejecting_the_newest_write_shows_the_confirmed_value_despite_older_pending_writes() {
        let seen = transcript("wrote red 1\nwrote huge 2\nrejected 2\ncommitted red own 1");
        assert_eq!(
            seen,
            "wrote red 1 -> red*\nwrote huge 2 -> huge*\nrejected 2 -> white\n\
             committed red own 1 -> red\n"
        );
    }

    #[derive(Debug, Clone)]
    enum WriteAction {
        Write(u8),
        Foreign(u8),
        Decide { accepted: bool },
    }

    fn steps() -> impl Strategy<Value = Vec<WriteAction>> {
        let step = prop_oneof![
            any::<u8>().prop_map(WriteAction::Write),
            any::<u8>().prop_map(WriteAction::Foreign),
            any::<bool>().prop_map(|accepted| WriteAction::Decide { accepted }),
        ];
        prop::collection::vec(step, 0..60)
    }

    /// A leader that decides proposals in order.
    struct Model {
        proposed: VecDeque<(ClientSeq, u8)>,
        confirmed: u8,
        version: LogIndex,
        slot: OptimisticValue<u8>,
    }

    impl Model {
        fn decide(&mut self, accepted: bool) {
            let Some((seq, value)) = self.proposed.pop_front() else {
                return;
            };
            if accepted {
                self.commit(value, Some(seq));
            } else {
                self.slot.rejected(seq);
            }
        }

        fn commit(&mut self, value: u8, own: Option<ClientSeq>) {
            self.version = self.version.next();
            self.confirmed = value;
            let (slot, version) = (&mut self.slot, self.version);
            if own.is_none() && *slot.confirmed() != value {
                let mut compared = slot.clone();
                let shown = compared.committed(value, version, None).copied();
                assert_eq!(slot.committed_other(value, version).copied(), shown);
                assert_eq!(*slot, compared);
            } else {
                slot.committed(value, version, own);
            }
        }
    }

    proptest! {
        #[test]
        fn after_all_decisions_the_confirmed_value_is_shown(steps in steps()) {
            let mut model = Model {
                proposed: VecDeque::new(),
                confirmed: 0,
                version: LogIndex(1),
                slot: OptimisticValue::new(0, LogIndex(1)),
            };
            let mut seq = ClientSeq(0);
            for step in steps {
                match step {
                    WriteAction::Write(value) => {
                        seq = seq.next();
                        model.proposed.push_back((seq, value));
                        model.slot.wrote(value, seq);
                    }
                    WriteAction::Foreign(value) => model.commit(value, None),
                    WriteAction::Decide { accepted } => model.decide(accepted),
                }
                let newest = model.proposed.back().map_or(model.confirmed, |(_, value)| *value);
                prop_assert_eq!(
                    *model.slot.shown(),
                    newest,
                    "the newest local write is shown until it is decided"
                );
            }
            while !model.proposed.is_empty() {
                model.decide(false);
            }
            prop_assert_eq!(model.slot.shown(), &model.confirmed);
            prop_assert_eq!(model.slot.confirmed(), &model.confirmed);
            prop_assert_eq!(model.slot.version(), model.version);
        }
    }
}
