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
-- Name: release_schema_16; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA release_schema_16;


--
-- Name: jobs__count(); Type: FUNCTION; Schema: release_schema_16; Owner: -
--

CREATE FUNCTION release_schema_16.jobs__count() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog'
    AS $$
BEGIN
  INSERT INTO "release_schema_16"."jobs__activity" (length, start, type, enqueued)
  SELECT 15000, date_bin('15 seconds', clock_timestamp(), 'epoch'), type, count(*) FROM added GROUP BY type;
  RETURN NULL;
END $$;


--
-- Name: jobs__forget(); Type: FUNCTION; Schema: release_schema_16; Owner: -
--

CREATE FUNCTION release_schema_16.jobs__forget() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog'
    AS $$
BEGIN
  DELETE FROM "release_schema_16"."jobs__attempts" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "release_schema_16"."jobs__logs" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "release_schema_16"."jobs__steps" WHERE seq IN (SELECT seq FROM gone WHERE has_steps);
  DELETE FROM "release_schema_16"."jobs__changes" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "release_schema_16"."jobs__after" WHERE seq IN (SELECT seq FROM gone);
  INSERT INTO "release_schema_16"."jobs__changed_parents" (parent)
  SELECT seq FROM gone WHERE EXISTS (SELECT 1 FROM "release_schema_16"."jobs__after" WHERE parent = gone.seq);
  INSERT INTO "release_schema_16"."jobs__counted" (completed)
  SELECT -count(*) FROM gone JOIN "release_schema_16"."jobs__counted" AS counted
    ON (gone.completed_at, gone.seq) <= (counted.completed_at, counted.seq)
  WHERE status = 'completed' HAVING count(*) > 0;
  RETURN NULL;
END $$;


--
-- Name: jobs__reschedule(); Type: FUNCTION; Schema: release_schema_16; Owner: -
--

CREATE FUNCTION release_schema_16.jobs__reschedule() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog'
    AS $$
BEGIN
  new.next_at := NULL;
  new.error := NULL;
  RETURN new;
END $$;


--
-- Name: jobs__wait(); Type: FUNCTION; Schema: release_schema_16; Owner: -
--

CREATE FUNCTION release_schema_16.jobs__wait() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog'
    AS $$
BEGIN
  PERFORM 1 FROM "release_schema_16"."jobs" WHERE seq = new.parent FOR SHARE;
  new.due_at := (SELECT scheduled_at FROM "release_schema_16"."jobs" WHERE seq = new.seq);
  UPDATE "release_schema_16"."jobs" SET scheduled_at = '5138-11-16 09:46:39.999+00'
  WHERE seq = new.seq AND status IN ('pending', 'failed');
  INSERT INTO "release_schema_16"."jobs__changed_parents" (parent) VALUES (new.parent);
  RETURN new;
END $$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: jobq_queues; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobq_queues (
    table_name text NOT NULL,
    version bigint NOT NULL,
    compatible_with bigint
);


