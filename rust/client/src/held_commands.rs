//! Holds back a game's commands, so that writes which are found later can be sent before them.

use crate::command::SessionCommand;

/// The commands from the beginning of one held operation to the beginning of the next. The default
/// precedes the first operation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span(u32);

#[derive(Debug, Default)]
pub(crate) struct HeldCommands {
    /// `None` while nothing is held back.
    current: Option<Span>,
    commands: Vec<(Span, SessionCommand)>,
}

impl HeldCommands {
    pub(crate) const fn current(&self) -> Option<Span> {
        self.current
    }

    pub(crate) fn begin_span(&mut self) -> Span {
        let next = Span(self.current.unwrap_or_default().0 + 1);
        *self.current.insert(next)
    }

    /// Appends a command to a span, or to the current one. Returns it if nothing is held back.
    pub(crate) fn hold(
        &mut self,
        span: Option<Span>,
        command: SessionCommand,
    ) -> Option<SessionCommand> {
        let Some(current) = self.current else {
            return Some(command);
        };
        self.commands
            .push((span.map_or(current, |span| span.min(current)), command));
        None
    }

    /// Stops holding, and returns the commands in the order in which they are sent.
    pub(crate) fn release(&mut self) -> impl Iterator<Item = SessionCommand> {
        self.current = None;
        self.commands.sort_by_key(|(span, _)| *span);
        self.commands.drain(..).map(|(_, command)| command)
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::{hlc::HlcTimestamp, mutation::Transaction};

    use super::*;
    use crate::session_channel::ring_buffers;

    #[test]
    fn a_later_proposal_is_sent_at_the_end_of_its_span() {
        let (mut channel, mut commands, ..) = ring_buffers(HlcTimestamp::default(), || {});
        let mut sent = || {
            let all = std::iter::from_fn(|| commands.pop().ok());
            Vec::from_iter(all.filter_map(|command| match command {
                SessionCommand::Propose { seq, .. } => Some(seq.0),
                _ => None,
            }))
        };
        let first = channel.begin_operation();
        channel.propose(Transaction::default());
        channel.begin_operation();
        channel.propose(Transaction::default());
        for span in [first, Span::default(), first] {
            channel.propose_in(Some(span), Transaction::default());
        }
        channel.end_frame();
        assert!(sent().is_empty());
        channel.flush();
        assert_eq!(sent(), [4, 1, 3, 5, 2]);
        channel.propose_in(Some(first), Transaction::default());
        assert_eq!(sent(), [6]);
    }
}
