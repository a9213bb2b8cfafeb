//! `wasi:config`: the job type's `env` and `secrets`.

use std::collections::BTreeMap;

use wasmtime::StoreContextMut;
use wasmtime::component::{ComponentType, Linker, Lower};

use crate::attempt::state::Host;
use crate::grants::Grants;

/// The names under which a guest can import the interface. Each is listed because the linker matches a pre-release
/// version only exactly. All three have the same types, so they share one implementation.
pub(crate) const NAMES: [&str; 3] =
    ["wasi:config/store@0.2.0-rc.1", "wasi:config/store@0.2.0-draft", "wasi:config/runtime@0.2.0-draft"];

#[derive(ComponentType, Lower)]
#[component(variant)]
#[expect(dead_code, reason = "part of the interface's types, but a lookup in memory can't fail")]
enum Error {
    #[component(name = "upstream")]
    Upstream(String),
    #[component(name = "io")]
    Io(String),
}

/// Returns the job type's `env` and `secrets` as one map, which is all that a guest can read through `wasi:config`.
pub(crate) fn values(grants: &Grants) -> BTreeMap<String, String> {
    grants.variables().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

pub(super) fn add_to_linker(linker: &mut Linker<Host>) -> wasmtime::Result<()> {
    for name in NAMES {
        let mut interface = linker.instance(name)?;
        interface.func_wrap("get", |store: StoreContextMut<'_, Host>, (key,): (String,)| {
            Ok((Ok::<_, Error>(store.data().config.get(&key).cloned()),))
        })?;
        interface.func_wrap("get-all", |store: StoreContextMut<'_, Host>, (): ()| {
            Ok((Ok::<_, Error>(Vec::from_iter(store.data().config.clone())),))
        })?;
    }
    Ok(())
}
