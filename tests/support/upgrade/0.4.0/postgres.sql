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
-- Name: release_0_4_0; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA release_0_4_0;


--
-- Name: jobs__count(); Type: FUNCTION; Schema: release_0_4_0; Owner: -
--

CREATE FUNCTION release_0_4_0.jobs__count() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF tg_relid <> '"release_0_4_0"."jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  INSERT INTO "release_0_4_0"."jobs__activity" (length, start, type, enqueued)
  SELECT 15000, date_bin('15 seconds', clock_timestamp(), 'epoch'), type, count(*) FROM added GROUP BY type;
  RETURN NULL;
END $$;


--
-- Name: jobs__drop_signals(); Type: FUNCTION; Schema: release_0_4_0; Owner: -
--

CREATE FUNCTION release_0_4_0.jobs__drop_signals() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF tg_relid <> '"release_0_4_0"."jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  DELETE FROM "release_0_4_0"."jobs__signals" WHERE seq IN (SELECT seq FROM gone);
  RETURN NULL;
END $$;


--
-- Name: jobs__forget(); Type: FUNCTION; Schema: release_0_4_0; Owner: -
--

CREATE FUNCTION release_0_4_0.jobs__forget() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
  holder record;
  parent_seq bigint;
BEGIN
  IF tg_relid <> '"release_0_4_0"."jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  FOR holder IN SELECT type, unique_key FROM gone WHERE completed_at IS NULL AND unique_key IS NOT NULL LOOP
    UPDATE "release_0_4_0"."jobs" SET unique_key = next_key, next_key = NULL WHERE next_key = holder.unique_key AND type = holder.type;
  END LOOP;
  FOR parent_seq IN
    SELECT DISTINCT after.parent FROM "release_0_4_0"."jobs__after" AS after
    WHERE after.seq IN (SELECT seq FROM gone WHERE started_at IS NOT NULL)
      AND after.state IN ('met', 'waived') AND NOT after.awaited
      AND (SELECT status FROM "release_0_4_0"."jobs" WHERE seq = after.parent) IN ('dead', 'cancelled')
  LOOP
    UPDATE "release_0_4_0"."jobs" SET acted_on = true WHERE seq = parent_seq AND completed_at IS NOT NULL;
  END LOOP;
  DELETE FROM "release_0_4_0"."jobs__attempts" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "release_0_4_0"."jobs__logs" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "release_0_4_0"."jobs__steps" WHERE seq IN (SELECT seq FROM gone WHERE has_steps);
  DELETE FROM "release_0_4_0"."jobs__changes" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "release_0_4_0"."jobs__after" WHERE seq IN (SELECT seq FROM gone);
  INSERT INTO "release_0_4_0"."jobs__changed_parents" (parent)
  SELECT seq FROM gone WHERE EXISTS (SELECT 1 FROM "release_0_4_0"."jobs__after" WHERE parent = gone.seq);
  INSERT INTO "release_0_4_0"."jobs__counted" (completed)
  SELECT -count(*) FROM gone JOIN "release_0_4_0"."jobs__counted" AS counted
    ON (gone.completed_at, gone.seq) <= (counted.completed_at, counted.seq)
  WHERE status = 'completed' HAVING count(*) > 0;
  RETURN NULL;
END $$;


--
-- Name: jobs__note_owner(); Type: FUNCTION; Schema: release_0_4_0; Owner: -
--

CREATE FUNCTION release_0_4_0.jobs__note_owner() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  new.owner := coalesce((SELECT substring(type FROM '^([^.]*)[.]') FROM "release_0_4_0"."jobs" WHERE seq = new.parent), '');
  RETURN new;
END $$;


--
-- Name: jobs__reschedule(); Type: FUNCTION; Schema: release_0_4_0; Owner: -
--

CREATE FUNCTION release_0_4_0.jobs__reschedule() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF tg_relid <> '"release_0_4_0"."jobs__schedules"'::regclass THEN RAISE insufficient_privilege; END IF;
  new.next_at := NULL;
  new.error := NULL;
  RETURN new;
END $$;


--
-- Name: jobs__signal(); Type: FUNCTION; Schema: release_0_4_0; Owner: -
--

CREATE FUNCTION release_0_4_0.jobs__signal() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
  job record;
  step record;
BEGIN
  IF tg_relid <> '"release_0_4_0"."jobs__signals"'::regclass THEN RAISE insufficient_privilege; END IF;
  SELECT status, lease INTO job FROM "release_0_4_0"."jobs" WHERE seq = new.seq FOR NO KEY UPDATE;
  IF NOT found THEN RAISE check_violation USING MESSAGE = 'there is no such job'; END IF;
  IF job.status IN ('completed', 'cancelled') THEN RAISE check_violation USING MESSAGE = 'the job has finished'; END IF;
  -- A signal whose name the job has already received is refused by the primary key.
  IF EXISTS (SELECT 1 FROM "release_0_4_0"."jobs__signals" WHERE seq = new.seq AND name = new.name) THEN RETURN new; END IF;
  SELECT lease, deadline, finished_at INTO step FROM "release_0_4_0"."jobs__steps" WHERE seq = new.seq AND name = new.name AND waits_for = 'signal';
  IF step.finished_at IS NOT NULL OR step.deadline <= new.sent_at THEN
    RAISE check_violation USING MESSAGE = 'the wait for this signal has timed out';
  END IF;
  IF (SELECT count(*) FROM "release_0_4_0"."jobs__signals" WHERE seq = new.seq) >= 100 THEN
    RAISE check_violation USING MESSAGE = 'too many signals: a job can receive at most 100';
  END IF;
  UPDATE "release_0_4_0"."jobs" SET scheduled_at = new.sent_at, deferred = false
  WHERE seq = new.seq AND status = 'pending' AND scheduled_at > new.sent_at AND lease = step.lease;
  -- Idle daemons poll this sequence to notice the writes of other programs.
  IF found THEN PERFORM nextval('"release_0_4_0"."jobs_seq_seq"'); END IF;
  RETURN new;
END $$;


--
-- Name: jobs__wait(); Type: FUNCTION; Schema: release_0_4_0; Owner: -
--

CREATE FUNCTION release_0_4_0.jobs__wait() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF tg_relid <> '"release_0_4_0"."jobs__after"'::regclass THEN RAISE insufficient_privilege; END IF;
  PERFORM 1 FROM "release_0_4_0"."jobs" WHERE seq = new.parent FOR KEY SHARE;
  PERFORM 1 FROM "release_0_4_0"."jobs" WHERE seq = new.seq FOR NO KEY UPDATE;
  UPDATE "release_0_4_0"."jobs" SET blocked = true WHERE seq = new.seq AND NOT blocked;
  INSERT INTO "release_0_4_0"."jobs__changed_parents" (parent) VALUES (new.parent);
  RETURN new;
