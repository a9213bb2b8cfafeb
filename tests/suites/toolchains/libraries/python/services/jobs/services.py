"""The SDKs of AWS and Stripe."""

import hashlib
import io
import os
from pathlib import Path

import boto3
import botocore.config
import botocore.exceptions
import stripe


def handle(payload, ctx):
    return globals()[payload["check"]](payload)


def s3_client(payload):
    client = boto3.client(
        "s3",
        endpoint_url=payload["servers"]["s3"],
        region_name="us-east-1",
        aws_access_key_id="test",
        aws_secret_access_key="test",
        config=botocore.config.Config(s3={"addressing_style": "path"}),
    )
    client.create_bucket(Bucket=payload["run"])
    return client, payload["run"]


def s3_objects(payload):
    s3, bucket = s3_client(payload)
    for key in ("a b/é.txt", "b", "c"):
        s3.put_object(Bucket=bucket, Key=key, Body=io.BytesIO(key.encode()), Metadata={"by": "test"})
    found = s3.get_object(Bucket=bucket, Key="a b/é.txt")
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, PaginationConfig={"PageSize": 2})
    keys = [[each["Key"] for each in page["Contents"]] for page in pages]
    try:
        s3.head_object(Bucket=bucket, Key="missing")
    except botocore.exceptions.ClientError as error:
        return [found["Body"].read().decode(), found["Metadata"], found["ETag"], keys, error.response["Error"]["Code"]]


def s3_transfers(payload):
    """`upload_file` and `download_file` move the parts of a large file through thread pools."""
    s3, bucket = s3_client(payload)
    source, copy = Path(payload["dir"], "source"), Path(payload["dir"], "copy")
    source.write_bytes(bytes(range(251)) * 70_000)
    s3.upload_file(str(source), bucket, "large")
    s3.download_file(bucket, "large", str(copy))
    return [s3.head_object(Bucket=bucket, Key="large")["ETag"], hashlib.sha256(copy.read_bytes()).hexdigest()]


def stripe_charge(payload):
    stripe.api_key, stripe.api_base = "sk_test_12345", payload["servers"]["stripe"]
    # The library ignores the variables that name the test's authority. In a handler, the host has it.
    stripe.ca_bundle_path = os.environ.get("SSL_CERT_FILE", stripe.ca_bundle_path)
    card = {"number": "4242424242424242", "exp_month": 12, "exp_year": 2040, "cvc": "123"}
    customer = stripe.Customer.create(email="ana@example.com", source=stripe.Token.create(card=card).id)
    charge = stripe.Charge.create(customer=customer.id, amount=950, currency="eur", idempotency_key=payload["run"])
    try:
        stripe.Customer.retrieve("cus_missing")
    except stripe.InvalidRequestError as error:
        return [customer.email, charge.amount, charge.status, error.http_status]


def stripe_without_telemetry(payload):
    stripe.enable_telemetry = False
    return stripe_charge(payload)
