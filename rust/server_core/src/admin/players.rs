//! The operator ends the stay of players, and keeps them out for a time.

use std::{fmt, net::IpAddr};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use synced_protocol::{
    id::PlayerId,
    link::ConnectionId,
    message::{AccountHash, NetworkHash, Refusal},
    short_text::{Reason, Role},
    time::Micros,
};
use synced_world::Player;

use crate::{admission::Grant, connection::ConnectionState, server::Server};

const MINUTE: u64 = 60_000_000;

/// Who may not join, and for how long. Each server keeps its own list, and the operator asks all of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ban {
    /// As the operator has named the player, account or address.
    pub who: String,
    account: Option<AccountHash>,
    network: Option<NetworkHash>,
    /// In session time.
    until: Micros,
    reason: Reason,
}

/// Whom the operator means.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Who {
    /// The player with this number.
    Player(u32),
    /// The only player of this name.
    Name(String),
    /// Whoever has this account.
    Account(String),
    /// Whoever plays from there.
    Address(IpAddr),
}

impl fmt::Display for Who {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Player(number) => write!(f, "player {number}"),
            Self::Name(text) | Self::Account(text) => f.write_str(text),
            Self::Address(address) => address.fmt(f),
        }
    }
}

impl Ban {
    fn concerns(&self, account: Option<AccountHash>, network: NetworkHash) -> bool {
        let is_account = self.account.is_some() && self.account == account;
        is_account || self.network == Some(network)
    }

    /// From 1 on while it holds, else 0.
    fn minutes_left(&self, now: Micros) -> u32 {
        let minutes = self.until.since(now).0.div_ceil(MINUTE);
        u32::try_from(minutes).unwrap_or(u32::MAX)
    }

    fn refusal(&self, now: Micros) -> Refusal {
        Refusal::Removed {
            reason: self.reason,
            minutes: self.minutes_left(now),
        }
    }
}

impl Server {
    /// Who may not join.
    #[must_use]
    pub fn bans(&self) -> &[Ban] {
        &self.bans
    }

    /// Keeps out who was kept out before a restart.
    pub fn restore_bans(&mut self, bans: Vec<Ban>) {
        self.bans = bans;
    }

    /// Why a client may not join or come back, if so.
    pub(crate) fn find_ban(
        &self,
        now: Micros,
        id: ConnectionId,
        grant: &Grant,
        returning: Option<PlayerId>,
    ) -> Option<Refusal> {
        let client = self.connections.get(&id)?;
        let returning = returning.and_then(|player| self.world.player(player));
        let admission = grant.admission.or(returning.and_then(Player::admission));
        let account = admission.map(|admission| admission.account);
        let now = self.session_time(now);
        let mut bans = self.bans.iter();
        let ban =
            bans.find(|ban| ban.concerns(account, client.network) && ban.minutes_left(now) > 0);
        ban.map(|ban| ban.refusal(now))
    }

    /// Ends the stay of players, and keeps them out for a time if that is not zero. Returns who they are.
    ///
    /// # Errors
    /// What the operator has to do instead.
    pub(crate) fn kick(
        &mut self,
        now: Micros,
        who: &Who,
        span: Micros,
        reason: &str,
    ) -> Result<Value, String> {
        let players = self.players_who(who)?;
        let (reason, minutes) = (Reason::new(reason), 0);
        let mut refusal = Refusal::Removed { reason, minutes };
        if span > Micros::ZERO {
            let session_time = self.session_time(now);
            let new = self.new_bans(who, &players, session_time + span, reason)?;
            refusal = new.first().map_or(refusal, |ban| ban.refusal(session_time));
            self.bans.retain(|ban| {
                ban.minutes_left(session_time) > 0 && new.iter().all(|new| new.who != ban.who)
            });
            self.bans.extend(new);
        } else if players.is_empty() {
            return Err(format!("{who} is not in the session"));
        }
        let names = players.iter().map(|player| self.name_of(*player));
        let removed: Vec<_> = names.collect();
        for player in players {
            self.end_stay(now, player, &refusal);
        }
        Ok(json!({ "removed": removed }))
    }

    /// Lets in again who was kept out.
    ///
    /// # Errors
    /// When nobody of that name was.
    pub(crate) fn pardon(&mut self, who: &str) -> Result<Value, String> {
        let before = self.bans.len();
        self.bans.retain(|ban| ban.who != who);
        if self.bans.len() == before {
            return Err(format!("{who:?} is not kept out"));
        }
        Ok(json!({}))
    }

