//! Decides whether another user could write a file, as the kernel would. See acl(5).

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use crate::sys;

const READ_WRITE: u32 = 0o6;
const SEARCH: u32 = 0o1;

/// The tags of the entries in an access control list that a mode lacks.
const NAMED_USER: u16 = 0x02;
const OWNING_GROUP: u16 = 0x04;
const NAMED_GROUP: u16 = 0x08;

/// Returns whether `user`, with the groups that the user database lists, may read and write `file`. This may block.
pub(super) fn may_write(user: u32, file: &Path) -> bool {
    let account = uzers::get_user_by_uid(user);
    let listed =
        account.as_ref().and_then(|account| uzers::get_user_groups(account.name(), account.primary_group_id()));
    let groups: Vec<u32> = listed.into_iter().flatten().map(|group| group.gid()).collect();
    let Ok(file) = file.canonicalize() else { return false };
    allows(&file, user, &groups, READ_WRITE) && file.ancestors().skip(1).all(|dir| allows(dir, user, &groups, SEARCH))
}

fn allows(path: &Path, user: u32, groups: &[u32], wanted: u32) -> bool {
    let Ok(metadata) = path.metadata() else { return false };
    let includes = |permissions: u32| permissions & wanted == wanted;
    if metadata.uid() == user {
        return includes(metadata.mode() >> 6);
    }

    // With a list, the mode's bits for the group limit every entry.
    let mask = metadata.mode() >> 3;
    let entries = sys::access_list(path).map_or_else(|| vec![(OWNING_GROUP, mask, 0)], |list| parse(&list));
    if let Some((_, permissions, _)) = entries.iter().find(|(tag, _, id)| *tag == NAMED_USER && *id == user) {
        return includes(permissions & mask);
    }
    let is_member = |(tag, _, id): &&(u16, u32, u32)| match *tag {
        OWNING_GROUP => groups.contains(&metadata.gid()),
        NAMED_GROUP => groups.contains(id),
        _ => false,
    };
    let of_groups: Vec<u32> = entries.iter().filter(is_member).map(|(_, permissions, _)| permissions & mask).collect();
    if of_groups.is_empty() { includes(metadata.mode()) } else { of_groups.into_iter().any(includes) }
}

/// Returns the tag, the permissions and the id of each entry. They follow a header of four bytes.
fn parse(list: &[u8]) -> Vec<(u16, u32, u32)> {
    let (entries, _) = list.get(4..).unwrap_or_default().as_chunks();
    let entry = |&[t0, t1, p0, p1, i0, i1, i2, i3]: &[u8; 8]| {
        (u16::from_le_bytes([t0, t1]), u16::from_le_bytes([p0, p1]).into(), u32::from_le_bytes([i0, i1, i2, i3]))
    };
    entries.iter().map(entry).collect()
}
