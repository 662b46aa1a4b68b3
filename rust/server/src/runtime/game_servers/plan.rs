//! Decides when game servers are started, stopped and killed. It does no I/O.

use std::collections::BTreeMap;

use synced_protocol::{network::is_fair_share, room::RoomCode, time::Micros};
use synced_server_core::{GameServerDemand, GameServerStatus};

/// The delay before the second restart in a row. The first has none, and each further one doubles
/// it.
const RESTART_DELAY_MIN: Micros = Micros::from_millis(500);
const RESTART_DELAY_MAX: Micros = Micros::from_secs(30);
/// A game server's failures are forgotten once it has run for this long.
const STABLE_TIME: Micros = Micros::from_secs(30);
/// This many failures in a row are a crash loop.
const CRASH_LOOP_FAILURES: u32 = 3;
/// A game server that was asked to stop is killed after this time.
pub(super) const STOP_TIME_MAX: Micros = Micros::from_secs(3);

/// A room's code, or `None` for the default room.
pub(super) type Room = Option<RoomCode>;

/// What the driver must do with the game server of a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    Start,
    /// Ask it to quit.
    Stop,
    /// Kill it, because it hangs or does not quit.
    Kill,
    /// Report that it cannot start, because too many are running in all, or for its creator.
    ReportLimit,
}

/// A failure of a game server, after which it is restarted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Restart {
    pub(super) delay: Micros,
    pub(super) is_crash_loop: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// No process runs. One starts at this time, or when there is space for it.
    Due(Micros),
    /// The process has not joined its room yet.
    Starting,
    Running,
    Stopping,
}

#[derive(Debug)]
struct Slot {
    demand: GameServerDemand,
    phase: Phase,
    started_at: Micros,
    /// When the process is killed.
    deadline: Option<Micros>,
    failures: u32,
    is_over_limit: bool,
}

#[derive(Debug)]
pub(super) struct Plan {
    slots: BTreeMap<Room, Slot>,
    processes_max: usize,
    timeout: Micros,
}

/// Why the process of a game server has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Exit {
    /// The room has told it to leave.
    Dismissed,
    Unexplained,
}

impl Plan {
    pub(super) const fn new(processes_max: usize, timeout: Micros) -> Self {
        Self {
            slots: BTreeMap::new(),
            processes_max,
            timeout,
        }
    }

    /// Compares the processes with all current demands.
    ///
    /// Only a room's leader starts a first process. That one survives a change of leader, and its
    /// server also restarts it once, because the leader takes seconds to notice a crash.
    pub(super) fn update(
        &mut self,
        now: Micros,
        demands: &[GameServerDemand],
    ) -> Vec<(GameServerDemand, Action)> {
        let demands: BTreeMap<_, _> = demands
            .iter()
            .map(|demand| (demand.ticket.room, demand))
            .collect();
        for (room, demand) in demands.iter().filter(|(_, demand)| demand.is_missing) {
            self.slots.entry(*room).or_insert_with(|| Slot {
                demand: (*demand).clone(),
                phase: Phase::Due(now),
                started_at: now,
                deadline: None,
                failures: 0,
                is_over_limit: false,
            });
        }
        let mut actions = Vec::new();
        self.slots.retain(|room, slot| {
            // A new room can have the code of a closed one, but not its key.
            let demand = demands.get(room).filter(|demand| {
                (demand.ticket, &demand.game) == (slot.demand.ticket, &slot.demand.game)
            });
            match slot.phase {
                Phase::Due(_) => {
                    return demand.is_some_and(|demand| {
                        demand.is_missing || slot.failures == 1 || slot.failures > 1 && demand.leads
                    });
                }
                Phase::Starting | Phase::Running if demand.is_none() => {
                    (slot.phase, slot.deadline) = (Phase::Stopping, Some(now + STOP_TIME_MAX));
                    actions.push((slot.demand.clone(), Action::Stop));
                }
                _ if slot.deadline.take_if(|at| *at <= now).is_some() => {
                    actions.push((slot.demand.clone(), Action::Kill))
                }
                _ => {}
            }
            true
        });
        self.start_due(now, &mut actions);
        actions
    }

