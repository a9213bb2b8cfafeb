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
-- Name: release_0_1_0; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA release_0_1_0;


--
-- Name: jobs__count(); Type: FUNCTION; Schema: release_0_1_0; Owner: -
--

CREATE FUNCTION release_0_1_0.jobs__count() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF tg_relid <> '"release_0_1_0"."jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  INSERT INTO "release_0_1_0"."jobs__activity" (length, start, type, enqueued)
  SELECT 15000, date_bin('15 seconds', clock_timestamp(), 'epoch'), type, count(*) FROM added GROUP BY type;
  RETURN NULL;
END $$;


--
-- Name: jobs__drop_signals(); Type: FUNCTION; Schema: release_0_1_0; Owner: -
--

CREATE FUNCTION release_0_1_0.jobs__drop_signals() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF tg_relid <> '"release_0_1_0"."jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  DELETE FROM "release_0_1_0"."jobs__signals" WHERE seq IN (SELECT seq FROM gone);
  RETURN NULL;
END $$;


--
-- Name: jobs__forget(); Type: FUNCTION; Schema: release_0_1_0; Owner: -
--

CREATE FUNCTION release_0_1_0.jobs__forget() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF tg_relid <> '"release_0_1_0"."jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  DELETE FROM "release_0_1_0"."jobs__attempts" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "release_0_1_0"."jobs__logs" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "release_0_1_0"."jobs__steps" WHERE seq IN (SELECT seq FROM gone WHERE has_steps);
  DELETE FROM "release_0_1_0"."jobs__changes" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "release_0_1_0"."jobs__after" WHERE seq IN (SELECT seq FROM gone);
  INSERT INTO "release_0_1_0"."jobs__changed_parents" (parent)
  SELECT seq FROM gone WHERE EXISTS (SELECT 1 FROM "release_0_1_0"."jobs__after" WHERE parent = gone.seq);
  INSERT INTO "release_0_1_0"."jobs__counted" (completed)
  SELECT -count(*) FROM gone JOIN "release_0_1_0"."jobs__counted" AS counted
    ON (gone.completed_at, gone.seq) <= (counted.completed_at, counted.seq)
  WHERE status = 'completed' HAVING count(*) > 0;
  RETURN NULL;
END $$;


--
-- Name: jobs__reschedule(); Type: FUNCTION; Schema: release_0_1_0; Owner: -
--

CREATE FUNCTION release_0_1_0.jobs__reschedule() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF tg_relid <> '"release_0_1_0"."jobs__schedules"'::regclass THEN RAISE insufficient_privilege; END IF;
  new.next_at := NULL;
  new.error := NULL;
  RETURN new;
END $$;


--
-- Name: jobs__signal(); Type: FUNCTION; Schema: release_0_1_0; Owner: -
--

CREATE FUNCTION release_0_1_0.jobs__signal() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
  job record;
  step record;
BEGIN
  IF tg_relid <> '"release_0_1_0"."jobs__signals"'::regclass THEN RAISE insufficient_privilege; END IF;
  SELECT completed_at, lease INTO job FROM "release_0_1_0"."jobs" WHERE seq = new.seq FOR NO KEY UPDATE;
  IF NOT found THEN RAISE check_violation USING MESSAGE = 'there is no such job'; END IF;
  IF job.completed_at IS NOT NULL THEN RAISE check_violation USING MESSAGE = 'the job has finished'; END IF;
  -- A duplicate is left to the primary key.
  IF EXISTS (SELECT 1 FROM "release_0_1_0"."jobs__signals" WHERE seq = new.seq AND name = new.name) THEN RETURN new; END IF;
  SELECT lease, deadline, finished_at INTO step FROM "release_0_1_0"."jobs__steps" WHERE seq = new.seq AND name = new.name AND waits_for = 'signal';
  IF step.finished_at IS NOT NULL OR step.deadline <= new.sent_at THEN
    RAISE check_violation USING MESSAGE = 'the wait for this signal has timed out';
  END IF;
  IF (SELECT count(*) FROM "release_0_1_0"."jobs__signals" WHERE seq = new.seq) >= 100 THEN
    RAISE check_violation USING MESSAGE = 'too many signals: a job can receive at most 100';
  END IF;
  UPDATE "release_0_1_0"."jobs" SET scheduled_at = new.sent_at, deferred = false
  WHERE seq = new.seq AND status = 'pending' AND scheduled_at > new.sent_at AND lease = step.lease;
  -- Idle daemons poll this sequence to notice the writes of other programs.
  IF found THEN PERFORM nextval('"release_0_1_0"."jobs_seq_seq"'); END IF;
  RETURN new;
END $$;


--
-- Name: jobs__wait(); Type: FUNCTION; Schema: release_0_1_0; Owner: -
--

