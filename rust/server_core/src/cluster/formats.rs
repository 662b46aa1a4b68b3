//! The format in which a server stores data, and sends it to other servers.
//!
//! Every message between servers names its sender's format, and the receiver adopts a newer one
//! before it reads the message. No server therefore holds data that its own format would drop,
//! whatever the order in which the logs of its groups advance.

use synced_protocol::versions::{Format, UnknownFormat};

#[derive(Debug, Clone, Copy)]
pub(crate) struct Formats {
    active: Format,
    newest: Format,
}

impl Formats {
    pub(crate) const fn new(active: Format, newest: Format) -> Self {
        let active = active.continued();
        Self { active, newest }
    }

    pub(super) const fn active(self) -> Format {
        self.active
    }

    pub(super) const fn newest(self) -> Format {
        self.newest
    }

    /// Changes to the format with this number if it is newer. Nothing ever lowers the format.
    pub(super) fn adopt(&mut self, number: u8) -> Result<(), UnknownFormat> {
        if number > self.newest.number() {
            return Err(UnknownFormat(number));
        }
        if number > self.active.number() {
            self.active = number.try_into()?;
            tracing::info!(
                "the upgrade is finalized: this server now writes {}",
                self.active
            );
        }
        Ok(())
    }
}
