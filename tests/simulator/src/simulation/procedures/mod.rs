//! The operator's procedures, one at a time. They use the same logic as the commands of `synced`.

mod stage;
mod upgrade;

use synced_protocol::{id::ServerId, time::Micros};
use synced_server_core::{
    backup::{Collected, Collector, Servers, ServiceBackup},
    recovery::RoomRecovery,
    requests::RecoverRoom,
};

pub(super) use self::stage::Stage;
use self::{
    stage::{DOWNTIME, failed},
    upgrade::Upgrade,
};
use super::event::SimulatorEvent;
use crate::{
    checker::{Audit, Violation},
    plan::Procedure,
    system::Program,
};

const STEP_INTERVAL: Micros = Micros::from_millis(20);

#[derive(Default)]
pub(super) struct Procedures {
    running: Option<(Procedure, Phase)>,
    /// The last backup, with the audit as it was at the cut.
    backup: Option<(ServiceBackup, Audit)>,
    upgrade: Upgrade,
}

enum Phase {
    /// The servers are down, and the procedure continues with their disks.
    Halted,
    /// The rooms are being read. The audit is that from the start.
    Collecting(Box<(Collector, Audit)>),
    /// These dead rooms have yet to begin their new logs.
    Installing(Vec<(ServerId, RecoverRoom)>),
    /// The server hands its rooms over, and then restarts with this release.
    Replacing(ServerId, Program),
}

impl Procedures {
    pub(super) fn unfinished(&self) -> Option<String> {
        let (procedure, _) = self.running.as_ref()?;
        Some(format!("the procedure {procedure:?} has not ended"))
    }

    pub(super) fn begin(
        &mut self,
        procedure: Procedure,
        mut stage: Stage<'_>,
    ) -> Result<(), Violation> {
        let env = stage.env();
        let is_open = env
            .config
            .plan
            .bank
            .is_some_and(|bank| env.rooms.endowed().count() == usize::from(bank.rooms));
        if self.running.is_some() || !is_open {
            return Ok(());
        }
        let phase = match procedure {
            Procedure::ReplaceDisk => {
                stage.replace_disk();
                None
            }
            Procedure::RecoverRooms => stage.lose_room().then(|| collecting(&mut stage)),
            Procedure::Upgrade => match self.upgrade.next(&mut stage) {
                Some((server, program)) => {
                    stage.begin_stop(server)?;
                    Some(Phase::Replacing(server, program))
                }
                None => None,
            },
            Procedure::Backup => Some(collecting(&mut stage)),
            Procedure::Restore if self.backup.is_none() => Some(collecting(&mut stage)),
            _ => Some(Phase::Halted),
        };
        self.enter(procedure, phase, stage)
    }

    pub(super) fn step(&mut self, mut stage: Stage<'_>) -> Result<(), Violation> {
        let Some((procedure, phase)) = self.running.take() else {
            return Ok(());
        };
        let next = match phase {
            Phase::Halted => {
                match (procedure, &self.backup) {
                    (Procedure::Release, _) => stage.release()?,
                    (Procedure::Restore, Some((backup, audit))) => {
                        stage.restore(backup, audit.clone())?
                    }
                    _ => stage.recover(procedure == Procedure::ForcedRecover)?,
                }
                None
            }
            Phase::Collecting(mut state) => match state.0.step(stage.env().now(), &mut stage) {
                None => Some(Phase::Collecting(state)),
                Some(Ok(collected)) if procedure == Procedure::RecoverRooms => {
                    Some(plan_rooms(&collected, &mut stage)?)
                }
                Some(Ok(Collected { backup, dead })) if dead.is_empty() => {
                    let backup = ServiceBackup::decode(backup.encode().into()).map_err(failed)?;
                    let audit = stage.check_backup(&backup, &state.1)?;
                    self.backup = Some((backup, audit));
                    (procedure == Procedure::Restore).then_some(Phase::Halted)
                }
                Some(result) => {
                    let reason = result
                        .map_or_else(|error| format!("{error:?}"), |_| "a dead room".to_owned());
                    stage
                        .env()
                        .report
                        .count(format!("repeated reads after {reason}"));
                    Some(collecting(&mut stage))
                }
            },
            Phase::Replacing(server, program) => {
                stage.replace_program(server, program);
                None
            }
            Phase::Installing(requests) => install(requests, &mut stage)?,
        };
        self.enter(procedure, next, stage)
    }

    fn enter(
        &mut self,
        procedure: Procedure,
        phase: Option<Phase>,
        mut stage: Stage<'_>,
    ) -> Result<(), Violation> {
        if let Some(phase) = phase {
            let pause = if matches!(phase, Phase::Halted) {
                stage.halt();
                DOWNTIME
            } else {
                STEP_INTERVAL
            };
            stage
                .env()
                .scheduler
                .after(pause, SimulatorEvent::ContinueProcedure);
            self.running = Some((procedure, phase));
        }
        stage.finish()
    }
}

fn collecting(stage: &mut Stage<'_>) -> Phase {
    Phase::Collecting(Box::new((
        Collector::default(),
        stage.env().rooms.audit().clone(),
    )))
}

fn plan_rooms(
    Collected { backup, dead }: &Collected,
    stage: &mut Stage<'_>,
) -> Result<Phase, Violation> {
    if dead.iter().any(|room| !room.silent.is_empty()) {
        return Ok(collecting(stage));
    }
    let plan = RoomRecovery::plan(backup, dead).map_err(failed)?;
    stage.rewind(&plan.rooms, &plan.partial)?;
    if !plan.partial.is_empty() {
        stage
            .env()
            .report
            .count("room recoveries with reported partial transactions");
        // A player could repeat the lost half, for which the audit has no account.
        stage.crash_players();
    }
    Ok(Phase::Installing(plan.requests))
}

fn install(
    requests: Vec<(ServerId, RecoverRoom)>,
    stage: &mut Stage<'_>,
) -> Result<Option<Phase>, Violation> {
    let mut left = Vec::new();
    for (server, request) in requests {
        match stage.ask(server, request.clone()) {
            Ok(_) => stage
                .env()
                .report
                .count("rooms recovered in a running cluster"),
            Err(error) if error.leader.is_some() => left.push((server, request)),
            Err(error) => return Err(failed(error.error)),
        }
    }
    Ok((!left.is_empty()).then_some(Phase::Installing(left)))
}
