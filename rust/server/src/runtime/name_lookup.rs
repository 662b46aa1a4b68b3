//! Resolves the host names of a cluster's servers, to warn about mistakes.

use std::net::ToSocketAddrs as _;

use synced_protocol::store::MemberAddress;

/// Returns a message for each peer host name that does not currently resolve on this machine.
pub(crate) fn unresolved<'a>(members: impl Iterator<Item = &'a MemberAddress>) -> Vec<String> {
    members
        .filter_map(|member| lookup_error(&member.peer.address, member))
        .collect()
}

fn lookup_error(address: &str, member: &MemberAddress) -> Option<String> {
    let why = match address.to_socket_addrs().map(|mut found| found.next()) {
        Ok(Some(_)) => return None,
        Ok(None) => "no address found".to_owned(),
        Err(error) => error.to_string(),
    };
    let (host, port) = address.rsplit_once(':').unwrap_or((address, "4970"));
    Some(format!(
        "{} has the address {address}, but {host} does not resolve on this machine ({why}); fix \
         the host name, or use an address like 10.0.0.3:{port}",
        member.peer.server
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::server_list::ServerList;

    #[test]
    fn an_unresolved_host_name_is_reported_with_advice() {
        let list: ServerList = "1 127.0.0.1:1 a:1, 2 [::1]:1 b:1, 3 nowhere.invalid:7 c:1"
            .parse()
            .unwrap();
        let errors = unresolved(list.0.iter());
        assert_eq!(errors.len(), 1);
        for part in ["server 3", "nowhere.invalid:7", "like 10.0.0.3:7"] {
            assert!(errors[0].contains(part), "{errors:?}");
        }
    }
}
