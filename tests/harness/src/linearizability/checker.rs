//! The search for a linearization.

use std::{collections::HashSet, fmt::Debug, hash::Hash};

/// A sequential model of the object.
pub trait Model {
    /// The input of an operation.
    type Input;
    /// The response of an operation.
    type Response;
    /// The state between two operations.
    type State: Clone + Eq + Hash + Debug;

    /// The state before any operation.
    fn initial_state(&self) -> Self::State;

    /// Returns the state after an operation, or `None` if the response is impossible in this state.
    /// An operation without a response may have had any result.
    fn step(
        &self,
        state: &Self::State,
        input: &Self::Input,
        response: Option<&Self::Response>,
    ) -> Option<Self::State>;
}

/// An operation and its time span. All times come from the same clock.
#[derive(Debug, Clone)]
pub struct Operation<A, B> {
    /// The invocation time.
    pub invoked_at: u64,
    /// The input of the operation.
    pub input: A,
    /// The time and value of the response. An operation without a response may take effect at any
    /// later time, or never.
    pub response: Option<(u64, B)>,
}

/// The result of the search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// There is a valid order.
    Linearizable,
    /// There is no valid order.
    NotLinearizable {
        /// The longest valid prefix, as indices into the history.
        longest: Vec<usize>,
    },
    /// The search exceeded its step limit.
    Undecided,
}

/// Searches for a valid order, in at most `steps_max` steps.
pub fn check<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Response>],
    steps_max: usize,
) -> Verdict {
    let mut search = Search::new(model, history);
    for _ in 0..steps_max {
        if let Some(verdict) = search.step() {
            return verdict;
        }
    }
    Verdict::Undecided
}

/// The invocation or response of an operation, by its index in the history.
#[derive(Debug, Clone, Copy)]
enum HistoryEvent {
    Invocation(usize),
    Response(usize),
}

/// The list's head, before the first event.
const HEAD: usize = 0;

struct Search<'a, M: Model> {
    model: &'a M,
    history: &'a [Operation<M::Input, M::Response>],
    events: EventList,
    /// The index in `events` that the search examines next.
    at: usize,
    state: M::State,
    placed: Vec<u64>,
    /// Each placed operation with the state before it.
    order: Vec<(usize, M::State)>,
    seen: HashSet<(Vec<u64>, M::State)>,
    longest: Vec<usize>,
    /// The length of the common prefix of `longest` and `order`.
    shared: usize,
}

impl<'a, M: Model> Search<'a, M> {
    fn new(model: &'a M, history: &'a [Operation<M::Input, M::Response>]) -> Self {
        let events = EventList::new(history);
        Self {
            at: events.next[HEAD],
            events,
            model,
            history,
            state: model.initial_state(),
            placed: vec![0; history.len().div_ceil(64)],
            order: Vec::new(),
            seen: HashSet::new(),
            longest: Vec::new(),
            shared: 0,
        }
    }

    fn step(&mut self) -> Option<Verdict> {
        if self.events.responses_left == 0 {
            return Some(Verdict::Linearizable);
        }
        match self.events.event_at(self.at) {
            Some(HistoryEvent::Invocation(operation)) if self.place(operation) => {
                self.at = self.events.next[HEAD]
            }
            Some(HistoryEvent::Invocation(_)) => self.at = self.events.next[self.at],
            // An operation must be placed before its response.
            Some(HistoryEvent::Response(_)) | None => return self.back(),
        }
        None
    }

    /// Places an operation next, if the model allows it and it was not tried before.
    fn place(&mut self, operation: usize) -> bool {
        let Operation {
            input, response, ..
        } = &self.history[operation];
        let response = response.as_ref().map(|(_, response)| response);
        let Some(state) = self.model.step(&self.state, input, response) else {
            return false;
        };
        flip(&mut self.placed, operation);
        if !self.seen.insert((self.placed.clone(), state.clone())) {
            flip(&mut self.placed, operation);
            return false;
        }
        let before = std::mem::replace(&mut self.state, state);
        self.order.push((operation, before));
        self.events.lift(operation);
        if self.order.len() > self.longest.len() {
            let rest = self.order[self.shared..].iter();
            self.longest.truncate(self.shared);
            self.longest.extend(rest.map(|(operation, _)| *operation));
            self.shared = self.order.len();
        }
        true
    }

