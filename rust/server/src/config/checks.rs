//! Validates the list of a cluster's servers. Each error suggests a fix.

use std::collections::BTreeMap;

use synced_protocol::{id::ServerId, limits::MAX_SERVERS, store::MemberAddress};

/// Checks a list of voting servers.
///
/// # Errors
/// Fails if the number of servers is invalid, or if an id or address is repeated.
pub(crate) fn servers(list: &[MemberAddress]) -> Result<(), String> {
    number(list.len())?;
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

/// Checks the number of voting servers.
///
/// # Errors
/// Fails if `count` is even or greater than [`MAX_SERVERS`].
pub(crate) fn number(count: usize) -> Result<(), String> {
    match count {
        0 => Err("a cluster needs at least 1 server, or 3 or 5 to tolerate failures".to_owned()),
        count if count > MAX_SERVERS => Err(format!(
            "{count} servers are too many, since each commit waits for a majority; use at most \
             {MAX_SERVERS}"
        )),
        count if count.is_multiple_of(2) => Err(even(count)),
        _ => Ok(()),
    }
}

fn even(count: usize) -> String {
    let (fewer, more) = (count - 1, count + 1);
    let advice = format!("{count} servers tolerate no more failures than {fewer}; use {fewer}");
    if more <= MAX_SERVERS {
        format!("{advice} or {more}")
    } else {
        advice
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
    fn an_even_server_count_suggests_the_adjacent_odd_counts() {
        for (count, text) in [
            (2, "2 servers tolerate no more failures than 1; use 1 or 3"),
            (4, "4 servers tolerate no more failures than 3; use 3 or 5"),
            (6, "6 servers tolerate no more failures than 5; use 5 or 7"),
            (
                14,
                "14 servers tolerate no more failures than 13; use 13 or 15",
            ),
        ] {
            assert_eq!(number(count), Err(text.to_owned()));
        }
        assert!(
            (1..=MAX_SERVERS)
                .step_by(2)
                .all(|count| number(count).is_ok())
        );
    }

    #[test]
    fn the_server_count_has_a_minimum_and_a_maximum() {
        assert!(number(0).unwrap_err().contains("at least 1"));
        let too_many = number(MAX_SERVERS + 1).unwrap_err();
        assert!(too_many.contains("at most 15"), "{too_many}");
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