    /// Starts the game servers that are due, as far as the limits allow.
    fn start_due(&mut self, now: Micros, actions: &mut Vec<(GameServerDemand, Action)>) {
        let running = self
            .slots
            .values()
            .filter(|slot| !matches!(slot.phase, Phase::Due(_)));
        let mut creators: Vec<_> = running.map(|slot| slot.demand.creator).collect();
        let mut due: Vec<_> = self
            .slots
            .values_mut()
            .filter_map(|slot| match slot.phase {
                Phase::Due(at) if at <= now => Some((at, slot)),
                _ => None,
            })
            .collect();
        // A game in progress gets its place back before the room that has waited longest.
        due.sort_by_key(|(at, slot)| (slot.failures != 1, *at));
        for (_, slot) in due {
            let creator = slot.demand.creator;
            let own = creators.iter().filter(|other| **other == creator).count();
            let is_exempt = creator.is_none() || slot.failures == 1;
            let left = self.processes_max.checked_sub(creators.len() + 1);
            let fits = left.is_some_and(|left| is_exempt || is_fair_share(own + 1, left, 1));
            let was_over_limit = std::mem::replace(&mut slot.is_over_limit, !fits);
            if fits {
                creators.push(creator);
                (slot.phase, slot.started_at, slot.deadline) =
                    (Phase::Starting, now, Some(now + self.timeout));
                actions.push((slot.demand.clone(), Action::Start));
            } else if !was_over_limit {
                actions.push((slot.demand.clone(), Action::ReportLimit));
            }
        }
    }

    pub(super) fn on_heartbeat(&mut self, now: Micros, room: Room) {
        if let Some(slot) = self
            .slots
            .get_mut(&room)
            .filter(|slot| matches!(slot.phase, Phase::Starting | Phase::Running))
        {
            (slot.phase, slot.deadline) = (Phase::Running, Some(now + self.timeout));
            if now >= slot.started_at + STABLE_TIME {
                slot.failures = 0;
            }
        }
    }

    /// Handles a process that has ended or could not be started. Returns `None` if that is no
    /// failure.
    pub(super) fn on_exit(&mut self, now: Micros, room: Room, exit: Exit) -> Option<Restart> {
        let slot = self.slots.get_mut(&room)?;
        // One that is dismissed before it has joined would be started again without a delay.
        if exit == Exit::Dismissed && slot.phase == Phase::Running || slot.phase == Phase::Stopping
        {
            self.slots.remove(&room);
            return None;
        }
        let delay = slot
            .failures
            .checked_sub(1)
            .map_or(Micros::ZERO, |doublings| {
                Micros(RESTART_DELAY_MIN.0 << doublings.min(16)).min(RESTART_DELAY_MAX)
            });
        slot.failures += 1;
        slot.phase = Phase::Due(now + delay);
        Some(Restart {
            delay,
            is_crash_loop: slot.failures >= CRASH_LOOP_FAILURES,
        })
    }