    /// Backtracks: removes the last placed operation and continues after it.
    fn back(&mut self) -> Option<Verdict> {
        let Some((operation, before)) = self.order.pop() else {
            let longest = std::mem::take(&mut self.longest);
            return Some(Verdict::NotLinearizable { longest });
        };
        self.state = before;
        self.shared = self.shared.min(self.order.len());
        flip(&mut self.placed, operation);
        self.events.unlift(operation);
        self.at = self.events.next[self.events.of_invocation[operation]];
        None
    }
}

fn flip(bits: &mut [u64], index: usize) {
    bits[index / 64] ^= 1 << (index % 64);
}

/// The events of all operations that are not placed, as a circular doubly linked list; index 0 is
/// its head.
struct EventList {
    events: Vec<HistoryEvent>,
    next: Vec<usize>,
    previous: Vec<usize>,
    of_invocation: Vec<usize>,
    of_response: Vec<Option<usize>>,
    responses_left: usize,
}

impl EventList {
    fn new<A, B>(history: &[Operation<A, B>]) -> Self {
        let mut timed: Vec<(u64, u8, HistoryEvent)> = Vec::new();
        for (index, operation) in history.iter().enumerate() {
            // At equal times, invocations sort first, so that the operations overlap.
            timed.push((operation.invoked_at, 0, HistoryEvent::Invocation(index)));
            if let Some((at, _)) = &operation.response {
                timed.push((*at, 1, HistoryEvent::Response(index)));
            }
        }
        timed.sort_by_key(|(at, order, _)| (*at, *order));
        let events: Vec<HistoryEvent> = timed.into_iter().map(|(_, _, end)| end).collect();
        let count = events.len() + 1;
        let mut of_invocation = vec![0; history.len()];
        let mut of_response = vec![None; history.len()];
        for (index, kind) in events.iter().enumerate() {
            match *kind {
                HistoryEvent::Invocation(operation) => of_invocation[operation] = index + 1,
                HistoryEvent::Response(operation) => of_response[operation] = Some(index + 1),
            }
        }
        Self {
            next: (0..count).map(|index| (index + 1) % count).collect(),
            previous: (0..count)
                .map(|index| (index + count - 1) % count)
                .collect(),
            responses_left: of_response.iter().flatten().count(),
            events,
            of_invocation,
            of_response,
        }
    }

    fn event_at(&self, at: usize) -> Option<HistoryEvent> {
        at.checked_sub(1).map(|index| self.events[index])
    }

    fn lift(&mut self, operation: usize) {
        self.unlink(self.of_invocation[operation]);
        if let Some(response) = self.of_response[operation] {
            self.unlink(response);
            self.responses_left -= 1;
        }
    }

    /// Undoes the last [`lift`](Self::lift) that was not undone.
    fn unlift(&mut self, operation: usize) {
        if let Some(response) = self.of_response[operation] {
            self.link(response);
            self.responses_left += 1;
        }
        self.link(self.of_invocation[operation]);
    }

    fn unlink(&mut self, index: usize) {
        let (before, after) = (self.previous[index], self.next[index]);
        self.next[before] = after;
        self.previous[after] = before;
    }

    fn link(&mut self, index: usize) {
        let (before, after) = (self.previous[index], self.next[index]);
        self.next[before] = index;
        self.previous[after] = index;
    }
}

#[cfg(test)]
mod tests {
    use synced_testbed::{Purpose, Random};

