//! Invitations: `synced://host:port/ROOM#sha256=fingerprint`.

use std::{fmt, str::FromStr};

use synced_protocol::room::{RoomCode, RoomRequest};
use synced_transport::{ServerAddress, Trust, link_in};

use super::connection::SessionConnection;

/// The longest text that Steam passes on.
const WRITTEN_BYTES_MAX: usize = 255;
/// Bounds what a stranger can have printed. The invite URL of a large cluster fits.
const READ_BYTES_MAX: usize = 4_096;

/// A server and one of its rooms, or a hosted game.
#[derive(Debug, Clone)]
pub(crate) struct Invitation {
    pub server: ServerAddress,
    /// `None` for the default room.
    pub room: Option<RoomCode>,
}

impl Invitation {
    pub(crate) const PREFIX: &str = "synced://";

    /// The invitation to the running session, once its room is known.
    pub(crate) fn to_session(connection: &SessionConnection) -> Option<Self> {
        let threads = connection.threads().filter(|_| !connection.is_leaving())?;
        let (route, mut server) = (threads.route(), threads.invite().clone());
        let pin = match route.trust {
            Trust::Fingerprint(pin) => Some(pin),
            Trust::FirstUse { .. } => route.contact.fingerprint(),
            _ => None,
        };
        if let Some(pin) = server.fingerprint().or(pin) {
            server = server.pinned(pin);
        }
        let room = match route.config.room {
            RoomRequest::Default => None,
            RoomRequest::Code { code, .. } => Some(code),
            _ => Some(connection.room()?.code),
        };
        Some(Self { server, room })
    }

    /// Whether the invitation claims to be for this server or its cluster. That proves nothing
    /// about the invitation's own addresses.
    pub(crate) fn names(&self, server: &ServerAddress) -> bool {
        match self.server.fingerprint().zip(server.fingerprint()) {
            Some((named, known)) => named == known,
            None => self.shares_host(server),
        }
    }

    /// Whether both lead to one session. The games of one device have the same certificate.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        self.room == other.room && self.names(&other.server) && self.shares_host(&other.server)
    }

    fn shares_host(&self, server: &ServerAddress) -> bool {
        self.server
            .hosts()
            .iter()
            .any(|host| server.hosts().contains(host))
    }
}

/// Splits a URL before its query and its fragment.
fn split_suffix(url: &str) -> (&str, &str) {
    url.split_at(url.find(['?', '#']).unwrap_or(url.len()))
}

impl fmt::Display for Invitation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let url = self.server.to_string();
        let (mut hosts, suffix) = split_suffix(&url);
        let room = self.room.map(|code| format!("/{code}")).unwrap_or_default();
        // One server of a cluster is enough to find the others.
        while hosts.len() + room.len() + suffix.len() > WRITTEN_BYTES_MAX
            && let Some((fewer, _)) = hosts.rsplit_once(',')
        {
            hosts = fewer;
        }
        write!(f, "{hosts}{room}{suffix}")
    }
}

impl FromStr for Invitation {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.len() > READ_BYTES_MAX {
            return Err(format!("it is longer than {READ_BYTES_MAX} bytes"));
        }
        let link = link_in(text).map_err(|fault| fault.to_string())?;
        // Any word could be the name of a host.
        if !text.to_ascii_lowercase().contains(Self::PREFIX) && !link.contains(['/', '#']) {
            return Err(format!("it has no \"{}\"", Self::PREFIX));
        }
        if !link.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err("it contains a space, a line break or a special character".to_owned());
        }
        let (path, suffix) = split_suffix(&link);
        if let Some((scheme, _)) = path.split_once("://") {
            return Err(format!(
                "it begins with \"{scheme}://\" instead of \"{}\"",
                Self::PREFIX
            ));
        }
        let (hosts, code) = path.split_once('/').unwrap_or((path, ""));
        let code = code.trim_end_matches('/');
        let server = format!("{hosts}{suffix}").parse::<ServerAddress>();
        let room = (!code.is_empty()).then(|| code.parse::<RoomCode>());
        Ok(Self {
            server: server.map_err(|fault| fault.to_string())?,
            room: room
                .transpose()
                .map_err(|fault| format!("\"{code}\" names no room: {fault}"))?,
        })
    }
}