    pub(super) fn statuses(&self) -> Vec<GameServerStatus> {
        let status = |slot: &Slot| {
            let state = match slot.phase {
                Phase::Stopping => "stopping",
                _ if slot.is_over_limit => "over the limit",
                _ if slot.failures >= CRASH_LOOP_FAILURES => "crash loop",
                Phase::Due(_) => "restarting",
                Phase::Starting => "starting",
                Phase::Running => "running",
            };
            GameServerStatus {
                room: slot.demand.ticket.room_name(),
                state: state.to_owned(),
                failures: slot.failures,
            }
        };
        self.slots.values().map(status).collect()
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::{
        game_server::Ticket,
        message::{Game, NetworkHash, ResumeToken},
    };
    use synced_server_core::Requester;

    use super::{Action::*, *};

    const TIMEOUT: Micros = Micros::from_secs(10);
    const ZERO: Micros = Micros::ZERO;

    fn demand(code: &str, leads: bool, is_missing: bool) -> GameServerDemand {
        let game = Game {
            name: "g".to_owned(),
            version: String::new(),
        };
        GameServerDemand {
            ticket: Ticket {
                room: code.parse().ok(),
                key: ResumeToken([1; 24]),
            },
            game,
            creator: None,
            leads,
            is_missing,
        }
    }

    fn update(plan: &mut Plan, now: Micros, demands: &[GameServerDemand]) -> Vec<Action> {
        plan.update(now, demands)
            .into_iter()
            .map(|(_, action)| action)
            .collect()
    }

    fn started() -> Plan {
        let mut plan = Plan::new(1, TIMEOUT);
        assert_eq!(update(&mut plan, ZERO, &[demand("", true, false)]), []);
        assert_eq!(update(&mut plan, ZERO, &[demand("", true, true)]), [Start]);
        plan
    }

    #[test]
    fn a_creator_gets_half_of_the_processes_that_others_leave_free() {
        let (mut plan, mut rooms) = (Plan::new(32, TIMEOUT), Vec::new());
        for (site, expected) in [(Some(1), 16), (Some(2), 8), (None, 8)] {
            for _ in 0..32 {
                let code = RoomCode::from(rooms.len() as u32).to_string();
                let creator = site.map(|site| Requester::Site(NetworkHash(site)));
                rooms.push(GameServerDemand {
                    creator,
                    ..demand(&code, true, true)
                });
            }
            let actions = update(&mut plan, ZERO, &rooms);
            assert_eq!(
                actions.iter().filter(|action| **action == Start).count(),
                expected
            );
        }
    }

    #[test]
    fn a_crash_loop_is_backed_off_and_reported_until_a_stable_run() {
        let (mut plan, mut now, room) = (started(), ZERO, [demand("", true, false)]);
        for (index, delay_ms) in [0, 500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000]
            .into_iter()
            .enumerate()
        {
            let delay = Micros::from_millis(delay_ms);
            assert_eq!(
                plan.on_exit(now, None, Exit::Unexplained),
                Some(Restart {
                    delay,
                    is_crash_loop: index >= 2
                })
            );
            now = now + delay;
            assert!(delay == ZERO || update(&mut plan, now - Micros(1), &room).is_empty());
            assert_eq!(update(&mut plan, now, &room), [Start]);
            plan.on_heartbeat(now, None);
        }
        assert_eq!(plan.statuses()[0].state, "crash loop");
        plan.on_heartbeat(now + STABLE_TIME, None);
        assert_eq!(plan.statuses()[0].state, "running");
        assert_eq!(
            plan.on_exit(now + STABLE_TIME, None, Exit::Unexplained)
                .unwrap()
                .delay,
            ZERO
        );
    }

    #[test]
    fn a_process_that_is_dismissed_before_it_joins_is_backed_off() {
        let (mut plan, room) = (started(), [demand("", true, true)]);
        for starts in [&[Start][..], &[]] {
            plan.on_exit(ZERO, None, Exit::Dismissed);
            assert_eq!(update(&mut plan, ZERO, &room), starts);
        }
    }

    #[test]
    fn a_process_without_heartbeats_is_killed_once_and_restarted() {
        let (mut plan, room) = (started(), [demand("", true, false)]);
        plan.on_heartbeat(Micros(1), None);
        assert_eq!(update(&mut plan, TIMEOUT, &room), []);
        assert_eq!(update(&mut plan, TIMEOUT + Micros(1), &room), [Kill]);
        assert_eq!(update(&mut plan, TIMEOUT + Micros(2), &room), []);
        plan.on_exit(TIMEOUT, None, Exit::Unexplained);
        assert_eq!(update(&mut plan, TIMEOUT, &room), [Start]);
    }

    #[test]
    fn a_former_leader_keeps_its_process_and_restarts_it_once_unless_it_was_replaced() {
        let room = [demand("", false, false)];
        for (exit, restarts) in [(Exit::Unexplained, &[Start][..]), (Exit::Dismissed, &[])] {
            let mut plan = started();
            plan.on_heartbeat(ZERO, None);
            assert_eq!(update(&mut plan, ZERO, &room), []);
            plan.on_exit(ZERO, None, exit);
            assert_eq!(update(&mut plan, ZERO, &room), restarts);
            plan.on_exit(ZERO, None, Exit::Unexplained);
            assert_eq!(update(&mut plan, TIMEOUT, &room), []);
            assert_eq!(plan.statuses(), []);
        }
    }

    #[test]
    fn a_room_beyond_the_limit_waits_until_the_process_of_a_closed_room_has_ended() {
        let (mut plan, rooms) = (
            started(),
            [demand("", true, false), demand("KWDMXB", true, true)],
        );
        assert_eq!(update(&mut plan, ZERO, &rooms), [ReportLimit]);
        plan.on_exit(Micros(1), None, Exit::Unexplained);
        assert_eq!(plan.update(Micros(1), &rooms)[0].0.ticket.room, None);
        assert_eq!(plan.statuses()[1].state, "over the limit");
        assert_eq!(update(&mut plan, ZERO, &rooms[1..]), [Stop]);
        plan.on_heartbeat(ZERO, None);
        assert_eq!(update(&mut plan, STOP_TIME_MAX, &rooms[1..]), [Kill]);
        assert_eq!(plan.on_exit(STOP_TIME_MAX, None, Exit::Unexplained), None);
        assert_eq!(update(&mut plan, STOP_TIME_MAX, &rooms[1..]), [Start]);
    }
}
