//! Resolves a path as the kernel does, and records the directories that it passes through.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

/// The number of symbolic links after which Linux returns `ELOOP`.
const MAX_LINKS: u32 = 40;

/// The target of a path, and the directories on the way to it. The target doesn't have to exist.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Route {
    /// The resolved target, followed by each of its parent directories up to the root.
    ancestors: Vec<Place>,
    /// Every directory that was searched while resolving the path, including those reached through symbolic links.
    traversed: Vec<Place>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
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
        Self { ancestors: target.ancestors().map(Place::at).collect(), ..route }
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

    fn is_among(&self, places: &[Place]) -> bool {
        self.ancestors.first().is_some_and(|target| places.iter().any(|place| place.is(target)))
    }
}
