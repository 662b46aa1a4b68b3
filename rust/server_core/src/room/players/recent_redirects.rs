//! Remembers recently redirected clients. If such a client comes back, it could not reach the other
//! server, so it is not redirected again.

use std::collections::VecDeque;

use synced_protocol::{message::JoinKeyHash, time::Micros};

use crate::config::{RECENT_REDIRECTS_MAX, RECENT_REDIRECTS_TIME};

#[derive(Debug, Default)]
pub(crate) struct RecentRedirects(VecDeque<(Micros, JoinKeyHash)>);

impl RecentRedirects {
    pub(crate) fn add(&mut self, now: Micros, client: JoinKeyHash) {
        if self.0.len() == RECENT_REDIRECTS_MAX {
            self.0.pop_front();
        }
        self.0.push_back((now, client));
    }

    pub(crate) fn contains(&mut self, now: Micros, client: JoinKeyHash) -> bool {
        let is_old = |(at, _): &mut (Micros, _)| now.since(*at) > RECENT_REDIRECTS_TIME;
        while self.0.pop_front_if(is_old).is_some() {}
        self.0.iter().any(|(_, known)| *known == client)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirects_expire_by_age_and_by_count() {
        let mut sent = RecentRedirects::default();
        let client = |number: usize| JoinKeyHash((number as u128).to_le_bytes());
        let now = Micros::from_secs(5);
        (0..=RECENT_REDIRECTS_MAX).for_each(|number| sent.add(now, client(number)));
        assert!(!sent.contains(now, client(0)) && sent.contains(now, client(1)));
        assert!(sent.contains(now + RECENT_REDIRECTS_TIME, client(1)));
        assert!(!sent.contains(now + RECENT_REDIRECTS_TIME + Micros(1), client(1)));
    }
}