--
-- Name: jobs; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs (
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
    CONSTRAINT "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -" CHECK ((type ~ '^[A-Za-z0-9_.-]{1,64}$'::text)),
    CONSTRAINT "unique_key must have 1 to 1024 bytes, or be NULL" CHECK (((octet_length(unique_key) >= 1) AND (octet_length(unique_key) <= 1024))),
    CONSTRAINT "unique_until must be between 2001 and 5138, or be NULL" CHECK (((unique_until >= '2001-09-09 01:46:40+00'::timestamp with time zone) AND (unique_until <= '5138-11-16 09:46:39.999+00'::timestamp with time zone)))
)
WITH (fillfactor='80', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_threshold='2000', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0.02', autovacuum_analyze_threshold='2000');


--
-- Name: jobs__activity; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__activity (
    length bigint NOT NULL,
    start timestamp(3) with time zone NOT NULL,
    type text NOT NULL COLLATE pg_catalog."C",
    number bigint NOT NULL,
    enqueued bigint DEFAULT 0 NOT NULL,
    counts bytea DEFAULT '\x'::bytea NOT NULL
);


--
-- Name: jobs__activity_number_seq; Type: SEQUENCE; Schema: release_schema_16; Owner: -
--

ALTER TABLE release_schema_16.jobs__activity ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_schema_16.jobs__activity_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__after; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__after (
    seq bigint NOT NULL,
    parent bigint NOT NULL,
    any_end boolean DEFAULT false NOT NULL,
    state bigint DEFAULT 0 NOT NULL,
    due_at timestamp(3) with time zone,
    CONSTRAINT jobs__after_state_check CHECK ((state = ANY (ARRAY[(0)::bigint, (1)::bigint, (2)::bigint])))
);


--
-- Name: jobs__attempts; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__attempts (
    seq bigint NOT NULL,
    lease bigint NOT NULL,
    attempt bigint NOT NULL,
    outcome text NOT NULL COLLATE pg_catalog."C",
    error text,
    started_at timestamp(3) with time zone NOT NULL,
    duration_ms bigint NOT NULL,
    fuel bigint,
    peak_memory_bytes bigint,
    digest bytea
);


--
-- Name: jobs__changed_parents; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__changed_parents (
    number bigint NOT NULL,
    parent bigint NOT NULL
);


--
-- Name: jobs__changed_parents_number_seq; Type: SEQUENCE; Schema: release_schema_16; Owner: -
--

ALTER TABLE release_schema_16.jobs__changed_parents ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_schema_16.jobs__changed_parents_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__changes; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__changes (
    seq bigint NOT NULL,
    number bigint NOT NULL,
    "time" timestamp(3) with time zone NOT NULL,
    who text NOT NULL,
    action text NOT NULL,
    detail text NOT NULL
);


--
-- Name: jobs__changes_number_seq; Type: SEQUENCE; Schema: release_schema_16; Owner: -
--

ALTER TABLE release_schema_16.jobs__changes ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_schema_16.jobs__changes_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__commits; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__commits (
    mark bigint NOT NULL
);


--
-- Name: jobs__counted; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__counted (
    number bigint NOT NULL,
    completed bigint NOT NULL,
    completed_at timestamp(3) with time zone,
    seq bigint,
    recounted_at timestamp(3) with time zone
);


--
-- Name: jobs__counted_number_seq; Type: SEQUENCE; Schema: release_schema_16; Owner: -
--

ALTER TABLE release_schema_16.jobs__counted ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_schema_16.jobs__counted_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__daemons; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__daemons (
    worker text NOT NULL COLLATE pg_catalog."C",
    pid bigint NOT NULL,
    started_at timestamp(3) with time zone NOT NULL,
    seen_at timestamp(3) with time zone NOT NULL,
    slots bigint NOT NULL,
    busy bigint NOT NULL,
    drained_at timestamp(3) with time zone,
    session_key bigint
);


--
-- Name: jobs__holds; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__holds (
    type text NOT NULL COLLATE pg_catalog."C",
    group_key text NOT NULL COLLATE pg_catalog."C",
    held_until timestamp(3) with time zone NOT NULL
);


--
-- Name: jobs__hooks; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__hooks (
    name text NOT NULL,
    told bigint NOT NULL,
    last_at timestamp(3) with time zone,
    is_late boolean NOT NULL
);


--
-- Name: jobs__incidents; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__incidents (
    number bigint NOT NULL,
    kind text NOT NULL,
    at timestamp(3) with time zone NOT NULL,
    type text NOT NULL,
    subject text NOT NULL,
    error text
);


--
-- Name: jobs__incidents_number_seq; Type: SEQUENCE; Schema: release_schema_16; Owner: -
--

ALTER TABLE release_schema_16.jobs__incidents ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME release_schema_16.jobs__incidents_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: jobs__logs; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__logs (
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
-- Name: jobs__plugin_files; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__plugin_files (
    name text NOT NULL COLLATE pg_catalog."C",
    digest bytea NOT NULL,
    pushed_at timestamp(3) with time zone NOT NULL,
    pushed_by text NOT NULL,
    content bytea NOT NULL
);


--
-- Name: jobs__plugins; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__plugins (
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
-- Name: jobs__rates; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__rates (
    type text NOT NULL COLLATE pg_catalog."C",
    group_key text NOT NULL COLLATE pg_catalog."C",
    arrival bigint NOT NULL
);


--
-- Name: jobs__schedules; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__schedules (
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
-- Name: jobs__spent; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__spent (
    type text NOT NULL COLLATE pg_catalog."C",
    digest bytea NOT NULL,
    seq bigint NOT NULL,
    lease bigint NOT NULL,
    attempts bigint NOT NULL,
    scheduled_at timestamp(3) with time zone NOT NULL
);


--
-- Name: jobs__steps; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__steps (
    seq bigint NOT NULL,
    name text NOT NULL COLLATE pg_catalog."C",
    "position" bigint NOT NULL,
    begun bigint NOT NULL,
    attempt bigint NOT NULL,
    lease bigint NOT NULL,
    begun_at timestamp(3) with time zone NOT NULL,
    finished_at timestamp(3) with time zone,
    digest bytea,
    value bytea
);


--
-- Name: jobs__types; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__types (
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
-- Name: jobs__versions; Type: TABLE; Schema: release_schema_16; Owner: -
--

CREATE TABLE release_schema_16.jobs__versions (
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
-- Name: jobs_seq_seq; Type: SEQUENCE; Schema: release_schema_16; Owner: -
--

ALTER TABLE release_schema_16.jobs ALTER COLUMN seq ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME release_schema_16.jobs_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Data for Name: jobq_queues; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobq_queues (table_name, version, compatible_with) FROM stdin;
jobs	3	1
\.


--
-- Data for Name: jobs; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs (seq, id, type, payload, status, priority, attempts, max_attempts, timeout_ms, scheduled_at, started_at, completed_at, result, error, created_at, unique_key, lease, lease_until, worker, progress_percent, progress_message, has_steps, group_key, tags, start_by, traceparent, unique_until) FROM stdin;
1	01a2fb36-2a32-77e2-a0a7-0118477ab506	context	{"text": "größer 🦀"}	completed	0	1	\N	\N	2027-01-09 16:09:20.958+00	2027-01-09 16:09:21.011+00	2027-01-09 16:09:21.013+00	{"id":"01a2fb36-2a32-77e2-a0a7-0118477ab506","job_type":"context","payload":"{\\"text\\": \\"größer 🦀\\"}","attempt":1,"max_attempts":3,"remaining_ms":29997,"is_cancelled":false}	\N	2027-01-09 16:09:20.958+00	\N	1	\N	vm-21311-a7ec0322	\N	\N	f	\N	{"case": "completed"}	\N	\N	\N
2	01a2fb36-2ea3-7201-9ffa-074fe2e8e319	work	[{"op": "fail", "attempt": 1}]	dead	0	1	1	\N	2027-01-09 16:09:22.287+00	2027-01-09 16:09:22.326+00	2027-01-09 16:09:22.328+00	\N	as it was asked to	2027-01-09 16:09:22.287+00	\N	1	\N	vm-21311-a7ec0322	\N	\N	f	\N	{"case": "dead"}	\N	\N	\N
3	01a2fb36-3528-70a7-bc65-bdd9c3418771	work	[{"op": "run", "name": "first", "to": "/effects/all", "ms": 0}, {"op": "fail", "attempt": 1}]	failed	0	1	\N	\N	2027-01-09 17:13:14.443+00	2027-01-09 16:09:24.041+00	\N	\N	as it was asked to	2027-01-09 16:09:23.981+00	\N	1	\N	vm-21311-a7ec0322	\N	\N	t	\N	{"case": "failed"}	\N	\N	\N
4	01a2fb36-3cde-73e1-b575-d77ed9caba8d	held	[]	pending	0	0	\N	\N	2027-01-09 16:09:25.774+00	\N	\N	\N	\N	2027-01-09 16:09:25.774+00	\N	0	\N	\N	\N	\N	f	tenant	{"case": "paused"}	\N	\N	\N
5	01a2fb36-3e50-7338-bcfc-d83adec16bd3	work	[]	pending	0	0	\N	\N	5138-11-16 09:46:39.999+00	\N	\N	\N	\N	2027-01-09 16:09:26.582+00	\N	0	\N	\N	\N	\N	f	\N	{"case": "blocked"}	\N	\N	\N
6	01a2fb36-41a9-76cd-bb6d-5d7769fac5a7	held	[]	cancelled	0	0	\N	\N	2027-01-09 16:09:27.194+00	\N	2027-01-09 16:09:28.635+00	\N	\N	2027-01-09 16:09:27.194+00	\N	0	\N	\N	\N	\N	f	\N	{"case": "held"}	\N	\N	\N
7	01a2fb36-4403-7538-a9fd-6553686b5865	work	[]	cancelled	0	0	\N	\N	5138-11-16 09:46:39.999+00	\N	2027-01-09 16:09:28.706+00	\N	parent 01a2fb36-41a9-76cd-bb6d-5d7769fac5a7 is cancelled	2027-01-09 16:09:27.909+00	\N	0	\N	\N	\N	\N	f	\N	{"case": "orphan"}	\N	\N	\N
8	01a2fb36-49bd-76ca-846b-d86088b73940	work	[]	pending	0	0	\N	\N	2999-01-01 00:00:00+00	\N	\N	\N	\N	2027-01-09 16:09:29.386+00	later	0	\N	\N	\N	\N	f	\N	{"case": "future"}	\N	\N	\N
9	01a2fb36-4c84-70d3-b35f-b99bf0d21f31	held	[]	cancelled	0	0	\N	\N	2027-01-09 16:09:30.023+00	\N	2027-01-09 16:09:30.922+00	\N	\N	2027-01-09 16:09:30.023+00	\N	0	\N	\N	\N	\N	f	\N	{"case": "cancelled"}	\N	\N	\N
10	01a2fb36-5631-7552-b609-01b8bb60068d	shop.echo	"pushed"	pending	0	0	\N	\N	2027-01-09 16:09:32.323+00	\N	\N	\N	\N	2027-01-09 16:09:32.323+00	\N	0	\N	\N	\N	\N	f	\N	{"case": "deployed"}	\N	\N	\N
11	01a2fb36-5feb-765d-9933-2e552a354112	work	[{"op": "run", "name": "first", "to": "/effects/all", "ms": 0}, {"op": "run", "name": "slow", "to": "/effects/all", "ms": 3000}]	running	0	0	\N	\N	2027-01-09 16:09:34.882+00	2027-01-09 16:09:34.913+00	\N	\N	\N	2027-01-09 16:09:34.882+00	\N	1	2027-01-09 16:09:37.41+00	vm-21311-a7ec0322	\N	\N	t	\N	{"case": "running"}	\N	\N	\N
\.


--
-- Data for Name: jobs__activity; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__activity (length, start, type, number, enqueued, counts) FROM stdin;
0	1970-01-01 00:00:00+00	context	5	0	\\x000000000000000000
0	1970-01-01 00:00:00+00	work	6	0	\\x000000000000000000
15000	2027-01-09 16:09:15+00	context	7	0	\\x01ebab01a0844c3502010001011d0101020100
0	1970-01-01 00:00:00+00	held	15	0	\\x000000000000000000
15000	2027-01-09 16:09:15+00	held	16	0	\\x020000000000000000
15000	2027-01-09 16:09:30+00	held	19	1	\\x
0	1970-01-01 00:00:00+00	shop.echo	21	0	\\x000000000000000000
15000	2027-01-09 16:09:15+00	work	22	0	\\x059cb402d8884c635a0101020219011f01020201230100
15000	2027-01-09 16:09:30+00	shop.echo	23	0	\\x010000000000000000
15000	2027-01-09 16:09:30+00	held	24	0	\\x00000000000000008839
15000	2027-01-09 16:09:30+00	shop.echo	25	0	\\x0000000000000000f305
15000	2027-01-09 16:09:30+00	work	26	1	\\x
\.


--
-- Data for Name: jobs__after; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__after (seq, parent, any_end, state, due_at) FROM stdin;
5	4	f	0	2027-01-09 16:09:26.582+00
7	6	f	2	2027-01-09 16:09:27.909+00
\.


--
-- Data for Name: jobs__attempts; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__attempts (seq, lease, attempt, outcome, error, started_at, duration_ms, fuel, peak_memory_bytes, digest) FROM stdin;
1	1	1	completed	\N	2027-01-09 16:09:21.011+00	2	21995	1245728	\\x939a12dd6964ef9d5fbc82e149d9c3d20cefa64e266f858ce3a03b7019093b1e
2	1	1	failed	as it was asked to	2027-01-09 16:09:22.326+00	2	5299	1115224	\\x8b0280ce5c2f5cbba47eed51b703a0ff09af33b502a6c2d700850afe3f2eec6e
3	1	1	failed	as it was asked to	2027-01-09 16:09:24.041+00	88	34153	1246296	\\x8b0280ce5c2f5cbba47eed51b703a0ff09af33b502a6c2d700850afe3f2eec6e
\.


--
-- Data for Name: jobs__changed_parents; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__changed_parents (number, parent) FROM stdin;
\.


--
-- Data for Name: jobs__changes; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__changes (seq, number, "time", who, action, detail) FROM stdin;
0	1	2027-01-09 16:09:25.348+00	uid 0@vm	paused	type held
6	2	2027-01-09 16:09:28.635+00	uid 0@vm	cancelled	was pending
9	3	2027-01-09 16:09:30.922+00	uid 0@vm	cancelled	was pending
\.


--
-- Data for Name: jobs__commits; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__commits (mark) FROM stdin;
1886924002370260409
1886924002932449515
1886924002969799011
1886924002981444621
1886924003108095176
1886924003113475547
1886924003254636738
1886924005397624431
1886924005416306422
1886924005455731325
1886924006791706570
1886924006815416335
1886924006834589068
1886924008567601596
1886924008595958500
1886924008640722610
1886924008691998838
1886924008723152538
1886924008780628150
1886924010001534866
1886924010448429447
1886924011294757972
1886924011348774560
1886924011936530336
1886924012686967610
1886924012707146138
1886924013448404182
1886924013522141362
1886924014235573702
1886924014902963118
1886924015845803963
1886924016540592195
1886924017315574881
1886924018107569828
1886924019998208601
1886924020030935109
1886924020090250258
1886924020191849075
1886924020208806094
1886924020552158477
\.


--
-- Data for Name: jobs__counted; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__counted (number, completed, completed_at, seq, recounted_at) FROM stdin;
5	1	2027-01-09 16:09:21.013+00	1	2027-01-09 16:09:17.919+00
\.


--
-- Data for Name: jobs__daemons; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__daemons (worker, pid, started_at, seen_at, slots, busy, drained_at, session_key) FROM stdin;
vm-21311-a7ec0322	21311	2027-01-09 16:09:18.065+00	2027-01-09 16:09:24.184+00	8	0	\N	16201969
\.


--
-- Data for Name: jobs__holds; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__holds (type, group_key, held_until) FROM stdin;
\.


--
-- Data for Name: jobs__hooks; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__hooks (name, told, last_at, is_late) FROM stdin;
\.


--
-- Data for Name: jobs__incidents; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__incidents (number, kind, at, type, subject, error) FROM stdin;
\.


--
-- Data for Name: jobs__logs; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__logs (seq, line, lease, attempt, "time", source, level, message) FROM stdin;
1	0	1	1	2027-01-09 16:09:21.011+00	log	debug	a debug line
1	1	1	1	2027-01-09 16:09:21.011+00	log	info	an info line
1	2	1	1	2027-01-09 16:09:21.011+00	log	warn	a warning
1	3	1	1	2027-01-09 16:09:21.011+00	log	error	an error line
1	4	1	1	2027-01-09 16:09:21.012+00	stdout	\N	a line on stdout
1	5	1	1	2027-01-09 16:09:21.012+00	stderr	\N	a line on stderr
\.


--
-- Data for Name: jobs__plugin_files; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__plugin_files (name, digest, pushed_at, pushed_by, content) FROM stdin;
shop.echo	\\x72ed9a0fc23f8631acd42d0e26f80ab331433b363f3841a13653f14059385a99	2027-01-09 16:09:31.584+00	uid 0@vm	\\x0061736d0d00010007a30101420601720502696473086a6f622d7479706573077061796c6f61647307617474656d7074790c6d61782d617474656d707473790400036a6f62030000017202076d657373616765730861667465722d6d737704000d64656c617965642d72657472790300020171040572657472790173000b72657472792d616674657201030005666174616c01730006736e6f6f7a650177000400096a6f622d6572726f720300040a1d0100186a6f62713a68616e646c65722f747970657340302e312e31050001ab690061736d0100000001330860000060017f0060087f7f7f7f7f7f7f7f017f60027f7f0060027f7f017f60047f7f7f7f017f60017f017f60037f7f7f017f03151400010203040500050500060606070101040307040405017001030305030100110609017f01418080c0000b078d0105066d656d6f727902002b636162695f706f73745f6a6f62713a68616e646c65722f68616e646c657240302e312e312368616e646c650001216a6f62713a68616e646c65722f68616e646c657240302e312e312368616e646c6500021f636162695f7265616c6c6f635f7769745f62696e6467656e5f305f36315f3100070c636162695f7265616c6c6f6300080908010041010b0206080a855f1402000b7001027f200041086a210102400240024020002d00000d00410c21020c010b02400240024020012d00000e03020100040b200041106a2101411421020c020b200041106a2101411421020c010b200041106a2101411421020b200020026a280200450d002001280200108e808080000b0b5c00024041002d00c080c080000d00108080808000410041013a00c080c080000b2001200010838080800020032002108380808000410020053602ac80c08000410020043602a880c08000410041003a00a080c0800041a080c080000b6701027f23808080800041106b22022480808080000240024020000d00410021002002410c6a21030c010b2002410136020c200241086a21030b200320003602000240200228020c450d002002280208450d002001108e808080000b200241106a2480808080000b7101017f23808080800041106b2202248080808000024002400240200141084b0d00200120004d0d010b2002410036020c2002410c6a20014104200141044b1b200010928080800021014100200228020c20011b21010c010b2000108b8080800021010b200241106a24808080800020010b9d0101027f23808080800041106b2204248080808000024002400240200241084b0d00200220034d0d010b410021052004410036020c2004410c6a20024104200241044b1b20031092808080000d01200428020c2202450d0102402003200120032001491b2203450d00200220002003fc0a00000b2000108e80808000200221050c010b2000200310908080800021050b200441106a24808080800020050b02000b3e00024002400240024020010d002003450d022003200210848080800021020c010b200020012002200310858080800021020b2002450d010b20020f0b000b100020002001200220031087808080000b0300000b4e00024020000d003f004110740f0b0240200041ffff03710d002000417f4c0d000240200041107640002200417f470d00410041303602c480c08000417f0f0b20004110740f0b108980808000000b0a002000108c808080000b842a010b7f23808080800041106b2201248080808000024002400240024002400240024002400240024002400240024041002802e080c0800022020d00024041002802a084c0800022030d004100427f3702ac84c08000410042808084808080c0003702a484c080004100200141086a41707141d8aad5aa057322033602a084c08000410041003602b484c080004100410036028484c080000b418080c4800041c084c08000490d0141002102418080c4800041c084c080006b41d900490d0041002104410041c084c0800036028884c08000410041c084c080003602d880c08000410020033602ec80c080004100417f3602e880c080004100418080c4800041c084c080006b220336028c84c08000410020033602fc83c08000410020033602f883c0800003402004418481c080006a200441f880c080006a22033602002003200441f080c080006a2205360200200441fc80c080006a20053602002004418c81c080006a2004418081c080006a2205360200200520033602002004419481c080006a2004418881c080006a2203360200200320053602002004419081c080006a2003360200200441206a2204418002470d000b418080c48000414c6a4138360200410041002802b084c080003602e480c08000410041c084c08000417841c084c080006b410f7122046a22023602e080c080004100418080c4800041c084c080006b20046b41486a22043602d480c08000200220044101723602040b02400240200041ec014b0d00024041002802c880c0800022064110200041136a41f003712000410b491b22054103762203762204410371450d000240024020044101712003724101732205410374220341f080c080006a220420032802f880c0800022032802082200470d0041002006417e200577713602c880c080000c010b200420003602082000200436020c0b200341086a2104200320054103742205410372360204200320056a220320032802044101723602040c0e0b200541002802d080c0800022074d0d0102402004450d0002400240200420037441022003742204410020046b7271682203410374220441f080c080006a220020042802f880c0800022042802082208470d0041002006417e2003777122063602c880c080000c010b200020083602082008200036020c0b200420054103723602042004200341037422036a200320056b2200360200200420056a2208200041017236020402402007450d00200741787141f080c080006a210541002802dc80c08000210302400240200641012007410376742209710d00410020062009723602c880c08000200521090c010b200528020821090b2009200336020c200520033602082003200536020c200320093602080b200441086a2104410020083602dc80c08000410020003602d080c080000c0e0b41002802cc80c08000220a450d01200a684102742802f882c08000220828020441787120056b210320082100024003400240200028021022040d0020002802142204450d020b200428020441787120056b22002003200020034922001b21032004200820001b2108200421000c000b0b200828021821020240200828020c22042008460d0020082802082200200436020c200420003602080c0d0b0240024020082802142200450d00200841146a21090c010b20082802102200450d04200841106a21090b03402009210b2000220441146a2109200428021422000d00200441106a2109200428021022000d000b200b41003602000c0c0b417f2105200041bf7f4b0d00200041136a2204417071210541002802cc80c08000220a450d00411f21070240200041ecffff074b0d002005412620044108766722046b7641017120044101746b413e6a21070b410020056b2103024002400240024020074102742802f882c0800022000d0041002104410021090c010b4100210420054100411920074101766b2007411f461b7421084100210903400240200028020441787120056b220620034f0d00200621032000210920060d004100210320002109200021040c030b200420002802142206200620002008411d764104716a280210220b461b200420061b210420084101742108200b2100200b0d000b0b024020042009720d004100210941022007742204410020046b72200a712204450d032004684102742802f882c0800021040b2004450d010b0340200428020441787120056b220620034921080240200428021022000d00200428021421000b2006200320081b21032004200920081b21092000210420000d000b0b2009450d00200341002802d080c0800020056b4f0d002009280218210b0240200928020c22042009460d0020092802082200200436020c200420003602080c0b0b0240024020092802142200450d00200941146a21080c010b20092802102200450d04200941106a21080b0340200821062000220441146a2108200428021422000d00200441106a2108200428021022000d000b200641003602000c0a0b024041002802d080c0800022042005490d0041002802dc80c08000210302400240200420056b22004110490d00200320056a22082000410172360204200320046a2000360200200320054103723602040c010b20032004410372360204200320046a2204200428020441017236020441002108410021000b410020003602d080c08000410020083602dc80c08000200341086a21040c0c0b024041002802d480c08000220020054d0d00200220056a2204200020056b2203410172360204410020043602e080c08000410020033602d480c0800020022005410372360204200241086a21040c0c0b0240024041002802a084c08000450d0041002802a884c0800021030c010b4100427f3702ac84c08000410042808084808080c0003702a484c0800041002001410c6a41707141d8aad5aa05733602a084c08000410041003602b484c080004100410036028484c080004180800421030b4100210402402003200541c7006a220b6a2208410020036b220671220920054b0d00410041303602c480c080000c0c0b0240410028028084c080002204450d00024041002802f883c08000220320096a220720034d0d00200720044d0d010b41002104410041303602c480c080000c0c0b41002d008484c080004104710d050240024002402002450d00418884c08000210403400240200220042802002203490d002002200320042802046a490d030b200428020822040d000b0b4100108a808080002208417f460d0620092106024041002802a484c080002204417f6a2203200871450d00200920086b200320086a410020046b716a21060b200620054d0d06200641feffffff074b0d060240410028028084c080002204450d0041002802f883c08000220320066a220020034d0d07200020044b0d070b2006108a8080800022042008470d010c080b200820006b200671220641feffffff074b0d052006108a808080002208200428020020042802046a460d04200821040b02402006200541c8006a4f0d002004417f460d000240200b20066b41002802a884c0800022036a410020036b71220341feffffff074d0d00200421080c080b02402003108a80808000417f460d00200320066a2106200421080c080b410020066b108a808080001a0c050b200421082004417f470d060c040b000b410021040c080b410021040c060b2008417f470d020b4100410028028484c0800041047236028484c080000b200941feffffff074b0d012009108a8080800021084100108a8080800021042008417f460d012004417f460d01200820044f0d01200420086b2206200541386a4d0d010b410041002802f883c0800020066a22043602f883c080000240200441002802fc83c080004d0d00410020043602fc83c080000b024002400240024041002802e080c080002203450d00418884c0800021040340200820042802002200200428020422096a460d02200428020822040d000c030b0b0240024041002802d880c080002204450d00200820044f0d010b410020083602d880c080000b410021044100200636028c84c080004100200836028884c080004100417f3602e880c08000410041002802a084c080003602ec80c080004100410036029484c0800003402004418481c080006a200441f880c080006a22033602002003200441f080c080006a2200360200200441fc80c080006a20003602002004418c81c080006a2004418081c080006a2200360200200020033602002004419481c080006a2004418881c080006a2203360200200320003602002004419081c080006a2003360200200441206a2204418002470d000b2008417820086b410f7122046a2203200641486a220020046b2204410172360204410041002802b084c080003602e480c08000410020043602d480c08000410020033602e080c08000200820006a41383602040c020b200320084f0d0020032000490d00200428020c4108710d002003417820036b410f7122006a220841002802d480c0800020066a220b20006b22004101723602042004200920066a360204410041002802b084c080003602e480c08000410020003602d480c08000410020083602e080c080002003200b6a41383602040c010b0240200841002802d880c080004f0d00410020083602d880c080000b200820066a2100418884c080002104024002400340200428020022092000460d01200428020822040d000c020b0b20042d000c410871450d030b418884c080002104024003400240200320042802002200490d002003200020042802046a2200490d020b200428020821040c000b0b2008417820086b410f7122046a220b200641486a220920046b2204410172360204200820096a413836020420032000413720006b410f716a41416a22092009200341106a491b22094123360204410041002802b084c080003602e480c08000410020043602d480c080004100200b3602e080c08000200941106a410029029084c080003702002009410029028884c080003702084100200941086a36029084c080004100200636028c84c080004100200836028884c080004100410036029484c08000200941246a2104034020044107360200200441046a22042000490d000b20092003460d0020092009280204417e713602042009200920036b22083602002003200841017236020402400240200841ff014b0d00200841787141f080c080006a21040240024041002802c880c08000220041012008410376742208710d00410020002008723602c880c08000200421000c010b200428020821000b2000200336020c20042003360208410c2108410821090c010b411f21040240200841ffffff074b0d002008412620084108766722046b7641017120044101746b413e6a21040b2003200436021c20034200370210200441027441f882c080006a210002400240024041002802cc80c08000220941012004742206710d0020002003360200410020092006723602cc80c08000200320003602180c010b20084100411920044101766b2004411f461b742104200028020021090340200922002802044178712008460d022004411d76210920044101742104200020094104716a220628021022090d000b200641106a2003360200200320003602180b41082108410c210920032100200321040c010b20002802082104200020033602082004200336020c200320043602084100210441182108410c21090b200320096a2000360200200320086a20043602000b41002802d480c08000220420054d0d0041002802e080c08000220320056a2200200420056b2204410172360204410020043602d480c08000410020003602e080c0800020032005410372360204200341086a21040c040b41002104410041303602c480c080000c030b200420083602002004200428020420066a360204200820092005108d8080800021040c020b0240200b450d00024002402009200928021c220841027422002802f882c08000470d00200041f882c080006a200436020020040d014100200a417e20087771220a3602cc80c080000c020b02400240200b2802102009470d00200b20043602100c010b200b20043602140b2004450d010b2004200b360218024020092802102200450d0020042000360210200020043602180b20092802142200450d0020042000360214200020043602180b024002402003410f4b0d00200920032005722204410372360204200920046a220420042802044101723602040c010b200920056a2208200341017236020420092005410372360204200820036a20033602000240200341ff014b0d00200341787141f080c080006a21040240024041002802c880c08000220541012003410376742203710d00410020052003723602c880c08000200421030c010b200428020821030b2003200836020c200420083602082008200436020c200820033602080c010b411f21040240200341ffffff074b0d002003412620034108766722046b7641017120044101746b413e6a21040b2008200436021c20084200370210200441027441f882c080006a21050240200a41012004742200710d00200520083602004100200a2000723602cc80c0800020082005360218200820083602082008200836020c0c010b20034100411920044101766b2004411f461b7421042005280200210002400340200022052802044178712003460d012004411d76210020044101742104200520004104716a220628021022000d000b200641106a2008360200200820053602182008200836020c200820083602080c010b20052802082204200836020c20052008360208200841003602182008200536020c200820043602080b200941086a21040c010b02402002450d00024002402008200828021c220941027422002802f882c08000470d00200041f882c080006a200436020020040d014100200a417e200977713602cc80c080000c020b0240024020022802102008470d00200220043602100c010b200220043602140b2004450d010b20042002360218024020082802102200450d0020042000360210200020043602180b20082802142200450d0020042000360214200020043602180b024002402003410f4b0d00200820032005722204410372360204200820046a220420042802044101723602040c010b200820056a2200200341017236020420082005410372360204200020036a200336020002402007450d00200741787141f080c080006a210541002802dc80c08000210402400240410120074103767422092006710d00410020092006723602c880c08000200521090c010b200528020821090b2009200436020c200520043602082004200536020c200420093602080b410020003602dc80c08000410020033602d080c080000b200841086a21040b200141106a24808080800020040bab0801077f2000417820006b410f716a220320024103723602042001417820016b410f716a2204200320026a22056b210002400240200441002802e080c08000470d00410020053602e080c08000410041002802d480c0800020006a22023602d480c08000200520024101723602040c010b0240200441002802dc80c08000470d00410020053602dc80c08000410041002802d080c0800020006a22023602d080c0800020052002410172360204200520026a20023602000c010b0240200428020422014103714101470d0020014178712106200428020c210202400240200141ff014b0d000240200220042802082207470d00410041002802c880c08000417e200141037677713602c880c080000c020b200220073602082007200236020c0c010b200428021821080240024020022004460d0020042802082201200236020c200220013602080c010b02400240024020042802142201450d00200441146a21070c010b20042802102201450d01200441106a21070b0340200721092001220241146a2107200228021422010d00200241106a2107200228021022010d000b200941003602000c010b410021020b2008450d00024002402004200428021c220741027422012802f882c08000470d00200141f882c080006a200236020020020d01410041002802cc80c08000417e200777713602cc80c080000c020b0240024020082802102004470d00200820023602100c010b200820023602140b2002450d010b20022008360218024020042802102201450d0020022001360210200120023602180b20042802142201450d0020022001360214200120023602180b200620006a2100200420066a220428020421010b20042001417e71360204200520006a2000360200200520004101723602040240200041ff014b0d00200041787141f080c080006a21020240024041002802c880c08000220141012000410376742200710d00410020012000723602c880c08000200221000c010b200228020821000b2000200536020c200220053602082005200236020c200520003602080c010b411f21020240200041ffffff074b0d002000412620004108766722026b7641017120024101746b413e6a21020b2005200236021c20054200370210200241027441f882c080006a2101024041002802cc80c08000220741012002742204710d0020012005360200410020072004723602cc80c0800020052001360218200520053602082005200536020c0c010b20004100411920024101766b2002411f461b7421022001280200210702400340200722012802044178712000460d012002411d76210720024101742102200120074104716a220428021022070d000b200441106a2005360200200520013602182005200536020c200520053602080c010b20012802082202200536020c20012005360208200541003602182005200136020c200520023602080b200341086a0b0a002000108f808080000b890d01087f02402000450d00200041786a22012000417c6a280200220241787122006a2103024020024101710d002002410271450d012001200128020022046b220141002802d880c08000490d01200420006a21000240024002400240200141002802dc80c08000460d00200128020c21020240200441ff014b0d00200220012802082205470d02410041002802c880c08000417e200441037677713602c880c080000c050b20012802182106024020022001460d0020012802082204200236020c200220043602080c040b0240024020012802142204450d00200141146a21050c010b20012802102204450d03200141106a21050b0340200521072004220241146a2105200228021422040d00200241106a2105200228021022040d000b200741003602000c030b200328020422024103714103470d0320032002417e71360204410020003602d080c0800020032000360200200120004101723602040f0b200220053602082005200236020c0c020b410021020b2006450d00024002402001200128021c220541027422042802f882c08000470d00200441f882c080006a200236020020020d01410041002802cc80c08000417e200577713602cc80c080000c020b0240024020062802102001470d00200620023602100c010b200620023602140b2002450d010b20022006360218024020012802102204450d0020022004360210200420023602180b20012802142204450d0020022004360214200420023602180b200120034f0d0020032802042204410171450d000240024002400240024020044102710d000240200341002802e080c08000470d00410020013602e080c08000410041002802d480c0800020006a22003602d480c0800020012000410172360204200141002802dc80c08000470d06410041003602d080c08000410041003602dc80c080000f0b0240200341002802dc80c080002206470d00410020013602dc80c08000410041002802d080c0800020006a22003602d080c0800020012000410172360204200120006a20003602000f0b200441787120006a2100200328020c21020240200441ff014b0d000240200220032802082205470d00410041002802c880c08000417e200441037677713602c880c080000c050b200220053602082005200236020c0c040b20032802182108024020022003460d0020032802082204200236020c200220043602080c030b0240024020032802142204450d00200341146a21050c010b20032802102204450d02200341106a21050b0340200521072004220241146a2105200228021422040d00200241106a2105200228021022040d000b200741003602000c020b20032004417e71360204200120006a2000360200200120004101723602040c030b410021020b2008450d00024002402003200328021c220541027422042802f882c08000470d00200441f882c080006a200236020020020d01410041002802cc80c08000417e200577713602cc80c080000c020b0240024020082802102003470d00200820023602100c010b200820023602140b2002450d010b20022008360218024020032802102204450d0020022004360210200420023602180b20032802142204450d0020022004360214200420023602180b200120006a20003602002001200041017236020420012006470d00410020003602d080c080000f0b0240200041ff014b0d00200041787141f080c080006a21020240024041002802c880c08000220441012000410376742200710d00410020042000723602c880c08000200221000c010b200228020821000b2000200136020c200220013602082001200236020c200120003602080f0b411f21020240200041ffffff074b0d002000412620004108766722026b7641017120024101746b413e6a21020b2001200236021c20014200370210200241027441f882c080006a2105024002400240024041002802cc80c08000220441012002742203710d0020052001360200410020042003723602cc80c0800041082100411821020c010b20004100411920024101766b2002411f461b742102200528020021050340200522042802044178712000460d022002411d76210520024101742102200420054104716a220328021022050d000b200341106a20013602004108210041182102200421050b20012104200121030c010b20042802082205200136020c200420013602084100210341182100410821020b200120026a20053602002001200436020c200120006a2003360200410041002802e880c08000417f6a2201417f20011b3602e880c080000b0bde08010b7f024020000d002001108c808080000f0b024020014140490d00410041303602c480c0800041000f0b4110200141136a4170712001410b491b21022000417c6a22032802002204417871210502400240024020044103710d002002418002490d01200520024d0d01200520026b41002802a884c080004101744d0d020c010b200041786a220620056a2107024020052002490d00200520026b22014110490d0220032002200441017172410272360200200620026a22022001410372360204200720072802044101723602042002200110918080800020000f0b0240200741002802e080c08000470d0041002802d480c0800020056a220520024d0d01200320022004410171724102723602004100200620026a22013602e080c080004100200520026b22023602d480c080002001200241017236020420000f0b0240200741002802dc80c08000470d0041002802d080c0800020056a22052002490d0102400240200520026b22014110490d0020032002200441017172410272360200200620026a22022001410172360204200620056a2205200136020020052005280204417e713602040c010b20032004410171200572410272360200200620056a2201200128020441017236020441002101410021020b410020023602dc80c08000410020013602d080c0800020000f0b200728020422084102710d00200841787120056a22092002490d00200920026b210a200728020c210102400240200841ff014b0d000240200120072802082205470d00410041002802c880c08000417e200841037677713602c880c080000c020b200120053602082005200136020c0c010b2007280218210b0240024020012007460d0020072802082205200136020c200120053602080c010b02400240024020072802142205450d00200741146a21080c010b20072802102205450d01200741106a21080b03402008210c2005220141146a2108200128021422050d00200141106a2108200128021022050d000b200c41003602000c010b410021010b200b450d00024002402007200728021c220841027422052802f882c08000470d00200541f882c080006a200136020020010d01410041002802cc80c08000417e200877713602cc80c080000c020b02400240200b2802102007470d00200b20013602100c010b200b20013602140b2001450d010b2001200b360218024020072802102205450d0020012005360210200520013602180b20072802142205450d0020012005360214200520013602180b0240200a410f4b0d0020032004410171200972410272360200200620096a2201200128020441017236020420000f0b20032002200441017172410272360200200620026a2201200a410372360204200620096a220220022802044101723602042001200a10918080800020000f0b02402001108c8080800022020d0041000f0b0240417c4178200328020022054103711b20054178716a2205200120052001491b2201450d00200220002001fc0a00000b2000108f80808000200221000b20000bb20c01077f200020016a210202400240200028020422034101710d002003410271450d012000280200220420016a21010240024002400240200020046b220041002802dc80c08000460d00200028020c21030240200441ff014b0d00200320002802082205470d02410041002802c880c08000417e200441037677713602c880c080000c050b20002802182106024020032000460d0020002802082204200336020c200320043602080c040b0240024020002802142204450d00200041146a21050c010b20002802102204450d03200041106a21050b0340200521072004220341146a2105200328021422040d00200341106a2105200328021022040d000b200741003602000c030b200228020422034103714103470d0320022003417e71360204410020013602d080c0800020022001360200200020014101723602040f0b200320053602082005200336020c0c020b410021030b2006450d00024002402000200028021c220541027422042802f882c08000470d00200441f882c080006a200336020020030d01410041002802cc80c08000417e200577713602cc80c080000c020b0240024020062802102000470d00200620033602100c010b200620033602140b2003450d010b20032006360218024020002802102204450d0020032004360210200420033602180b20002802142204450d0020032004360214200420033602180b02400240024002400240200228020422044102710d000240200241002802e080c08000470d00410020003602e080c08000410041002802d480c0800020016a22013602d480c0800020002001410172360204200041002802dc80c08000470d06410041003602d080c08000410041003602dc80c080000f0b0240200241002802dc80c080002206470d00410020003602dc80c08000410041002802d080c0800020016a22013602d080c0800020002001410172360204200020016a20013602000f0b200441787120016a2101200228020c21030240200441ff014b0d000240200320022802082205470d00410041002802c880c08000417e200441037677713602c880c080000c050b200320053602082005200336020c0c040b20022802182108024020032002460d0020022802082204200336020c200320043602080c030b0240024020022802142204450d00200241146a21050c010b20022802102204450d02200241106a21050b0340200521072004220341146a2105200328021422040d00200341106a2105200328021022040d000b200741003602000c020b20022004417e71360204200020016a2001360200200020014101723602040c030b410021030b2008450d00024002402002200228021c220541027422042802f882c08000470d00200441f882c080006a200336020020030d01410041002802cc80c08000417e200577713602cc80c080000c020b0240024020082802102002470d00200820033602100c010b200820033602140b2003450d010b20032008360218024020022802102204450d0020032004360210200420033602180b20022802142204450d0020032004360214200420033602180b200020016a20013602002000200141017236020420002006470d00410020013602d080c080000f0b0240200141ff014b0d00200141787141f080c080006a21030240024041002802c880c08000220441012001410376742201710d00410020042001723602c880c08000200321010c010b200328020821010b2001200036020c200320003602082000200336020c200020013602080f0b411f21030240200141ffffff074b0d002001412620014108766722036b7641017120034101746b413e6a21030b2000200336021c20004200370210200341027441f882c080006a2104024041002802cc80c08000220541012003742202710d0020042000360200410020052002723602cc80c0800020002004360218200020003602082000200036020c0f0b20014100411920034101766b2003411f461b7421032004280200210502400340200522042802044178712001460d012003411d76210520034101742103200420054104716a220228021022050d000b200241106a2000360200200020043602182000200036020c200020003602080f0b20042802082201200036020c20042000360208200041003602182000200436020c200020013602080b0b7c01027f02400240024020014110470d002002108c8080800021010c010b411c210320014104490d0120014103710d01200141027622042004417f6a710d0102402002414020016b4d0d0041300f0b20014110200141104b1b200210938080800021010b024020010d0041300f0b20002001360200410021030b20030bad0301057f0240024020004110200041104b1b22022002417f6a710d00200221000c010b41202103034020032200410174210320002002490d000b0b02402001414020006b490d00410041303602c480c0800041000f0b024020004110200141136a4170712001410b491b22016a410c6a108c8080800022030d0041000f0b200341786a2102024002402000417f6a2003710d00200221000c010b2003417c6a22042802002205417871200320006a417f6a410020006b7141786a220341002000200320026b410f4b1b6a220020026b22036b2106024020054103710d00200020063602042000200228020020036a3602000c010b20002006200028020441017172410272360204200020066a2206200628020441017236020420042003200428020041017172410272360200200220036a22062006280204410172360204200220031091808080000b024020002802042203410371450d0020034178712202200141106a4d0d0020002001200341017172410272360204200020016a2203200220016b2201410372360204200020026a22022002280204410172360204200320011091808080000b200041086a0b0b290100418080c0000b20010000000100000001000000010000000100000001000000010000000200000000e004046e616d65001b1a6563686f2d666465653338326662306665356661642e7761736d019b041400115f5f7761736d5f63616c6c5f63746f7273012b636162695f706f73745f6a6f62713a68616e646c65722f68616e646c657240302e312e312368616e646c6502216a6f62713a68616e646c65722f68616e646c657240302e312e312368616e646c65036b5f5a4e37375f244c5424616c6c6f632e2e7261775f7665632e2e526177566563244c5424542443244124475424247532302461732475323024636f72652e2e6f70732e2e64726f702e2e44726f70244754243464726f703137683936376531623366323465366237373045042a5f524e764373664c66793645493135694c5f375f5f5f727573746331325f5f5f727573745f616c6c6f63052c5f524e764373664c66793645493135694c5f375f5f5f727573746331345f5f5f727573745f7265616c6c6f6306485f5a4e3667756573747334305f5f6c696e6b5f637573746f6d5f73656374696f6e5f64657363726962696e675f696d706f7274733137683830383837623334333635373662323745071f636162695f7265616c6c6f635f7769745f62696e6467656e5f305f36315f31080c636162695f7265616c6c6f63090561626f72740a047362726b0b066d616c6c6f630c08646c6d616c6c6f630d0d70726570656e645f616c6c6f630e04667265650f06646c6672656510077265616c6c6f63110d646973706f73655f6368756e6b120e706f7369785f6d656d616c69676e1311696e7465726e616c5f6d656d616c69676e071201000f5f5f737461636b5f706f696e746572090a0100072e726f6461746100e6010970726f64756365727302086c616e67756167650204527573740003433131000c70726f6365737365642d6279040572757374631d312e39352e30202835393830373631366520323032362d30342d31342905636c616e675f32312e312e342d776173692d73646b202868747470733a2f2f6769746875622e636f6d2f6c6c766d2f6c6c766d2d70726f6a6563742032323266633131663262386632356636613066343937363237326566316262376266343935323164290d7769742d636f6d706f6e656e7407302e3235382e33107769742d62696e6467656e2d7275737406302e36312e3100a4010f7461726765745f6665617475726573092b0b62756c6b2d6d656d6f72792b0f62756c6b2d6d656d6f72792d6f70742b1663616c6c2d696e6469726563742d6f7665726c6f6e672b0e657874656e6465642d636f6e73742b0a6d756c746976616c75652b0f6d757461626c652d676c6f62616c732b136e6f6e7472617070696e672d6670746f696e742b0f7265666572656e63652d74797065732b087369676e2d657874061502030000036a6f62030000096a6f622d6572726f72020401000000060c0100020100066d656d6f7279070f026a017301024001036a6f6201000306680300000100216a6f62713a68616e646c65722f68616e646c657240302e312e312368616e646c65000001000c636162695f7265616c6c6f63000001002b636162695f706f73745f6a6f62713a68616e646c65722f68616e646c657240302e312e312368616e646c65080d010000000403000401000502040612010300000d64656c617965642d726574727904ec020061736d0d000100073101720502696473086a6f622d7479706573077061796c6f61647307617474656d7074790c6d61782d617474656d707473790a1501000f696d706f72742d747970652d6a6f620300000716017202076d657373616765730861667465722d6d73770a1f010019696d706f72742d747970652d64656c617965642d7265747279030002072e0171040572657472790173000b72657472792d616674657201030005666174616c01730006736e6f6f7a650177000a4b030015696d706f72742d747970652d6a6f622d6572726f720300040010696d706f72742d747970652d6a6f62300300010016696d706f72742d747970652d6a6f622d6572726f7230030005070f026a017301074001036a6f620600080a17010012696d706f72742d66756e632d68616e646c6501090b170200036a6f6203010000096a6f622d6572726f72030500070f026a0173010b4001036a6f620a000c0b0e01000668616e646c65010001010d058b010100000612696d706f72742d66756e632d68616e646c6501000f696d706f72742d747970652d6a6f62030119696d706f72742d747970652d64656c617965642d7265747279030515696d706f72742d747970652d6a6f622d6572726f72030210696d706f72742d747970652d6a6f6230030116696d706f72742d747970652d6a6f622d6572726f723003020b2001001a6a6f62713a68616e646c65722f68616e646c657240302e312e3105010000d8030e636f6d706f6e656e742d6e616d65016100000300216a6f62713a68616e646c65722f68616e646c657240302e312e312368616e646c65010c636162695f7265616c6c6f63022b636162695f706f73745f6a6f62713a68616e646c65722f68616e646c657240302e312e312368616e646c65010b00020100066d656d6f7279010900110100046d61696e010900120100046d61696e0162050300186a6f62713a68616e646c65722f747970657340302e312e3101286a6f62713a68616e646c65722f68616e646c657240302e312e312d7368696d2d696e7374616e6365021a6a6f62713a68616e646c65722f68616e646c657240302e312e31010a0101000668616e646c65013e0304001b74792d6a6f62713a68616e646c65722f747970657340302e312e3101036a6f6202096a6f622d6572726f72050d64656c617965642d7265747279012d040100296a6f62713a68616e646c65722f68616e646c657240302e312e312d7368696d2d636f6d706f6e656e740162050300186a6f62713a68616e646c65722f747970657340302e312e3101286a6f62713a68616e646c65722f68616e646c657240302e312e312d7368696d2d696e7374616e6365021a6a6f62713a68616e646c65722f68616e646c657240302e312e31002f0970726f647563657273010c70726f6365737365642d6279010d7769742d636f6d706f6e656e7407302e3235342e32
\.


--
-- Data for Name: jobs__plugins; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__plugins (worker, type, file, state, digest, reason, since, attempts) FROM stdin;
vm-21311-a7ec0322	context	context.wasm	serving	939a12dd6964ef9d5fbc82e149d9c3d20cefa64e266f858ce3a03b7019093b1e	\N	2027-01-09 16:09:18.356+00	1
vm-21311-a7ec0322	held	steps.wasm	serving	8b0280ce5c2f5cbba47eed51b703a0ff09af33b502a6c2d700850afe3f2eec6e	\N	2027-01-09 16:09:18.769+00	0
vm-21311-a7ec0322	work	steps.wasm	serving	8b0280ce5c2f5cbba47eed51b703a0ff09af33b502a6c2d700850afe3f2eec6e	\N	2027-01-09 16:09:18.769+00	2
\.


--
-- Data for Name: jobs__rates; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__rates (type, group_key, arrival) FROM stdin;
\.


--
-- Data for Name: jobs__schedules; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__schedules (name, source, type, payload, cron, every_ms, zone, missed, overlap, jitter_ms, next_at, last_at, paused_at, error) FROM stdin;
yearly	toml	work	[]	0 0 1 1 *	\N	UTC	last	allow	0	2028-01-01 00:00:00+00	\N	\N	\N
\.


--
-- Data for Name: jobs__spent; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__spent (type, digest, seq, lease, attempts, scheduled_at) FROM stdin;
\.


--
-- Data for Name: jobs__steps; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__steps (seq, name, "position", begun, attempt, lease, begun_at, finished_at, digest, value) FROM stdin;
3	first	0	1	1	1	2027-01-09 16:09:24.05+00	2027-01-09 16:09:24.099+00	\\x8b0280ce5c2f5cbba47eed51b703a0ff09af33b502a6c2d700850afe3f2eec6e	\\x6669727374
11	first	0	1	1	1	2027-01-09 16:09:34.97+00	2027-01-09 16:09:35.066+00	\\x8b0280ce5c2f5cbba47eed51b703a0ff09af33b502a6c2d700850afe3f2eec6e	\\x6669727374
11	slow	1	1	1	1	2027-01-09 16:09:35.083+00	\N	\\x8b0280ce5c2f5cbba47eed51b703a0ff09af33b502a6c2d700850afe3f2eec6e	\N
\.


--
-- Data for Name: jobs__types; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__types (type, paused_at, resume_at, reason, max_running, rate_starts, rate_ms, rate_burst, key_max_running, key_rate_starts, key_rate_ms, key_rate_burst) FROM stdin;
held	2027-01-09 16:09:25.348+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
\.


--
-- Data for Name: jobs__versions; Type: TABLE DATA; Schema: release_schema_16; Owner: -
--

COPY release_schema_16.jobs__versions (type, digest, activated_at, state, since, good, bad_in_a_row, bad_jobs, first_bad_at, first_outcome, first_error, returned, all_bad_jobs) FROM stdin;
held	\\x8b0280ce5c2f5cbba47eed51b703a0ff09af33b502a6c2d700850afe3f2eec6e	2027-01-09 16:09:18.774+00	trial	2027-01-09 16:09:18.774+00	0	0		\N	\N	\N	0	
context	\\x939a12dd6964ef9d5fbc82e149d9c3d20cefa64e266f858ce3a03b7019093b1e	2027-01-09 16:09:18.653+00	trial	2027-01-09 16:09:18.653+00	1	0		\N	\N	\N	1	
work	\\x8b0280ce5c2f5cbba47eed51b703a0ff09af33b502a6c2d700850afe3f2eec6e	2027-01-09 16:09:18.779+00	trial	2027-01-09 16:09:18.779+00	0	0		\N	\N	\N	2	
\.


--
-- Name: jobs__activity_number_seq; Type: SEQUENCE SET; Schema: release_schema_16; Owner: -
--

SELECT pg_catalog.setval('release_schema_16.jobs__activity_number_seq', 26, true);


--
-- Name: jobs__changed_parents_number_seq; Type: SEQUENCE SET; Schema: release_schema_16; Owner: -
--

SELECT pg_catalog.setval('release_schema_16.jobs__changed_parents_number_seq', 3, true);


--
-- Name: jobs__changes_number_seq; Type: SEQUENCE SET; Schema: release_schema_16; Owner: -
--

SELECT pg_catalog.setval('release_schema_16.jobs__changes_number_seq', 3, true);


--
-- Name: jobs__counted_number_seq; Type: SEQUENCE SET; Schema: release_schema_16; Owner: -
--

SELECT pg_catalog.setval('release_schema_16.jobs__counted_number_seq', 5, true);


--
-- Name: jobs__incidents_number_seq; Type: SEQUENCE SET; Schema: release_schema_16; Owner: -
--

SELECT pg_catalog.setval('release_schema_16.jobs__incidents_number_seq', 1, false);


--
-- Name: jobs_seq_seq; Type: SEQUENCE SET; Schema: release_schema_16; Owner: -
--

SELECT pg_catalog.setval('release_schema_16.jobs_seq_seq', 11, true);


--
-- Name: jobq_queues jobq_queues_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobq_queues
    ADD CONSTRAINT jobq_queues_pkey PRIMARY KEY (table_name);


--
-- Name: jobs__activity jobs__activity_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__activity
    ADD CONSTRAINT jobs__activity_pkey PRIMARY KEY (length, start, type, number);


--
-- Name: jobs__after jobs__after_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__after
    ADD CONSTRAINT jobs__after_pkey PRIMARY KEY (seq, parent);


--
-- Name: jobs__attempts jobs__attempts_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__attempts
    ADD CONSTRAINT jobs__attempts_pkey PRIMARY KEY (seq, lease);


--
-- Name: jobs__changed_parents jobs__changed_parents_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__changed_parents
    ADD CONSTRAINT jobs__changed_parents_pkey PRIMARY KEY (number);


--
-- Name: jobs__changes jobs__changes_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__changes
    ADD CONSTRAINT jobs__changes_pkey PRIMARY KEY (seq, number);


--
-- Name: jobs__commits jobs__commits_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__commits
    ADD CONSTRAINT jobs__commits_pkey PRIMARY KEY (mark);


--
-- Name: jobs__counted jobs__counted_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__counted
    ADD CONSTRAINT jobs__counted_pkey PRIMARY KEY (number);


--
-- Name: jobs__daemons jobs__daemons_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__daemons
    ADD CONSTRAINT jobs__daemons_pkey PRIMARY KEY (worker);


--
-- Name: jobs__holds jobs__holds_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__holds
    ADD CONSTRAINT jobs__holds_pkey PRIMARY KEY (type, group_key);


--
-- Name: jobs__hooks jobs__hooks_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__hooks
    ADD CONSTRAINT jobs__hooks_pkey PRIMARY KEY (name);


--
-- Name: jobs__incidents jobs__incidents_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__incidents
    ADD CONSTRAINT jobs__incidents_pkey PRIMARY KEY (number);


--
-- Name: jobs__logs jobs__logs_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__logs
    ADD CONSTRAINT jobs__logs_pkey PRIMARY KEY (seq, line);


--
-- Name: jobs__plugin_files jobs__plugin_files_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__plugin_files
    ADD CONSTRAINT jobs__plugin_files_pkey PRIMARY KEY (name);


--
-- Name: jobs__plugins jobs__plugins_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__plugins
    ADD CONSTRAINT jobs__plugins_pkey PRIMARY KEY (worker, type);


--
-- Name: jobs__rates jobs__rates_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__rates
    ADD CONSTRAINT jobs__rates_pkey PRIMARY KEY (type, group_key);


--
-- Name: jobs__schedules jobs__schedules_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__schedules
    ADD CONSTRAINT jobs__schedules_pkey PRIMARY KEY (name);


--
-- Name: jobs__spent jobs__spent_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__spent
    ADD CONSTRAINT jobs__spent_pkey PRIMARY KEY (type, digest, seq);


--
-- Name: jobs__steps jobs__steps_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__steps
    ADD CONSTRAINT jobs__steps_pkey PRIMARY KEY (seq, name);


--
-- Name: jobs__types jobs__types_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__types
    ADD CONSTRAINT jobs__types_pkey PRIMARY KEY (type);


--
-- Name: jobs__versions jobs__versions_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs__versions
    ADD CONSTRAINT jobs__versions_pkey PRIMARY KEY (type, digest);


--
-- Name: jobs jobs_pkey; Type: CONSTRAINT; Schema: release_schema_16; Owner: -
--

ALTER TABLE ONLY release_schema_16.jobs
    ADD CONSTRAINT jobs_pkey PRIMARY KEY (seq);


--
-- Name: jobs__children; Type: INDEX; Schema: release_schema_16; Owner: -
--

CREATE INDEX jobs__children ON release_schema_16.jobs__after USING btree (parent, state, seq);


--
-- Name: jobs__claim; Type: INDEX; Schema: release_schema_16; Owner: -
--

CREATE INDEX jobs__claim ON release_schema_16.jobs USING btree (type, priority DESC, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND (group_key IS NULL));


--
-- Name: jobs__dead; Type: INDEX; Schema: release_schema_16; Owner: -
--

CREATE INDEX jobs__dead ON release_schema_16.jobs USING btree (type) WHERE (status = 'dead'::text);


--
-- Name: jobs__done; Type: INDEX; Schema: release_schema_16; Owner: -
--

CREATE INDEX jobs__done ON release_schema_16.jobs USING btree (status, completed_at, seq) INCLUDE (type) WHERE ((status = ANY (ARRAY['completed'::text, 'dead'::text, 'cancelled'::text])) AND (lease >= 0));


--
-- Name: jobs__grouped; Type: INDEX; Schema: release_schema_16; Owner: -
--

CREATE INDEX jobs__grouped ON release_schema_16.jobs USING btree (type, priority DESC, group_key, scheduled_at, seq) INCLUDE (status) WHERE ((status = ANY (ARRAY['pending'::text, 'failed'::text])) AND (group_key IS NOT NULL));


--
-- Name: jobs__hold_end; Type: INDEX; Schema: release_schema_16; Owner: -
--

CREATE INDEX jobs__hold_end ON release_schema_16.jobs__holds USING btree (held_until);


--
-- Name: jobs__id; Type: INDEX; Schema: release_schema_16; Owner: -
--

CREATE UNIQUE INDEX jobs__id ON release_schema_16.jobs USING btree (id);


--
-- Name: jobs__key; Type: INDEX; Schema: release_schema_16; Owner: -
--

CREATE UNIQUE INDEX jobs__key ON release_schema_16.jobs USING btree (unique_key) WHERE ((unique_key IS NOT NULL) AND (status = ANY (ARRAY['pending'::text, 'running'::text, 'failed'::text])));


--
-- Name: jobs__rate_arrival; Type: INDEX; Schema: release_schema_16; Owner: -
--

CREATE INDEX jobs__rate_arrival ON release_schema_16.jobs__rates USING btree (arrival);


--
-- Name: jobs__running; Type: INDEX; Schema: release_schema_16; Owner: -
--

CREATE INDEX jobs__running ON release_schema_16.jobs USING btree (type, group_key, seq) WHERE ((status = 'running'::text) AND (lease >= 0));


--
-- Name: jobs__start_by; Type: INDEX; Schema: release_schema_16; Owner: -
--

CREATE INDEX jobs__start_by ON release_schema_16.jobs USING btree (start_by) WHERE ((start_by IS NOT NULL) AND (status = 'pending'::text) AND (started_at IS NULL));


--
-- Name: jobs__tags; Type: INDEX; Schema: release_schema_16; Owner: -
--

CREATE INDEX jobs__tags ON release_schema_16.jobs USING gin (tags jsonb_path_ops) WHERE (tags IS NOT NULL);


--
-- Name: jobs__unique_until; Type: INDEX; Schema: release_schema_16; Owner: -
--

CREATE INDEX jobs__unique_until ON release_schema_16.jobs USING btree (unique_key, unique_until) WHERE ((unique_until IS NOT NULL) AND (status = 'completed'::text));


--
-- Name: jobs jobs__count; Type: TRIGGER; Schema: release_schema_16; Owner: -
--

CREATE TRIGGER jobs__count AFTER INSERT ON release_schema_16.jobs REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION release_schema_16.jobs__count();


--
-- Name: jobs jobs__forget; Type: TRIGGER; Schema: release_schema_16; Owner: -
--

CREATE TRIGGER jobs__forget AFTER DELETE ON release_schema_16.jobs REFERENCING OLD TABLE AS gone FOR EACH STATEMENT EXECUTE FUNCTION release_schema_16.jobs__forget();


--
-- Name: jobs__schedules jobs__reschedule; Type: TRIGGER; Schema: release_schema_16; Owner: -
--

CREATE TRIGGER jobs__reschedule BEFORE UPDATE ON release_schema_16.jobs__schedules FOR EACH ROW WHEN (((NOT (new.next_at IS DISTINCT FROM old.next_at)) AND ((((new.cron IS DISTINCT FROM old.cron) OR (new.every_ms IS DISTINCT FROM old.every_ms)) OR (new.zone IS DISTINCT FROM old.zone)) OR ((new.paused_at IS NULL) AND (old.paused_at IS NOT NULL))))) EXECUTE FUNCTION release_schema_16.jobs__reschedule();


--
-- Name: jobs__after jobs__wait; Type: TRIGGER; Schema: release_schema_16; Owner: -
--

CREATE TRIGGER jobs__wait BEFORE INSERT ON release_schema_16.jobs__after FOR EACH ROW EXECUTE FUNCTION release_schema_16.jobs__wait();


--
-- PostgreSQL database dump complete
--