    use super::*;
    use crate::linearizability::register::{
        Register,
        RegisterInput::{self, Write, WriteIf},
        RegisterResponse::{self, Refused, Written},
        RegisterVersion,
    };

    type Case = Vec<Operation<RegisterInput, RegisterResponse>>;

    fn operation(
        invoked_at: u64,
        input: RegisterInput,
        response: Option<(u64, RegisterResponse)>,
    ) -> Operation<RegisterInput, RegisterResponse> {
        Operation {
            invoked_at,
            input,
            response,
        }
    }

    fn verdict(history: &Case) -> Verdict {
        check(&Register::of(0, history), history, 1 << 20)
    }

    /// Tries every order, with every subset of the operations that have no response.
    fn by_force(history: &Case) -> bool {
        fn go(history: &Case, placed: u32, state: RegisterVersion) -> bool {
            let left = |index: &usize| placed & (1 << index) == 0;
            let answered = |index: usize| history[index].response.as_ref().map(|(at, _)| *at);
            let mut open = (0..history.len()).filter(left);
            if open.clone().all(|index| answered(index).is_none()) {
                return true;
            }
            let first_response = open.clone().filter_map(answered).min().unwrap_or(u64::MAX);
            open.any(|index| {
                let Operation {
                    invoked_at,
                    input,
                    response,
                } = &history[index];
                let response = response.as_ref().map(|(_, response)| response);
                *invoked_at <= first_response
                    && Register::default()
                        .step(&state, input, response)
                        .is_some_and(|state| go(history, placed | 1 << index, state))
            })
        }
        go(history, 0, Register::default().initial_state())
    }

    /// Generates a short random history, which may or may not be linearizable.
    fn any_history(seed: u64) -> Case {
        let mut random = Random::new(seed, Purpose::Players);
        let mut next = |end| random.below(end);
        (0..1 + next(6))
            .map(|_| {
                let invoked_at = next(12);
                let input = match next(2) {
                    0 => Write,
                    _ => WriteIf(next(4)),
                };
                let response = match (next(5), input) {
                    (0, _) => None,
                    (1 | 2, WriteIf(_)) => Some(Refused),
                    _ => Some(Written(1 + next(4))),
                };
                let response = response.map(|response| (invoked_at + next(6), response));
                operation(invoked_at, input, response)
            })
            .collect()
    }

    #[test]
    fn the_search_agrees_with_brute_force() {
        let mut counts = [0; 2];
        for seed in 1..20_000_u64 {
            let history = any_history(seed);
            let expected = by_force(&history);
            counts[usize::from(expected)] += 1;
            let found = verdict(&history);
            assert_eq!(found == Verdict::Linearizable, expected, "{history:?}");
        }
        assert!(counts.iter().all(|count| *count > 1_000), "{counts:?}");
    }

    #[test]
    fn a_lost_write_is_detected() {
        let history = vec![
            operation(0, Write, Some((1, Written(1)))),
            operation(2, Write, Some((3, Written(2)))),
            operation(4, WriteIf(1), Some((5, Written(3)))),
        ];
        let longest = vec![0, 1];
        assert_eq!(verdict(&history), Verdict::NotLinearizable { longest });
    }

    #[test]
    fn an_operation_without_a_response_may_or_may_not_have_taken_effect() {
        let lost = operation(0, WriteIf(0), None);
        let seen = |version| {
            vec![
                lost.clone(),
                operation(9, WriteIf(version), Some((10, Written(7)))),
            ]
        };
        assert_eq!(verdict(&seen(0)), Verdict::Linearizable);
        let mut refused = seen(0);
        refused[1].response = Some((10, Refused));
        assert_eq!(verdict(&refused), Verdict::Linearizable);
    }

    #[test]
    fn a_search_beyond_its_limit_is_undecided() {
        let history: Case = (0..8)
            .map(|_| operation(0, Write, Some((9, Written(1)))))
            .collect();
        assert_eq!(check(&Register::default(), &history, 3), Verdict::Undecided);
    }
}
