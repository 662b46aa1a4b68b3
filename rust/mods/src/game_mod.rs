//! A mod, which decides on players' transactions and can make its own changes.

use synced_protocol::{
    control,
    id::{ClientSeq, PlayerId},
    limits::{MAX_MUTATION_BYTES, MAX_MUTATION_MEMORY_BYTES},
    message::ClientMessage,
    mutation::{Mutation, Rejection, Transaction},
    short_text::Reason,
    time::Micros,
    whereabouts::Round,
};
use synced_world::{Player, World};

use crate::{
    fault::Fault,
    guest::{GuestMemory, GuestWriter},
    limits::{FUEL, MAX_REASON_BYTES, MESSAGE_ADDRESSES},
    machine::Machine,
    message::{self, Message},
    program::{LoadError, Program},
    server_calls::{BYTES_PER_INSTRUCTION, Run, ServerCalls, Used, readable},
    services::Services,
};

/// A loaded mod.
#[derive(Debug)]
pub struct Mod {
    on_propose: Option<u64>,
    on_event: Option<u64>,
    tick: Option<u64>,
    on_restart: Option<u64>,
    machine: Machine,
}

/// A mod's decision on a transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decision {
    /// Whether the transaction is allowed.
    pub verdict: Verdict,
    /// The resources that the mod used.
    pub used: Used,
}

/// Whether a transaction is allowed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// The transaction is allowed, possibly with modified values.
    Allowed,
    /// The transaction is rejected. The reason has at most [`MAX_REASON_BYTES`] bytes.
    Rejected(String),
    /// The mod faulted, so the transaction is rejected.
    Failed(Fault),
}

impl Verdict {
    /// Converts the verdict to the transaction's result.
    ///
    /// # Errors
    /// Returns [`Rejection::AgainstRules`] if the mod rejected the transaction, and
    /// [`Rejection::RulesFailed`] if it faulted.
    pub fn as_result(&self) -> Result<(), Rejection> {
        match self {
            Self::Allowed => Ok(()),
            Self::Rejected(reason) => Err(Rejection::AgainstRules(Reason::new(reason))),
            Self::Failed(_) => Err(Rejection::RulesFailed),
        }
    }
}

/// The changes that a mod makes in `on_event` or `tick`.
#[derive(Debug, Clone, PartialEq)]
pub struct Reaction {
    /// The mod's changes, which may be empty. A fault discards all of them.
    pub changes: Result<Transaction, Fault>,
    /// The resources that the mod used.
    pub used: Used,
}

impl Mod {
    /// Loads an ELF file.
    ///
    /// # Errors
    /// Returns a [`LoadError`] if the file is not a valid mod or exceeds a limit.
    pub fn load(file: &[u8]) -> Result<Self, LoadError> {
        let program = Program::read(file)?;
        Ok(Self {
            on_propose: program.on_propose,
            on_event: program.on_event,
            tick: program.tick,
            on_restart: program.on_restart,
            machine: Machine::new(program.code, program.parts),
        })
    }

    /// JIT-compiles the mod to machine code, which reaches the same decisions several times faster.
    /// Compilation takes a few milliseconds. Use it only for trusted mods: a mod could exploit a
    /// compiler bug to escape the sandbox.
    ///
    /// # Errors
    /// Returns a message if the mod cannot be compiled on this machine. It is then still
    /// interpreted.
    #[cfg(feature = "jit")]
    pub fn jit_compile(&mut self) -> Result<(), String> {
        let functions = [self.on_propose, self.on_event, self.tick, self.on_restart];
        self.machine.jit_compile(functions.into_iter().flatten())
    }

    /// Decides on a player's transaction, and may modify its values. `world` is the state that the
    /// transaction will be applied to.
    pub fn decide(
        &mut self,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
        services: &mut dyn Services,
    ) -> Decision {
        let mut run = Run::read_only(world, services);
        let answer = self.ask_about_all(&mut run, world, player, transaction);
        let (mut used, _) = run.finish();
        let verdict = match answer {
            Ok(None) => Verdict::Allowed,
            Ok(Some(reason)) => Verdict::Rejected(reason),
            Err(fault) => {
                used.instructions = FUEL;
                Verdict::Failed(fault)
            }
        };
        Decision { verdict, used }
    }

