//! The records that describe a game: writes this machine's, and validates those of others.

use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};

use if_addrs::IfAddr;
use mdns_sd::ResolvedService;
use synced_protocol::{control::PROTOCOL_VERSION, limits::MAX_ROOM_NAME_BYTES, message::Game};

use crate::tls::fingerprint::Fingerprint;

pub(super) const SERVICE_TYPE: &str = "_synced._udp.local.";

/// What a server tells everyone on its network.
#[derive(Debug, Clone)]
pub struct Announcement {
    /// The name that players see. It is cut to 64 bytes.
    pub name: String,
    /// The game that clients must run.
    pub game: Game,
    /// The address that the server is bound to.
    pub listen: SocketAddr,
    /// The certificate that clients pin.
    pub fingerprint: Fingerprint,
}

impl Announcement {
    pub(super) fn properties(&self) -> [(&'static str, String); 5] {
        [
            ("name", displayable(&self.name)),
            ("game", self.game.name.clone()),
            ("version", self.game.version.clone()),
            ("protocol", PROTOCOL_VERSION.to_string()),
            ("sha256", self.fingerprint.to_string()),
        ]
    }
}

/// A game that someone has announced. Nothing proves who that was.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LanGame {
    /// One line of 1 to 64 bytes.
    pub name: String,
    /// The version of the game: one line of at most 64 bytes.
    pub version: String,
    /// Whether the game has the same version and protocol version as here.
    pub is_joinable: bool,
    /// An address in one of this machine's subnets.
    pub address: SocketAddrV4,
    /// The certificate to pin.
    pub fingerprint: Fingerprint,
}

impl LanGame {
    /// The URL that pins the announced certificate, or `None` if the game is not joinable.
    #[must_use]
    pub fn url(&self) -> Option<String> {
        self.is_joinable
            .then(|| format!("synced://{}#sha256={}", self.address, self.fingerprint))
    }

    /// Returns `None` for another game, for malformed records, and if no address is local.
    pub(super) fn read(service: &ResolvedService, game: &Game, subnets: &[Subnet]) -> Option<Self> {
        let text = |key| service.get_property_val_str(key);
        if text("game")? != game.name || service.get_port() == 0 {
            return None;
        }
        let addresses = service.get_addresses_v4().into_iter();
        let ip = addresses
            .filter(|ip| subnets.iter().any(|subnet| subnet.has_host(*ip)))
            .min()?;
        let (name, version) = (displayable(text("name")?), text("version")?);
        let protocol: u16 = text("protocol")?.parse().ok()?;
        Some(Self {
            name: if name.is_empty() {
                ip.to_string()
            } else {
                name
            },
            version: displayable(version),
            is_joinable: version == game.version && protocol == PROTOCOL_VERSION,
            address: SocketAddrV4::new(ip, service.get_port()),
            fingerprint: text("sha256")?.parse().ok()?,
        })
    }
}

/// An IPv4 network to which this machine is attached.
#[derive(Debug, Clone, Copy)]
pub(super) struct Subnet {
    ip: Ipv4Addr,
    mask: Ipv4Addr,
}

impl Subnet {
    /// Leaves out the loopback interface and tunnels, which neighbors have no business naming.
    pub(super) fn of_this_machine() -> Vec<Self> {
        let interfaces = if_addrs::get_if_addrs().unwrap_or_default().into_iter();
        interfaces
            .filter(|interface| !interface.is_loopback() && !interface.is_p2p())
            .filter_map(|interface| match interface.addr {
                IfAddr::V4(address) => Some(Self {
                    ip: address.ip,
                    mask: address.netmask,
                }),
                IfAddr::V6(_) => None,
            })
            .collect()
    }

    fn has_host(self, ip: Ipv4Addr) -> bool {
        let network = self.ip & self.mask;
        ip & self.mask == network && ip != network && ip != network | !self.mask
    }
}

/// Reduces text to one short line, without the characters that hide text or reorder it.
fn displayable(text: &str) -> String {
    let line = synced_protocol::typed::displayable(text);
    let end = line.floor_char_boundary(MAX_ROOM_NAME_BYTES);
    line[..end].trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_becomes_one_visible_line_that_ends_at_a_character() {
        assert_eq!(displayable(" a\r\n\u{202e}b\u{200b}\0 "), "ab");
        assert_eq!(displayable(&"€".repeat(80)), "€".repeat(21));
    }

    #[test]
    fn a_subnet_has_neither_its_own_address_nor_its_broadcast_address() {
        let subnet = Subnet {
            ip: Ipv4Addr::new(192, 168, 1, 7),
            mask: Ipv4Addr::new(255, 255, 255, 0),
        };
        let has = |third, fourth| subnet.has_host(Ipv4Addr::new(192, 168, third, fourth));
        assert!(has(1, 1) && has(1, 7) && has(1, 254));
        assert!(!has(1, 0) && !has(1, 255) && !has(2, 7));
    }
}
