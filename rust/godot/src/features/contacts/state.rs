//! The state of contacts that belongs to a session. Only the features can reach it.

use synced_physics::{Arbiter, ContactRecords};

use crate::state::{FeatureLink, News, SessionState};

#[derive(Debug, Default)]
pub(crate) struct Contacts {
    records: ContactRecords,
    arbiter: Arbiter,
}

impl Contacts {
    pub(crate) fn hear(&mut self, news: News<'_>) {
        match news {
            News::Forgotten(id) => self.records.forget(id),
            News::CommitEnded(index) => self.records.commit_ended(index),
            News::CommitsSkipped => self.records.clear(),
            _ => {}
        }
    }
}

pub(in crate::features) trait ContactState {
    fn contact_records(&self) -> &ContactRecords;
    fn contact_records_mut(&mut self) -> &mut ContactRecords;
    fn arbiter(&mut self) -> &mut Arbiter;
}

impl ContactState for FeatureLink<SessionState> {
    fn contact_records(&self) -> &ContactRecords {
        &self.get::<Contacts>().records
    }

    fn contact_records_mut(&mut self) -> &mut ContactRecords {
        &mut self.get_mut::<Contacts>().records
    }

    fn arbiter(&mut self) -> &mut Arbiter {
        &mut self.get_mut::<Contacts>().arbiter
    }
}
