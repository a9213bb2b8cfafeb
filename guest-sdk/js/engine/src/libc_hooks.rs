//! Replaces the two functions of the C library through which `Date` learns the time and the time zone.

use std::ffi::{c_int, c_long, c_void};

use wasip2::clocks::wall_clock;

use crate::runtime;
use crate::script::phase::{self, Phase};

#[repr(C)]
struct Timeval {
    seconds: i64,
    microseconds: i64,
}

/// The part of `struct tm` up to the only field that QuickJS reads.
#[repr(C)]
struct Tm {
    calendar_fields: [c_int; 9],
    utc_offset_seconds: c_long,
}

/// Reading the clock is an effect of top-level code, which gets a made-up time while the script is loaded.
#[unsafe(no_mangle)]
extern "C" fn gettimeofday(time: &mut Timeval, _: *mut c_void) -> c_int {
    let microseconds = match phase::current() {
        // QuickJS seeds its own `Math.random`, which the runtime replaces.
        Phase::Starting => 0,
        Phase::Building | Phase::Loading => phase::read_clock() * 1000,
        Phase::Attempt => {
            let now = wall_clock::now();
            now.seconds * 1_000_000 + u64::from(now.nanoseconds / 1000)
        }
    };
    time.seconds = (microseconds / 1_000_000) as i64;
    time.microseconds = (microseconds % 1_000_000) as i64;
    0
}

/// Local time is always UTC. The runtime fails the attempt if the variable `TZ` asks for another zone.
#[unsafe(no_mangle)]
extern "C" fn localtime_r<'a>(_: &i64, local: &'a mut Tm) -> &'a mut Tm {
    let ctx = runtime::ctx();
    if phase::current() != Phase::Building && runtime::call::<_, ()>(&ctx, "checkTimeZone", ()).is_err() {
        // The runtime has recorded the failure, and this function can't throw.
        drop(ctx.catch());
    }
    local.utc_offset_seconds = 0;
    local
}
