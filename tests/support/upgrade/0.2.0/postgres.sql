--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: release_0_2_0; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA release_0_2_0;


--
-- Name: jobs__count(); Type: FUNCTION; Schema: release_0_2_0; Owner: -
--

CREATE FUNCTION release_0_2_0.jobs__count() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF tg_relid <> '"release_0_2_0"."jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  INSERT INTO "release_0_2_0"."jobs__activity" (length, start, type, enqueued)
  SELECT 15000, date_bin('15 seconds', clock_timestamp(), 'epoch'), type, count(*) FROM added GROUP BY type;
  RETURN NULL;
END $$;


--
-- Name: jobs__drop_signals(); Type: FUNCTION; Schema: release_0_2_0; Owner: -
--

CREATE FUNCTION release_0_2_0.jobs__drop_signals() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF tg_relid <> '"release_0_2_0"."jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  DELETE FROM "release_0_2_0"."jobs__signals" WHERE seq IN (SELECT seq FROM gone);
  RETURN NULL;
END $$;


--
-- Name: jobs__forget(); Type: FUNCTION; Schema: release_0_2_0; Owner: -
--

CREATE FUNCTION release_0_2_0.jobs__forget() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
  holder record;
  parent_seq bigint;
BEGIN
  IF tg_relid <> '"release_0_2_0"."jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  FOR holder IN SELECT type, unique_key FROM gone WHERE completed_at IS NULL AND unique_key IS NOT NULL LOOP
    UPDATE "release_0_2_0"."jobs" SET unique_key = next_key, next_key = NULL WHERE next_key = holder.unique_key AND type = holder.type;
  END LOOP;
  FOR parent_seq IN
    SELECT DISTINCT after.parent FROM "release_0_2_0"."jobs__after" AS after
    WHERE after.seq IN (SELECT seq FROM gone WHERE started_at IS NOT NULL)
      AND after.state IN ('met', 'waived') AND NOT after.awaited
      AND (SELECT status FROM "release_0_2_0"."jobs" WHERE seq = after.parent) IN ('dead', 'cancelled')
  LOOP
    UPDATE "release_0_2_0"."jobs" SET acted_on = true WHERE seq = parent_seq AND completed_at IS NOT NULL;
  END LOOP;
  DELETE FROM "release_0_2_0"."jobs__attempts" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "release_0_2_0"."jobs__logs" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "release_0_2_0"."jobs__steps" WHERE seq IN (SELECT seq FROM gone WHERE has_steps);
  DELETE FROM "release_0_2_0"."jobs__changes" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "release_0_2_0"."jobs__after" WHERE seq IN (SELECT seq FROM gone);
  INSERT INTO "release_0_2_0"."jobs__changed_parents" (parent)
  SELECT seq FROM gone WHERE EXISTS (SELECT 1 FROM "release_0_2_0"."jobs__after" WHERE parent = gone.seq);
  INSERT INTO "release_0_2_0"."jobs__counted" (completed)
  SELECT -count(*) FROM gone JOIN "release_0_2_0"."jobs__counted" AS counted
    ON (gone.completed_at, gone.seq) <= (counted.completed_at, counted.seq)
  WHERE status = 'completed' HAVING count(*) > 0;
  RETURN NULL;
END $$;


--
-- Name: jobs__reschedule(); Type: FUNCTION; Schema: release_0_2_0; Owner: -
--

CREATE FUNCTION release_0_2_0.jobs__reschedule() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF tg_relid <> '"release_0_2_0"."jobs__schedules"'::regclass THEN RAISE insufficient_privilege; END IF;
  new.next_at := NULL;
  new.error := NULL;
  RETURN new;
END $$;


--
-- Name: jobs__signal(); Type: FUNCTION; Schema: release_0_2_0; Owner: -
--

CREATE FUNCTION release_0_2_0.jobs__signal() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
  job record;
  step record;
BEGIN
  IF tg_relid <> '"release_0_2_0"."jobs__signals"'::regclass THEN RAISE insufficient_privilege; END IF;
  SELECT status, lease INTO job FROM "release_0_2_0"."jobs" WHERE seq = new.seq FOR NO KEY UPDATE;
  IF NOT found THEN RAISE check_violation USING MESSAGE = 'there is no such job'; END IF;
  IF job.status IN ('completed', 'cancelled') THEN RAISE check_violation USING MESSAGE = 'the job has finished'; END IF;
  -- A signal whose name the job has already received is refused by the primary key.
  IF EXISTS (SELECT 1 FROM "release_0_2_0"."jobs__signals" WHERE seq = new.seq AND name = new.name) THEN RETURN new; END IF;
  SELECT lease, deadline, finished_at INTO step FROM "release_0_2_0"."jobs__steps" WHERE seq = new.seq AND name = new.name AND waits_for = 'signal';
  IF step.finished_at IS NOT NULL OR step.deadline <= new.sent_at THEN
    RAISE check_violation USING MESSAGE = 'the wait for this signal has timed out';
  END IF;
  IF (SELECT count(*) FROM "release_0_2_0"."jobs__signals" WHERE seq = new.seq) >= 100 THEN
    RAISE check_violation USING MESSAGE = 'too many signals: a job can receive at most 100';
  END IF;
  UPDATE "release_0_2_0"."jobs" SET scheduled_at = new.sent_at, deferred = false
  WHERE seq = new.seq AND status = 'pending' AND scheduled_at > new.sent_at AND lease = step.lease;
  -- Idle daemons poll this sequence to notice the writes of other programs.
  IF found THEN PERFORM nextval('"release_0_2_0"."jobs_seq_seq"'); END IF;
  RETURN new;
END $$;


--
-- Name: jobs__wait(); Type: FUNCTION; Schema: release_0_2_0; Owner: -
--

CREATE FUNCTION release_0_2_0.jobs__wait() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF tg_relid <> '"release_0_2_0"."jobs__after"'::regclass THEN RAISE insufficient_privilege; END IF;
  PERFORM 1 FROM "release_0_2_0"."jobs" WHERE seq = new.parent FOR KEY SHARE;
  PERFORM 1 FROM "release_0_2_0"."jobs" WHERE seq = new.seq FOR NO KEY UPDATE;
  UPDATE "release_0_2_0"."jobs" SET blocked = true WHERE seq = new.seq AND NOT blocked;
  INSERT INTO "release_0_2_0"."jobs__changed_parents" (parent) VALUES (new.parent);
  RETURN new;
END $$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: jobq_queues; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobq_queues (
    table_name text NOT NULL,
    version bigint NOT NULL,
    compatible_with bigint
);


