//! `synced cluster recover`: continues with the data that is left when more than half of the servers have lost their memory at once.
//!
//! Nothing that the former replicas agreed on is certain any more. So the most advanced log that is left is given to new replicas of the
//! same servers, which are bound by no former vote.

mod choose_log;
mod folder_exchange;
mod report;
mod survey;

use synced_storage::{Store, StoreIdentity};
use synced_transport::clock;

pub(crate) use self::folder_exchange::complete;
use self::{choose_log::RecoveredLog, folder_exchange::FolderExchange, survey::Survey};
use super::folder::ClusterFolder;
use crate::{cli::Recover, exit::Failure, output};

/// Recreates the store of every server with the most advanced log that any of them holds.
///
/// # Errors
/// When a server runs, the cluster can continue without this, no data is left, or the system refuses. Nothing is changed then.
pub(crate) fn recover(options: &Recover) -> Result<(), Failure> {
    let folder = ClusterFolder::open(&options.directory.directory)?;
    complete(&folder)?;
    let survey = Survey::of(&folder)?;
    survey.check(options.force)?;
    let (best, recovered) = RecoveredLog::of(folder.servers(), &survey, clock::unix_now())?;
    let swap = FolderExchange::new(&survey);
    for place in survey.here() {
        let identity = StoreIdentity {
            cluster: folder.file().id.0.to_string(),
            server: place.server,
            incarnation: recovered.incarnation,
            durability: place.durability,
        };
        swap.draft(&place.data, |draft| {
            Store::create(draft, &identity, std::slice::from_ref(&recovered.group))
        })?;
    }
    let report = report::of(&folder, &survey, best, &recovered, &swap);
    // Some systems cannot rename a folder with open files.
    let places: Vec<_> = survey.here().map(|place| place.data.clone()).collect();
    drop(survey);
    swap.exchange(&places)?;
    output::print(&report)
}
