//! The AWS SDK, over `wasi:http`.

use std::collections::HashMap;

use aws_sdk_s3::config::{BehaviorVersion, Credentials, Region};
use aws_sdk_s3::{Client, Config};
use aws_smithy_wasm::wasi::{WasiHttpClientBuilder, WasiSleep};
use jobq_guest::{Context, Result};
use serde::Deserialize;
use serde_json::{Value, json};

#[derive(Deserialize)]
struct Check {
    servers: HashMap<String, String>,
    run: String,
}

fn handle(check: Check, _: &Context) -> Result<Value> {
    let config = Config::builder()
        .behavior_version(BehaviorVersion::latest())
        .http_client(WasiHttpClientBuilder::new().build())
        .sleep_impl(WasiSleep)
        .region(Region::new("us-east-1"))
        .credentials_provider(Credentials::new("key", "secret", None, None, "test"))
        .endpoint_url(&check.servers["s3"])
        .force_path_style(true)
        .build();
    wstd::runtime::block_on(round_trip(&Client::from_conf(config), &check.run))
}

async fn round_trip(s3: &Client, bucket: &str) -> Result<Value> {
    let key = "reports/2026 ü.bin";
    let content: Vec<u8> = (0..=255).cycle().take(300_000).collect();
    s3.create_bucket().bucket(bucket).send().await?;
    s3.put_object().bucket(bucket).key(key).body(content.clone().into()).send().await?;

    let listing = s3.list_objects_v2().bucket(bucket).send().await?;
    let keys: Vec<_> = listing.contents().iter().map(|object| object.key()).collect();
    let object = s3.get_object().bucket(bucket).key(key).send().await?;
    let is_intact = object.body.collect().await?.to_vec() == content;
    let missing = s3.get_object().bucket(bucket).key("missing").send().await;
    let is_missing = missing.is_err_and(|error| error.into_service_error().is_no_such_key());
    Ok(json!({"keys": keys, "is_intact": is_intact, "is_missing": is_missing}))
}

jobq_guest::handler!(handle);
