//! Turns `sslmode` and the other `ssl*` options into TLS settings.

use std::path::Path;

use super::error::PostgresUrlError;
use super::host::Host;
use super::settings::Settings;
use crate::postgres::db::tls::{ClientCertificate, Mode, Tls, Verify};

/// Returns the TLS settings for `hosts`. The files that the options don't name are looked for in `home`.
pub(super) fn tls(settings: &Settings, hosts: &[Host], home: Option<&Path>) -> Result<Tls, PostgresUrlError> {
    let by_default = |name: &str| Some(home?.join(".postgresql").join(name)).filter(|file| file.exists());
    let sslmode = settings.get("sslmode");
    let mut roots = settings.path("sslrootcert");
    if roots.is_none() && matches!(sslmode, Some("require" | "verify-ca" | "verify-full")) {
        roots = by_default("root.crt");
    }
    let has_roots = roots.is_some();
    let uses_system_roots = roots.take_if(|file| *file == Path::new("system")).is_some();
    // Anyone can get a certificate from a public authority. If the system's authorities are trusted, the signature
    // alone therefore proves nothing, and the host name is checked too.
    let authority = if roots.is_some() { Verify::Authority } else { Verify::HostName };
    let if_roots = if has_roots { authority } else { Verify::Nothing };
    let (mode, verify) = match sslmode {
        Some("disable") => (Mode::Disable, Verify::Nothing),
        Some("allow") => (Mode::Allow, if_roots),
        Some("prefer") => (Mode::Prefer, if_roots),
        Some("require") => (Mode::Require, if_roots),
        Some("verify-ca") => (Mode::Require, authority),
        None if !has_roots => (Mode::Prefer, Verify::Nothing),
        _ => (Mode::Require, Verify::HostName),
    };

    if mode == Mode::Disable || hosts.iter().all(|host| host.socket_directory().is_some()) {
        return Ok(Tls { mode: Mode::Disable, verify: Verify::Nothing, roots: None, client: None });
    }
    if mode != Mode::Require && uses_system_roots {
        return Err(settings.invalid("sslmode", "verify-full with sslrootcert=system"));
    }
    if mode != Mode::Require && settings.get("sslnegotiation") == Some("direct") {
        return Err(settings.invalid("sslmode", "require, verify-ca or verify-full with sslnegotiation=direct"));
    }
    if verify != Verify::Nothing
        && let Some(file) = by_default("root.crl")
    {
        return Err(PostgresUrlError::RevocationList(file));
    }

    let mut client = None;
    if let Some(certificate) = settings.path("sslcert").or_else(|| by_default("postgresql.crt"))
        && settings.get("sslcertmode") != Some("disable")
    {
        let key = settings.path("sslkey").or_else(|| by_default("postgresql.key"));
        client = Some(ClientCertificate { key: key.unwrap_or_else(|| certificate.clone()), certificate });
    }
    Ok(Tls { mode, verify, roots, client })
}
