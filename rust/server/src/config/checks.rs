//! Validates the list of a cluster's servers. Each error suggests a fix.

use std::collections::BTreeMap;

use synced_protocol::{id::ServerId, limits::MAX_SERVERS, store::MemberAddress};

/// The number of servers that vote in the directory and the default room. Further servers hold only
/// other rooms.
pub(crate) const VOTERS_MAX: usize = 5;

/// Checks a list of servers. It may have two or four entries, since it can be a part of a cluster,
/// or a cluster that uses the cores of one machine.
///
/// # Errors
/// Fails if the list is empty or too long, or if an id or address is repeated.
pub(crate) fn servers(list: &[MemberAddress]) -> Result<(), String> {
    range(list.len())?;
    entries(list)
}

/// Checks the entries of a list, but not its length.
///
/// # Errors
/// Fails if an id or address is repeated.
pub(crate) fn entries(list: &[MemberAddress]) -> Result<(), String> {
    numbers_are_different(list)?;
    addresses_are_different(list)
}

/// Checks the number of servers in a cluster that should tolerate failures.
///
/// # Errors
/// Fails if `count` is 0, 2, 4, or greater than [`MAX_SERVERS`].
pub(crate) fn number(count: usize) -> Result<(), String> {
    range(count)?;
    if count < VOTERS_MAX && count.is_multiple_of(2) {
        let (fewer, more) = (count - 1, count + 1);
        return Err(format!(
            "{count} servers tolerate no more failures than {fewer}; use {fewer} or {more}"
        ));
    }
    Ok(())
}

fn range(count: usize) -> Result<(), String> {
    match count {
        0 => Err("a cluster needs at least 1 server, or 3 or 5 to tolerate failures".to_owned()),
        1..=MAX_SERVERS => Ok(()),
        _ => Err(format!(
            "{count} servers are too many; use at most {MAX_SERVERS}"
        )),
    }
}

fn numbers_are_different(list: &[MemberAddress]) -> Result<(), String> {
    let mut seen: BTreeMap<ServerId, &MemberAddress> = BTreeMap::new();
    for member in list {
        if let Some(other) = seen.insert(member.peer.server, member) {
            let free = free_number(list);
            return Err(format!(
                "{} is listed twice, at {} and at {}; use another id for one entry, such as {free}",
                member.peer.server, other.peer.address, member.peer.address
            ));
        }
    }
    Ok(())
}

fn free_number(list: &[MemberAddress]) -> u16 {
    (1..=u16::MAX)
        .find(|number| list.iter().all(|member| member.peer.server.0 != *number))
        .unwrap_or(u16::MAX)
}

fn addresses_are_different(list: &[MemberAddress]) -> Result<(), String> {
    let mut seen: BTreeMap<&str, String> = BTreeMap::new();
    for member in list {
        let server = member.peer.server;
        for (address, whose) in [
            (&member.peer.address, format!("{server} for its peers")),
            (&member.players, format!("{server} for players")),
        ] {
            if let Some(other) = seen.insert(address, whose.clone()) {
                return Err(format!(
                    "{address} is assigned twice, to {other} and to {whose}; each needs its own \
                     UDP port"
                ));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::server_list::ServerList;

    fn list(text: &str) -> Vec<MemberAddress> {
        text.parse::<ServerList>().unwrap().0
    }

    #[test]
    fn two_or_four_servers_suggest_the_adjacent_odd_counts() {
        for (count, text) in [
            (2, "2 servers tolerate no more failures than 1; use 1 or 3"),
            (4, "4 servers tolerate no more failures than 3; use 3 or 5"),
        ] {
            assert_eq!(number(count), Err(text.to_owned()));
        }
        assert!(
            [1, 3]
                .into_iter()
                .chain(5..=MAX_SERVERS)
                .all(|count| number(count).is_ok())
        );
    }

    #[test]
    fn the_server_count_has_a_minimum_and_a_maximum() {
        assert!(number(0).unwrap_err().contains("at least 1"));
        let too_many = number(MAX_SERVERS + 1).unwrap_err();
        assert!(too_many.contains("at most 64"), "{too_many}");
    }

    #[test]
    fn a_duplicate_server_id_suggests_a_free_id() {
        let twice = servers(&list("1 a:1 a:2, 2 b:1 b:2, 1 c:1 c:2")).unwrap_err();
        for part in ["server 1 is listed twice", "a:1", "c:1", "such as 3"] {
            assert!(twice.contains(part), "{twice}");
        }
    }

    #[test]
    fn a_duplicate_address_names_both_servers() {
        let clash = servers(&list("1 a:1 a:2, 2 b:1 b:2, 3 c:1 a:1")).unwrap_err();
        for part in [
            "a:1 is assigned twice",
            "server 1 for its peers",
            "server 3 for players",
        ] {
            assert!(clash.contains(part), "{clash}");
        }
        assert_eq!(servers(&list("1 a:1 a:2, 2 b:1 b:2, 3 c:1 c:2")), Ok(()));
    }
}
