//! The history of releases, and the release that undoes one of them.
//!
//! A rollback is an ordinary release whose versions are copies of earlier ones. It is never rolled back itself, so
//! another rollback goes further back.

use super::deployer::Deployer;
use std::collections::BTreeMap;

use jobq_queue::{CodeOwner, JobType, Release, ReleaseContents, TypeChange, VersionId};

use super::error::DeployError;
use super::release::{ReleaseDraft, Undoing};
use super::version::{Draft, Precondition};

/// The changes made by the releases from the newest back to some point in the history.
#[derive(Default)]
struct Later {
    /// The version that each type was left with.
    versions: BTreeMap<String, Option<VersionId>>,
    /// The latest release that has changed each type, among those that are in effect.
    types: BTreeMap<String, u64>,
    /// The same for schedules.
    schedules: BTreeMap<String, u64>,
}

impl Later {
    fn add_versions(&mut self, release: &Release) {
        for change in &release.contents.types {
            self.versions.entry(change.name.clone()).or_insert_with(|| change.after.clone());
        }
    }

    fn add_changes(&mut self, Release { number, contents, .. }: &Release) {
        for change in &contents.types {
            self.types.entry(change.name.clone()).or_insert(*number);
        }
        for change in &contents.schedules {
            self.schedules.entry(change.name.clone()).or_insert(*number);
        }
    }

    /// Returns something in `contents` that a later release has changed again, and the number of that release.
    fn overlap(&self, contents: &ReleaseContents) -> Option<(&String, &u64)> {
        let of_type = contents.types.iter().find_map(|change| self.types.get_key_value(&change.name));
        of_type.or_else(|| contents.schedules.iter().find_map(|change| self.schedules.get_key_value(&change.name)))
    }
}

impl Deployer<'_> {
    /// Returns the owner's latest releases among those that the caller may see, newest first.
    ///
    /// # Errors
    ///
    /// Fails if the store does.
    pub async fn releases(&self, owner: &CodeOwner) -> Result<Vec<Release>, DeployError> {
        let mut visible = Vec::new();
        let mut before = u64::MAX;
        while visible.len() < Release::KEPT as usize {
            let page = self.store.releases(owner.clone(), before).await?;
            let Some(last) = page.last() else { break };
            before = last.number;
            visible.extend(page.into_iter().filter(|release| self.may_see(release)));
        }
        visible.truncate(Release::KEPT as usize);
        Ok(visible)
    }

    /// Returns the draft of the release that undoes the owner's release `number`. Without a number, that is the latest
    /// one that the caller may see and that is in effect.
    ///
    /// # Errors
    ///
    /// Fails if there is no such release, if it isn't in effect, if a later one has changed the same things, or if a
    /// version that it has replaced is no longer stored.
    pub async fn rolling_back(&self, owner: &CodeOwner, number: Option<u64>) -> Result<ReleaseDraft, DeployError> {
        let (release, later) = self.find_release(owner, number).await?;
        let Release { number, undoes, undone_by, contents, .. } = release;
        let refuse = |reason: String| DeployError::NoRollback(number, reason);
        if let Some(rollback) = undone_by {
            return Err(refuse(format!("release {rollback} has already done that")));
        }
        if undoes.is_some() {
            return Err(refuse("it is a rollback itself; deploy the project again instead".to_owned()));
        }
        if let Some((name, later)) = later.overlap(&contents) {
            return Err(refuse(format!("release {later} has changed `{name}` since; roll that back first")));
        }

        let mut types = BTreeMap::new();
        let mut removed_types = Vec::new();
        for TypeChange { name, before, .. } in contents.types {
            let job_type = JobType::parse(&name).map_err(|error| DeployError::Invalid(error.to_string()))?;
            let expected = later.versions.get(&name).into_iter().flatten().map(|version| version.digest.clone());
            let precondition = Precondition { if_match: Some(expected.collect()), ..Precondition::default() };
            let Some(before) = before else {
                removed_types.push((job_type, precondition));
                continue;
            };

            let versions = self.store.deployments(job_type.clone()).await?;
            // A type that has been deleted stays deleted.
            if versions.is_empty() {
                continue;
            }
            let found = versions.into_iter().find(|version| version.spec.digest.to_string() == before.digest);
            let is_gone = || refuse(format!("version {} of `{name}` is no longer stored", before.number));
            types.insert(job_type, Draft::of(found.ok_or_else(is_gone)?, precondition)?);
        }

        let mut schedules = Vec::new();
        let mut removed_schedules = Vec::new();
        let mut restored_schedules = BTreeMap::new();
        for change in contents.schedules {
            // So does a schedule. One that the release has removed returns, unless its name has been taken since.
            if self.store.schedule(&change.name).await?.is_some() != change.after.is_some() {
                continue;
            }
            match &change.before {
                Some(spec) => {
                    schedules.push(spec.clone());
                    restored_schedules.insert(change.name.clone(), change);
                }
                None => removed_schedules.push(change.name),
            }
        }
        let undoing = Undoing { owner: owner.clone(), number, removed_types, removed_schedules, restored_schedules };
        Ok(ReleaseDraft { types, schedules, is_whole_project: false, undoing: Some(undoing), is_restoring: false })
    }

    async fn find_release(&self, owner: &CodeOwner, number: Option<u64>) -> Result<(Release, Later), DeployError> {
        let mut later = Later::default();
        let mut before = u64::MAX;
        while number.is_none_or(|number| number < before) {
            let page = self.store.releases(owner.clone(), before).await?;
            if page.is_empty() {
                break;
            }
            for release in page {
                before = release.number;
                let is_in_effect = release.undoes.is_none() && release.undone_by.is_none();
                later.add_versions(&release);
                if self.may_see(&release) && number.map_or(is_in_effect, |number| number == release.number) {
                    return Ok((release, later));
                }
                if is_in_effect && number.is_none() && names_in(&release).any(|name| self.covers(name)) {
                    let reason = "it has also changed types that this token doesn't cover".to_owned();
                    return Err(DeployError::NoRollback(release.number, reason));
                }
                if is_in_effect {
                    later.add_changes(&release);
                }
            }
        }
        Err(DeployError::NoRelease(number))
    }

    /// Returns whether the caller's types include everything that a release has touched.
    fn may_see(&self, release: &Release) -> bool {
        self.types.is_none() || (!release.contents.is_empty() && names_in(release).all(|name| self.covers(name)))
    }
}

/// Returns the names of a release's types and schedules, and the types of those schedules.
fn names_in(Release { contents, .. }: &Release) -> impl Iterator<Item = &String> {
    let types = contents.types.iter().map(|change| &change.name);
    let specs = contents.schedules.iter().flat_map(|change| change.before.iter().chain(&change.after));
    types.chain(specs.flat_map(|spec| [&spec.name, &spec.job_type]))
}
