//! What a server reveals to strangers, and what it leaves on its disk.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use synced_client::SessionConfig;
use synced_harness::bot::spawn::spawn_number;
use synced_protocol::{
    mutation::{Mutation, OnOwnerLeft},
    room::{Password, RoomOptions, RoomRefusal, RoomRequest},
    value::Value,
};

use crate::{
    operating::ask,
    player_data::{enter, identity, store},
    rooms::{by_code, done, refused},
    support::{
        files, folder,
        joining::{in_room, join, with_token},
        run, serve, stop, synced,
    },
};

fn by_name(name: &str, password: &str) -> SessionConfig {
    in_room(RoomRequest::JoinOrCreate(Box::new(RoomOptions {
        name: name.to_owned(),
        password: Password(password.to_owned()),
        ..RoomOptions::default()
    })))
}

#[test]
fn a_password_leads_only_into_a_room_that_has_it() {
    let server = serve(&folder("password-without-room"), &[]);
    let enter = |config| join(server.invitation(), config);
    let stranger = enter(by_name("den", "")).unwrap();
    let code = stranger.seen().room.unwrap().to_string();
    for request in [by_name("den", "sesame"), in_room(by_code(&code, "sesame"))] {
        assert_eq!(enter(request).err(), refused(RoomRefusal::WrongPassword));
    }

    let _owner = enter(by_name("vault", "Café")).unwrap();
    enter(by_name("vault", " Cafe\u{301}\n")).unwrap();
    for wrong in ["café", " ", ""] {
        let end = enter(by_name("vault", wrong)).err();
        assert_eq!(end, refused(RoomRefusal::WrongPassword), "{wrong:?}");
    }
    stop(server);
}

#[test]
fn each_form_of_a_name_leads_to_one_room_unless_several_are_stored() {
    let folder = folder("forms-of-a-name");
    let server = serve(&folder, &[]);
    let room_of = |name| {
        let player = join(server.invitation(), by_name(name, ""));
        player.map(|player| player.seen().room.unwrap().to_string())
    };
    let first = room_of("Café").unwrap();
    for form in ["café", "CAFÉ \n", "Cafe\u{301}"] {
        assert_eq!(room_of(form).as_ref(), Ok(&first), "{form:?}");
    }
    assert_ne!(room_of("Cafe").unwrap(), first);

    let den = done(&folder, "rooms create --name Den --persistent");
    let (refusal, _) = ask(&folder, &["rooms", "create", "--name", "DEN"]);
    assert!(
        refusal.contains(&format!("room {den} is named")),
        "{refusal}"
    );
    done(&folder, &format!("rooms backup saved --room {den}"));
    done(&folder, &format!("rooms close {den}"));
    let shouted = done(&folder, "rooms create --name DEN");
    done(&folder, "rooms restore saved");
    assert_eq!([room_of("Den"), room_of("DEN")], [Ok(den), Ok(shouted)]);
    assert_eq!(room_of("den").err(), refused(RoomRefusal::AmbiguousName));
    stop(server);
}

#[test]
fn an_accounts_identity_differs_between_services_and_survives_a_restore_without_keys() {
    let (folder, other) = (folder("keyed-identity"), folder("keyed-identity-other"));
    let identity_in = |folder: &Path, arguments: &[&str]| {
        let server = serve(folder, arguments);
        let identity = done(folder, "players identity anna");
        if !folder.join("saved").exists() {
            done(folder, "rooms backup saved");
        }
        stop(server);
        identity
    };
    let first = identity_in(&folder, &[]);
    // printf account:anna | sha256sum
    let unkeyed = "471247b2ec8de993b0b7d2a3359705a5";
    assert_ne!(first, unkeyed);
    assert_eq!(identity_in(&folder, &[]), first);
    fs::remove_dir_all(folder.join("synced-data")).unwrap();
    done(
        &folder,
        "rooms restore saved --world-dir new --without-authority",
    );
    assert_eq!(identity_in(&folder, &["--world-dir", "new"]), first);

    let temporary = identity_in(&other, &["--temporary-world"]);
    assert_ne!(temporary, first);
    assert_eq!(identity_in(&other, &["--temporary-world"]), temporary);

    // An earlier release has left its keys, and no world.
    fs::remove_file(other.join("synced-data/accounts.key")).unwrap();
    assert_eq!(identity_in(&other, &[]), unkeyed);
}

#[test]
fn deleted_data_has_left_the_disk_when_the_server_has_stopped() {
    const DIARY: &str = "dear diary, nobody must read this";
    let folder = folder("erased-from-disk");
    let server = serve(&folder, &[]);
    let diary = || Value::String(DIARY.to_owned());
    store(&server, diary());
    let mut player = enter(&server, 1);
    let mut note = spawn_number(player.new_node(), player.player());
    (note.policy.visibility.owner_only, note.properties[0].value) = (1, diary());
    note.policy.on_owner_left = OnOwnerLeft::Release;
    player.confirm(Mutation::Spawn(note)).unwrap();
    player.leave().unwrap();
    let export = done(&folder, &format!("players export-data {}", identity(1)));
    assert_eq!(export.matches(DIARY).count(), 2, "{export}");
    let holders = || {
        let has_diary = |bytes: &[u8]| String::from_utf8_lossy(bytes).contains(DIARY);
        let files = files(&folder).into_iter();
        Vec::from_iter(files.filter(|file| has_diary(&file.1)).map(|file| file.0))
    };
    let is_private = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o077 == 0;
    let before = holders();
    assert!(!before.is_empty());
    assert!(before.iter().all(|file| {
        let mut folders = file.ancestors().take_while(|path| *path != folder);
        folders.any(is_private)
    }));

    done(&folder, &format!("players delete-data {}", identity(1)));
    stop(server);
    assert_eq!(holders(), Vec::<PathBuf>::new());
    stop(serve(&folder, &[]));
}

#[test]
fn a_token_admits_to_each_form_of_its_rooms_name() {
    let folder = folder("forms-in-a-token");
    let token = done(&folder, "token player --player ann --room café");
    let token = token.lines().next().unwrap();
    let server = serve(&folder, &["--tokens", "synced-tokens/public.pem"]);
    for (name, is_admitted) in [("CAFÉ", true), ("Cafe", false)] {
        done(&folder, &format!("rooms create --name {name}"));
        let token = with_token(token).token;
        let joined = join(
            server.invitation(),
            SessionConfig {
                token,
                ..by_name(name, "")
            },
        );
        assert_eq!(joined.is_ok(), is_admitted, "{name}");
    }
    stop(server);
}

#[test]
fn every_command_reads_a_path_like_a_setting() {
    let folder = folder("typed-paths");
    let sign = |keys| {
        let mut command = synced(
            &folder,
            &["token", "player", "--player", "ann", "--keys", keys],
        );
        run(command.env("HOME", folder.join("home")))
            .status
            .success()
    };
    for unclear in ["keys\r", "keys ", "“keys”", "\u{feff}keys"] {
        assert!(!sign(unclear), "{unclear:?}");
    }
    assert!(sign("~/keys"));
    let private = folder.join("home/keys/private.pem");
    let text = format!("\u{feff}{}", fs::read_to_string(&private).unwrap());
    fs::write(
        private,
        Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes)),
    )
    .unwrap();
    assert!(sign("~/keys"));
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
}
