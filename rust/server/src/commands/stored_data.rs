//! Corrects a saved value, and exports or deletes the data of one player.

use synced_api::{Assign, IdentityAction, IdentityPage, SearchIdentity};
use synced_protocol::hexadecimal;
use synced_server_core::requests::{Assignment, GetIdentity, IdentityData};

use super::target::Target;
use crate::{
    auth::random_secret::random_secret,
    cli::{Identity, Set, TargetDirectory},
    exit::{Exit, Failure},
    output,
};

/// Sets a value.
///
/// # Errors
/// Fails if the value does not exist or has another type, or if the room has no leader.
pub(crate) fn set(options: Set, target_dir: &TargetDirectory) -> Result<(), Failure> {
    let request = Assign {
        room: options.room.code().into(),
        key: hexadecimal::encode(&random_secret()?),
        assignment: Assignment {
            node: options.node,
            property: options.property,
            keys: options.key,
            value: options
                .value
                .parse()
                .unwrap_or_else(|_| options.value.into()),
        },
    };
    let index = Target::find(target_dir)?.client().ask(&request)?.log_index;
    output::print(&format!("the value is confirmed at log index {index}\n"))
}

/// Prints the identity of an account.
///
/// # Errors
/// Fails if no server responds.
pub(crate) fn identity_of(account: String, target_dir: &TargetDirectory) -> Result<(), Failure> {
    let found = Target::find(target_dir)?
        .client()
        .ask(&GetIdentity { account })?;
    output::print(&format!("{}\n", found.identity))
}

/// Exports or deletes the data of an identity.
///
/// # Errors
/// Fails if any room is unavailable, after handling all others.
pub(crate) fn identity(
    action: IdentityAction,
    options: &Identity,
    target_dir: &TargetDirectory,
) -> Result<(), Failure> {
    let IdentityPage {
        rooms,
        failures,
        kept_reports,
        ..
    } = search(action, options, target_dir)?;
    let text = match action {
        IdentityAction::Export => {
            serde_json::to_string_pretty(&rooms).map_err(Failure::internal)?
        }
        IdentityAction::Delete if rooms.is_empty() => "nothing was deleted in any room".to_owned(),
        IdentityAction::Delete => Vec::from_iter(rooms.iter().flat_map(deletion_lines)).join("\n"),
    };
    output::print(&format!("{text}\n"))?;
    for id in kept_reports {
        output::print(&format!(
            "kept a report about the player; `synced players reports dismiss {id}` deletes it\n"
        ))?;
    }
    if failures.is_empty() {
        return Ok(());
    }
    let failures = failures
        .iter()
        .map(|failure| format!("room {}: {}", failure.room, failure.error));
    let failures = Vec::from_iter(failures).join("\n");
    Err(Failure::new(
        Exit::Unanswered,
        format_args!("repeat the command when these rooms are available:\n{failures}"),
    ))
}

fn search(
    action: IdentityAction,
    options: &Identity,
    target_dir: &TargetDirectory,
) -> Result<IdentityPage, Failure> {
    let target = Target::find(target_dir)?;
    let (mut all, mut next) = (IdentityPage::default(), Some(0));
    while let Some(from) = next {
        let identity = options.identity.clone();
        let page = target.client().ask(&SearchIdentity {
            identity,
            action,
            from,
        })?;
        all.rooms.extend(page.rooms);
        all.failures.extend(page.failures);
        all.kept_reports.extend(page.kept_reports);
        next = page.next;
    }
    Ok(all)
}

fn deletion_lines(found: &IdentityData) -> Vec<String> {
    let mut lines = Vec::new();
    for (verb, values) in [
        ("deleted", &found.entries),
        ("kept a mention in", &found.mentions),
    ] {
        for value in values {
            // Players choose names and keys, so they could contain terminal control sequences.
            let place = [&value.path]
                .into_iter()
                .chain(&value.property)
                .chain(&value.keys);
            let place = Vec::from_iter(place.map(|name| name.escape_debug().to_string()));
            lines.push(format!("{verb} {}", place.join(" ")));
        }
    }
    let remarks = [
        (
            found.truncated,
            "the list is cut, but all entries are deleted",
        ),
        (
            found.in_settings,
            "kept a mention in the room's settings; `synced rooms close` deletes the room",
        ),
        (
            found.player_name.is_some(),
            "the player is here, so the game may store new data",
        ),
    ];
    lines.extend(
        remarks
            .into_iter()
            .filter(|(applies, _)| *applies)
            .map(|(_, text)| text.to_owned()),
    );
    lines
        .iter()
        .map(|line| format!("room {}: {line}", found.room))
        .collect()
}