END $$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: jobq_queues; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobq_queues (
    table_name text NOT NULL,
    version bigint NOT NULL,
    compatible_with bigint
);


--
-- Name: jobs; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs (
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
    CONSTRAINT "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -" CHECK ((((octet_length(type) >= 1) AND (octet_length(type) <= 64)) AND (type !~ '[^A-Za-z0-9_.-]'::text))),
    CONSTRAINT "unique_key must have 1 to 1024 bytes, or be NULL" CHECK (((octet_length(unique_key) >= 1) AND (octet_length(unique_key) <= 1024))),
    CONSTRAINT "unique_until must be between 2001 and 5138, or be NULL" CHECK (((unique_until >= '2001-09-09 01:46:40+00'::timestamp with time zone) AND (unique_until <= '5138-11-16 09:46:39.999+00'::timestamp with time zone)))
)
WITH (fillfactor='80', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_threshold='2000', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0.02', autovacuum_analyze_threshold='2000');


--
-- Name: jobs__activity; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__activity (
    length bigint NOT NULL,
    start timestamp(3) with time zone NOT NULL,
    type text NOT NULL COLLATE pg_catalog."C",
    number bigint NOT NULL,
    enqueued bigint DEFAULT 0 NOT NULL,
    counts bytea DEFAULT '\x'::bytea NOT NULL
);


--
-- Name: jobs__activity_number_seq; Type: SEQUENCE; Schema: release_0_4_0; Owner: -
--

ALTER TABLE release_0_4_0.jobs__activity ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_4_0.jobs__activity_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__after; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__after (
    seq bigint NOT NULL,
    parent bigint NOT NULL,
    any_end boolean DEFAULT false NOT NULL,
    state text DEFAULT 'waiting'::text NOT NULL COLLATE pg_catalog."C",
    awaited boolean DEFAULT false NOT NULL,
    race bigint,
    CONSTRAINT jobs__after_word_check CHECK ((state = ANY (ARRAY['waiting'::text, 'met'::text, 'broken'::text, 'waived'::text])))
);


--
-- Name: jobs__attempts; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__attempts (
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
    worker text,
    warm boolean DEFAULT false NOT NULL,
    computed_ms bigint
);


--
-- Name: jobs__changed_parents; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__changed_parents (
    number bigint NOT NULL,
    parent bigint NOT NULL,
    owner text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C"
);


--
-- Name: jobs__changed_parents_number_seq; Type: SEQUENCE; Schema: release_0_4_0; Owner: -
--

ALTER TABLE release_0_4_0.jobs__changed_parents ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_4_0.jobs__changed_parents_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__changes; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__changes (
    seq bigint NOT NULL,
    number bigint NOT NULL,
    "time" timestamp(3) with time zone NOT NULL,
    who text NOT NULL,
    action text NOT NULL,
    detail text NOT NULL
);


--
-- Name: jobs__changes_number_seq; Type: SEQUENCE; Schema: release_0_4_0; Owner: -
--

ALTER TABLE release_0_4_0.jobs__changes ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_4_0.jobs__changes_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__code; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__code (
    owner text NOT NULL COLLATE pg_catalog."C",
    digest bytea NOT NULL,
    code bytea NOT NULL
);


--
-- Name: jobs__commits; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__commits (
    mark bigint NOT NULL
);


--
-- Name: jobs__counted; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__counted (
    number bigint NOT NULL,
    completed bigint NOT NULL,
    completed_at timestamp(3) with time zone,
    seq bigint,
    recounted_at timestamp(3) with time zone
);


--
-- Name: jobs__counted_number_seq; Type: SEQUENCE; Schema: release_0_4_0; Owner: -
--

ALTER TABLE release_0_4_0.jobs__counted ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_4_0.jobs__counted_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__daemons; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__daemons (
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
    settings text DEFAULT '{}'::text NOT NULL,
    shared_revision bigint DEFAULT 0 NOT NULL
);


--
-- Name: jobs__deployments; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__deployments (
    type text NOT NULL COLLATE pg_catalog."C",
    number bigint NOT NULL,
    digest bytea NOT NULL,
    deployed_at timestamp(3) with time zone NOT NULL,
    deployed_by text NOT NULL,
    extension text NOT NULL,
    code_digest bytea NOT NULL,
    settings text NOT NULL,
    secret_names text NOT NULL,
    sealed_secrets bytea NOT NULL,
    owner text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    code_bytes bigint DEFAULT 0 NOT NULL
);


--
-- Name: jobs__holds; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__holds (
    type text NOT NULL COLLATE pg_catalog."C",
    group_key text NOT NULL COLLATE pg_catalog."C",
    held_until timestamp(3) with time zone NOT NULL
);


--
-- Name: jobs__hooks; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__hooks (
    name text NOT NULL,
    told bigint NOT NULL,
    last_at timestamp(3) with time zone,
    late_types text DEFAULT ''::text NOT NULL
);


--
-- Name: jobs__incidents; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__incidents (
    number bigint NOT NULL,
    at timestamp(3) with time zone NOT NULL,
    type text NOT NULL,
    subject text NOT NULL,
    error text,
    tenant text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    ordinal bigint DEFAULT 0 NOT NULL
);


--
-- Name: jobs__incidents_number_seq; Type: SEQUENCE; Schema: release_0_4_0; Owner: -
--

ALTER TABLE release_0_4_0.jobs__incidents ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_0_4_0.jobs__incidents_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__lifetimes; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__lifetimes (
    type text NOT NULL COLLATE pg_catalog."C",
    start_within_ms bigint,
    completed_ms bigint,
    cancelled_ms bigint,
    dead_ms bigint,
    is_deployed boolean DEFAULT false NOT NULL
);


--
-- Name: jobs__logs; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__logs (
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
-- Name: jobs__plugins; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__plugins (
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
-- Name: jobs__rates; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__rates (
    type text NOT NULL COLLATE pg_catalog."C",
    group_key text NOT NULL COLLATE pg_catalog."C",
    arrival bigint NOT NULL,
    updated_at timestamp(3) with time zone DEFAULT '1970-01-01 00:00:00+00'::timestamp with time zone NOT NULL
);


--
-- Name: jobs__releases; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__releases (
    owner text NOT NULL COLLATE pg_catalog."C",
    number bigint NOT NULL,
    pattern text NOT NULL COLLATE pg_catalog."C",
    released_at timestamp(3) with time zone NOT NULL,
    released_by text NOT NULL,
    undoes bigint,
    undone_by bigint,
    contents text NOT NULL
);


--
-- Name: jobs__requests; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__requests (
    key bytea NOT NULL,
    body bytea NOT NULL,
    created_at timestamp(3) with time zone NOT NULL,
    response text NOT NULL
);


--
-- Name: jobs__schedules; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__schedules (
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
-- Name: jobs__set_aside; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__set_aside (
    seq bigint NOT NULL,
    since timestamp(3) with time zone NOT NULL,
    retry_at timestamp(3) with time zone NOT NULL,
    is_skipped boolean NOT NULL,
    error text NOT NULL
);


--
-- Name: jobs__signals; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__signals (
    seq bigint NOT NULL,
    name text NOT NULL COLLATE pg_catalog."C",
    sent_at timestamp(3) with time zone DEFAULT date_trunc('milliseconds'::text, clock_timestamp()) NOT NULL,
    sent_by text,
    value json DEFAULT 'null'::json NOT NULL,
    CONSTRAINT "name must have 1 to 128 bytes" CHECK (((octet_length(name) >= 1) AND (octet_length(name) <= 128))),
    CONSTRAINT "value must have at most 256 KiB" CHECK ((octet_length((value)::text) <= 262144))
);


--
-- Name: jobs__steps; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__steps (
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
    aliases text,
    parent_step text COLLATE pg_catalog."C"
);


--
-- Name: jobs__stuck; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__stuck (
    seq bigint NOT NULL,
    type text NOT NULL COLLATE pg_catalog."C",
    lease bigint NOT NULL,
    since timestamp(3) with time zone NOT NULL
);


--
-- Name: jobs__tenants; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__tenants (
    name text NOT NULL COLLATE pg_catalog."C",
    plan text NOT NULL,
    token bytea NOT NULL,
    suspended boolean NOT NULL,
    erasing boolean NOT NULL,
    created_at timestamp(3) with time zone NOT NULL,
    revision bigint NOT NULL
);


--
-- Name: jobs__types; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__types (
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
-- Name: jobs__usage; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__usage (
    day timestamp(3) with time zone NOT NULL,
    type text NOT NULL COLLATE pg_catalog."C",
    attempts bigint NOT NULL,
    run_micros bigint NOT NULL,
    fuel bigint NOT NULL
);


--
-- Name: jobs__versions; Type: TABLE; Schema: release_0_4_0; Owner: -
--

CREATE TABLE release_0_4_0.jobs__versions (
    type text NOT NULL COLLATE pg_catalog."C",
    digest bytea NOT NULL,
    activated_at timestamp(3) with time zone NOT NULL
);


--
-- Name: jobs_seq_seq; Type: SEQUENCE; Schema: release_0_4_0; Owner: -
--

ALTER TABLE release_0_4_0.jobs ALTER COLUMN seq ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME release_0_4_0.jobs_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Data for Name: jobq_queues; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobq_queues (table_name, version, compatible_with) FROM stdin;
jobs	20	20
\.


--
-- Data for Name: jobs; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs (seq, id, type, payload, status, priority, attempts, max_attempts, timeout_ms, scheduled_at, started_at, completed_at, result, error, created_at, unique_key, lease, lease_until, worker, progress_percent, progress_message, has_steps, group_key, tags, start_by, traceparent, unique_until, exclusive_schedule, crashes, blocked, cancelled_by, enqueued_by, deferred, rules, next_key, acted_on) FROM stdin;
1	01a2f69e-2f70-7175-9166-dd95e0c5e494	work	[{"op": "wait", "name": "nap", "ms": 1}, {"op": "log"}]	completed	0	1	\N	\N	2027-01-08 18:44:51.987+00	2027-01-08 18:44:51.999+00	2027-01-08 18:44:52.008+00	["awake","awake"]	\N	2027-01-08 18:44:51.755+00	\N	1799433891992	\N	vm-30304-5a6ae2f0	\N	\N	t	\N	{"case": "completed"}	\N	\N	\N	\N	0	f	\N	\N	t	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
2	01a2f69e-31d6-7054-a5f7-f97f3e4cf3ee	work	[{"op": "fail", "attempt": 1}]	dead	0	1	1	\N	2027-01-08 18:44:52.328+00	2027-01-08 18:44:52.355+00	2027-01-08 18:44:52.357+00	\N	as it was asked to	2027-01-08 18:44:52.328+00	\N	1799433892350	\N	vm-30304-5a6ae2f0	\N	\N	f	\N	{"case": "dead"}	\N	\N	\N	\N	0	f	\N	\N	f	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
5	01a2f69e-3623-7735-8a08-40c08d198763	shop.order	{}	pending	0	0	\N	\N	2028-01-09 18:44:53.519+00	2027-01-08 18:44:53.486+00	\N	\N	\N	2027-01-08 18:44:53.438+00	\N	1799433893473	\N	vm-30304-5a6ae2f0	\N	\N	t	\N	{"case": "deployed"}	\N	\N	\N	\N	0	f	\N	\N	t	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
3	01a2f69e-32f6-763b-9bb6-c6be5e70b33a	work	[{"op": "run", "name": "first", "to": "/effects/all", "ms": 0}, {"op": "fail", "attempt": 1}]	failed	0	1	\N	\N	2027-01-08 19:45:38.59+00	2027-01-08 18:44:52.642+00	\N	\N	as it was asked to	2027-01-08 18:44:52.621+00	\N	1799433892629	\N	vm-30304-5a6ae2f0	\N	\N	t	\N	{"case": "failed"}	\N	\N	\N	\N	0	f	\N	\N	f	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
4	01a2f69e-341c-762a-9f45-b0ad11359577	work	[{"op": "run", "name": "first", "to": "/effects/all", "ms": 0}, {"op": "signal", "name": "go"}]	pending	0	0	\N	\N	2028-01-09 18:44:52.968+00	2027-01-08 18:44:52.951+00	\N	\N	\N	2027-01-08 18:44:52.915+00	approval	1799433892938	\N	vm-30304-5a6ae2f0	\N	\N	t	\N	{"case": "signal"}	\N	\N	\N	\N	0	f	\N	\N	t	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
7	01a2f69e-3822-72de-b084-471158a526cd	held	[]	pending	0	0	\N	\N	2027-01-08 18:44:53.954+00	\N	\N	\N	\N	2027-01-08 18:44:53.954+00	\N	0	\N	\N	\N	\N	f	\N	\N	\N	\N	\N	\N	0	f	\N	01a2f69e-37e5-76fb-981b-9244cbfcf57d	f	\N	\N	f
6	01a2f69e-37e5-76fb-981b-9244cbfcf57d	work	[{"op": "spawn", "name": "spawn", "type": "held", "payloads": [[]]}, {"op": "join", "name": "all"}]	pending	0	0	\N	\N	2027-01-08 18:44:53.989+00	2027-01-08 18:44:53.921+00	\N	\N	\N	2027-01-08 18:44:53.884+00	\N	1799433893894	\N	vm-30304-5a6ae2f0	\N	\N	t	\N	{"case": "join"}	\N	\N	\N	\N	0	t	\N	\N	f	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
8	01a2f69e-392f-7467-b35d-995f80528ee0	held	[]	pending	0	0	\N	\N	2027-01-08 18:44:54.213+00	\N	\N	\N	\N	2027-01-08 18:44:54.213+00	\N	0	\N	\N	\N	\N	f	tenant	{"case": "paused"}	\N	\N	\N	\N	0	f	\N	\N	f	\N	\N	f
9	01a2f69e-39c8-766f-82dd-1637c802eea0	work	[]	pending	0	0	\N	\N	2027-01-08 18:44:54.375+00	\N	\N	\N	\N	2027-01-08 18:44:54.375+00	\N	0	\N	\N	\N	\N	f	\N	{"case": "blocked"}	\N	\N	\N	\N	0	t	\N	\N	f	\N	\N	f
10	01a2f69e-3a64-74ef-b4f6-fadcabbf5691	work	[]	pending	0	0	\N	\N	2999-01-01 00:00:00+00	\N	\N	\N	\N	2027-01-08 18:44:54.521+00	later	0	\N	\N	\N	\N	f	\N	{"case": "future"}	\N	\N	\N	\N	0	f	\N	\N	f	\N	\N	f
11	01a2f69e-3b0d-746e-98e2-146d81f051f2	held	[]	cancelled	0	0	\N	\N	2027-01-08 18:44:54.692+00	\N	2027-01-08 18:44:54.839+00	\N	\N	2027-01-08 18:44:54.692+00	\N	0	\N	\N	\N	\N	f	\N	{"case": "cancelled"}	\N	\N	\N	\N	0	f	operator	\N	f	\N	\N	f
12	01a2f69e-3c39-7153-b4c5-7be33bd91b01	work	[{"op": "run", "name": "first", "to": "/effects/all", "ms": 0}, {"op": "run", "name": "slow", "to": "/effects/all", "ms": 3000}]	running	0	0	\N	\N	2027-01-08 18:44:54.992+00	2027-01-08 18:44:55.004+00	\N	\N	\N	2027-01-08 18:44:54.992+00	\N	1799433895004	2027-01-08 18:44:57.034+00	vm-30304-5a6ae2f0	\N	\N	t	\N	{"case": "running"}	\N	\N	\N	\N	0	f	\N	\N	f	{"lease":2000,"backoff":[3600000,3600000,0.1]}	\N	f
\.


--
-- Data for Name: jobs__activity; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__activity (length, start, type, number, enqueued, counts) FROM stdin;
0	1970-01-01 00:00:00+00	work	2	0	\\x00000000000000000000000000
15000	2027-01-08 18:44:45+00	work	6	0	\\x01fe8f01a88b440c090200010801010c010109010000ccb80299551e
15000	2027-01-08 18:44:45+00	work	7	1	\\x
15000	2027-01-08 18:44:45+00	work	8	0	\\x00a02da88b441b0201010101150101020100008110a02d02
15000	2027-01-08 18:44:45+00	work	9	1	\\x
15000	2027-01-08 18:44:45+00	work	10	0	\\x00caa202a88b4c15100101010112010110010000867ecaa20210
15000	2027-01-08 18:44:45+00	work	11	1	\\x
15000	2027-01-08 18:44:45+00	work	12	0	\\x00b49902a88b4c000001080100000000cc8c01b4990211
15000	2027-01-08 18:44:45+00	shop.order	13	1	\\x
15000	2027-01-08 18:44:45+00	shop.order	14	0	\\x00b8f6c002b8c0e10a000001080100000000808302b8f6c00221
15000	2027-01-08 18:44:45+00	work	15	1	\\x
15000	2027-01-08 18:44:45+00	held	16	1	\\x
15000	2027-01-08 18:44:45+00	work	17	0	\\x00c88901a88b44000001080100000000d19504c8890144
15000	2027-01-08 18:44:45+00	held	18	1	\\x
15000	2027-01-08 18:44:45+00	work	19	1	\\x
15000	2027-01-08 18:44:45+00	work	20	1	\\x
15000	2027-01-08 18:44:45+00	held	21	1	\\x
15000	2027-01-08 18:44:45+00	work	22	1	\\x
\.


--
-- Data for Name: jobs__after; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__after (seq, parent, any_end, state, awaited, race) FROM stdin;
6	7	t	waiting	t	\N
9	8	f	waiting	f	\N
\.


--
-- Data for Name: jobs__attempts; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__attempts (seq, lease, attempt, outcome, error, started_at, duration_ms, fuel, peak_memory_bytes, digest, worker, warm, computed_ms) FROM stdin;
1	1799433891831	1	snoozed	\N	2027-01-08 18:44:51.857+00	30	7525	1115560	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	vm-30304-5a6ae2f0	f	5
1	1799433891992	1	completed	\N	2027-01-08 18:44:51.999+00	9	10905	1115560	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	vm-30304-5a6ae2f0	f	1
2	1799433892350	1	failed	as it was asked to	2027-01-08 18:44:52.355+00	2	5792	1115560	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	vm-30304-5a6ae2f0	f	0
3	1799433892629	1	failed	as it was asked to	2027-01-08 18:44:52.642+00	16	37194	1246632	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	vm-30304-5a6ae2f0	f	2
4	1799433892938	1	snoozed	\N	2027-01-08 18:44:52.951+00	17	36020	1246632	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	vm-30304-5a6ae2f0	f	2
5	1799433893473	1	snoozed	\N	2027-01-08 18:44:53.486+00	33	5258040	22569016	\\x6120a3aa7f6ce4742d1bac86985bca9c865c326b450734a7ceb9baf42d599000	vm-30304-5a6ae2f0	f	10
6	1799433893894	1	snoozed	\N	2027-01-08 18:44:53.921+00	68	17608	1115560	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	vm-30304-5a6ae2f0	f	3
\.


--
-- Data for Name: jobs__changed_parents; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__changed_parents (number, parent, owner) FROM stdin;
\.


--
-- Data for Name: jobs__changes; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__changes (seq, number, "time", who, action, detail) FROM stdin;
0	1	2027-01-08 18:44:53.278+00	deployer@127.0.0.1	deployed	type shop.order, version 1
0	2	2027-01-08 18:44:53.732+00	uid 0@vm	paused	type held
11	3	2027-01-08 18:44:54.839+00	uid 0@vm	cancelled	was pending
\.


--
-- Data for Name: jobs__code; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__code (owner, digest, code) FROM stdin;
	\\xcb05b73b3a3474aed5d956bc1955661132fb643a9ead0041d9c76fdf22159e38	\\x696d706f72742074797065207b20436f6e74657874207d2066726f6d20276a6f62712d73646b270a0a6578706f7274206173796e632066756e6374696f6e2068616e646c65285f3a20756e6b6e6f776e2c206374783a20436f6e7465787429207b0a2020636f6e73742072616e3a20737472696e675b5d203d205b5d0a20206c6574206661696c7572650a2020636f6e737420636861726765203d202829203d3e207b0a2020202072616e2e7075736828276361726427290a202020207468726f77206e65772052616e67654572726f7228276465636c696e656427290a20207d0a2020747279207b0a202020206177616974206374782e73746570282763617264272c206368617267652c207b2074726965733a2031207d290a20207d20636174636820286572726f7229207b0a202020206661696c757265203d20537472696e67286572726f72290a20207d0a20206177616974206374782e737465702827696e766f696365272c202829203d3e2072616e2e707573682827696e766f6963652729290a2020636f6e73742070616964203d2061776169742050726f6d6973652e72616365285b6374782e77616974466f725369676e616c28277061696427292c206374782e77616974466f725369676e616c282777697468647261776e27295d290a202072657475726e207b2072616e2c206661696c7572652c20706169642c206861735365637265743a2070726f636573732e656e762e4150495f4b4559203d3d3d2027636f72726563742d686f72736527207d0a7d0a
\.


--
-- Data for Name: jobs__commits; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__commits (mark) FROM stdin;
1886843192481894773
1886843192488260987
1886843192525767644
1886843192551113141
1886843192554330002
1886843192560836833
1886843192593087430
1886843192614495674
1886843192619758535
1886843192730331946
1886843192738928708
1886843192746639357
1886843192791506841
1886843192800442475
1886843193081802524
1886843193105627881
1886843193112939383
1886843193337367833
1886843193389937301
1886843193397800973
1886843193413263243
1886843193419609159
1886843193428239886
1886843193607763415
1886843193697685276
1886843193721725982
1886843193736767099
1886843193742775265
1886843193746672236
1886843193753407214
1886843194078169255
1886843194118227381
1886843194246689671
1886843194282867514
1886843194295496657
1886843194302994270
1886843194309155153
1886843194315765476
1886843194322604409
1886843194330792109
1886843194554307012
1886843194713955631
1886843194724536949
1886843194750012243
1886843194786757768
1886843194805561388
1886843194815121763
1886843194823704160
1886843195059146967
1886843195067986679
1886843195228774404
1886843195243228348
1886843195381463067
1886843195561489708
1886843195714841566
1886843195875757866
1886843195886539538
1886843195911262874
1886843195919966160
1886843195926371452
\.


--
-- Data for Name: jobs__counted; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__counted (number, completed, completed_at, seq, recounted_at) FROM stdin;
3	0	-infinity	0	2027-01-08 18:44:51.637+00
\.


--
-- Data for Name: jobs__daemons; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__daemons (worker, pid, started_at, seen_at, slots, busy, paused_at, session_key, failure, schedules, external_workers, requested_reloads, settings, shared_revision) FROM stdin;
vm-30304-5a6ae2f0	30304	2027-01-08 18:44:51.688+00	2027-01-08 18:44:52.829+00	8	0	\N	1245009454	\N	yearly	[]	0	{"changes":[],"file":"/tmp/tmp.23XKLwrVUA/postgres/jobq.toml","finished_reloads":0,"limited_types":["held","work"],"loaded_at_ms":1799433891688,"problems":[],"served_patterns":["shop.*"]}	3
\.


--
-- Data for Name: jobs__deployments; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__deployments (type, number, digest, deployed_at, deployed_by, extension, code_digest, settings, secret_names, sealed_secrets, owner, code_bytes) FROM stdin;
shop.order	1	\\x6120a3aa7f6ce4742d1bac86985bca9c865c326b450734a7ceb9baf42d599000	2027-01-08 18:44:53.278+00	deployer@127.0.0.1	ts	\\xcb05b73b3a3474aed5d956bc1955661132fb643a9ead0041d9c76fdf22159e38	{"enqueue":[],"http":[],"private_hosts":[],"read_results":[],"tcp":[]}	API_KEY	\\x057594106099e7eed8413b275e293f2dfbb4c5b205d881156c1fae7c43f6a266e444f4d4e2dacda8ee5eb52a012502ee229bf0dfdbbb50		571
\.


--
-- Data for Name: jobs__holds; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__holds (type, group_key, held_until) FROM stdin;
\.


--
-- Data for Name: jobs__hooks; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__hooks (name, told, last_at, late_types) FROM stdin;
\.


--
-- Data for Name: jobs__incidents; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__incidents (number, at, type, subject, error, tenant, ordinal) FROM stdin;
\.


--
-- Data for Name: jobs__lifetimes; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__lifetimes (type, start_within_ms, completed_ms, cancelled_ms, dead_ms, is_deployed) FROM stdin;
shop.*	\N	\N	\N	\N	t
held	\N	\N	\N	\N	f
work	\N	\N	\N	\N	f
\.


--
-- Data for Name: jobs__logs; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__logs (seq, line, lease, attempt, "time", source, level, message) FROM stdin;
1	0	1799433891992	1	2027-01-08 18:44:52.006+00	log	info	awake
5	0	1799433893473	1	2027-01-08 18:44:53.491+00	log	warn	step `card` failed: RangeError: declined\n    at charge (shop.order.ts:8)
\.


--
-- Data for Name: jobs__plugins; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__plugins (worker, type, file, state, digest, reason, since, attempts) FROM stdin;
vm-30304-5a6ae2f0	shop.*	(deployed)	serving	\N	\N	2027-01-08 18:44:51.688+00	0
vm-30304-5a6ae2f0	held	steps.wasm	serving	a6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	\N	2027-01-08 18:44:51.756+00	0
vm-30304-5a6ae2f0	work	steps.wasm	serving	a6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	\N	2027-01-08 18:44:51.756+00	4
\.


--
-- Data for Name: jobs__rates; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__rates (type, group_key, arrival, updated_at) FROM stdin;
\.


--
-- Data for Name: jobs__releases; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__releases (owner, number, pattern, released_at, released_by, undoes, undone_by, contents) FROM stdin;
	1	*	2027-01-08 18:44:53.278+00	deployer@127.0.0.1	\N	\N	{"schedules":[],"types":[{"after":{"digest":"6120a3aa7f6ce4742d1bac86985bca9c865c326b450734a7ceb9baf42d599000","number":1},"before":null,"changes":["code","settings.enqueue","settings.http","settings.private_hosts","settings.read_results","settings.tcp","secrets.API_KEY"],"name":"shop.order"}]}
\.


--
-- Data for Name: jobs__requests; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__requests (key, body, created_at, response) FROM stdin;
\.


--
-- Data for Name: jobs__schedules; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__schedules (name, source, type, payload, cron, every_ms, zone, missed, overlap, jitter_ms, next_at, last_at, paused_at, error) FROM stdin;
yearly	toml	work	[]	0 0 1 1 *	\N	UTC	last	allow	0	2028-01-01 00:00:00+00	\N	\N	\N
stocktaking	sql	shop.order	{}	0 0 1 1 *	\N	UTC	last	allow	0	2028-01-01 00:00:00+00	\N	\N	\N
\.


--
-- Data for Name: jobs__set_aside; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__set_aside (seq, since, retry_at, is_skipped, error) FROM stdin;
\.


--
-- Data for Name: jobs__signals; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__signals (seq, name, sent_at, sent_by, value) FROM stdin;
\.


--
-- Data for Name: jobs__steps; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__steps (seq, name, "position", begun, attempt, lease, begun_at, finished_at, digest, value, waits_for, deadline, turn, error, details, caught_by, failures, awaited, aliases, parent_step) FROM stdin;
1	nap	0	0	1	1799433891992	2027-01-08 18:44:51.861+00	2027-01-08 18:44:52.001+00	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	\\x31373939343333383931383632	sleep	2027-01-08 18:44:51.862+00	1	\N	\N	\N	0	\N	\N	\N
3	first	0	1	1	1799433892629	2027-01-08 18:44:52.644+00	2027-01-08 18:44:52.65+00	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	\\x6669727374	\N	\N	1	\N	\N	\N	0	\N	\N	\N
4	first	0	1	1	1799433892938	2027-01-08 18:44:52.952+00	2027-01-08 18:44:52.958+00	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	\\x6669727374	\N	\N	1	\N	\N	\N	0	\N	\N	\N
4	go	1	0	1	1799433892938	2027-01-08 18:44:52.962+00	\N	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	\N	signal	\N	\N	\N	\N	\N	0	\N	\N	\N
5	card	0	1	1	1799433893473	2027-01-08 18:44:53.485+00	2027-01-08 18:44:53.492+00	\\x6120a3aa7f6ce4742d1bac86985bca9c865c326b450734a7ceb9baf42d599000	\N	\N	\N	1	RangeError: declined	{"code":null,"message":"declined","name":"RangeError","status":null}	invoice	1	\N	\N	\N
5	invoice	1	1	1	1799433893473	2027-01-08 18:44:53.498+00	2027-01-08 18:44:53.504+00	\\x6120a3aa7f6ce4742d1bac86985bca9c865c326b450734a7ceb9baf42d599000	\\x32	\N	\N	2	\N	\N	\N	0	\N	\N	\N
5	paid	2	0	1	1799433893473	2027-01-08 18:44:53.511+00	\N	\\x6120a3aa7f6ce4742d1bac86985bca9c865c326b450734a7ceb9baf42d599000	\N	signal	\N	\N	\N	\N	\N	0	\N	\N	\N
5	withdrawn	3	0	1	1799433893473	2027-01-08 18:44:53.511+00	\N	\\x6120a3aa7f6ce4742d1bac86985bca9c865c326b450734a7ceb9baf42d599000	\N	signal	\N	\N	\N	\N	\N	0	\N	\N	\N
6	spawn	0	1	1	1799433893894	2027-01-08 18:44:53.919+00	2027-01-08 18:44:53.954+00	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	\\x30316132663639652d333832322d373264652d623038342d343731313538613532366364	\N	\N	1	\N	\N	\N	0	\N	{"01a2f69e-3822-72de-b084-471158a526cd":null}	\N
6	all	1	0	1	1799433893894	2027-01-08 18:44:53.971+00	\N	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	\N	jobs	\N	\N	\N	\N	\N	0	["01a2f69e-3822-72de-b084-471158a526cd"]	\N	\N
12	first	0	1	1	1799433895004	2027-01-08 18:44:55.026+00	2027-01-08 18:44:55.034+00	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	\\x6669727374	\N	\N	1	\N	\N	\N	0	\N	\N	\N
12	slow	1	1	1	1799433895004	2027-01-08 18:44:55.04+00	\N	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	\N	\N	\N	\N	\N	\N	\N	0	\N	\N	\N
\.


--
-- Data for Name: jobs__stuck; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__stuck (seq, type, lease, since) FROM stdin;
\.


--
-- Data for Name: jobs__tenants; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__tenants (name, plan, token, suspended, erasing, created_at, revision) FROM stdin;
\.


--
-- Data for Name: jobs__types; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__types (type, paused_at, resume_at, reason, max_running, rate_starts, rate_ms, rate_burst, key_max_running, key_rate_starts, key_rate_ms, key_rate_burst) FROM stdin;
held	2027-01-08 18:44:53.732+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
\.


--
-- Data for Name: jobs__usage; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__usage (day, type, attempts, run_micros, fuel) FROM stdin;
\.


--
-- Data for Name: jobs__versions; Type: TABLE DATA; Schema: release_0_4_0; Owner: -
--

COPY release_0_4_0.jobs__versions (type, digest, activated_at) FROM stdin;
held	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	2027-01-08 18:44:51.797+00
work	\\xa6d851a50454b202a104cefdbefe62e2820ce813a74a04c2189516b9020169d5	2027-01-08 18:44:51.797+00
shop.order	\\x6120a3aa7f6ce4742d1bac86985bca9c865c326b450734a7ceb9baf42d599000	2027-01-08 18:44:53.278+00
\.


--
-- Name: jobs__activity_number_seq; Type: SEQUENCE SET; Schema: release_0_4_0; Owner: -
--

SELECT pg_catalog.setval('release_0_4_0.jobs__activity_number_seq', 22, true);


--
-- Name: jobs__changed_parents_number_seq; Type: SEQUENCE SET; Schema: release_0_4_0; Owner: -
--

SELECT pg_catalog.setval('release_0_4_0.jobs__changed_parents_number_seq', 2, true);


--
-- Name: jobs__changes_number_seq; Type: SEQUENCE SET; Schema: release_0_4_0; Owner: -
--

SELECT pg_catalog.setval('release_0_4_0.jobs__changes_number_seq', 3, true);


--
-- Name: jobs__counted_number_seq; Type: SEQUENCE SET; Schema: release_0_4_0; Owner: -
--

SELECT pg_catalog.setval('release_0_4_0.jobs__counted_number_seq', 3, true);


--
-- Name: jobs__incidents_number_seq; Type: SEQUENCE SET; Schema: release_0_4_0; Owner: -
--

SELECT pg_catalog.setval('release_0_4_0.jobs__incidents_number_seq', 1, false);


--
-- Name: jobs_seq_seq; Type: SEQUENCE SET; Schema: release_0_4_0; Owner: -
--

SELECT pg_catalog.setval('release_0_4_0.jobs_seq_seq', 12, true);


--
-- Name: jobq_queues jobq_queues_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobq_queues
    ADD CONSTRAINT jobq_queues_pkey PRIMARY KEY (table_name);


--
-- Name: jobs__activity jobs__activity_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__activity
    ADD CONSTRAINT jobs__activity_pkey PRIMARY KEY (length, start, type, number);


--
-- Name: jobs__after jobs__after_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__after
    ADD CONSTRAINT jobs__after_pkey PRIMARY KEY (seq, parent);


--
-- Name: jobs__attempts jobs__attempts_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__attempts
    ADD CONSTRAINT jobs__attempts_pkey PRIMARY KEY (seq, lease);


--
-- Name: jobs__changed_parents jobs__changed_parents_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__changed_parents
    ADD CONSTRAINT jobs__changed_parents_pkey PRIMARY KEY (number);


--
-- Name: jobs__changes jobs__changes_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__changes
    ADD CONSTRAINT jobs__changes_pkey PRIMARY KEY (seq, number);


--
-- Name: jobs__code jobs__code_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__code
    ADD CONSTRAINT jobs__code_pkey PRIMARY KEY (owner, digest);


--
-- Name: jobs__commits jobs__commits_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__commits
    ADD CONSTRAINT jobs__commits_pkey PRIMARY KEY (mark);


--
-- Name: jobs__counted jobs__counted_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__counted
    ADD CONSTRAINT jobs__counted_pkey PRIMARY KEY (number);


--
-- Name: jobs__daemons jobs__daemons_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__daemons
    ADD CONSTRAINT jobs__daemons_pkey PRIMARY KEY (worker);


--
-- Name: jobs__deployments jobs__deployments_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__deployments
    ADD CONSTRAINT jobs__deployments_pkey PRIMARY KEY (type, number);


--
-- Name: jobs__holds jobs__holds_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__holds
    ADD CONSTRAINT jobs__holds_pkey PRIMARY KEY (type, group_key);


--
-- Name: jobs__hooks jobs__hooks_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__hooks
    ADD CONSTRAINT jobs__hooks_pkey PRIMARY KEY (name);


--
-- Name: jobs__incidents jobs__incidents_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__incidents
    ADD CONSTRAINT jobs__incidents_pkey PRIMARY KEY (number);


--
-- Name: jobs__lifetimes jobs__lifetimes_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__lifetimes
    ADD CONSTRAINT jobs__lifetimes_pkey PRIMARY KEY (type);


--
-- Name: jobs__logs jobs__logs_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__logs
    ADD CONSTRAINT jobs__logs_pkey PRIMARY KEY (seq, line);


--
-- Name: jobs__plugins jobs__plugins_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__plugins
    ADD CONSTRAINT jobs__plugins_pkey PRIMARY KEY (worker, type);


--
-- Name: jobs__rates jobs__rates_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__rates
    ADD CONSTRAINT jobs__rates_pkey PRIMARY KEY (type, group_key);


--
-- Name: jobs__releases jobs__releases_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__releases
    ADD CONSTRAINT jobs__releases_pkey PRIMARY KEY (owner, number);


--
-- Name: jobs__requests jobs__requests_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__requests
    ADD CONSTRAINT jobs__requests_pkey PRIMARY KEY (key);


--
-- Name: jobs__schedules jobs__schedules_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__schedules
    ADD CONSTRAINT jobs__schedules_pkey PRIMARY KEY (name);


--
-- Name: jobs__set_aside jobs__set_aside_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__set_aside
    ADD CONSTRAINT jobs__set_aside_pkey PRIMARY KEY (seq);


--
-- Name: jobs__signals jobs__signals_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__signals
    ADD CONSTRAINT jobs__signals_pkey PRIMARY KEY (seq, name);


--
-- Name: jobs__steps jobs__steps_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__steps
    ADD CONSTRAINT jobs__steps_pkey PRIMARY KEY (seq, name);


--
-- Name: jobs__stuck jobs__stuck_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__stuck
    ADD CONSTRAINT jobs__stuck_pkey PRIMARY KEY (seq);


--
-- Name: jobs__tenants jobs__tenants_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__tenants
    ADD CONSTRAINT jobs__tenants_pkey PRIMARY KEY (name);


--
-- Name: jobs__types jobs__types_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__types
    ADD CONSTRAINT jobs__types_pkey PRIMARY KEY (type);


--
-- Name: jobs__usage jobs__usage_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__usage
    ADD CONSTRAINT jobs__usage_pkey PRIMARY KEY (day, type);


--
-- Name: jobs__versions jobs__versions_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs__versions
    ADD CONSTRAINT jobs__versions_pkey PRIMARY KEY (type, digest);


--
-- Name: jobs jobs_pkey; Type: CONSTRAINT; Schema: release_0_4_0; Owner: -
--

ALTER TABLE ONLY release_0_4_0.jobs
    ADD CONSTRAINT jobs_pkey PRIMARY KEY (seq);


--
-- Name: jobs__backward; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__backward ON release_0_4_0.jobs__after USING btree (parent, seq) WHERE ((seq <= parent) AND (state = 'waiting'::text));


--
-- Name: jobs__blocked; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__blocked ON release_0_4_0.jobs USING btree (type, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND blocked);


--
-- Name: jobs__changed; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__changed ON release_0_4_0.jobs__changed_parents USING btree (parent);


--
-- Name: jobs__changed_owners; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__changed_owners ON release_0_4_0.jobs__changed_parents USING btree (owner, parent);


--
-- Name: jobs__children; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__children ON release_0_4_0.jobs__after USING btree (parent, state, seq);


--
-- Name: jobs__claim; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__claim ON release_0_4_0.jobs USING btree (type, priority DESC, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND (group_key IS NULL) AND (NOT blocked));


--
-- Name: jobs__code_users; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__code_users ON release_0_4_0.jobs__deployments USING btree (owner, code_digest);


--
-- Name: jobs__dead; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__dead ON release_0_4_0.jobs USING btree (type, unique_key) WHERE (status = 'dead'::text);


--
-- Name: jobs__deferred; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__deferred ON release_0_4_0.jobs USING btree (type, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND (group_key IS NOT NULL) AND deferred AND (NOT blocked));


--
-- Name: jobs__denials; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__denials ON release_0_4_0.jobs__logs USING btree (seq, lease) WHERE (level = 'denial'::text);


--
-- Name: jobs__done; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__done ON release_0_4_0.jobs USING btree (status, completed_at, seq) INCLUDE (type) WHERE ((status = ANY (ARRAY['completed'::text, 'dead'::text, 'cancelled'::text])) AND (lease >= 0));


--
-- Name: jobs__enqueued_by; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__enqueued_by ON release_0_4_0.jobs USING btree (enqueued_by, seq) WHERE (enqueued_by IS NOT NULL);


--
-- Name: jobs__exclusive; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE UNIQUE INDEX jobs__exclusive ON release_0_4_0.jobs USING btree (exclusive_schedule) WHERE ((exclusive_schedule IS NOT NULL) AND (status = ANY (ARRAY['pending'::text, 'running'::text, 'failed'::text])));


--
-- Name: jobs__grouped; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__grouped ON release_0_4_0.jobs USING btree (type, priority DESC, group_key, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND (group_key IS NOT NULL) AND (NOT deferred) AND (NOT blocked));


--
-- Name: jobs__hold_end; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__hold_end ON release_0_4_0.jobs__holds USING btree (held_until);


--
-- Name: jobs__id; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE UNIQUE INDEX jobs__id ON release_0_4_0.jobs USING btree (id);


--
-- Name: jobs__incident_order; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__incident_order ON release_0_4_0.jobs__incidents USING btree (tenant, ordinal);


--
-- Name: jobs__key; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE UNIQUE INDEX jobs__key ON release_0_4_0.jobs USING btree (unique_key, type) WHERE ((unique_key IS NOT NULL) AND (status = ANY (ARRAY['pending'::text, 'running'::text, 'failed'::text])));


--
-- Name: jobs__next_key; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE UNIQUE INDEX jobs__next_key ON release_0_4_0.jobs USING btree (next_key, type) WHERE (next_key IS NOT NULL);


--
-- Name: jobs__parents; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__parents ON release_0_4_0.jobs__after USING btree (seq, state, race);


--
-- Name: jobs__rate_arrival; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__rate_arrival ON release_0_4_0.jobs__rates USING btree (arrival);


--
-- Name: jobs__rate_updated; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__rate_updated ON release_0_4_0.jobs__rates USING btree (updated_at);


--
-- Name: jobs__release_patterns; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__release_patterns ON release_0_4_0.jobs__releases USING btree (owner, pattern, number);


--
-- Name: jobs__request_age; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__request_age ON release_0_4_0.jobs__requests USING btree (created_at);


--
-- Name: jobs__running; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__running ON release_0_4_0.jobs USING btree (type, group_key, seq) WHERE ((status = 'running'::text) AND (lease >= 0));


--
-- Name: jobs__scheduled_by; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__scheduled_by ON release_0_4_0.jobs USING btree (((tags ->> 'jobq.schedule'::text)), type, seq) WHERE ((tags ->> 'jobq.schedule'::text) IS NOT NULL);


--
-- Name: jobs__start_by; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__start_by ON release_0_4_0.jobs USING btree (start_by) WHERE ((start_by IS NOT NULL) AND (status = 'pending'::text) AND (started_at IS NULL) AND (NOT blocked));


--
-- Name: jobs__stuck_types; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__stuck_types ON release_0_4_0.jobs__stuck USING btree (type);


--
-- Name: jobs__tags; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__tags ON release_0_4_0.jobs USING gin (tags jsonb_path_ops) WHERE (tags IS NOT NULL);


--
-- Name: jobs__tenant_revision; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__tenant_revision ON release_0_4_0.jobs__tenants USING btree (revision);


--
-- Name: jobs__turns; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__turns ON release_0_4_0.jobs__steps USING btree (seq, turn) WHERE (turn IS NOT NULL);


--
-- Name: jobs__uncaught; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__uncaught ON release_0_4_0.jobs__steps USING btree (seq) WHERE ((caught_by IS NULL) AND (finished_at IS NOT NULL) AND (failures > 0));


--
-- Name: jobs__unique_until; Type: INDEX; Schema: release_0_4_0; Owner: -
--

CREATE INDEX jobs__unique_until ON release_0_4_0.jobs USING btree (unique_key, unique_until) WHERE ((unique_until IS NOT NULL) AND (status = 'completed'::text));


--
-- Name: jobs jobs__count; Type: TRIGGER; Schema: release_0_4_0; Owner: -
--

CREATE TRIGGER jobs__count AFTER INSERT ON release_0_4_0.jobs REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION release_0_4_0.jobs__count();


--
-- Name: jobs jobs__drop_signals; Type: TRIGGER; Schema: release_0_4_0; Owner: -
--

CREATE TRIGGER jobs__drop_signals AFTER DELETE ON release_0_4_0.jobs REFERENCING OLD TABLE AS gone FOR EACH STATEMENT EXECUTE FUNCTION release_0_4_0.jobs__drop_signals();


--
-- Name: jobs jobs__forget; Type: TRIGGER; Schema: release_0_4_0; Owner: -
--

CREATE TRIGGER jobs__forget AFTER DELETE ON release_0_4_0.jobs REFERENCING OLD TABLE AS gone FOR EACH STATEMENT EXECUTE FUNCTION release_0_4_0.jobs__forget();


--
-- Name: jobs__changed_parents jobs__note_owner; Type: TRIGGER; Schema: release_0_4_0; Owner: -
--

CREATE TRIGGER jobs__note_owner BEFORE INSERT ON release_0_4_0.jobs__changed_parents FOR EACH ROW EXECUTE FUNCTION release_0_4_0.jobs__note_owner();


--
-- Name: jobs__schedules jobs__reschedule; Type: TRIGGER; Schema: release_0_4_0; Owner: -
--

CREATE TRIGGER jobs__reschedule BEFORE UPDATE ON release_0_4_0.jobs__schedules FOR EACH ROW WHEN (((NOT (new.next_at IS DISTINCT FROM old.next_at)) AND ((((new.cron IS DISTINCT FROM old.cron) OR (new.every_ms IS DISTINCT FROM old.every_ms)) OR (new.zone IS DISTINCT FROM old.zone)) OR ((new.paused_at IS NULL) AND (old.paused_at IS NOT NULL))))) EXECUTE FUNCTION release_0_4_0.jobs__reschedule();


--
-- Name: jobs__signals jobs__signal; Type: TRIGGER; Schema: release_0_4_0; Owner: -
--

CREATE TRIGGER jobs__signal BEFORE INSERT ON release_0_4_0.jobs__signals FOR EACH ROW EXECUTE FUNCTION release_0_4_0.jobs__signal();


--
-- Name: jobs__after jobs__wait; Type: TRIGGER; Schema: release_0_4_0; Owner: -
--

CREATE TRIGGER jobs__wait BEFORE INSERT ON release_0_4_0.jobs__after FOR EACH ROW EXECUTE FUNCTION release_0_4_0.jobs__wait();


--
-- Name: FUNCTION jobs__count(); Type: ACL; Schema: release_0_4_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_4_0.jobs__count() FROM PUBLIC;


--
-- Name: FUNCTION jobs__drop_signals(); Type: ACL; Schema: release_0_4_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_4_0.jobs__drop_signals() FROM PUBLIC;


--
-- Name: FUNCTION jobs__forget(); Type: ACL; Schema: release_0_4_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_4_0.jobs__forget() FROM PUBLIC;


--
-- Name: FUNCTION jobs__reschedule(); Type: ACL; Schema: release_0_4_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_4_0.jobs__reschedule() FROM PUBLIC;


--
-- Name: FUNCTION jobs__signal(); Type: ACL; Schema: release_0_4_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_4_0.jobs__signal() FROM PUBLIC;


--
-- Name: FUNCTION jobs__wait(); Type: ACL; Schema: release_0_4_0; Owner: -
--

REVOKE ALL ON FUNCTION release_0_4_0.jobs__wait() FROM PUBLIC;


--
-- PostgreSQL database dump complete
--


