//! The host removes players, on whichever server they are.

use synced_client::event::EndReason;
use synced_protocol::{
    id::NodeId,
    message::Refusal,
    mutation::{Mutation, Rejection},
    short_text::Reason,
};

use crate::{
    net::{Net, server},
    views::{SOON, try_to},
};

#[test]
fn only_the_host_can_kick_and_the_player_is_told_why() {
    let mut net = Net::stopped(3, |_| Default::default());
    net.config.host_rights = true;
    net.start_all();
    net.wait_for_leader();
    let host = net.join_at("host", server(1));
    let reason = Reason::new("spam");
    for number in 1..=3 {
        let guest = net.join_at(&format!("guest {number}"), server(number));
        let [kick_host, kick_guest] = [host, guest].map(|target| Mutation::Kick {
            player: net.client(target).id(),
            reason,
            ban_s: 0,
        });
        let refused = Some(Rejection::ServerOnly(NodeId::ROOT));
        assert_eq!(try_to(&mut net, guest, kick_host), refused);
        assert_eq!(try_to(&mut net, host, kick_guest), None);
        net.run(SOON);
        let end = EndReason::Refused(Refusal::Removed {
            reason: reason.to_string(),
            minutes: 0,
        });
        assert_eq!(net.received(guest).ended, Some(end));
        assert_eq!(net.client(host).world().players().len(), 1);
    }
}
