//! `synced cluster move`: changes the addresses of a server.

use synced_protocol::store::MemberAddress;
use synced_server_core::requests::{AddServers, ListMembers, NewServers};

use super::{
    change::{change, check_running, member},
    folder::ClusterFolder,
    new_servers::member_address,
    server_file::with_moved_server,
};
use crate::{
    cli::MoveServer,
    commands::service::ServiceClient,
    config::{checks, server_list::server_id},
    exit::Failure,
    files::{cannot_write, replace_file},
    output,
};

/// Writes the new addresses to the cluster's folder, and then to its directory.
///
/// # Errors
/// Fails between the two steps if the server does not respond at its new address.
pub(super) fn move_server(options: &MoveServer) -> Result<(), Failure> {
    let mut folder = ClusterFolder::open(&options.directory.directory)?;
    let server = server_id(options.server);
    let old = member(&folder, server)?.clone();
    let new = member_address(
        server,
        (
            options.peer_address.clone(),
            options.players_address.clone(),
        ),
    );
    if new != old {
        update_folder(&mut folder, &old, &new)?;
    }
    let operator = folder.admin_client()?;
    check_running(&folder, &operator, &new)?;
    let is_recorded = |_: &[u16]| {
        let members = ServiceClient::connect(&operator)
            .and_then(|mut client| client.ask_any(&ListMembers {}));
        members.unwrap_or_default().iter().any(|member| {
            member.peer_address.as_ref() == Some(&new.peer.address)
                && member.players_address.as_ref() == Some(&new.players)
        })
    };
    let servers = vec![new.clone().into()];
    change(&operator, &AddServers(NewServers { servers }), is_recorded)?;
    output::print(&format!(
        "{server} has moved\ninvite {}\n",
        folder.invitation()?
    ))
}

/// `cluster.toml` is written last, so that an interrupted command finds the old addresses again.
fn update_folder(
    folder: &mut ClusterFolder,
    old: &MemberAddress,
    new: &MemberAddress,
) -> Result<(), Failure> {
    let mut servers = folder.file().servers.clone();
    for member in servers.0.iter_mut().filter(|member| *member == old) {
        member.clone_from(new);
    }
    checks::entries(&servers.0).map_err(Failure::configuration)?;
    // A file that cannot be updated must stop the command before it has changed any other.
    let mut updates = Vec::new();
    for member in &servers.0 {
        let path = folder.server_config(member.peer.server);
        if !path.exists() {
            continue;
        }
        let before =
            synced_transport::read_text(&path).map_err(|error| cannot_write(&path, error))?;
        let after = with_moved_server(&before, member.peer.server, old, new).map_err(|error| {
            Failure::configuration(format_args!(
                "correct {}, then repeat this command: {error}",
                path.display()
            ))
        })?;
        updates.push((path, before, after));
    }
    for (path, before, after) in updates {
        if after.text != before {
            replace_file(&path, &after.text)?;
            output::print(&format!("updated {}\n", path.display()))?;
        }
        for setting in after.kept {
            output::print(&format!(
                "kept your own {setting} in {}; check that it suits the new address\n",
                path.display()
            ))?;
        }
    }
    folder.save_servers(servers)
}
