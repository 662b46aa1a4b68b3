//! Limits the API's connections.
//!
//! Each kind of [`Access`] has its own limit, so a stranger never displaces a client that has shown
//! a token. A new connection is never refused, because it may be the operator's: the site with the
//! most connections loses its oldest instead.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc};

use synced_transport::work::WorkMeter;
use tokio::{task::AbortHandle, time};

use crate::{
    caller::{Access, Caller},
    limits,
};

const LIMITS: [(Access, usize); 4] = [
    (Access::Anonymous, limits::ANONYMOUS_CONNECTIONS_MAX),
    (Access::ReadOnly, limits::TOKEN_CONNECTIONS_MAX),
    (Access::Operator, limits::TOKEN_CONNECTIONS_MAX),
    (Access::Certificate, limits::CERTIFICATE_CONNECTIONS_MAX),
];

/// The connections of one thread.
#[derive(Debug)]
pub(super) struct Connections {
    /// Oldest first.
    tasks: Vec<(Caller, AbortHandle)>,
    work: Arc<WorkMeter>,
}

impl Connections {
    pub(super) fn new() -> Self {
        Self {
            tasks: Vec::new(),
            work: WorkMeter::new(limits::ANONYMOUS_WORK),
        }
    }

    /// Runs `served`, which closes its connection when it is dropped.
    pub(super) fn spawn(
        &mut self,
        caller: Caller,
        served: impl Future<Output = ()> + Send + 'static,
    ) {
        let (watched, account) = (caller.clone(), self.work.account(caller.address()));
        let task = tokio::spawn(async move {
            tokio::pin!(served);
            let is_anonymous = || watched.proven() == Access::Anonymous;
            let metered = account.run_while(is_anonymous, &mut served);
            let is_open = time::timeout(limits::ANONYMOUS_TIME_MAX, metered)
                .await
                .is_err();
            if is_open && !is_anonymous() {
                served.await;
            }
        });
        self.tasks.retain(|(_, task)| !task.is_finished());
        self.tasks.push((caller, task.abort_handle()));
        for (access, max) in LIMITS {
            while let Some(index) = self.surplus(access, max) {
                self.tasks.remove(index).1.abort();
            }
        }
    }

    /// Returns the index of the connection to close, if more than `max` have this access.
    fn surplus(&self, access: Access, max: usize) -> Option<usize> {
        let callers = || {
            let all = self.tasks.iter().map(|(caller, _)| caller).enumerate();
            all.filter(|(_, caller)| caller.proven() == access)
        };
        callers().nth(max)?;
        let mut sites = BTreeMap::new();
        for (index, caller) in callers() {
            sites.entry(caller.site()).or_insert((0, Reverse(index))).0 += 1;
        }
        sites.into_values().max().map(|(_, Reverse(oldest))| oldest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_flood_displaces_neither_a_token_nor_another_site() {
        let mut connections = Connections::new();
        let caller = |host: u8| Caller::new([192, 0, 2, host].into(), None);
        let operator = caller(1);
        operator.prove(Access::Operator);
        let flood = (0..3 * limits::ANONYMOUS_CONNECTIONS_MAX).map(|_| caller(1));
        for caller in [operator, caller(2)].into_iter().chain(flood) {
            connections.spawn(caller, std::future::pending());
        }
        assert_eq!(
            connections.tasks.len(),
            1 + limits::ANONYMOUS_CONNECTIONS_MAX
        );
        assert_eq!(connections.tasks[0].0.proven(), Access::Operator);
        assert_eq!(connections.tasks[1].0.site(), caller(2).site());
    }
}
