//! Streamed bodies and concurrent requests, against real servers. `checks.toml` has the expected results.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, Read};
use std::time::{Duration, SystemTime};

use jobq_guest::http::{self, Request, Response};
use jobq_guest::{Context, JobOptions, Result, fatal};
use serde::Deserialize;
use serde_json::{Value, json};

#[derive(Deserialize)]
struct Payload {
    check: String,
    servers: HashMap<String, String>,
    dir: String,
    run: String,
}

fn handle(job: Payload, ctx: &Context) -> Result<Value> {
    let Payload { check, servers, dir, run } = job;
    let probe = &servers["probe"];
    let httpbin = &servers["httpbin"];
    match check.as_str() {
        "download_then_upload" => download_then_upload(probe, ctx),
        "pipe_chunked" => {
            let download = http::get(format!("{probe}/download/100000000?chunked")).stream(ctx)?.error_for_status()?;
            Ok(http::put(format!("{probe}/upload")).upload(download, None, ctx)?.error_for_status()?.json()?)
        }
        "s3_round_trip" => s3_round_trip(&format!("{}/{run}", servers["s3"]), ctx),
        "concurrent" => {
            let requests = vec![http::post(format!("{probe}/barrier/{run}/32")).body(vec![0; 300_000]); 32];
            Ok(json!({"succeeded": send_all(requests, ctx)?.len()}))
        }
        "queued" => {
            let requests = (0..200).map(|n| http::get(format!("{probe}/barrier/{run}-{}/20", n / 20)));
            Ok(json!({"succeeded": send_all(requests, ctx)?.len()}))
        }
        "one_failure_among_many" => Ok(one_failure_among_many(&servers, ctx)),
        "thousand_concurrent" => {
            let responses = send_all(vec![http::post(format!("{probe}/count/{run}")).body("1"); 1_000], ctx)?;
            let counts = responses.iter().map(|response| Ok(response.json::<Value>()?["count"].as_u64()));
            Ok(json!({"count": counts.collect::<Result<Vec<_>>>()?.iter().max()}))
        }
        "thousand_unread" => {
            let request = http::get(format!("{}/download/100000", servers["probe_plain"]));
            let opened = (0..1_000).map(|_| request.clone().stream(ctx).map(|_unread| 1));
            Ok(json!({"opened": opened.sum::<std::result::Result<u32, _>>()?}))
        }
        "five_thousand_files" => five_thousand_files(&dir),
        "same_as_send" => same_as_send(httpbin, &servers["httpbin_plain"], ctx),
        "aborted_uploads" => aborted_uploads(probe, &run, ctx),
        "truncated" => drain(http::get(format!("{probe}/truncated")), ctx),
        "truncated_chunked" => drain(http::get(format!("{probe}/truncated?chunked")), ctx),
        "oversized_chunked" => drain(http::get(format!("{probe}/download/20000000?chunked")), ctx),
        "stalled_body" => drain(http::get(format!("{probe}/hang?body")).timeout(Duration::from_millis(500)), ctx),
        "compressed" => drain(http::get(format!("{httpbin}/gzip")), ctx),
        "denied" => drain(http::get(&servers["denied"]), ctx),
        "upload_refused" => Ok(json!(http::put(&servers["refused"]).upload(io::repeat(0), None, ctx)?.status())),
        "too_many_open" => {
            let open = (0..65).map(|_| http::get(format!("{probe}/hang?body")).stream(ctx));
            Ok(json!(open.collect::<std::result::Result<Vec<_>, _>>()?.len()))
        }
        "enqueue_with_every_option" => enqueue_with_every_option(ctx),
        other => Err(fatal(format!("there is no check `{other}`"))),
    }
}

jobq_guest::handler!(handle);

/// Asks for more concurrency than the host allows.
fn send_all(requests: impl IntoIterator<Item = Request>, ctx: &Context) -> Result<Vec<Response>> {
    http::send_all(requests, 200, ctx).into_iter().map(|response| Ok(response?.error_for_status()?)).collect()
}

fn drain(request: Request, ctx: &Context) -> Result<Value> {
    Ok(json!({"bytes": io::copy(&mut request.stream(ctx)?.error_for_status()?, &mut io::sink())?}))
}

fn download_then_upload(probe: &str, ctx: &Context) -> Result<Value> {
    let mut download = http::get(format!("{probe}/download/100000000")).stream(ctx)?.error_for_status()?;
    let length = io::copy(&mut download, &mut File::create("/tmp/body")?)?;
    let response = http::put(format!("{probe}/upload")).upload(File::open("/tmp/body")?, Some(length), ctx)?;
    Ok(response.error_for_status()?.json()?)
}

