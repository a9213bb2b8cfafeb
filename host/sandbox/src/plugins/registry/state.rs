//! What the registry's thread knows about the files, their versions and the job types.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use arc_swap::ArcSwap;
use tokio::sync::watch;

use crate::LoadOptions;
use crate::plugins::approval::{Approval, Approvals};
use crate::plugins::entry::Table;
use crate::plugins::loader::{Loader, Ticket};
use crate::plugins::loads::LoadCounts;
use crate::plugins::names::{FileName, Ignored};
use crate::plugins::options::{PluginOptions, Source};
use crate::plugins::pin::Digest;
use crate::plugins::removals::Removals;
use crate::plugins::scan::Fingerprint;
use crate::plugins::state::State;
use crate::plugins::version::Version;
use crate::plugins::watch::Watch;

/// The state of the registry's thread, which alone tracks the files and their versions.
pub(super) struct RegistryThread {
    pub(super) options: PluginOptions,
    pub(super) approvals: Approvals,
    pub(super) loader: Loader,
    pub(super) watch: Watch,
    pub(super) files: BTreeMap<FileName, Result<Fingerprint, String>>,
    pub(super) removals: Removals,
    /// The fingerprint and the SHA-256 that each script had when it last loaded.
    pub(super) loaded_scripts: BTreeMap<FileName, (Fingerprint, Digest)>,
    /// Files that serve no type, such as `.wat` files. They are remembered so that each is logged only once.
    pub(super) ignored: BTreeSet<Ignored>,
    pub(super) units: BTreeMap<Unit, UnitState>,
    pub(super) types: BTreeMap<String, TypeSource>,
    pub(super) table: Arc<ArcSwap<Table>>,
    pub(super) changes: Arc<watch::Sender<u64>>,
    pub(super) loads: Arc<LoadCounts>,
}

/// A plugin file, and how it is loaded. Several job types can share one unit.
pub(super) type Unit = (FileName, LoadOptions);

#[derive(Default)]
pub(super) struct UnitState {
    /// The types that the unit should serve.
    pub(super) job_types: Vec<String>,
    /// The fingerprint of the file that was last sent to the loader. `None` makes the next scan load the file again.
    pub(super) fingerprint: Option<Fingerprint>,
    pub(super) state: Option<(State, SystemTime)>,
    pub(super) version: Option<Arc<Version>>,
    /// The load that is in progress. Replacing or dropping it stops its compiler.
    pub(super) load: Option<Load>,
}

pub(super) struct Load {
    pub(super) _ticket: Ticket,
    pub(super) started: Instant,
    /// The elapsed time at which to log again that the file is still compiling.
    pub(super) next_report: Duration,
}

impl UnitState {
    /// Sets the state, and returns whether it differs from the previous state.
    pub(super) fn set(&mut self, state: State) -> bool {
        let is_new = self.state.as_ref().is_none_or(|(old, _)| *old != state);
        if is_new {
            self.state = Some((state, SystemTime::now()));
        }
        is_new
    }
}

/// The plugin file that the registry should use for a job type, together with the state that decides which version is
/// active: the version to use until that file has loaded, and the approval of the next one.
pub(super) struct TypeSource {
    pub(super) source: Source,
    /// The version that was serving when the settings switched the type to `source`. It keeps serving until `source` is
    /// loaded or its file is removed.
    pub(super) previous: Option<Arc<Version>>,
    /// The decision on the version that is waiting for approval, if one has been made.
    pub(super) approval: Option<Approval>,
}

pub(super) fn unit_of(source: &Source) -> Unit {
    (source.file.clone(), source.options.clone())
}
