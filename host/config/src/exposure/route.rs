//! Resolves a path as the kernel does, and records the directories that it passes through.

use std::collections::{BTreeSet, HashMap};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

use jobq_sandbox::sys::HIDDEN_PARENTS;

/// The number of symbolic links after which Linux returns `ELOOP`.
const MAX_LINKS: u32 = 40;

/// The target of a path, and the directories on the way to it. The target doesn't have to exist.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Route {
    /// The resolved target, followed by each of its parent directories up to the root.
    ancestors: Vec<Place>,
    /// Every directory that was searched while resolving the path, including those reached through symbolic links.
    traversed: Vec<Place>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Place {
    /// The absolute path, with symbolic links resolved.
    path: PathBuf,
    /// The device and inode, if the file exists. They identify it even through a bind mount or a case-insensitive name.
    identity: Option<(u64, u64)>,
}

impl Place {
    fn at(path: &Path) -> Self {
        Self { path: path.to_owned(), identity: fs::metadata(path).ok().map(|file| (file.dev(), file.ino())) }
    }

    fn is(&self, other: &Self) -> bool {
        self.path == other.path || (self.identity.is_some() && self.identity == other.identity)
    }
}

impl Route {
    pub(super) fn of(path: &Path) -> Self {
        let mut route = Self::default();
        let mut target = PathBuf::new();
        route.walk(&mut target, &std::env::current_dir().unwrap_or_default().join(path), &mut 0);
        let mut ancestors: Vec<Place> = target.ancestors().map(Place::at).collect();
        ancestors.extend(HIDDEN_PARENTS.iter().map(|dir| Place::at(Path::new(dir))));
        Self { ancestors, ..route }
    }

    fn walk(&mut self, current: &mut PathBuf, path: &Path, links: &mut u32) {
        for component in path.components() {
            match component {
                Component::RootDir | Component::Prefix(_) => *current = PathBuf::from("/"),
                Component::CurDir => {}
                Component::ParentDir => _ = current.pop(),
                Component::Normal(name) => {
                    self.traversed.push(Place::at(current));
                    match fs::read_link(current.join(name)) {
                        Ok(link) if *links < MAX_LINKS => {
                            *links += 1;
                            self.walk(current, &link, links);
                        }
                        _ => current.push(name),
                    }
                }
            }
        }
    }

    /// Returns whether the target of `other` is this target, or is below it.
    pub(super) fn contains(&self, other: &Self) -> bool {
        self.is_among(&other.ancestors)
    }

    /// Returns whether someone who can write to this target can change where `other` leads.
    pub(super) fn can_redirect(&self, other: &Self) -> bool {
        self.is_among(&other.traversed)
    }

    /// Returns the target, its parent directories, and the directories on the way to it.
    fn places(&self) -> impl Iterator<Item = &Place> {
        self.ancestors.iter().chain(&self.traversed)
    }

    fn is_among(&self, places: &[Place]) -> bool {
        self.ancestors.first().is_some_and(|target| places.iter().any(|place| place.is(target)))
    }
}

/// Finds the routes that may be related to another, without comparing it with each of them. Routes are identified by
/// their position among those that the index was built from.
#[derive(Default)]
pub(super) struct RouteIndex<'a> {
    by_target: Places<'a>,
    by_place: Places<'a>,
}

impl<'a> RouteIndex<'a> {
    pub(super) fn of(routes: impl Iterator<Item = &'a Route>) -> Self {
        let mut index = Self::default();
        for (position, route) in routes.enumerate() {
            index.by_target.insert(route.ancestors.iter().take(1), position);
            index.by_place.insert(route.places(), position);
        }
        index
    }

    /// Returns the routes that may contain `route`, or that it may contain or be able to redirect.
    pub(super) fn overlapping(&self, route: &Route) -> BTreeSet<usize> {
        let mut found = self.by_target.find(&route.ancestors);
        found.extend(self.by_place.find(route.ancestors.iter().take(1)));
        found
    }

    /// Returns the routes that can redirect `route`.
    pub(super) fn redirecting(&self, route: &Route) -> BTreeSet<usize> {
        self.by_target.find(&route.traversed)
    }
}

/// The positions of routes, by the path and by the identity of a place.
#[derive(Default)]
struct Places<'a> {
    by_path: HashMap<&'a Path, Vec<usize>>,
    by_identity: HashMap<(u64, u64), Vec<usize>>,
}

impl<'a> Places<'a> {
    fn insert(&mut self, places: impl Iterator<Item = &'a Place>, position: usize) {
        for place in places {
            self.by_path.entry(&place.path).or_default().push(position);
            if let Some(identity) = place.identity {
                self.by_identity.entry(identity).or_default().push(position);
            }
        }
    }

    fn find<'p>(&self, places: impl IntoIterator<Item = &'p Place>) -> BTreeSet<usize> {
        let mut found = BTreeSet::new();
        for place in places {
            found.extend(self.by_path.get(place.path.as_path()).into_iter().flatten());
            found.extend(place.identity.and_then(|identity| self.by_identity.get(&identity)).into_iter().flatten());
        }
        found
    }
}