fn s3_round_trip(bucket: &str, ctx: &Context) -> Result<Value> {
    send_all([http::put(bucket)], ctx)?;
    let object = http::put(format!("{bucket}/object")).header("x-amz-acl", "public-read");
    object.upload(io::repeat(7).take(3_000_000), Some(3_000_000), ctx)?.error_for_status()?;
    drain(http::get(format!("{bucket}/object")), ctx)
}

fn one_failure_among_many(servers: &HashMap<String, String>, ctx: &Context) -> Value {
    let probe = &servers["probe"];
    let requests = [
        http::get(format!("{probe}/download/1000000")),
        http::get(&servers["refused"]),
        http::get(format!("{probe}/hang")).timeout(Duration::from_millis(500)),
        http::get(format!("{probe}/truncated")),
        http::get(&servers["denied"]),
        http::get(&servers["untrusted"]),
        http::get(format!("{probe}/download/1000000")).max_body(1_000),
        http::get(format!("{probe}/download/0")),
    ];
    let outcome = |result: std::result::Result<Response, http::Error>| match result {
        Ok(response) => response.status().to_string(),
        Err(error) => format!("{:?}", error.kind()).chars().take_while(char::is_ascii_alphabetic).collect(),
    };
    http::send_all(requests, 3, ctx).into_iter().map(outcome).collect()
}

fn five_thousand_files(dir: &str) -> Result<Value> {
    for n in 0..5_000 {
        let path = format!("{dir}/{n}");
        fs::write(&path, &path)?;
        assert_eq!(fs::read_to_string(&path)?, path);
    }
    Ok(json!({"files": fs::read_dir(dir)?.count()}))
}

fn same_as_send(httpbin: &str, other_origin: &str, ctx: &Context) -> Result<Value> {
    let redirect = |status: u16, to: &str| {
        let request = http::post(format!("{httpbin}/redirect-to?status_code={status}&url={to}/anything"));
        request.header("Authorization", "Bearer 1").header("X-Kept", "ü").json(&[1, 2])
    };
    let requests = [
        http::get(format!("{httpbin}/anything?a=%20")),
        http::post(format!("{httpbin}/anything")),
        http::delete(format!("{httpbin}/anything")).body("reason"),
        http::request("HEAD", format!("{httpbin}/anything")),
        http::get(format!("{httpbin}/status/204")),
        http::get(format!("{httpbin}/status/418")).max_body(10),
        http::get(format!("{httpbin}/relative-redirect/5")),
        http::get(format!("{httpbin}/absolute-redirect/1")).max_redirects(0),
        redirect(302, ""),
        redirect(303, other_origin),
        redirect(307, ""),
        redirect(308, other_origin),
    ]
    .map(|request| request.header("Accept-Encoding", "identity"));
    let seen = |response: Response| (response.status(), response.url().to_owned(), response.text().into_owned());
    for (request, concurrent) in requests.iter().zip(http::send_all(requests.clone(), 4, ctx)) {
        assert_eq!(seen(concurrent?), seen(request.clone().send(ctx)?), "{request:?}");
    }
    Ok(json!({"compared": requests.len()}))
}

/// Returns how many of the uploads the server took for complete.
fn aborted_uploads(probe: &str, run: &str, ctx: &Context) -> Result<Value> {
    const SIZE: u64 = 1_000_000;
    let counter = format!("{probe}/count/{run}");
    for length in [None, Some(SIZE + 10), Some(SIZE * 2), Some(SIZE), Some(0)] {
        // `SIZE` bytes, ten more, and then an error.
        let source = io::repeat(0).take(SIZE).chain(http::get(format!("{probe}/truncated")).stream(ctx)?);
        assert!(http::post(&counter).upload(source, length, ctx).is_err(), "{length:?}");
    }
    Ok(http::get(counter).send(ctx)?.json()?)
}

fn enqueue_with_every_option(ctx: &Context) -> Result<Value> {
    let minute = Duration::from_secs(60);
    let enqueue = |options| ctx.enqueue(ctx.job_type(), json!({}), options);
    let first = enqueue(JobOptions::new().in_(minute).priority(1).max_attempts(2).timeout(minute).group("ana"))?;
    let second = enqueue(JobOptions::new().key("k").replace(true).max_wait(minute).unique_for(minute))?;
    let options =
        JobOptions::new().tags([("order", "42")]).start_within(minute).after([&first]).after_settled([&second]);
    let third = enqueue(
        options.at(SystemTime::now() + minute).traceparent("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"),
    )?;
    Ok(json!({"enqueued": ([first, second, third].len())}))
}
