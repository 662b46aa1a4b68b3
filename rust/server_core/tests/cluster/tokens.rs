//! Tests of accounts and resume tokens across servers.

use synced_client::SessionConfig;
use synced_protocol::{link::CloseCode, message::SignedToken, time::Micros, value::Value};

use crate::{
    letters::Letters,
    messages::{CONFIRMED, set},
    net::{DELAY, Net, client_config, server},
};

const SOON: Micros = Micros::from_millis(100);

fn with_account(name: &str, account: &str) -> SessionConfig {
    SessionConfig {
        token: SignedToken(account.to_owned()),
        ..client_config(name)
    }
}

#[test]
fn an_account_has_only_one_player_across_all_servers() {
    let mut net = Net::new(3);
    for id in net.alive() {
        let verifier = Letters {
            resumes_until: Micros(u64::MAX),
            ..Letters::default()
        };
        net.act(id, |server, _| {
            server.core.require_tokens(Box::new(verifier))
        });
    }
    net.wait_for_leader();
    let ben = net.join_with(with_account("ben", "ben"), server(1));
    let phone = net.join_with(with_account("phone", "anna"), server(2));
    let headset = net.join_with(with_account("headset", "anna"), server(3));
    net.run(DELAY);
    assert_eq!(net.received(phone).closed, [CloseCode::Superseded]);
    // The phone tries to resume.
    let config = SessionConfig {
        host_token: Some(net.client(phone).welcome().token),
        ..with_account("phone", "anna")
    };
    let again = net.begin_with(config, Some(server(2)));
    net.run(Micros::from_secs(2));
    net.suspend(phone);
    net.suspend(again);
    for player in [ben, headset] {
        assert_eq!(net.received(player).welcomes.len(), 1);
    }
    assert_eq!(net.core(server(1)).world().players().len(), 2);
    net.assert_same_world();
}

#[test]
fn a_resume_token_stolen_before_a_failover_is_invalid_afterwards() {
    let mut net = Net::new(3);
    let leader = net.wait_for_leader();
    let ann = net.join_at("ann", leader);
    let cup = net.spawn(ann, 1);
    net.run(SOON);
    let stolen = Some(net.client(ann).welcome().token);
    net.kill(leader);
    net.run_until(Micros::from_secs(2), |net| {
        net.client(ann).home().is_some() && net.client(ann).home() != Some(leader)
    });
    net.propose(ann, set(cup, CONFIRMED, Value::Int(1)));
    net.run(SOON);
    for at in net.alive() {
        let thief = net.begin_with(
            SessionConfig {
                host_token: stolen,
                ..client_config("thief")
            },
            Some(at),
        );
        net.run_until(SOON, |net| !net.received(thief).closed.is_empty());
        assert_eq!(net.received(thief).closed, [CloseCode::Superseded]);
        net.disconnect(thief);
    }
    assert!(net.received(ann).closed.is_empty());
    assert_eq!(net.received(ann).confirmed.len(), 2);
}