    /// Notifies the mod of a player's confirmed transaction, and returns its reaction. Returns
    /// `None` if the mod has no `on_event` function.
    pub fn react(
        &mut self,
        world: &World,
        player: PlayerId,
        transaction: &Transaction,
        services: &mut dyn Services,
    ) -> Option<Reaction> {
        let function = self.on_event?;
        Some(self.act(world, services, |game_mod, run| {
            let steps = &transaction.steps;
            for (index, mutation) in steps.iter().enumerate() {
                if message::is_passed_to_mods(mutation) {
                    let write = |writer: &mut GuestWriter<'_>| {
                        let message =
                            Message::write(writer, world, player, &steps[..index], mutation)?;
                        Some((message.address, ()))
                    };
                    game_mod.call(function, run, None, write)?;
                }
            }
            Ok(())
        }))
    }

    /// Whether the mod has a `tick` function.
    #[must_use]
    pub fn has_tick(&self) -> bool {
        self.tick.is_some()
    }

    /// Calls the mod's `tick` function with a session time. Returns `None` if it has none.
    pub fn tick(
        &mut self,
        world: &World,
        session_time: Micros,
        services: &mut dyn Services,
    ) -> Option<Reaction> {
        let function = self.tick?;
        Some(self.act(world, services, |game_mod, run| {
            game_mod.call(function, run, None, |_| Some((session_time.0, ())))?;
            Ok(())
        }))
    }

    fn act(
        &mut self,
        world: &World,
        services: &mut dyn Services,
        act: impl FnOnce(&mut Self, &mut Run<'_>) -> Result<(), Fault>,
    ) -> Reaction {
        let mut run = Run::acting(world, services);
        let done = act(self, &mut run);
        let (mut used, steps) = run.finish();
        let changes = done.and_then(|()| {
            let guards = Vec::new();
            let transaction = Transaction { guards, steps };
            fits(&transaction)
                .then_some(transaction)
                .ok_or(Fault::Answer)
        });
        if changes.is_err() {
            used.instructions = FUEL;
        }
        Reaction { changes, used }
    }

    /// Returns the reason if one of the mutations is rejected.
    fn ask_about_all(
        &mut self,
        run: &mut Run<'_>,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
    ) -> Result<Option<String>, Fault> {
        if let [Mutation::EndRound(round)] = transaction.steps[..] {
            return self.ask_about_restart(run, world, player, round);
        }
        let Some(function) = self.on_propose else {
            return Ok(None);
        };
        let mut is_changed = false;
        for index in 0..transaction.steps.len() {
            let (earlier, mutation) = (&transaction.steps[..index], &transaction.steps[index]);
            if !message::is_passed_to_mods(mutation) {
                continue;
            }
            let write = |writer: &mut GuestWriter<'_>| {
                let message = Message::write(writer, world, player, earlier, mutation)?;
                Some((message.address, message))
            };
            let (returned, message) = self.call(function, run, Some(transaction), write)?;
            let memory = self.machine.memory();
            if returned != 0 {
                return self.reason(returned);
            }
            let was_modified = message.read_back(memory, &mut transaction.steps[index]);
            is_changed |= was_modified.ok_or(Fault::Answer)?;
        }
        if is_changed && !fits(transaction) {
            return Err(Fault::Answer);
        }
        Ok(None)
    }

    /// Returns the reason if the round must go on. A restart undoes what a mod has decided, so a
    /// mod without `on_restart` allows none.
    fn ask_about_restart(
        &mut self,
        run: &mut Run<'_>,
        world: &World,
        player: PlayerId,
        round: Round,
    ) -> Result<Option<String>, Fault> {
        let is_over = world
            .level(round.level)
            .is_some_and(|level| (1..level.round).contains(&round.number));
        if is_over && !round.level.is_nested() || world.player(player).is_some_and(Player::hosts) {
            return Ok(None);
        }
        let Some(function) = self.on_restart else {
            return Ok(Some(
                "a mod of the room has no on_restart function. Add one to allow restarts"
                    .to_owned(),
            ));
        };
        let name = world.level_name(round.level).unwrap_or_default();
        let (returned, ()) =
            self.call(function, run, None, |writer| Some((writer.text(name)?, ())))?;
        self.reason(returned)
    }

    /// Reads the reason at the address that a function has returned, unless that is null.
    fn reason(&self, address: u64) -> Result<Option<String>, Fault> {
        if address == 0 {
            return Ok(None);
        }
        let reason = GuestMemory(self.machine.memory()).text(address, MAX_REASON_BYTES);
        Ok(Some(readable(
            reason.ok_or(Fault::Answer)?,
            MAX_REASON_BYTES,
        )))
    }

    /// Calls a function of the mod. `write` writes the input, and returns the argument and a value
    /// to pass through.
    fn call<M>(
        &mut self,
        function: u64,
        run: &mut Run<'_>,
        proposal: Option<&Transaction>,
        write: impl FnOnce(&mut GuestWriter<'_>) -> Option<(u64, M)>,
    ) -> Result<(u64, M), Fault> {
        let mut writer = self.machine.begin_message();
        let (argument, message) = write(&mut writer).ok_or(Fault::Message)?;
        let free = writer.next();
        let copied = free - MESSAGE_ADDRESSES.start;
        let fuel = FUEL.saturating_sub(run.charge((copied / BYTES_PER_INSTRUCTION) as u64));
        let mut server = ServerCalls::new(run, free, proposal);
        let ended = self.machine.call(function, argument, fuel, &mut server);
        run.charge(ended.instructions);
        Ok((ended.returned?, message))
    }
}

/// Whether a mod's transaction is within the size limits for a player's proposal.
fn fits(transaction: &Transaction) -> bool {
    let message = ClientMessage::Propose {
        seq: ClientSeq(u64::MAX),
        transaction: transaction.clone(),
    };
    transaction.memory_bytes() <= MAX_MUTATION_MEMORY_BYTES
        && control::encode(&message).is_ok_and(|frame| frame.len() <= MAX_MUTATION_BYTES)
}
