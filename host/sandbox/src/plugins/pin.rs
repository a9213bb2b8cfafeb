//! Pins, which let only one version of a file serve a type.

/// SHA-256 of a plugin file.
pub(super) type Digest = [u8; 32];

/// Returns why the version `found` may not serve a type that is pinned to `pin`, or `None` if it may. Both are SHA-256
/// hashes.
pub fn pin_refusal(found: [u8; 32], pin: Option<[u8; 32]>) -> Option<String> {
    let pinned = pin?;
    if pinned == found {
        return None;
    }
    let found = hex::encode(found);
    let pinned = hex::encode(pinned);
    Some(format!("its digest is sha256:{found}, but the settings pin sha256:{pinned}"))
}