CREATE FUNCTION release_0_1_0.jobs__wait() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF tg_relid <> '"release_0_1_0"."jobs__after"'::regclass THEN RAISE insufficient_privilege; END IF;
  PERFORM 1 FROM "release_0_1_0"."jobs" WHERE seq = new.parent FOR KEY SHARE;
  PERFORM 1 FROM "release_0_1_0"."jobs" WHERE seq = new.seq FOR NO KEY UPDATE;
  UPDATE "release_0_1_0"."jobs" SET blocked = true WHERE seq = new.seq AND NOT blocked;
  INSERT INTO "release_0_1_0"."jobs__changed_parents" (parent) VALUES (new.parent);
  RETURN new;
END $$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: jobq_queues; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobq_queues (
    table_name text NOT NULL,
    version bigint NOT NULL,
    compatible_with bigint
);


--
-- Name: jobs; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs (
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
-- Name: jobs__activity; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__activity (
    length bigint NOT NULL,
    start timestamp(3) with time zone NOT NULL,
    type text NOT NULL COLLATE pg_catalog."C",
    number bigint NOT NULL,
    enqueued bigint DEFAULT 0 NOT NULL,
    counts bytea DEFAULT '\x'::bytea NOT NULL
);


--
-- Name: jobs__activity_number_seq; Type: SEQUENCE; Schema: release_0_1_0; Owner: -
--

ALTER TABLE release_0_1_0.jobs__activity ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_1_0.jobs__activity_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__after; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__after (
    seq bigint NOT NULL,
    parent bigint NOT NULL,
    any_end boolean DEFAULT false NOT NULL,
    state text DEFAULT 'waiting'::text NOT NULL COLLATE pg_catalog."C",
    awaited boolean DEFAULT false NOT NULL,
    CONSTRAINT jobs__after_word_check CHECK ((state = ANY (ARRAY['waiting'::text, 'met'::text, 'broken'::text, 'waived'::text])))
);


--
-- Name: jobs__attempts; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__attempts (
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
-- Name: jobs__changed_parents; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__changed_parents (
    number bigint NOT NULL,
    parent bigint NOT NULL
);


--
-- Name: jobs__changed_parents_number_seq; Type: SEQUENCE; Schema: release_0_1_0; Owner: -
--

ALTER TABLE release_0_1_0.jobs__changed_parents ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_1_0.jobs__changed_parents_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__changes; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__changes (
    seq bigint NOT NULL,
    number bigint NOT NULL,
    "time" timestamp(3) with time zone NOT NULL,
    who text NOT NULL,
    action text NOT NULL,
    detail text NOT NULL
);


--
-- Name: jobs__changes_number_seq; Type: SEQUENCE; Schema: release_0_1_0; Owner: -
--

ALTER TABLE release_0_1_0.jobs__changes ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_1_0.jobs__changes_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__commits; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__commits (
    mark bigint NOT NULL
);


--
-- Name: jobs__counted; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__counted (
    number bigint NOT NULL,
    completed bigint NOT NULL,
    completed_at timestamp(3) with time zone,
    seq bigint,
    recounted_at timestamp(3) with time zone
);


--
-- Name: jobs__counted_number_seq; Type: SEQUENCE; Schema: release_0_1_0; Owner: -
--

ALTER TABLE release_0_1_0.jobs__counted ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_1_0.jobs__counted_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__daemons; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__daemons (
    worker text NOT NULL COLLATE pg_catalog."C",
    pid bigint NOT NULL,
    started_at timestamp(3) with time zone NOT NULL,
    seen_at timestamp(3) with time zone NOT NULL,
    slots bigint NOT NULL,
    busy bigint NOT NULL,
    drained_at timestamp(3) with time zone,
    session_key bigint,
    failure text,
    schedules text DEFAULT ''::text NOT NULL,
    external_workers text DEFAULT '[]'::text NOT NULL
);


--
-- Name: jobs__holds; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__holds (
    type text NOT NULL COLLATE pg_catalog."C",
    group_key text NOT NULL COLLATE pg_catalog."C",
    held_until timestamp(3) with time zone NOT NULL
);


--
-- Name: jobs__hooks; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__hooks (
    name text NOT NULL,
    told bigint NOT NULL,
    last_at timestamp(3) with time zone,
    late_types text DEFAULT ''::text NOT NULL
);


--
-- Name: jobs__incidents; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__incidents (
    number bigint NOT NULL,
    kind text NOT NULL,
    at timestamp(3) with time zone NOT NULL,
    type text NOT NULL,
    subject text NOT NULL,
    error text
);


--
-- Name: jobs__incidents_number_seq; Type: SEQUENCE; Schema: release_0_1_0; Owner: -
--

ALTER TABLE release_0_1_0.jobs__incidents ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_1_0.jobs__incidents_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__logs; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__logs (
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
-- Name: jobs__plugin_files; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__plugin_files (
    name text NOT NULL COLLATE pg_catalog."C",
    digest bytea NOT NULL,
    pushed_at timestamp(3) with time zone NOT NULL,
    pushed_by text NOT NULL,
    content bytea NOT NULL
);


--
-- Name: jobs__plugins; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__plugins (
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
-- Name: jobs__rates; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__rates (
    type text NOT NULL COLLATE pg_catalog."C",
    group_key text NOT NULL COLLATE pg_catalog."C",
    arrival bigint NOT NULL,
    updated_at timestamp(3) with time zone DEFAULT '1970-01-01 00:00:00+00'::timestamp with time zone NOT NULL
);


--
-- Name: jobs__requests; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__requests (
    key bytea NOT NULL,
    body bytea NOT NULL,
    created_at timestamp(3) with time zone NOT NULL,
    response text NOT NULL
);


--
-- Name: jobs__schedules; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__schedules (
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
-- Name: jobs__set_aside; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__set_aside (
    seq bigint NOT NULL,
    since timestamp(3) with time zone NOT NULL,
    retry_at timestamp(3) with time zone NOT NULL,
    is_skipped boolean NOT NULL,
    error text NOT NULL
);


--
-- Name: jobs__signals; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__signals (
    seq bigint NOT NULL,
    name text NOT NULL COLLATE pg_catalog."C",
    sent_at timestamp(3) with time zone DEFAULT date_trunc('milliseconds'::text, clock_timestamp()) NOT NULL,
    sent_by text,
    value json DEFAULT 'null'::json NOT NULL,
    CONSTRAINT "name must have 1 to 128 bytes" CHECK (((octet_length(name) >= 1) AND (octet_length(name) <= 128))),
    CONSTRAINT "value must have at most 256 KiB" CHECK ((octet_length((value)::text) <= 262144))
);


--
-- Name: jobs__spent; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__spent (
    type text NOT NULL COLLATE pg_catalog."C",
    digest bytea NOT NULL,
    seq bigint NOT NULL,
    lease bigint NOT NULL,
    attempts bigint NOT NULL,
    scheduled_at timestamp(3) with time zone NOT NULL
);


--
-- Name: jobs__steps; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__steps (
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
    deadline timestamp(3) with time zone
);


--
-- Name: jobs__types; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__types (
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
-- Name: jobs__versions; Type: TABLE; Schema: release_0_1_0; Owner: -
--

CREATE TABLE release_0_1_0.jobs__versions (
    type text NOT NULL COLLATE pg_catalog."C",
    digest bytea NOT NULL,
    activated_at timestamp(3) with time zone NOT NULL,
    state text NOT NULL,
    since timestamp(3) with time zone NOT NULL,
    good bigint DEFAULT 0 NOT NULL,
    bad_in_a_row bigint DEFAULT 0 NOT NULL,
    bad_jobs text DEFAULT ''::text NOT NULL,
    first_bad_at timestamp(3) with time zone,
    first_outcome text,
    first_error text,
    returned bigint DEFAULT 0 NOT NULL,
    all_bad_jobs text DEFAULT ''::text NOT NULL
);


--
-- Name: jobs_seq_seq; Type: SEQUENCE; Schema: release_0_1_0; Owner: -
--

ALTER TABLE release_0_1_0.jobs ALTER COLUMN seq ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME release_0_1_0.jobs_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Data for Name: jobq_queues; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobq_queues (table_name, version, compatible_with) FROM stdin;
jobs	11	11
\.


--
-- Data for Name: jobs; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs (seq, id, type, payload, status, priority, attempts, max_attempts, timeout_ms, scheduled_at, started_at, completed_at, result, error, created_at, unique_key, lease, lease_until, worker, progress_percent, progress_message, has_steps, group_key, tags, start_by, traceparent, unique_until, exclusive_schedule, crashes, blocked, cancelled_by, enqueued_by, deferred) FROM stdin;
1	01a2b722-f9e1-7571-b5e3-fef7b34e850b	work	[{"op": "wait", "name": "nap", "ms": 1}, {"op": "log"}]	completed	0	1	\N	\N	2026-12-27 10:54:22.291+00	2026-12-27 10:54:22.395+00	2026-12-27 10:54:22.442+00	["awake","awake"]	\N	2026-12-27 10:54:13.491+00	\N	1798368862294	\N	vm-19851-a61dead3	\N	\N	f	\N	{"case": "completed"}	\N	\N	\N	\N	0	f	\N	\N	t
2	01a2b723-2607-7719-aa68-3b974a1c4f07	work	[{"op": "fail", "attempt": 1}]	dead	0	1	1	\N	2026-12-27 10:54:24.103+00	2026-12-27 10:54:24.273+00	2026-12-27 10:54:24.297+00	\N	as it was asked to	2026-12-27 10:54:24.103+00	\N	1798368864160	\N	vm-19851-a61dead3	\N	\N	f	\N	{"case": "dead"}	\N	\N	\N	\N	0	f	\N	\N	f
3	01a2b723-2c83-7562-8b41-c8ebcb91d910	work	[{"op": "run", "name": "first", "to": "/effects/all", "ms": 0}, {"op": "fail", "attempt": 1}]	failed	0	1	\N	\N	2026-12-27 11:50:30.187+00	2026-12-27 10:54:25.965+00	\N	\N	as it was asked to	2026-12-27 10:54:25.83+00	\N	1798368865884	\N	vm-19851-a61dead3	\N	\N	t	\N	{"case": "failed"}	\N	\N	\N	\N	0	f	\N	\N	f
4	01a2b723-3336-7581-8ed6-c696681a1fb9	work	[{"op": "run", "name": "first", "to": "/effects/all", "ms": 0}, {"op": "signal", "name": "go"}]	pending	0	0	\N	\N	2027-12-28 10:54:28.057+00	2026-12-27 10:54:27.7+00	\N	\N	\N	2026-12-27 10:54:27.535+00	approval	1798368867613	\N	vm-19851-a61dead3	\N	\N	t	\N	{"case": "signal"}	\N	\N	\N	\N	0	f	\N	\N	t
6	01a2b723-4095-72c0-b76d-4780d57956f9	held	[]	pending	0	0	\N	\N	2026-12-27 10:54:30.729+00	\N	\N	\N	\N	2026-12-27 10:54:30.729+00	\N	0	\N	\N	\N	\N	f	\N	\N	\N	\N	\N	\N	0	f	\N	01a2b723-3e4d-7731-8699-88d8db14a9e5	f
5	01a2b723-3e4d-7731-8699-88d8db14a9e5	work	[{"op": "spawn", "name": "spawn", "type": "held", "payloads": [[]]}, {"op": "join", "name": "all"}]	pending	0	0	\N	\N	2026-12-27 10:54:31.128+00	2026-12-27 10:54:30.545+00	\N	\N	\N	2026-12-27 10:54:30.321+00	\N	1798368870369	\N	vm-19851-a61dead3	\N	\N	t	\N	{"case": "join"}	\N	\N	\N	\N	0	t	\N	\N	f
7	01a2b723-4618-7434-b332-f840a8db7476	held	[]	pending	0	0	\N	\N	2026-12-27 10:54:32.514+00	\N	\N	\N	\N	2026-12-27 10:54:32.514+00	\N	0	\N	\N	\N	\N	f	tenant	{"case": "paused"}	\N	\N	\N	\N	0	f	\N	\N	f
8	01a2b723-4983-759e-b358-c2db3ab03687	work	[]	pending	0	0	\N	\N	2026-12-27 10:54:33.877+00	\N	\N	\N	\N	2026-12-27 10:54:33.877+00	\N	0	\N	\N	\N	\N	f	\N	{"case": "blocked"}	\N	\N	\N	\N	0	t	\N	\N	f
9	01a2b723-4e9b-7429-bce8-bd97bea53eb0	work	[]	pending	0	0	\N	\N	2999-01-01 00:00:00+00	\N	\N	\N	\N	2026-12-27 10:54:34.714+00	later	0	\N	\N	\N	\N	f	\N	{"case": "future"}	\N	\N	\N	\N	0	f	\N	\N	f
10	01a2b723-51dc-77bf-858e-d7e8f3101946	held	[]	cancelled	0	0	\N	\N	2026-12-27 10:54:35.371+00	\N	2026-12-27 10:54:36.433+00	\N	\N	2026-12-27 10:54:35.371+00	\N	0	\N	\N	\N	\N	f	\N	{"case": "cancelled"}	\N	\N	\N	\N	0	f	operator	\N	f
11	01a2b723-5865-75b2-bd7a-26c71e484f95	work	[{"op": "run", "name": "first", "to": "/effects/all", "ms": 0}, {"op": "run", "name": "slow", "to": "/effects/all", "ms": 3000}]	running	0	0	\N	\N	2026-12-27 10:54:37.053+00	2026-12-27 10:54:37.152+00	\N	\N	\N	2026-12-27 10:54:37.053+00	\N	1798368877152	2026-12-27 10:54:39.639+00	vm-19851-a61dead3	\N	\N	t	\N	{"case": "running"}	\N	\N	\N	\N	0	f	\N	\N	f
\.


--
-- Data for Name: jobs__activity; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__activity (length, start, type, number, enqueued, counts) FROM stdin;
0	1970-01-01 00:00:00+00	work	2	0	\\x00000000000000000000
15000	2026-12-27 10:54:00+00	work	3	0	\\x01000000000000000000
15000	2026-12-27 10:54:15+00	work	13	0	\\x03cee805808a4c9903f1010300010102080203250128012a010314011b012a010000
0	1970-01-01 00:00:00+00	held	18	0	\\x00000000000000000000
15000	2026-12-27 10:54:30+00	held	25	0	\\x03000000000000000000
15000	2026-12-27 10:54:30+00	work	26	0	\\x04968101808a44000001080100000000
\.


--
-- Data for Name: jobs__after; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__after (seq, parent, any_end, state, awaited) FROM stdin;
5	6	t	waiting	t
8	7	f	waiting	f
\.


--
-- Data for Name: jobs__attempts; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__attempts (seq, lease, attempt, outcome, error, started_at, duration_ms, fuel, peak_memory_bytes, digest, worker) FROM stdin;
1	1798368861674	1	snoozed	\N	2026-12-27 10:54:21.8+00	391	6963	1115392	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	vm-19851-a61dead3
1	1798368862294	1	completed	\N	2026-12-27 10:54:22.395+00	47	9992	1115392	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	vm-19851-a61dead3
2	1798368864160	1	failed	as it was asked to	2026-12-27 10:54:24.273+00	24	5687	1115392	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	vm-19851-a61dead3
3	1798368865884	1	failed	as it was asked to	2026-12-27 10:54:25.965+00	170	37131	1246464	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	vm-19851-a61dead3
4	1798368867613	1	snoozed	\N	2026-12-27 10:54:27.7+00	357	35537	1246464	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	vm-19851-a61dead3
5	1798368870369	1	snoozed	\N	2026-12-27 10:54:30.545+00	583	16534	1115392	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	vm-19851-a61dead3
\.


--
-- Data for Name: jobs__changed_parents; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__changed_parents (number, parent) FROM stdin;
\.


--
-- Data for Name: jobs__changes; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__changes (seq, number, "time", who, action, detail) FROM stdin;
0	1	2026-12-27 10:54:29.749+00	uid 0@vm	paused	type held
10	2	2026-12-27 10:54:36.433+00	uid 0@vm	cancelled	was pending
\.


--
-- Data for Name: jobs__commits; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__commits (mark) FROM stdin;
1885726418918953434
1885726419817288148
1885726419932042244
1885726420064243583
1885726427184237086
1885726427289090102
1885726427456476190
1885726427498931368
1885726427664928065
1885726427899052394
1885726428041036880
1885726428148857443
1885726428304303997
1885726430045802808
1885726430105559678
1885726430249328458
1885726431857245106
1885726431913535331
1885726432014255305
1885726432131357083
1885726432176662011
1885726433340797349
1885726433645318265
1885726433726221845
1885726433834281625
1885726434000167183
1885726434030744296
1885726434192203070
1885726435966211851
1885726436566024396
1885726436616796715
1885726436759951091
1885726436993700120
1885726437134630817
1885726437297649882
1885726437412280907
1885726438629228820
1885726438865786437
1885726440294622380
1885726440374660414
1885726441172260183
1885726441861417962
1885726442974831910
1885726443625509177
1885726443687013394
1885726443789649593
1885726443911597778
1885726443988228576
1885726444041686031
1885726444239385072
\.


--
-- Data for Name: jobs__counted; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__counted (number, completed, completed_at, seq, recounted_at) FROM stdin;
7	1	2026-12-27 10:54:22.442+00	1	2026-12-27 10:54:12.976+00
\.


--
-- Data for Name: jobs__daemons; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__daemons (worker, pid, started_at, seen_at, slots, busy, drained_at, session_key, failure, schedules, external_workers) FROM stdin;
vm-19851-a61dead3	19851	2026-12-27 10:54:13.453+00	2026-12-27 10:54:37.399+00	8	1	\N	1043812004	\N	yearly	[]
\.


--
-- Data for Name: jobs__holds; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__holds (type, group_key, held_until) FROM stdin;
\.


--
-- Data for Name: jobs__hooks; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__hooks (name, told, last_at, late_types) FROM stdin;
\.


--
-- Data for Name: jobs__incidents; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__incidents (number, kind, at, type, subject, error) FROM stdin;
\.


--
-- Data for Name: jobs__logs; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__logs (seq, line, lease, attempt, "time", source, level, message) FROM stdin;
1	0	1798368862294	1	2026-12-27 10:54:22.408+00	log	info	awake
\.


--
-- Data for Name: jobs__plugin_files; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__plugin_files (name, digest, pushed_at, pushed_by, content) FROM stdin;
\.


--
-- Data for Name: jobs__plugins; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__plugins (worker, type, file, state, digest, reason, since, attempts) FROM stdin;
vm-19851-a61dead3	held	steps.wasm	serving	d407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	\N	2026-12-27 10:54:21.304+00	0
vm-19851-a61dead3	work	steps.wasm	serving	d407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	\N	2026-12-27 10:54:21.304+00	7
\.


--
-- Data for Name: jobs__rates; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__rates (type, group_key, arrival, updated_at) FROM stdin;
\.


--
-- Data for Name: jobs__requests; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__requests (key, body, created_at, response) FROM stdin;
\.


--
-- Data for Name: jobs__schedules; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__schedules (name, source, type, payload, cron, every_ms, zone, missed, overlap, jitter_ms, next_at, last_at, paused_at, error) FROM stdin;
yearly	toml	work	[]	0 0 1 1 *	\N	UTC	last	allow	0	2027-01-01 00:00:00+00	\N	\N	\N
\.


--
-- Data for Name: jobs__set_aside; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__set_aside (seq, since, retry_at, is_skipped, error) FROM stdin;
\.


--
-- Data for Name: jobs__signals; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__signals (seq, name, sent_at, sent_by, value) FROM stdin;
\.


--
-- Data for Name: jobs__spent; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__spent (type, digest, seq, lease, attempts, scheduled_at) FROM stdin;
\.


--
-- Data for Name: jobs__steps; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__steps (seq, name, "position", begun, attempt, lease, begun_at, finished_at, digest, value, waits_for, deadline) FROM stdin;
3	first	0	1	1	1798368865884	2026-12-27 10:54:25.98+00	2026-12-27 10:54:26.092+00	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	\\x6669727374	\N	\N
4	first	0	1	1	1798368867613	2026-12-27 10:54:27.716+00	2026-12-27 10:54:27.874+00	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	\\x6669727374	\N	\N
4	go	1	0	1	1798368867613	2026-12-27 10:54:27.903+00	\N	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	\N	signal	\N
5	spawn	0	1	1	1798368870369	2026-12-27 10:54:30.506+00	2026-12-27 10:54:30.729+00	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	\\x30316132623732332d343039352d373263302d623736642d343738306435373935366639	\N	\N
5	all	1	0	1	1798368870369	2026-12-27 10:54:30.863+00	\N	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	\N	jobs	\N
11	first	0	1	1	1798368877152	2026-12-27 10:54:37.21+00	2026-12-27 10:54:37.326+00	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	\\x6669727374	\N	\N
11	slow	1	1	1	1798368877152	2026-12-27 10:54:37.45+00	\N	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	\N	\N	\N
\.


--
-- Data for Name: jobs__types; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__types (type, paused_at, resume_at, reason, max_running, rate_starts, rate_ms, rate_burst, key_max_running, key_rate_starts, key_rate_ms, key_rate_burst) FROM stdin;
held	2026-12-27 10:54:29.749+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
\.


--
-- Data for Name: jobs__versions; Type: TABLE DATA; Schema: release_0_1_0; Owner: -
--

COPY release_0_1_0.jobs__versions (type, digest, activated_at, state, since, good, bad_in_a_row, bad_jobs, first_bad_at, first_outcome, first_error, returned, all_bad_jobs) FROM stdin;
held	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	2026-12-27 10:54:21.374+00	trial	2026-12-27 10:54:21.374+00	0	0		\N	\N	\N	0	
work	\\xd407cdab961cbee89f40151358e8eb1acba3c8a4e333af3710e6f70f3e9e40f8	2026-12-27 10:54:21.474+00	trial	2026-12-27 10:54:21.474+00	1	0		\N	\N	\N	6	
\.


--
-- Name: jobs__activity_number_seq; Type: SEQUENCE SET; Schema: release_0_1_0; Owner: -
--

SELECT pg_catalog.setval('release_0_1_0.jobs__activity_number_seq', 26, true);


--
-- Name: jobs__changed_parents_number_seq; Type: SEQUENCE SET; Schema: release_0_1_0; Owner: -
--

SELECT pg_catalog.setval('release_0_1_0.jobs__changed_parents_number_seq', 2, true);


--
-- Name: jobs__changes_number_seq; Type: SEQUENCE SET; Schema: release_0_1_0; Owner: -
--

SELECT pg_catalog.setval('release_0_1_0.jobs__changes_number_seq', 2, true);


--
-- Name: jobs__counted_number_seq; Type: SEQUENCE SET; Schema: release_0_1_0; Owner: -
--

SELECT pg_catalog.setval('release_0_1_0.jobs__counted_number_seq', 7, true);


--
-- Name: jobs__incidents_number_seq; Type: SEQUENCE SET; Schema: release_0_1_0; Owner: -
--

SELECT pg_catalog.setval('release_0_1_0.jobs__incidents_number_seq', 1, false);


--
-- Name: jobs_seq_seq; Type: SEQUENCE SET; Schema: release_0_1_0; Owner: -
--

SELECT pg_catalog.setval('release_0_1_0.jobs_seq_seq', 11, true);


--
-- Name: jobq_queues jobq_queues_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobq_queues
    ADD CONSTRAINT jobq_queues_pkey PRIMARY KEY (table_name);


--
-- Name: jobs__activity jobs__activity_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__activity
    ADD CONSTRAINT jobs__activity_pkey PRIMARY KEY (length, start, type, number);


--
-- Name: jobs__after jobs__after_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__after
    ADD CONSTRAINT jobs__after_pkey PRIMARY KEY (seq, parent);


--
-- Name: jobs__attempts jobs__attempts_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__attempts
    ADD CONSTRAINT jobs__attempts_pkey PRIMARY KEY (seq, lease);


--
-- Name: jobs__changed_parents jobs__changed_parents_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__changed_parents
    ADD CONSTRAINT jobs__changed_parents_pkey PRIMARY KEY (number);


--
-- Name: jobs__changes jobs__changes_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__changes
    ADD CONSTRAINT jobs__changes_pkey PRIMARY KEY (seq, number);


--
-- Name: jobs__commits jobs__commits_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__commits
    ADD CONSTRAINT jobs__commits_pkey PRIMARY KEY (mark);


--
-- Name: jobs__counted jobs__counted_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__counted
    ADD CONSTRAINT jobs__counted_pkey PRIMARY KEY (number);


--
-- Name: jobs__daemons jobs__daemons_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__daemons
    ADD CONSTRAINT jobs__daemons_pkey PRIMARY KEY (worker);


--
-- Name: jobs__holds jobs__holds_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__holds
    ADD CONSTRAINT jobs__holds_pkey PRIMARY KEY (type, group_key);


--
-- Name: jobs__hooks jobs__hooks_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__hooks
    ADD CONSTRAINT jobs__hooks_pkey PRIMARY KEY (name);


--
-- Name: jobs__incidents jobs__incidents_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__incidents
    ADD CONSTRAINT jobs__incidents_pkey PRIMARY KEY (number);


--
-- Name: jobs__logs jobs__logs_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__logs
    ADD CONSTRAINT jobs__logs_pkey PRIMARY KEY (seq, line);


--
-- Name: jobs__plugin_files jobs__plugin_files_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__plugin_files
    ADD CONSTRAINT jobs__plugin_files_pkey PRIMARY KEY (name);


--
-- Name: jobs__plugins jobs__plugins_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__plugins
    ADD CONSTRAINT jobs__plugins_pkey PRIMARY KEY (worker, type);


--
-- Name: jobs__rates jobs__rates_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__rates
    ADD CONSTRAINT jobs__rates_pkey PRIMARY KEY (type, group_key);


--
-- Name: jobs__requests jobs__requests_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__requests
    ADD CONSTRAINT jobs__requests_pkey PRIMARY KEY (key);


--
-- Name: jobs__schedules jobs__schedules_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__schedules
    ADD CONSTRAINT jobs__schedules_pkey PRIMARY KEY (name);


--
-- Name: jobs__set_aside jobs__set_aside_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__set_aside
    ADD CONSTRAINT jobs__set_aside_pkey PRIMARY KEY (seq);


--
-- Name: jobs__signals jobs__signals_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__signals
    ADD CONSTRAINT jobs__signals_pkey PRIMARY KEY (seq, name);


--
-- Name: jobs__spent jobs__spent_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__spent
    ADD CONSTRAINT jobs__spent_pkey PRIMARY KEY (type, digest, seq);


--
-- Name: jobs__steps jobs__steps_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__steps
    ADD CONSTRAINT jobs__steps_pkey PRIMARY KEY (seq, name);


--
-- Name: jobs__types jobs__types_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__types
    ADD CONSTRAINT jobs__types_pkey PRIMARY KEY (type);


--
-- Name: jobs__versions jobs__versions_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs__versions
    ADD CONSTRAINT jobs__versions_pkey PRIMARY KEY (type, digest);


--
-- Name: jobs jobs_pkey; Type: CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE ONLY release_0_1_0.jobs
    ADD CONSTRAINT jobs_pkey PRIMARY KEY (seq);


--
-- Name: jobs type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -; Type: CHECK CONSTRAINT; Schema: release_0_1_0; Owner: -
--

ALTER TABLE release_0_1_0.jobs
    ADD CONSTRAINT "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -" CHECK ((((octet_length(type) >= 1) AND (octet_length(type) <= 64)) AND (type !~ '[^A-Za-z0-9_.-]'::text))) NOT VALID;


--
-- Name: jobs__backward; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__backward ON release_0_1_0.jobs__after USING btree (parent, seq) WHERE ((seq <= parent) AND (state = 'waiting'::text));


--
-- Name: jobs__blocked; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__blocked ON release_0_1_0.jobs USING btree (type, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND blocked);


--
-- Name: jobs__changed; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__changed ON release_0_1_0.jobs__changed_parents USING btree (parent);


--
-- Name: jobs__children; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__children ON release_0_1_0.jobs__after USING btree (parent, state, seq);


--
-- Name: jobs__claim; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__claim ON release_0_1_0.jobs USING btree (type, priority DESC, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND (group_key IS NULL) AND (NOT blocked));


--
-- Name: jobs__dead; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__dead ON release_0_1_0.jobs USING btree (type) WHERE (status = 'dead'::text);


--
-- Name: jobs__deferred; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__deferred ON release_0_1_0.jobs USING btree (type, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND (group_key IS NOT NULL) AND deferred AND (NOT blocked));


--
-- Name: jobs__done; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__done ON release_0_1_0.jobs USING btree (status, completed_at, seq) INCLUDE (type) WHERE ((status = ANY (ARRAY['completed'::text, 'dead'::text, 'cancelled'::text])) AND (lease >= 0));


--
-- Name: jobs__enqueued_by; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__enqueued_by ON release_0_1_0.jobs USING btree (enqueued_by, seq) WHERE (enqueued_by IS NOT NULL);


--
-- Name: jobs__exclusive; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE UNIQUE INDEX jobs__exclusive ON release_0_1_0.jobs USING btree (exclusive_schedule) WHERE ((exclusive_schedule IS NOT NULL) AND (status = ANY (ARRAY['pending'::text, 'running'::text, 'failed'::text])));


--
-- Name: jobs__grouped; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__grouped ON release_0_1_0.jobs USING btree (type, priority DESC, group_key, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND (group_key IS NOT NULL) AND (NOT deferred) AND (NOT blocked));


--
-- Name: jobs__hold_end; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__hold_end ON release_0_1_0.jobs__holds USING btree (held_until);


--
-- Name: jobs__id; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE UNIQUE INDEX jobs__id ON release_0_1_0.jobs USING btree (id);


--
-- Name: jobs__key; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE UNIQUE INDEX jobs__key ON release_0_1_0.jobs USING btree (unique_key, type) WHERE ((unique_key IS NOT NULL) AND (status = ANY (ARRAY['pending'::text, 'running'::text, 'failed'::text])));


--
-- Name: jobs__parents; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__parents ON release_0_1_0.jobs__after USING btree (seq, state);


--
-- Name: jobs__rate_arrival; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__rate_arrival ON release_0_1_0.jobs__rates USING btree (arrival);


--
-- Name: jobs__rate_updated; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__rate_updated ON release_0_1_0.jobs__rates USING btree (updated_at);


--
-- Name: jobs__request_age; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__request_age ON release_0_1_0.jobs__requests USING btree (created_at);


--
-- Name: jobs__running; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__running ON release_0_1_0.jobs USING btree (type, group_key, seq) WHERE ((status = 'running'::text) AND (lease >= 0));


--
-- Name: jobs__scheduled_by; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__scheduled_by ON release_0_1_0.jobs USING btree (((tags ->> 'jobq.schedule'::text)), type, seq) WHERE ((tags ->> 'jobq.schedule'::text) IS NOT NULL);


--
-- Name: jobs__start_by; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__start_by ON release_0_1_0.jobs USING btree (start_by) WHERE ((start_by IS NOT NULL) AND (status = 'pending'::text) AND (started_at IS NULL) AND (NOT blocked));


--
-- Name: jobs__tags; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__tags ON release_0_1_0.jobs USING gin (tags jsonb_path_ops) WHERE (tags IS NOT NULL);


--
-- Name: jobs__unique_until; Type: INDEX; Schema: release_0_1_0; Owner: -
--

CREATE INDEX jobs__unique_until ON release_0_1_0.jobs USING btree (unique_key, unique_until) WHERE ((unique_until IS NOT NULL) AND (status = 'completed'::text));


--
-- Name: jobs jobs__count; Type: TRIGGER; Schema: release_0_1_0; Owner: -
--

CREATE TRIGGER jobs__count AFTER INSERT ON release_0_1_0.jobs REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION release_0_1_0.jobs__count();


--
-- Name: jobs jobs__drop_signals; Type: TRIGGER; Schema: release_0_1_0; Owner: -
--

CREATE TRIGGER jobs__drop_signals AFTER DELETE ON release_0_1_0.jobs REFERENCING OLD TABLE AS gone FOR EACH STATEMENT EXECUTE FUNCTION release_0_1_0.jobs__drop_signals();


--
-- Name: jobs jobs__forget; Type: TRIGGER; Schema: release_0_1_0; Owner: -
--

CREATE TRIGGER jobs__forget AFTER DELETE ON release_0_1_0.jobs REFERENCING OLD TABLE AS gone FOR EACH STATEMENT EXECUTE FUNCTION release_0_1_0.jobs__forget();


--
-- Name: jobs__schedules jobs__reschedule; Type: TRIGGER; Schema: release_0_1_0; Owner: -
--

CREATE TRIGGER jobs__reschedule BEFORE UPDATE ON release_0_1_0.jobs__schedules FOR EACH ROW WHEN (((NOT (new.next_at IS DISTINCT FROM old.next_at)) AND ((((new.cron IS DISTINCT FROM old.cron) OR (new.every_ms IS DISTINCT FROM old.every_ms)) OR (new.zone IS DISTINCT FROM old.zone)) OR ((new.paused_at IS NULL) AND (old.paused_at IS NOT NULL))))) EXECUTE FUNCTION release_0_1_0.jobs__reschedule();


--
-- Name: jobs__signals jobs__signal; Type: TRIGGER; Schema: release_0_1_0; Owner: -
--

CREATE TRIGGER jobs__signal BEFORE INSERT ON release_0_1_0.jobs__signals FOR EACH ROW EXECUTE FUNCTION release_0_1_0.jobs__signal();


--
-- Name: jobs__after jobs__wait; Type: TRIGGER; Schema: release_0_1_0; Owner: -
--

CREATE TRIGGER jobs__wait BEFORE INSERT ON release_0_1_0.jobs__after FOR EACH ROW EXECUTE FUNCTION release_0_1_0.jobs__wait();


--
-- Name: FUNCTION jobs__count(); Type: ACL; Schema: release_0_1_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_1_0.jobs__count() FROM PUBLIC;


--
-- Name: FUNCTION jobs__drop_signals(); Type: ACL; Schema: release_0_1_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_1_0.jobs__drop_signals() FROM PUBLIC;


--
-- Name: FUNCTION jobs__forget(); Type: ACL; Schema: release_0_1_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_1_0.jobs__forget() FROM PUBLIC;


--
-- Name: FUNCTION jobs__reschedule(); Type: ACL; Schema: release_0_1_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_1_0.jobs__reschedule() FROM PUBLIC;


--
-- Name: FUNCTION jobs__signal(); Type: ACL; Schema: release_0_1_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_1_0.jobs__signal() FROM PUBLIC;


--
-- Name: FUNCTION jobs__wait(); Type: ACL; Schema: release_0_1_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_1_0.jobs__wait() FROM PUBLIC;


--
-- PostgreSQL database dump complete
--


