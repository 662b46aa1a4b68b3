//! Generates and updates the configuration file of a server.

use std::{cmp::Reverse, fmt};

use synced_protocol::{id::ServerId, store::MemberAddress};
use toml::de::{DeTable, DeValue};

use super::{
    addresses::listen_for,
    folder::{ClusterFile, DATA_DIR, STATS_FILE, quoted},
};
use crate::config::server_list::{ServerList, line};

/// A setting that follows from a server's own addresses.
struct OwnSetting {
    table: Option<&'static str>,
    key: &'static str,
    value: String,
}

impl OwnSetting {
    fn all(member: &MemberAddress) -> [Self; 4] {
        let (peer, players) = (&member.peer.address, &member.players);
        [
            (None, "listen", listen_for(players)),
            (Some("cluster"), "peer_listen", listen_for(peer)),
            (Some("cluster"), "peer_address", peer.clone()),
            (Some("cluster"), "players_address", players.clone()),
        ]
        .map(|(table, key, value)| Self { table, key, value })
    }
}

impl fmt::Display for OwnSetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} = {}", self.key, quoted(&self.value))
    }
}

/// Returns the text of `server.toml`. `is_original` is true for the cluster's initial servers.
pub(crate) fn server_toml(file: &ClusterFile, member: &MemberAddress, is_original: bool) -> String {
    let [listen, peer_listen, peer_address, players_address] = OwnSetting::all(member);
    let own = if is_original {
        String::new()
    } else {
        format!("{peer_address}\n{players_address}\n")
    };
    let rooms = file.replicas.map_or_else(String::new, |replicas| {
        format!("\n[rooms]\nreplicas = {}\n", replicas.0)
    });
    format!(
        "# One server of a cluster. Paths are relative to this folder.\n# `synced serve \
         --print-default` documents all keys.\ngame = {}\ngame_version = {}\n{listen}\n\
         data_dir = \"{DATA_DIR}\"\nstats_file = \"{STATS_FILE}\"\n\n[cluster]\nid = \"{}\"\n\
         server = {}\nservers = {}\n{own}{peer_listen}\nidentity_dir = \".\"\ndurability \
         = \"{}\"\n{rooms}",
        quoted(&file.game),
        quoted(&file.game_version),
        file.id.0,
        member.peer.server.0,
        file.servers.to_toml(),
        file.durability,
    )
}

/// A `server.toml` after a server has moved.
pub(super) struct UpdatedFile {
    pub(super) text: String,
    /// The settings that the move concerns, but to which the operator has given other values.
    pub(super) kept: Vec<String>,
}

/// Replaces a server's addresses in the `server.toml` of `owner`. Layout and comments stay.
///
/// # Errors
/// Fails if the text is not TOML.
pub(super) fn with_moved_server(
    text: &str,
    owner: ServerId,
    old: &MemberAddress,
    new: &MemberAddress,
) -> Result<UpdatedFile, toml::de::Error> {
    let root = DeValue::Table(DeTable::parse(text)?.into_inner());
    let find = |table: Option<&str>, key: &str| match table {
        Some(table) => root.get(table)?.get_ref().get(key),
        None => root.get(key),
    };
    let (mut edits, mut kept) = (Vec::new(), Vec::new());
    let servers = find(Some("cluster"), "servers").and_then(|list| list.get_ref().as_array());
    for entry in servers.into_iter().flatten() {
        let listed = entry.get_ref().as_str().unwrap_or_default();
        let listed = listed.parse::<ServerList>().unwrap_or_default();
        match listed.of(new.peer.server) {
            Some(member) if member == old => edits.push((entry.span(), line(new))),
            Some(member) if member != new => kept.push(format!("entry {}", &text[entry.span()])),
            _ => {}
        }
    }
    if owner == new.peer.server {
        for (old, new) in OwnSetting::all(old).into_iter().zip(OwnSetting::all(new)) {
            let Some(found) = find(new.table, new.key) else {
                continue;
            };
            let value = found.get_ref().as_str().unwrap_or_default();
            if value == old.value {
                edits.push((found.span(), new.value));
            } else if value != new.value {
                kept.push(format!("{} = {}", new.key, &text[found.span()]));
            }
        }
    }
    // An edit shifts only the text behind it.
    edits.sort_by_key(|(span, _)| Reverse(span.start));
    let mut text = text.to_owned();
    for (span, value) in edits {
        text.replace_range(span, &quoted(&value));
    }
    Ok(UpdatedFile { text, kept })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn moved(text: &str, owner: u16) -> Result<UpdatedFile, toml::de::Error> {
        let ServerList(both) = "2 old:1 old:2, 2 newer:30 newer:40".parse().unwrap();
        with_moved_server(text, ServerId(owner), &both[0], &both[1])
    }

    #[test]
    fn a_move_finds_addresses_in_any_layout_and_can_be_repeated() {
        let before = r#"listen='[::]:2' # für "old:2"
            api.listen = "[::]:2"
            cluster = { "peer_listen"='[::]:1', servers = ['1 a:1 a:2', '2  old:1  old:2'] }"#;
        let after = r#"listen="[::]:40" # für "old:2"
            api.listen = "[::]:2"
            cluster = { "peer_listen"="[::]:30", servers = ['1 a:1 a:2', "2 newer:30 newer:40"] }"#;
        for text in [before, after] {
            let file = moved(text, 2).unwrap();
            assert_eq!((&*file.text, file.kept.len()), (after, 0));
        }
        let of_another = before.replace("'2  old:1  old:2'", "\"2 newer:30 newer:40\"");
        assert_eq!(moved(before, 1).unwrap().text, of_another);
    }

    #[test]
    fn a_move_reports_what_it_cannot_update() {
        let text = "listen = '10.0.0.2:2'\n[cluster]\nservers = ['2 nat:1 old:2']";
        let file = moved(text, 2).unwrap();
        assert_eq!(file.text, text);
        assert_eq!(
            file.kept,
            ["entry '2 nat:1 old:2'", "listen = '10.0.0.2:2'"]
        );
        assert!(moved("listen = ", 2).is_err());
    }
}
