//! The native halves of the Node modules of wasm-rquickjs, which build.sh unpacks in vendor/.

use rquickjs::{Ctx, Object, Result};

use self::internal::runtime_services::RuntimeServices;
use crate::native::add;

#[allow(warnings, reason = "these files also serve the parts of wasm-rquickjs that the engine doesn't use")]
#[rustfmt::skip]
#[path = "../vendor/wasm-rquickjs/skeleton/src/builtin"]
mod builtin {
    pub(super) mod base64;
    pub(super) mod encoding;
    pub(super) mod fs;
    pub(super) mod internal_binding_util;
    pub(super) mod string_decoder;
    pub(super) mod url;
    pub(super) mod web_crypto;
    pub(super) mod zlib;
}

/// Returns the exports of each module, by the name under which the JavaScript halves import it.
pub(crate) fn modules<'js>(ctx: &Ctx<'js>) -> Result<Object<'js>> {
    ctx.store_userdata(RuntimeServices::default()).expect("nothing else uses the context yet");
    let modules = Object::new(ctx.clone())?;
    add::<builtin::base64::js_native_module>(&modules, "base64_native")?;
    add::<builtin::encoding::js_native_module>(&modules, "encoding_native")?;
    add::<builtin::fs::js_native_module>(&modules, "fs_native")?;
    add::<builtin::internal_binding_util::js_native_module>(&modules, "internal/binding/util_native")?;
    add::<builtin::string_decoder::js_native_module>(&modules, "string_decoder_native")?;
    add::<builtin::url::js_native_module>(&modules, "url_native")?;
    add::<builtin::web_crypto::js_native_module>(&modules, "web_crypto_native")?;
    add::<builtin::zlib::js_native_module>(&modules, "zlib_native")?;
    Ok(modules)
}

/// What those modules use of the runtime of wasm-rquickjs. Most of it serves a module loader that is never called.
pub(crate) mod internal {
    use rquickjs::Ctx;

    pub(crate) const fn is_wizer_active() -> bool {
        false
    }

    pub(crate) fn node_package_deprecation_warning_seen(_: &Ctx<'_>, _: &str) -> bool {
        unreachable!("only the module loader calls this")
    }

    pub(crate) fn mark_node_package_deprecation_warning_seen(_: &Ctx<'_>, _: String) {
        unreachable!("only the module loader calls this")
    }

    pub(crate) mod module_loading {
        pub(crate) fn preserved_file_url_identity_with_public(
            _: &rquickjs::Ctx<'_>,
            _: &str,
            _: &str,
            _: Option<&str>,
            _: Option<&str>,
            _: bool,
        ) -> String {
            unreachable!("only the module loader calls this")
        }
    }

    pub(crate) mod runtime_services {
        use std::cell::RefCell;
        use std::collections::{HashMap, HashSet};
        use std::fs::File;
        use std::io;
        use std::path::{Component, Path, PathBuf};

        #[derive(Default, rquickjs::JsLifetime)]
        pub(crate) struct RuntimeServices {
            pub(crate) fs: RefCell<FsServices>,
            pub(crate) process: WorkingDirectory,
            pub(crate) cjs_module_probe_session: NoCache,
            pub(crate) cjs_loader_realpath_cache: RefCell<HashMap<String, String>>,
            pub(crate) esm_loader_realpath_cache: RefCell<HashMap<String, String>>,
        }

        /// The open files.
        pub(crate) struct FsServices {
            pub(crate) files: HashMap<i32, File>,
            pub(crate) appending_fds: HashSet<i32>,
            pub(crate) next_fd: i32,
            pub(crate) path_mode_overrides: HashMap<String, u32>,
            pub(crate) fd_mode_overrides: HashMap<i32, u32>,
            pub(crate) fd_paths: HashMap<i32, String>,
        }

        impl Default for FsServices {
            fn default() -> Self {
                Self {
                    files: HashMap::new(),
                    appending_fds: HashSet::new(),
                    next_fd: 3,
                    path_mode_overrides: HashMap::new(),
                    fd_mode_overrides: HashMap::new(),
                    fd_paths: HashMap::new(),
                }
            }
        }

        impl FsServices {
            pub(crate) fn insert_file(&mut self, file: File) -> i32 {
                let fd = self.next_fd;
                self.next_fd += 1;
                self.files.insert(fd, file);
                fd
            }
        }

        /// The working directory, which is always the root.
        #[derive(Default)]
        pub(crate) struct WorkingDirectory;

        impl WorkingDirectory {
            /// Makes `path` absolute, and removes `.` and `..` so that it can be matched to a granted directory.
            pub(crate) fn resolve_path(&self, path: &Path) -> io::Result<PathBuf> {
                let mut resolved = PathBuf::from("/");
                for component in path.components() {
                    match component {
                        Component::Normal(name) => resolved.push(name),
                        Component::ParentDir if needs_host_to_find_parent(&resolved) => resolved.push(".."),
                        Component::ParentDir => _ = resolved.pop(),
                        Component::CurDir | Component::RootDir | Component::Prefix(_) => {}
                    }
                }

                // A trailing slash makes the host follow a link, or refuse a file.
                let text = path.to_string_lossy();
                let names_directory = text.ends_with('/') || text.ends_with("/.");
                if names_directory && resolved.symlink_metadata().is_ok_and(|metadata| !metadata.is_dir()) {
                    resolved.push("");
                }
                Ok(resolved)
            }
        }

        /// After a symbolic link, `..` is the parent of the link's target. After a file or a missing directory, it is an
        /// error. Above the granted directories nothing exists, so there it only removes the last name.
        fn needs_host_to_find_parent(path: &Path) -> bool {
            let is_granted = path.ancestors().any(Path::exists);
            path.ancestors().any(Path::is_symlink) || (is_granted && !path.is_dir())
        }

        #[derive(Default)]
        pub(crate) struct NoCache;

        impl NoCache {
            pub(crate) const fn invalidate(&self) {}
        }
    }
}
