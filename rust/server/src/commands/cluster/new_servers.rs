//! Chooses ids and addresses for new servers, and creates their folders.

use synced_protocol::{id::ServerId, peer::PeerAddress, store::MemberAddress};
use synced_transport::cluster::CertificateAuthority;

use super::{folder::ClusterFolder, init};
use crate::{
    cli::Add,
    config::{
        checks,
        server_list::{HostPort, server_id},
        settings::Settings,
    },
    exit::Failure,
};

/// Returns the addresses of the servers to add, and creates their folders if needed.
pub(crate) fn new_servers(
    folder: &ClusterFolder,
    options: &Add,
) -> Result<Vec<MemberAddress>, Failure> {
    let mut known = folder.servers().to_vec();
    let servers = wanted(&known, options)?;
    let mut new_servers = Vec::new();
    for (index, server) in servers.into_iter().enumerate() {
        let given = options
            .peer_address
            .get(index)
            .cloned()
            .zip(options.players_address.get(index).cloned());
        let member = existing_or_created(folder, server, given, &known)?;
        known.retain(|other| other.peer.server != server);
        known.push(member.clone());
        new_servers.push(member);
    }
    Ok(new_servers)
}

fn wanted(known: &[MemberAddress], options: &Add) -> Result<Vec<ServerId>, Failure> {
    let last = known
        .iter()
        .map(|member| member.peer.server.0)
        .max()
        .unwrap_or(0);
    let servers: Vec<_> = match &options.server[..] {
        [] => (1..=if checks::number(known.len() + 1).is_ok() {
            1
        } else {
            2
        })
            .map(|more| ServerId(last.saturating_add(more)))
            .collect(),
        given => given.iter().map(|number| server_id(*number)).collect(),
    };
    let addresses = [options.peer_address.len(), options.players_address.len()];
    if addresses != [0, 0] && addresses != [servers.len(); 2] {
        return Err(Failure::configuration(format_args!(
            "--peer-address has {} and --players-address has {} addresses for {} servers; pass one \
             of each per server in the order of --server, or omit both flags",
            addresses[0],
            addresses[1],
            servers.len()
        )));
    }
    let others = known
        .iter()
        .filter(|member| !servers.contains(&member.peer.server));
    let count = others.count() + servers.len();
    checks::number(count).map_err(|what| {
        Failure::configuration(format_args!(
            "--server would leave an invalid \
            cluster size: {what}"
        ))
    })?;
    Ok(servers)
}

fn existing_or_created(
    folder: &ClusterFolder,
    server: ServerId,
    given: Option<(HostPort, HostPort)>,
    known: &[MemberAddress],
) -> Result<MemberAddress, Failure> {
    if let (Some(listed), Some(given)) = (folder.file().servers.of(server), &given)
        && *listed != member_address(server, given.clone())
    {
        return Err(Failure::configuration(format_args!(
            "{server} is already a member, at {} and {}; change its addresses with `synced \
             cluster move`",
            listed.peer.address, listed.players
        )));
    }
    let config = folder.server_config(server);
    if config.exists() {
        let configured = addresses_in(&Settings::from_file(&config)?, server, folder)?;
        return match given {
            Some(given) if member_address(server, given.clone()) != configured => {
                Err(Failure::configuration(format_args!(
                    "{} gives {server} the peer address {} and the address {} for players; omit \
                     --peer-address and --players-address, or edit the file",
                    config.display(),
                    configured.peer.address,
                    configured.players
                )))
            }
            _ => Ok(configured),
        };
    }
    let member = member(server, given, known)?;
    let authority = CertificateAuthority::load(folder.path())?;
    init::create_server_folder(folder, &authority, &member, init::Membership::Added)?;
    Ok(member)
}

fn addresses_in(
    settings: &Settings,
    server: ServerId,
    folder: &ClusterFolder,
) -> Result<MemberAddress, Failure> {
    let own = settings
        .cluster
        .peer_address
        .clone()
        .zip(settings.cluster.players_address.clone());
    // An initial server that was removed is still listed in its own configuration.
    let initial = settings.cluster.servers.as_ref();
    let listed = folder.file().servers.of(server);
    let listed = listed.or_else(|| initial?.of(server)).cloned();
    own.map(|own| member_address(server, own))
        .or(listed)
        .ok_or_else(|| {
            Failure::configuration(format_args!(
                "{} has no addresses for {server}; set peer_address and players_address",
                folder.server_config(server).display()
            ))
        })
}

/// Returns the given addresses of a new server, or else the next ports on the first server's host.
fn member(
    server: ServerId,
    given: Option<(HostPort, HostPort)>,
    known: &[MemberAddress],
) -> Result<MemberAddress, Failure> {
    let given = match given {
        Some(given) => given,
        None => next_addresses(known)?,
    };
    let member = member_address(server, given);
    let others = known.iter().filter(|other| other.peer.server != server);
    let all: Vec<_> = others.chain([&member]).cloned().collect();
    checks::entries(&all)
        .map_err(|what| Failure::configuration(format_args!("--server {}: {what}", server.0)))?;
    Ok(member)
}

pub(super) fn member_address(
    server: ServerId,
    (peer, players): (HostPort, HostPort),
) -> MemberAddress {
    MemberAddress {
        peer: PeerAddress {
            server,
            address: peer.0,
        },
        players: players.0,
    }
}

fn next_addresses(known: &[MemberAddress]) -> Result<(HostPort, HostPort), Failure> {
    let next = |address: fn(&MemberAddress) -> &str| {
        let first = address(known.first()?).rsplit_once(':')?.0;
        let ports = known.iter().filter_map(|member| {
            let (host, port) = address(member).rsplit_once(':')?;
            (host == first).then(|| port.parse::<u16>().ok()).flatten()
        });
        Some(HostPort(format!(
            "{first}:{}",
            ports.max()?.checked_add(1)?
        )))
    };
    let both = next(|member| &member.peer.address).zip(next(|member| &member.players));
    both.ok_or_else(|| {
        Failure::configuration(
            "no ports are left on the first server's host; \
        pass --peer-address and --players-address",
        )
    })
}