    /// The players who are connected to this server.
    pub(crate) fn list_players(&self) -> Value {
        let players = self.connections.values().filter_map(|connection| {
            let ConnectionState::Joined(player) = connection.state else {
                return None;
            };
            let known = self.world.player(player)?;
            let roles: Vec<_> = known.roles().iter().map(Role::as_str).collect();
            let address = connection.remote.ip().to_canonical();
            Some(json!({"player": player.0, "name": known.name(), "address": address, "roles": roles}))
        });
        players.collect()
    }

    /// Who may not join.
    pub(crate) fn list_bans(&self, now: Micros) -> Value {
        let now = self.session_time(now);
        let bans = self.bans.iter().filter(|ban| ban.minutes_left(now) > 0);
        let bans = bans.map(
            |ban| json!({"who": ban.who, "minutes": ban.minutes_left(now), "reason": ban.reason}),
        );
        bans.collect()
    }

    fn players_who(&self, who: &Who) -> Result<Vec<PlayerId>, String> {
        self.find(who, self.world.players())
    }

    /// Those of some players whom the operator means.
    pub(crate) fn find<'a>(
        &self,
        who: &Who,
        players: impl Iterator<Item = (PlayerId, &'a Player)>,
    ) -> Result<Vec<PlayerId>, String> {
        let account = match who {
            Who::Account(name) => Some(self.account(name)?),
            _ => None,
        };
        let is_meant = |(id, known): &(PlayerId, &Player)| match who {
            Who::Player(number) => id.0 == *number,
            Who::Name(name) => known.name() == name,
            Who::Account(_) => known.admission().map(|admission| admission.account) == account,
            Who::Address(address) => {
                let network = self.sessions.network_hash(*address);
                network != NetworkHash::UNKNOWN && known.network() == network
            }
        };
        let players: Vec<_> = players.filter(is_meant).map(|(id, _)| id).collect();
        if matches!(who, Who::Name(_)) && players.len() > 1 {
            let numbers: Vec<_> = players.iter().map(|player| player.0.to_string()).collect();
            return Err(format!(
                "{} players are called {who}: name one by number, of {}",
                players.len(),
                numbers.join(", ")
            ));
        }
        Ok(players)
    }

    /// An account stays the same wherever the player comes from. Who has none is known by the network address.
    fn new_bans(
        &self,
        who: &Who,
        players: &[PlayerId],
        until: Micros,
        reason: Reason,
    ) -> Result<Vec<Ban>, String> {
        let ban = |who: String, account: Option<AccountHash>, network: NetworkHash| {
            let network = (account.is_none()).then_some(network);
            if network == Some(NetworkHash::UNKNOWN) {
                return Err(format!(
                    "{who} plays on the server's own machine without an account, and can only be removed: leave out --ban"
                ));
            }
            Ok(Ban {
                who,
                account,
                network,
                until,
                reason,
            })
        };
        let unknown = NetworkHash::UNKNOWN;
        match who {
            Who::Account(name) => Ok(vec![ban(name.clone(), Some(self.account(name)?), unknown)?]),
            Who::Address(address) => {
                let network = self.sessions.network_hash(*address);
                Ok(vec![ban(address.to_string(), None, network)?])
            }
            Who::Player(_) | Who::Name(_) if players.is_empty() => Err(format!(
                "{who} is not in the session: name an account or an address to keep out"
            )),
            Who::Player(_) | Who::Name(_) => {
                let known = players
                    .iter()
                    .filter_map(|player| self.world.player(*player));
                let bans = known.map(|known| {
                    let account = known.admission().map(|admission| admission.account);
                    ban(known.name().to_owned(), account, known.network())
                });
                bans.collect()
            }
        }
    }

    fn name_of(&self, player: PlayerId) -> Value {
        let name = self.world.player(player).map(Player::name);
        json!({"player": player.0, "name": name})
    }

    /// The server that has the player's connection tells why; the leader removes who has none.
    fn end_stay(&mut self, now: Micros, player: PlayerId, refusal: &Refusal) {
        let session = self.sessions.get(player);
        match session.and_then(|session| session.connection) {
            Some(id) => {
                tracing::info!(
                    connection = id.0,
                    player = player.0,
                    "removed by the operator"
                );
                if let Some(connection) = self.connections.get_mut(&id) {
                    connection.backlog.clear();
                }
                self.leave(now, id);
                if let Err(code) = self.refuse(now, id, refusal.clone()) {
                    self.disconnect(now, id, code);
                }
            }
            None if self.is_leader && !self.registry.is_connected(player) => {
                self.remove_player(now, player);
            }
            None => {}
        }
    }
}