--
-- Name: jobs; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs (
    seq bigint NOT NULL,
    id text DEFAULT ((encode(set_bit(set_bit(OVERLAY(uuid_send(gen_random_uuid()) PLACING SUBSTRING(int8send(((EXTRACT(epoch FROM clock_timestamp()) * (1000)::numeric))::bigint) FROM 3) FROM 1 FOR 6), (52)::bigint, 1), (53)::bigint, 1), 'hex'::text))::uuid)::text NOT NULL COLLATE pg_catalog."C",
    type text NOT NULL COLLATE pg_catalog."C",
    payload json DEFAULT '{}'::json NOT NULL,
    status text DEFAULT 'pending'::text NOT NULL COLLATE pg_catalog."C",
    priority bigint DEFAULT 0 NOT NULL,
    attempts bigint DEFAULT 0 NOT NULL,
    max_attempts bigint,
    timeout_ms bigint,
    scheduled_at timestamp(3) with time zone DEFAULT date_trunc('milliseconds'::text, clock_timestamp()) NOT NULL,
    started_at timestamp(3) with time zone,
    completed_at timestamp(3) with time zone,
    result text,
    error text,
    created_at timestamp(3) with time zone DEFAULT date_trunc('milliseconds'::text, clock_timestamp()) NOT NULL,
    unique_key text COLLATE pg_catalog."C",
    lease bigint DEFAULT 0 NOT NULL,
    lease_until timestamp(3) with time zone,
    worker text COLLATE pg_catalog."C",
    progress_percent bigint,
    progress_message text,
    has_steps boolean DEFAULT false NOT NULL,
    group_key text COLLATE pg_catalog."C",
    tags jsonb,
    start_by timestamp(3) with time zone,
    traceparent text,
    unique_until timestamp(3) with time zone,
    exclusive_schedule text COLLATE pg_catalog."C",
    crashes bigint DEFAULT 0 NOT NULL,
    blocked boolean DEFAULT false NOT NULL,
    cancelled_by text COLLATE pg_catalog."C",
    enqueued_by text,
    deferred boolean DEFAULT false NOT NULL,
    untrusted boolean DEFAULT false NOT NULL,
    rules text,
    next_key text COLLATE pg_catalog."C",
    acted_on boolean DEFAULT false NOT NULL,
    CONSTRAINT "attempts must not be negative" CHECK (((attempts >= 0) AND (attempts <= '4294967295'::bigint))),
    CONSTRAINT "group_key must have 1 to 255 bytes, or be NULL" CHECK (((octet_length(group_key) >= 1) AND (octet_length(group_key) <= 255))),
    CONSTRAINT "id must have 1 to 255 bytes" CHECK (((octet_length(id) >= 1) AND (octet_length(id) <= 255))),
    CONSTRAINT "max_attempts must be at least 1, or NULL" CHECK (((max_attempts >= 1) AND (max_attempts <= '4294967295'::bigint))),
    CONSTRAINT "priority must be an integer from -32768 to 32767" CHECK (((priority >= '-32768'::integer) AND (priority <= 32767))),
    CONSTRAINT "scheduled_at must be between 2001 and 5138" CHECK (((scheduled_at >= '2001-09-09 01:46:40+00'::timestamp with time zone) AND (scheduled_at <= '5138-11-16 09:46:39.999+00'::timestamp with time zone))),
    CONSTRAINT "start_by must be between 2001 and 5138, or be NULL" CHECK (((start_by >= '2001-09-09 01:46:40+00'::timestamp with time zone) AND (start_by <= '5138-11-16 09:46:39.999+00'::timestamp with time zone))),
    CONSTRAINT "status and completed_at must fit together" CHECK (
CASE
    WHEN (completed_at IS NULL) THEN (status = ANY (ARRAY['pending'::text, 'running'::text, 'failed'::text]))
    ELSE (status = ANY (ARRAY['completed'::text, 'dead'::text, 'cancelled'::text]))
END),
    CONSTRAINT "tags must be a JSON object of strings, or be NULL" CHECK (((jsonb_typeof(tags) = 'object'::text) AND (NOT (tags @? '$.*?(@.type() != "string")'::jsonpath)))),
    CONSTRAINT "timeout_ms must be at least 1, or NULL" CHECK ((timeout_ms > 0)),
    CONSTRAINT "unique_key must have 1 to 1024 bytes, or be NULL" CHECK (((octet_length(unique_key) >= 1) AND (octet_length(unique_key) <= 1024))),
    CONSTRAINT "unique_until must be between 2001 and 5138, or be NULL" CHECK (((unique_until >= '2001-09-09 01:46:40+00'::timestamp with time zone) AND (unique_until <= '5138-11-16 09:46:39.999+00'::timestamp with time zone)))
)
WITH (fillfactor='80', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_threshold='2000', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0.02', autovacuum_analyze_threshold='2000');


--
-- Name: jobs__activity; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__activity (
    length bigint NOT NULL,
    start timestamp(3) with time zone NOT NULL,
    type text NOT NULL COLLATE pg_catalog."C",
    number bigint NOT NULL,
    enqueued bigint DEFAULT 0 NOT NULL,
    counts bytea DEFAULT '\x'::bytea NOT NULL
);


--
-- Name: jobs__activity_number_seq; Type: SEQUENCE; Schema: release_0_2_0; Owner: -
--

ALTER TABLE release_0_2_0.jobs__activity ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_2_0.jobs__activity_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__after; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__after (
    seq bigint NOT NULL,
    parent bigint NOT NULL,
    any_end boolean DEFAULT false NOT NULL,
    state text DEFAULT 'waiting'::text NOT NULL COLLATE pg_catalog."C",
    awaited boolean DEFAULT false NOT NULL,
    race bigint,
    CONSTRAINT jobs__after_word_check CHECK ((state = ANY (ARRAY['waiting'::text, 'met'::text, 'broken'::text, 'waived'::text])))
);


--
-- Name: jobs__attempts; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__attempts (
    seq bigint NOT NULL,
    lease bigint NOT NULL,
    attempt bigint NOT NULL,
    outcome text NOT NULL COLLATE pg_catalog."C",
    error text,
    started_at timestamp(3) with time zone NOT NULL,
    duration_ms bigint NOT NULL,
    fuel bigint,
    peak_memory_bytes bigint,
    digest bytea,
    worker text
);


--
-- Name: jobs__changed_parents; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__changed_parents (
    number bigint NOT NULL,
    parent bigint NOT NULL
);


--
-- Name: jobs__changed_parents_number_seq; Type: SEQUENCE; Schema: release_0_2_0; Owner: -
--

ALTER TABLE release_0_2_0.jobs__changed_parents ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_2_0.jobs__changed_parents_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__changes; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__changes (
    seq bigint NOT NULL,
    number bigint NOT NULL,
    "time" timestamp(3) with time zone NOT NULL,
    who text NOT NULL,
    action text NOT NULL,
    detail text NOT NULL
);


--
-- Name: jobs__changes_number_seq; Type: SEQUENCE; Schema: release_0_2_0; Owner: -
--

ALTER TABLE release_0_2_0.jobs__changes ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_2_0.jobs__changes_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__commits; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__commits (
    mark bigint NOT NULL
);


--
-- Name: jobs__counted; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__counted (
    number bigint NOT NULL,
    completed bigint NOT NULL,
    completed_at timestamp(3) with time zone,
    seq bigint,
    recounted_at timestamp(3) with time zone
);


--
-- Name: jobs__counted_number_seq; Type: SEQUENCE; Schema: release_0_2_0; Owner: -
--

ALTER TABLE release_0_2_0.jobs__counted ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_2_0.jobs__counted_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__daemons; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__daemons (
    worker text NOT NULL COLLATE pg_catalog."C",
    pid bigint NOT NULL,
    started_at timestamp(3) with time zone NOT NULL,
    seen_at timestamp(3) with time zone NOT NULL,
    slots bigint NOT NULL,
    busy bigint NOT NULL,
    paused_at timestamp(3) with time zone,
    session_key bigint,
    failure text,
    schedules text DEFAULT ''::text NOT NULL,
    external_workers text DEFAULT '[]'::text NOT NULL,
    requested_reloads bigint DEFAULT 0 NOT NULL,
    settings text DEFAULT '{}'::text NOT NULL
);


--
-- Name: jobs__deployments; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__deployments (
    type text NOT NULL COLLATE pg_catalog."C",
    number bigint NOT NULL,
    digest bytea NOT NULL,
    deployed_at timestamp(3) with time zone NOT NULL,
    deployed_by text NOT NULL,
    extension text NOT NULL,
    code_digest bytea NOT NULL,
    settings text,
    secret_names text NOT NULL,
    sealed_secrets bytea NOT NULL,
    code bytea NOT NULL
);


--
-- Name: jobs__holds; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__holds (
    type text NOT NULL COLLATE pg_catalog."C",
    group_key text NOT NULL COLLATE pg_catalog."C",
    held_until timestamp(3) with time zone NOT NULL
);


--
-- Name: jobs__hooks; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__hooks (
    name text NOT NULL,
    told bigint NOT NULL,
    last_at timestamp(3) with time zone,
    late_types text DEFAULT ''::text NOT NULL
);


--
-- Name: jobs__incidents; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__incidents (
    number bigint NOT NULL,
    kind text NOT NULL,
    at timestamp(3) with time zone NOT NULL,
    type text NOT NULL,
    subject text NOT NULL,
    error text
);


--
-- Name: jobs__incidents_number_seq; Type: SEQUENCE; Schema: release_0_2_0; Owner: -
--

ALTER TABLE release_0_2_0.jobs__incidents ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_2_0.jobs__incidents_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__logs; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__logs (
    seq bigint NOT NULL,
    line bigint NOT NULL,
    lease bigint NOT NULL,
    attempt bigint NOT NULL,
    "time" timestamp(3) with time zone NOT NULL,
    source text NOT NULL COLLATE pg_catalog."C",
    level text COLLATE pg_catalog."C",
    message text NOT NULL
);


--
-- Name: jobs__plugins; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__plugins (
    worker text NOT NULL COLLATE pg_catalog."C",
    type text NOT NULL COLLATE pg_catalog."C",
    file text NOT NULL,
    state text NOT NULL,
    digest text,
    reason text,
    since timestamp(3) with time zone NOT NULL,
    attempts bigint NOT NULL
);


--
-- Name: jobs__rates; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__rates (
    type text NOT NULL COLLATE pg_catalog."C",
    group_key text NOT NULL COLLATE pg_catalog."C",
    arrival bigint NOT NULL,
    updated_at timestamp(3) with time zone DEFAULT '1970-01-01 00:00:00+00'::timestamp with time zone NOT NULL
);


--
-- Name: jobs__requests; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__requests (
    key bytea NOT NULL,
    body bytea NOT NULL,
    created_at timestamp(3) with time zone NOT NULL,
    response text NOT NULL
);


--
-- Name: jobs__schedules; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__schedules (
    name text NOT NULL COLLATE pg_catalog."C",
    source text DEFAULT 'sql'::text NOT NULL,
    type text NOT NULL COLLATE pg_catalog."C",
    payload json DEFAULT '{}'::json NOT NULL,
    cron text,
    every_ms bigint,
    zone text DEFAULT 'UTC'::text NOT NULL,
    missed text DEFAULT 'last'::text NOT NULL,
    overlap text DEFAULT 'allow'::text NOT NULL,
    jitter_ms bigint DEFAULT 0 NOT NULL,
    next_at timestamp(3) with time zone,
    last_at timestamp(3) with time zone,
    paused_at timestamp(3) with time zone,
    error text,
    CONSTRAINT "either cron or every_ms must be set" CHECK (((cron IS NULL) <> (every_ms IS NULL))),
    CONSTRAINT "every_ms must be 1000 (a second) to 31622400000 (366 days)" CHECK (((every_ms >= 1000) AND (every_ms <= '31622400000'::bigint))),
    CONSTRAINT "jitter_ms must be 0 to 86400000 (a day)" CHECK (((jitter_ms >= 0) AND (jitter_ms <= 86400000))),
    CONSTRAINT "missed must be last, all or skip" CHECK ((missed = ANY (ARRAY['last'::text, 'all'::text, 'skip'::text]))),
    CONSTRAINT "name must have 1 to 64 of the characters A-Z a-z 0-9 _ . -" CHECK ((name ~ '^[A-Za-z0-9_.-]{1,64}$'::text)),
    CONSTRAINT "overlap must be allow or skip" CHECK ((overlap = ANY (ARRAY['allow'::text, 'skip'::text]))),
    CONSTRAINT "source must be toml or sql" CHECK ((source = ANY (ARRAY['toml'::text, 'sql'::text]))),
    CONSTRAINT "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -" CHECK ((type ~ '^[A-Za-z0-9_.-]{1,64}$'::text))
);


--
-- Name: jobs__set_aside; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__set_aside (
    seq bigint NOT NULL,
    since timestamp(3) with time zone NOT NULL,
    retry_at timestamp(3) with time zone NOT NULL,
    is_skipped boolean NOT NULL,
    error text NOT NULL
);


--
-- Name: jobs__signals; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__signals (
    seq bigint NOT NULL,
    name text NOT NULL COLLATE pg_catalog."C",
    sent_at timestamp(3) with time zone DEFAULT date_trunc('milliseconds'::text, clock_timestamp()) NOT NULL,
    sent_by text,
    value json DEFAULT 'null'::json NOT NULL,
    CONSTRAINT "name must have 1 to 128 bytes" CHECK (((octet_length(name) >= 1) AND (octet_length(name) <= 128))),
    CONSTRAINT "value must have at most 256 KiB" CHECK ((octet_length((value)::text) <= 262144))
);


--
-- Name: jobs__spent; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__spent (
    type text NOT NULL COLLATE pg_catalog."C",
    digest bytea NOT NULL,
    seq bigint NOT NULL,
    lease bigint NOT NULL,
    attempts bigint NOT NULL,
    scheduled_at timestamp(3) with time zone NOT NULL
);


--
-- Name: jobs__steps; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__steps (
    seq bigint NOT NULL,
    name text NOT NULL COLLATE pg_catalog."C",
    "position" bigint NOT NULL,
    begun bigint NOT NULL,
    attempt bigint NOT NULL,
    lease bigint NOT NULL,
    begun_at timestamp(3) with time zone NOT NULL,
    finished_at timestamp(3) with time zone,
    digest bytea,
    value bytea,
    waits_for text COLLATE pg_catalog."C",
    deadline timestamp(3) with time zone,
    turn bigint,
    error text,
    details text,
    caught_by text,
    failures bigint DEFAULT 0 NOT NULL,
    awaited text,
    aliases text
);


--
-- Name: jobs__types; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__types (
    type text NOT NULL COLLATE pg_catalog."C",
    paused_at timestamp(3) with time zone,
    resume_at timestamp(3) with time zone,
    reason text,
    max_running bigint,
    rate_starts bigint,
    rate_ms bigint,
    rate_burst bigint,
    key_max_running bigint,
    key_rate_starts bigint,
    key_rate_ms bigint,
    key_rate_burst bigint,
    CONSTRAINT jobs__types_key_max_running_check CHECK ((key_max_running > 0)),
    CONSTRAINT jobs__types_key_rate_burst_check CHECK ((key_rate_burst > 0)),
    CONSTRAINT jobs__types_key_rate_ms_check CHECK ((key_rate_ms > 0)),
    CONSTRAINT jobs__types_key_rate_starts_check CHECK ((key_rate_starts > 0)),
    CONSTRAINT jobs__types_max_running_check CHECK ((max_running > 0)),
    CONSTRAINT jobs__types_rate_burst_check CHECK ((rate_burst > 0)),
    CONSTRAINT jobs__types_rate_ms_check CHECK ((rate_ms > 0)),
    CONSTRAINT jobs__types_rate_starts_check CHECK ((rate_starts > 0))
);


--
-- Name: jobs__usage; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__usage (
    day timestamp(3) with time zone NOT NULL,
    type text NOT NULL COLLATE pg_catalog."C",
    attempts bigint NOT NULL,
    run_micros bigint NOT NULL,
    fuel bigint NOT NULL
);


--
-- Name: jobs__versions; Type: TABLE; Schema: release_0_2_0; Owner: -
--

CREATE TABLE release_0_2_0.jobs__versions (
    type text NOT NULL COLLATE pg_catalog."C",
    digest bytea NOT NULL,
    activated_at timestamp(3) with time zone NOT NULL,
    state text NOT NULL,
    since timestamp(3) with time zone NOT NULL,
    bad_attempts bigint DEFAULT 0 NOT NULL,
    bad_jobs text DEFAULT ''::text NOT NULL,
    first_bad_at timestamp(3) with time zone,
    first_outcome text,
    first_error text,
    bad_untrusted bigint DEFAULT 0 NOT NULL
);


--
-- Name: jobs_seq_seq; Type: SEQUENCE; Schema: release_0_2_0; Owner: -
--

ALTER TABLE release_0_2_0.jobs ALTER COLUMN seq ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME release_0_2_0.jobs_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Data for Name: jobq_queues; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobq_queues (table_name, version, compatible_with) FROM stdin;
jobs	18	18
\.


--
-- Data for Name: jobs; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs (seq, id, type, payload, status, priority, attempts, max_attempts, timeout_ms, scheduled_at, started_at, completed_at, result, error, created_at, unique_key, lease, lease_until, worker, progress_percent, progress_message, has_steps, group_key, tags, start_by, traceparent, unique_until, exclusive_schedule, crashes, blocked, cancelled_by, enqueued_by, deferred, untrusted, rules, next_key, acted_on) FROM stdin;
1	01a2cc38-7216-734d-974b-3ee2c574595b	work	[{"op": "wait", "name": "nap", "ms": 1}, {"op": "log"}]	completed	0	1	\N	\N	2026-12-31 13:09:41.772+00	2026-12-31 13:09:41.79+00	2026-12-31 13:09:41.818+00	["awake","awake"]	\N	2026-12-31 13:09:41.21+00	\N	1798722581778	\N	localhost-5464-d4579b32	\N	\N	t	\N	{"case": "completed"}	\N	\N	\N	\N	0	f	\N	\N	t	f	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
2	01a2cc38-75f5-760a-bf09-9a7e7f02ab0f	work	[{"op": "fail", "attempt": 1}]	dead	0	1	1	\N	2026-12-31 13:09:42.101+00	2026-12-31 13:09:42.154+00	2026-12-31 13:09:42.156+00	\N	as it was asked to	2026-12-31 13:09:42.101+00	\N	1798722582132	\N	localhost-5464-d4579b32	\N	\N	f	\N	{"case": "dead"}	\N	\N	\N	\N	0	f	\N	\N	f	f	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
5	01a2cc38-7bdc-7026-88fd-57388df1a3ee	shop.order	{}	pending	0	0	\N	\N	2028-01-01 13:09:43.864+00	2026-12-31 13:09:43.779+00	\N	\N	\N	2026-12-31 13:09:43.704+00	\N	1798722583737	\N	localhost-5464-d4579b32	\N	\N	t	\N	{"case": "deployed"}	\N	\N	\N	\N	0	f	\N	\N	t	f	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
3	01a2cc38-7745-71bd-b03e-84f32b39b9b3	work	[{"op": "run", "name": "first", "to": "/effects/all", "ms": 0}, {"op": "fail", "attempt": 1}]	failed	0	1	\N	\N	2026-12-31 14:13:52.276+00	2026-12-31 13:09:42.433+00	\N	\N	as it was asked to	2026-12-31 13:09:42.377+00	\N	1798722582392	\N	localhost-5464-d4579b32	\N	\N	t	\N	{"case": "failed"}	\N	\N	\N	\N	0	f	\N	\N	f	f	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
4	01a2cc38-78e3-76d6-9f38-ccaa57b8cd60	work	[{"op": "run", "name": "first", "to": "/effects/all", "ms": 0}, {"op": "signal", "name": "go"}]	pending	0	0	\N	\N	2028-01-01 13:09:42.946+00	2026-12-31 13:09:42.918+00	\N	\N	\N	2026-12-31 13:09:42.853+00	approval	1798722582890	\N	localhost-5464-d4579b32	\N	\N	t	\N	{"case": "signal"}	\N	\N	\N	\N	0	f	\N	\N	t	f	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
7	01a2cc38-7ff0-7243-8466-e095b607b803	held	[]	pending	0	0	\N	\N	2026-12-31 13:09:44.632+00	\N	\N	\N	\N	2026-12-31 13:09:44.632+00	\N	0	\N	\N	\N	\N	f	\N	\N	\N	\N	\N	\N	0	f	\N	01a2cc38-7f56-77d9-857c-e7b3839dd359	f	t	\N	\N	f
6	01a2cc38-7f56-77d9-857c-e7b3839dd359	work	[{"op": "spawn", "name": "spawn", "type": "held", "payloads": [[]]}, {"op": "join", "name": "all"}]	pending	0	0	\N	\N	2026-12-31 13:09:44.713+00	2026-12-31 13:09:44.575+00	\N	\N	\N	2026-12-31 13:09:44.478+00	\N	1798722584496	\N	localhost-5464-d4579b32	\N	\N	t	\N	{"case": "join"}	\N	\N	\N	\N	0	t	\N	\N	f	f	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
8	01a2cc38-80ce-753d-ae5c-c0b1aabc677b	held	[]	pending	0	0	\N	\N	2026-12-31 13:09:44.845+00	\N	\N	\N	\N	2026-12-31 13:09:44.845+00	\N	0	\N	\N	\N	\N	f	tenant	{"case": "paused"}	\N	\N	\N	\N	0	f	\N	\N	f	f	\N	\N	f
9	01a2cc38-813c-7110-a3a8-5c3cc8989ef6	work	[]	pending	0	0	\N	\N	2026-12-31 13:09:44.998+00	\N	\N	\N	\N	2026-12-31 13:09:44.998+00	\N	0	\N	\N	\N	\N	f	\N	{"case": "blocked"}	\N	\N	\N	\N	0	t	\N	\N	f	f	\N	\N	f
10	01a2cc38-81e7-72c2-a488-4590b176115b	work	[]	pending	0	0	\N	\N	2999-01-01 00:00:00+00	\N	\N	\N	\N	2026-12-31 13:09:45.105+00	later	0	\N	\N	\N	\N	f	\N	{"case": "future"}	\N	\N	\N	\N	0	f	\N	\N	f	f	\N	\N	f
11	01a2cc38-8239-7753-80d9-32172c0f4f3e	held	[]	cancelled	0	0	\N	\N	2026-12-31 13:09:45.182+00	\N	2026-12-31 13:09:45.255+00	\N	\N	2026-12-31 13:09:45.182+00	\N	0	\N	\N	\N	\N	f	\N	{"case": "cancelled"}	\N	\N	\N	\N	0	f	operator	\N	f	f	\N	\N	f
12	01a2cc38-82c1-7400-89cc-ced6112cbda6	work	[{"op": "run", "name": "first", "to": "/effects/all", "ms": 0}, {"op": "run", "name": "slow", "to": "/effects/all", "ms": 3000}]	running	0	0	\N	\N	2026-12-31 13:09:45.308+00	2026-12-31 13:09:45.324+00	\N	\N	\N	2026-12-31 13:09:45.308+00	\N	1798722585324	2026-12-31 13:09:47.343+00	localhost-5464-d4579b32	\N	\N	t	\N	{"case": "running"}	\N	\N	\N	\N	0	f	\N	\N	f	f	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
\.


--
-- Data for Name: jobs__activity; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__activity (length, start, type, number, enqueued, counts) FROM stdin;
0	1970-01-01 00:00:00+00	work	2	0	\\x0000000000000000000000
15000	2026-12-31 13:09:30+00	work	3	0	\\x0100000000000000000000
15000	2026-12-31 13:09:30+00	work	4	0	\\x00a736808a44000001080100000000e4b403
15000	2026-12-31 13:09:30+00	work	5	0	\\x00f54d808a44121c010001011101011601000097dc01
15000	2026-12-31 13:09:30+00	work	6	1	\\x
15000	2026-12-31 13:09:30+00	work	7	0	\\x00a62c808a443502010101011d0101020100009610
15000	2026-12-31 13:09:30+00	work	8	1	\\x
15000	2026-12-31 13:09:30+00	work	9	0	\\x00faa102808a4c384a010101011e010121010000cac204
15000	2026-12-31 13:09:30+00	work	10	1	\\x
15000	2026-12-31 13:09:30+00	work	11	0	\\x00c59502808a4c00000108010000000094dd01
15000	2026-12-31 13:09:30+00	shop.order	12	1	\\x
15000	2026-12-31 13:09:30+00	shop.order	13	0	\\x00a1fbfe01b8bdbd0a000001080100000000809905
15000	2026-12-31 13:09:30+00	work	14	1	\\x
15000	2026-12-31 13:09:30+00	held	15	1	\\x
15000	2026-12-31 13:09:30+00	work	16	0	\\x00ec8001808a44000001080100000000f1bd08
15000	2026-12-31 13:09:30+00	held	17	1	\\x
15000	2026-12-31 13:09:45+00	work	18	1	\\x
15000	2026-12-31 13:09:45+00	work	19	1	\\x
15000	2026-12-31 13:09:45+00	held	20	1	\\x
15000	2026-12-31 13:09:45+00	work	21	1	\\x
\.


--
-- Data for Name: jobs__after; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__after (seq, parent, any_end, state, awaited, race) FROM stdin;
6	7	t	waiting	t	\N
9	8	f	waiting	f	\N
\.


--
-- Data for Name: jobs__attempts; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__attempts (seq, lease, attempt, outcome, error, started_at, duration_ms, fuel, peak_memory_bytes, digest, worker) FROM stdin;
1	1798722581586	1	snoozed	\N	2026-12-31 13:09:41.617+00	55	6951	1115392	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	localhost-5464-d4579b32
1	1798722581778	1	completed	\N	2026-12-31 13:09:41.79+00	28	9973	1115392	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	localhost-5464-d4579b32
2	1798722582132	1	failed	as it was asked to	2026-12-31 13:09:42.154+00	2	5670	1115392	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	localhost-5464-d4579b32
3	1798722582392	1	failed	as it was asked to	2026-12-31 13:09:42.433+00	74	37114	1246464	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	localhost-5464-d4579b32
4	1798722582890	1	snoozed	\N	2026-12-31 13:09:42.918+00	28	35525	1246464	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	localhost-5464-d4579b32
5	1798722583737	1	snoozed	\N	2026-12-31 13:09:43.779+00	85	4177313	21978808	\\x03323a2924169b7e0049f86ea6e8469697a2d836db025a34e0dd9793daf1c588	localhost-5464-d4579b32
6	1798722584496	1	snoozed	\N	2026-12-31 13:09:44.575+00	138	16492	1115392	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	localhost-5464-d4579b32
\.


--
-- Data for Name: jobs__changed_parents; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__changed_parents (number, parent) FROM stdin;
\.


--
-- Data for Name: jobs__changes; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__changes (seq, number, "time", who, action, detail) FROM stdin;
0	1	2026-12-31 13:09:43.388+00	deployer@127.0.0.1	deployed	type shop.order, version 1
0	2	2026-12-31 13:09:44.348+00	uid 0@localhost	paused	type held
11	3	2026-12-31 13:09:45.255+00	uid 0@localhost	cancelled	was pending
\.


--
-- Data for Name: jobs__commits; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__commits (mark) FROM stdin;
1886097329315283756
1886097329608824414
1886097329661518042
1886097329709342549
1886097329738982593
1886097329800318331
1886097329911470010
1886097329938890918
1886097329946274794
1886097329953385171
1886097330252992205
1886097330249973470
1886097330282663621
1886097330307001738
1886097330538589238
1886097330555254146
1886097330605256884
1886097330625503660
1886097330675672041
1886097331037676647
1886097331076941994
1886097331108932341
1886097331120773443
1886097331126827970
1886097331135828811
1886097331599243368
1886097331664649100
1886097331930508569
1886097331964719694
1886097332005620334
1886097332030679887
1886097332052459929
1886097332068821456
1886097332080128799
1886097332098045833
1886097332514713696
1886097332605548745
1886097332742005473
1886097332761377114
1886097332815805259
1886097332903622383
1886097332937541167
1886097332962662995
1886097332988890016
1886097333127017010
1886097333287727113
1886097333330001991
1886097333400000574
1886097333480115778
1886097333557026559
1886097333612853871
1886097333625431432
1886097333647518593
1886097333649647868
1886097333661842318
\.


--
-- Data for Name: jobs__counted; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__counted (number, completed, completed_at, seq, recounted_at) FROM stdin;
2	0	-infinity	0	2026-12-31 13:09:41.133+00
\.


--
-- Data for Name: jobs__daemons; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__daemons (worker, pid, started_at, seen_at, slots, busy, paused_at, session_key, failure, schedules, external_workers, requested_reloads, settings) FROM stdin;
localhost-5464-d4579b32	5464	2026-12-31 13:09:41.242+00	2026-12-31 13:09:42.104+00	8	0	\N	117776886	\N	yearly	[]	0	{"changes":[],"finished_reloads":0,"problems":[],"retention":{"cancelled":null,"completed":null,"dead":null}}
\.


--
-- Data for Name: jobs__deployments; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__deployments (type, number, digest, deployed_at, deployed_by, extension, code_digest, settings, secret_names, sealed_secrets, code) FROM stdin;
shop.order	1	\\x03323a2924169b7e0049f86ea6e8469697a2d836db025a34e0dd9793daf1c588	2026-12-31 13:09:43.388+00	deployer@127.0.0.1	ts	\\x29c38be7a6b3f7d664634a00e6ef5717cab406f54cacf8a1b92e243d84d298a8	{}	API_KEY	\\x66af57ef601ddba1246899fc909bb1a3bba5692d02a99b13d2179628d47bbfae7fc498be43b024e83b4264fc3bd62821c5092cc2d90f24	\\x696d706f72742074797065207b20436f6e74657874207d2066726f6d20276a6f6271270a0a6578706f7274206173796e632066756e6374696f6e2068616e646c65285f3a20756e6b6e6f776e2c206374783a20436f6e7465787429207b0a2020636f6e73742072616e3a20737472696e675b5d203d205b5d0a20206c6574206661696c7572650a2020747279207b0a202020206177616974206374782e73746570282763617264272c202829203d3e207b0a20202020202072616e2e7075736828276361726427290a2020202020207468726f77206e65772052616e67654572726f7228276465636c696e656427290a202020207d290a20207d20636174636820286572726f7229207b0a202020206661696c757265203d20537472696e67286572726f72290a20207d0a20206177616974206374782e737465702827696e766f696365272c202829203d3e2072616e2e707573682827696e766f6963652729290a2020636f6e73742070616964203d2061776169742050726f6d6973652e72616365285b6374782e77616974466f725369676e616c28277061696427292c206374782e77616974466f725369676e616c282777697468647261776e27295d290a202072657475726e207b2072616e2c206661696c7572652c20706169642c206861735365637265743a2070726f636573732e656e762e4150495f4b4559203d3d3d2027636f72726563742d686f72736527207d0a7d0a
\.


--
-- Data for Name: jobs__holds; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__holds (type, group_key, held_until) FROM stdin;
\.


--
-- Data for Name: jobs__hooks; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__hooks (name, told, last_at, late_types) FROM stdin;
\.


--
-- Data for Name: jobs__incidents; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__incidents (number, kind, at, type, subject, error) FROM stdin;
\.


--
-- Data for Name: jobs__logs; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__logs (seq, line, lease, attempt, "time", source, level, message) FROM stdin;
1	0	1798722581778	1	2026-12-31 13:09:41.816+00	log	info	awake
\.


--
-- Data for Name: jobs__plugins; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__plugins (worker, type, file, state, digest, reason, since, attempts) FROM stdin;
localhost-5464-d4579b32	held	steps.wasm	serving	33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	\N	2026-12-31 13:09:41.296+00	0
localhost-5464-d4579b32	work	steps.wasm	serving	33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	\N	2026-12-31 13:09:41.296+00	2
localhost-5464-d4579b32	shop.*	(deployed)	serving	\N	\N	2026-12-31 13:09:41.242+00	0
\.


--
-- Data for Name: jobs__rates; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__rates (type, group_key, arrival, updated_at) FROM stdin;
\.


--
-- Data for Name: jobs__requests; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__requests (key, body, created_at, response) FROM stdin;
\.


--
-- Data for Name: jobs__schedules; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__schedules (name, source, type, payload, cron, every_ms, zone, missed, overlap, jitter_ms, next_at, last_at, paused_at, error) FROM stdin;
yearly	toml	work	[]	0 0 1 1 *	\N	UTC	last	allow	0	2027-01-01 00:00:00+00	\N	\N	\N
stocktaking	sql	shop.order	{}	0 0 1 1 *	\N	UTC	last	allow	0	2027-01-01 00:00:00+00	\N	\N	\N
\.


--
-- Data for Name: jobs__set_aside; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__set_aside (seq, since, retry_at, is_skipped, error) FROM stdin;
\.


--
-- Data for Name: jobs__signals; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__signals (seq, name, sent_at, sent_by, value) FROM stdin;
\.


--
-- Data for Name: jobs__spent; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__spent (type, digest, seq, lease, attempts, scheduled_at) FROM stdin;
\.


--
-- Data for Name: jobs__steps; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__steps (seq, name, "position", begun, attempt, lease, begun_at, finished_at, digest, value, waits_for, deadline, turn, error, details, caught_by, failures, awaited, aliases) FROM stdin;
1	nap	0	0	1	1798722581778	2026-12-31 13:09:41.614+00	2026-12-31 13:09:41.812+00	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	\\x31373938373232353831363135	sleep	2026-12-31 13:09:41.615+00	1	\N	\N	\N	0	\N	\N
3	first	0	1	1	1798722582392	2026-12-31 13:09:42.44+00	2026-12-31 13:09:42.459+00	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	\\x6669727374	\N	\N	\N	\N	\N	\N	0	\N	\N
4	first	0	1	1	1798722582890	2026-12-31 13:09:42.92+00	2026-12-31 13:09:42.932+00	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	\\x6669727374	\N	\N	\N	\N	\N	\N	0	\N	\N
4	go	1	0	1	1798722582890	2026-12-31 13:09:42.938+00	\N	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	\N	signal	\N	\N	\N	\N	\N	0	\N	\N
5	card	0	1	1	1798722583737	2026-12-31 13:09:43.776+00	2026-12-31 13:09:43.8+00	\\x03323a2924169b7e0049f86ea6e8469697a2d836db025a34e0dd9793daf1c588	\N	\N	\N	1	RangeError: declined	{"kind":"error","classes":["RangeError","Error"],"text":"declined","keys":["name","stack"],"items":["RangeError","RangeError: declined\\n    at <anonymous> (shop.order.ts:9)"]}	invoice	1	\N	\N
5	invoice	1	1	1	1798722583737	2026-12-31 13:09:43.82+00	2026-12-31 13:09:43.836+00	\\x03323a2924169b7e0049f86ea6e8469697a2d836db025a34e0dd9793daf1c588	\\x32	\N	\N	2	\N	\N	\N	0	\N	\N
5	paid	2	0	1	1798722583737	2026-12-31 13:09:43.847+00	\N	\\x03323a2924169b7e0049f86ea6e8469697a2d836db025a34e0dd9793daf1c588	\N	signal	\N	\N	\N	\N	\N	0	\N	\N
5	withdrawn	3	0	1	1798722583737	2026-12-31 13:09:43.847+00	\N	\\x03323a2924169b7e0049f86ea6e8469697a2d836db025a34e0dd9793daf1c588	\N	signal	\N	\N	\N	\N	\N	0	\N	\N
6	spawn	0	1	1	1798722584496	2026-12-31 13:09:44.548+00	2026-12-31 13:09:44.632+00	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	\\x30316132636333382d376666302d373234332d383436362d653039356236303762383033	\N	\N	\N	\N	\N	\N	0	\N	\N
6	all	1	0	1	1798722584496	2026-12-31 13:09:44.664+00	\N	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	\N	jobs	\N	\N	\N	\N	\N	0	["01a2cc38-7ff0-7243-8466-e095b607b803"]	\N
12	first	0	1	1	1798722585324	2026-12-31 13:09:45.341+00	2026-12-31 13:09:45.343+00	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	\\x6669727374	\N	\N	\N	\N	\N	\N	0	\N	\N
12	slow	1	1	1	1798722585324	2026-12-31 13:09:45.355+00	\N	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	\N	\N	\N	\N	\N	\N	\N	0	\N	\N
\.


--
-- Data for Name: jobs__types; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__types (type, paused_at, resume_at, reason, max_running, rate_starts, rate_ms, rate_burst, key_max_running, key_rate_starts, key_rate_ms, key_rate_burst) FROM stdin;
held	2026-12-31 13:09:44.348+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
\.


--
-- Data for Name: jobs__usage; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__usage (day, type, attempts, run_micros, fuel) FROM stdin;
\.


--
-- Data for Name: jobs__versions; Type: TABLE DATA; Schema: release_0_2_0; Owner: -
--

COPY release_0_2_0.jobs__versions (type, digest, activated_at, state, since, bad_attempts, bad_jobs, first_bad_at, first_outcome, first_error, bad_untrusted) FROM stdin;
held	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	2026-12-31 13:09:41.49+00	trial	2026-12-31 13:09:41.49+00	0		\N	\N	\N	0
work	\\x33564fd1bd18556bccc9a6ac89adffd592210d09f1dd2df7d415ee35b8107229	2026-12-31 13:09:41.49+00	good	2026-12-31 13:09:41.818+00	0		\N	\N	\N	0
shop.order	\\x03323a2924169b7e0049f86ea6e8469697a2d836db025a34e0dd9793daf1c588	2026-12-31 13:09:43.388+00	trial	2026-12-31 13:09:43.388+00	0		\N	\N	\N	0
\.


--
-- Name: jobs__activity_number_seq; Type: SEQUENCE SET; Schema: release_0_2_0; Owner: -
--

SELECT pg_catalog.setval('release_0_2_0.jobs__activity_number_seq', 21, true);


--
-- Name: jobs__changed_parents_number_seq; Type: SEQUENCE SET; Schema: release_0_2_0; Owner: -
--

SELECT pg_catalog.setval('release_0_2_0.jobs__changed_parents_number_seq', 2, true);


--
-- Name: jobs__changes_number_seq; Type: SEQUENCE SET; Schema: release_0_2_0; Owner: -
--

SELECT pg_catalog.setval('release_0_2_0.jobs__changes_number_seq', 3, true);


--
-- Name: jobs__counted_number_seq; Type: SEQUENCE SET; Schema: release_0_2_0; Owner: -
--

SELECT pg_catalog.setval('release_0_2_0.jobs__counted_number_seq', 2, true);


--
-- Name: jobs__incidents_number_seq; Type: SEQUENCE SET; Schema: release_0_2_0; Owner: -
--

SELECT pg_catalog.setval('release_0_2_0.jobs__incidents_number_seq', 1, false);


--
-- Name: jobs_seq_seq; Type: SEQUENCE SET; Schema: release_0_2_0; Owner: -
--

SELECT pg_catalog.setval('release_0_2_0.jobs_seq_seq', 12, true);


--
-- Name: jobq_queues jobq_queues_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobq_queues
    ADD CONSTRAINT jobq_queues_pkey PRIMARY KEY (table_name);


--
-- Name: jobs__activity jobs__activity_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__activity
    ADD CONSTRAINT jobs__activity_pkey PRIMARY KEY (length, start, type, number);


--
-- Name: jobs__after jobs__after_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__after
    ADD CONSTRAINT jobs__after_pkey PRIMARY KEY (seq, parent);


--
-- Name: jobs__attempts jobs__attempts_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__attempts
    ADD CONSTRAINT jobs__attempts_pkey PRIMARY KEY (seq, lease);


--
-- Name: jobs__changed_parents jobs__changed_parents_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__changed_parents
    ADD CONSTRAINT jobs__changed_parents_pkey PRIMARY KEY (number);


--
-- Name: jobs__changes jobs__changes_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__changes
    ADD CONSTRAINT jobs__changes_pkey PRIMARY KEY (seq, number);


--
-- Name: jobs__commits jobs__commits_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__commits
    ADD CONSTRAINT jobs__commits_pkey PRIMARY KEY (mark);


--
-- Name: jobs__counted jobs__counted_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__counted
    ADD CONSTRAINT jobs__counted_pkey PRIMARY KEY (number);


--
-- Name: jobs__daemons jobs__daemons_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__daemons
    ADD CONSTRAINT jobs__daemons_pkey PRIMARY KEY (worker);


--
-- Name: jobs__deployments jobs__deployments_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__deployments
    ADD CONSTRAINT jobs__deployments_pkey PRIMARY KEY (type, number);


--
-- Name: jobs__holds jobs__holds_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__holds
    ADD CONSTRAINT jobs__holds_pkey PRIMARY KEY (type, group_key);


--
-- Name: jobs__hooks jobs__hooks_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__hooks
    ADD CONSTRAINT jobs__hooks_pkey PRIMARY KEY (name);


--
-- Name: jobs__incidents jobs__incidents_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__incidents
    ADD CONSTRAINT jobs__incidents_pkey PRIMARY KEY (number);


--
-- Name: jobs__logs jobs__logs_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__logs
    ADD CONSTRAINT jobs__logs_pkey PRIMARY KEY (seq, line);


--
-- Name: jobs__plugins jobs__plugins_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__plugins
    ADD CONSTRAINT jobs__plugins_pkey PRIMARY KEY (worker, type);


--
-- Name: jobs__rates jobs__rates_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__rates
    ADD CONSTRAINT jobs__rates_pkey PRIMARY KEY (type, group_key);


--
-- Name: jobs__requests jobs__requests_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__requests
    ADD CONSTRAINT jobs__requests_pkey PRIMARY KEY (key);


--
-- Name: jobs__schedules jobs__schedules_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__schedules
    ADD CONSTRAINT jobs__schedules_pkey PRIMARY KEY (name);


--
-- Name: jobs__set_aside jobs__set_aside_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__set_aside
    ADD CONSTRAINT jobs__set_aside_pkey PRIMARY KEY (seq);


--
-- Name: jobs__signals jobs__signals_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__signals
    ADD CONSTRAINT jobs__signals_pkey PRIMARY KEY (seq, name);


--
-- Name: jobs__spent jobs__spent_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__spent
    ADD CONSTRAINT jobs__spent_pkey PRIMARY KEY (type, digest, seq);


--
-- Name: jobs__steps jobs__steps_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__steps
    ADD CONSTRAINT jobs__steps_pkey PRIMARY KEY (seq, name);


--
-- Name: jobs__types jobs__types_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__types
    ADD CONSTRAINT jobs__types_pkey PRIMARY KEY (type);


--
-- Name: jobs__usage jobs__usage_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__usage
    ADD CONSTRAINT jobs__usage_pkey PRIMARY KEY (day, type);


--
-- Name: jobs__versions jobs__versions_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs__versions
    ADD CONSTRAINT jobs__versions_pkey PRIMARY KEY (type, digest);


--
-- Name: jobs jobs_pkey; Type: CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE ONLY release_0_2_0.jobs
    ADD CONSTRAINT jobs_pkey PRIMARY KEY (seq);


--
-- Name: jobs type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -; Type: CHECK CONSTRAINT; Schema: release_0_2_0; Owner: -
--

ALTER TABLE release_0_2_0.jobs
    ADD CONSTRAINT "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -" CHECK ((((octet_length(type) >= 1) AND (octet_length(type) <= 64)) AND (type !~ '[^A-Za-z0-9_.-]'::text))) NOT VALID;


--
-- Name: jobs__backward; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__backward ON release_0_2_0.jobs__after USING btree (parent, seq) WHERE ((seq <= parent) AND (state = 'waiting'::text));


--
-- Name: jobs__blocked; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__blocked ON release_0_2_0.jobs USING btree (type, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND blocked);


--
-- Name: jobs__changed; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__changed ON release_0_2_0.jobs__changed_parents USING btree (parent);


--
-- Name: jobs__children; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__children ON release_0_2_0.jobs__after USING btree (parent, state, seq);


--
-- Name: jobs__claim; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__claim ON release_0_2_0.jobs USING btree (type, priority DESC, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND (group_key IS NULL) AND (NOT blocked));


--
-- Name: jobs__dead; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__dead ON release_0_2_0.jobs USING btree (type, unique_key) WHERE (status = 'dead'::text);


--
-- Name: jobs__deferred; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__deferred ON release_0_2_0.jobs USING btree (type, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND (group_key IS NOT NULL) AND deferred AND (NOT blocked));


--
-- Name: jobs__denials; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__denials ON release_0_2_0.jobs__logs USING btree (seq, lease) WHERE (level = 'denial'::text);


--
-- Name: jobs__done; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__done ON release_0_2_0.jobs USING btree (status, completed_at, seq) INCLUDE (type) WHERE ((status = ANY (ARRAY['completed'::text, 'dead'::text, 'cancelled'::text])) AND (lease >= 0));


--
-- Name: jobs__enqueued_by; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__enqueued_by ON release_0_2_0.jobs USING btree (enqueued_by, seq) WHERE (enqueued_by IS NOT NULL);


--
-- Name: jobs__exclusive; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE UNIQUE INDEX jobs__exclusive ON release_0_2_0.jobs USING btree (exclusive_schedule) WHERE ((exclusive_schedule IS NOT NULL) AND (status = ANY (ARRAY['pending'::text, 'running'::text, 'failed'::text])));


--
-- Name: jobs__grouped; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__grouped ON release_0_2_0.jobs USING btree (type, priority DESC, group_key, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND (group_key IS NOT NULL) AND (NOT deferred) AND (NOT blocked));


--
-- Name: jobs__hold_end; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__hold_end ON release_0_2_0.jobs__holds USING btree (held_until);


--
-- Name: jobs__id; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE UNIQUE INDEX jobs__id ON release_0_2_0.jobs USING btree (id);


--
-- Name: jobs__key; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE UNIQUE INDEX jobs__key ON release_0_2_0.jobs USING btree (unique_key, type) WHERE ((unique_key IS NOT NULL) AND (status = ANY (ARRAY['pending'::text, 'running'::text, 'failed'::text])));


--
-- Name: jobs__next_key; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE UNIQUE INDEX jobs__next_key ON release_0_2_0.jobs USING btree (next_key, type) WHERE (next_key IS NOT NULL);


--
-- Name: jobs__parents; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__parents ON release_0_2_0.jobs__after USING btree (seq, state, race);


--
-- Name: jobs__rate_arrival; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__rate_arrival ON release_0_2_0.jobs__rates USING btree (arrival);


--
-- Name: jobs__rate_updated; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__rate_updated ON release_0_2_0.jobs__rates USING btree (updated_at);


--
-- Name: jobs__request_age; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__request_age ON release_0_2_0.jobs__requests USING btree (created_at);


--
-- Name: jobs__running; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__running ON release_0_2_0.jobs USING btree (type, group_key, seq) WHERE ((status = 'running'::text) AND (lease >= 0));


--
-- Name: jobs__scheduled_by; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__scheduled_by ON release_0_2_0.jobs USING btree (((tags ->> 'jobq.schedule'::text)), type, seq) WHERE ((tags ->> 'jobq.schedule'::text) IS NOT NULL);


--
-- Name: jobs__start_by; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__start_by ON release_0_2_0.jobs USING btree (start_by) WHERE ((start_by IS NOT NULL) AND (status = 'pending'::text) AND (started_at IS NULL) AND (NOT blocked));


--
-- Name: jobs__tags; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__tags ON release_0_2_0.jobs USING gin (tags jsonb_path_ops) WHERE (tags IS NOT NULL);


--
-- Name: jobs__turns; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__turns ON release_0_2_0.jobs__steps USING btree (seq, turn) WHERE (turn IS NOT NULL);


--
-- Name: jobs__uncaught; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__uncaught ON release_0_2_0.jobs__steps USING btree (seq, lease) WHERE ((error IS NOT NULL) AND (caught_by IS NULL));


--
-- Name: jobs__unique_until; Type: INDEX; Schema: release_0_2_0; Owner: -
--

CREATE INDEX jobs__unique_until ON release_0_2_0.jobs USING btree (unique_key, unique_until) WHERE ((unique_until IS NOT NULL) AND (status = 'completed'::text));


--
-- Name: jobs jobs__count; Type: TRIGGER; Schema: release_0_2_0; Owner: -
--

CREATE TRIGGER jobs__count AFTER INSERT ON release_0_2_0.jobs REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION release_0_2_0.jobs__count();


--
-- Name: jobs jobs__drop_signals; Type: TRIGGER; Schema: release_0_2_0; Owner: -
--

CREATE TRIGGER jobs__drop_signals AFTER DELETE ON release_0_2_0.jobs REFERENCING OLD TABLE AS gone FOR EACH STATEMENT EXECUTE FUNCTION release_0_2_0.jobs__drop_signals();


--
-- Name: jobs jobs__forget; Type: TRIGGER; Schema: release_0_2_0; Owner: -
--

CREATE TRIGGER jobs__forget AFTER DELETE ON release_0_2_0.jobs REFERENCING OLD TABLE AS gone FOR EACH STATEMENT EXECUTE FUNCTION release_0_2_0.jobs__forget();


--
-- Name: jobs__schedules jobs__reschedule; Type: TRIGGER; Schema: release_0_2_0; Owner: -
--

CREATE TRIGGER jobs__reschedule BEFORE UPDATE ON release_0_2_0.jobs__schedules FOR EACH ROW WHEN (((NOT (new.next_at IS DISTINCT FROM old.next_at)) AND ((((new.cron IS DISTINCT FROM old.cron) OR (new.every_ms IS DISTINCT FROM old.every_ms)) OR (new.zone IS DISTINCT FROM old.zone)) OR ((new.paused_at IS NULL) AND (old.paused_at IS NOT NULL))))) EXECUTE FUNCTION release_0_2_0.jobs__reschedule();


--
-- Name: jobs__signals jobs__signal; Type: TRIGGER; Schema: release_0_2_0; Owner: -
--

CREATE TRIGGER jobs__signal BEFORE INSERT ON release_0_2_0.jobs__signals FOR EACH ROW EXECUTE FUNCTION release_0_2_0.jobs__signal();


--
-- Name: jobs__after jobs__wait; Type: TRIGGER; Schema: release_0_2_0; Owner: -
--

CREATE TRIGGER jobs__wait BEFORE INSERT ON release_0_2_0.jobs__after FOR EACH ROW EXECUTE FUNCTION release_0_2_0.jobs__wait();


--
-- Name: FUNCTION jobs__count(); Type: ACL; Schema: release_0_2_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_2_0.jobs__count() FROM PUBLIC;


--
-- Name: FUNCTION jobs__drop_signals(); Type: ACL; Schema: release_0_2_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_2_0.jobs__drop_signals() FROM PUBLIC;


--
-- Name: FUNCTION jobs__forget(); Type: ACL; Schema: release_0_2_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_2_0.jobs__forget() FROM PUBLIC;


--
-- Name: FUNCTION jobs__reschedule(); Type: ACL; Schema: release_0_2_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_2_0.jobs__reschedule() FROM PUBLIC;


--
-- Name: FUNCTION jobs__signal(); Type: ACL; Schema: release_0_2_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_2_0.jobs__signal() FROM PUBLIC;


--
-- Name: FUNCTION jobs__wait(); Type: ACL; Schema: release_0_2_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_2_0.jobs__wait() FROM PUBLIC;


--
-- PostgreSQL database dump complete
--


