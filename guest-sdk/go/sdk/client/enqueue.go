package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Enqueued is the outcome of enqueueing a job.
type Enqueued struct {
	// ID is the id of the new job, or of the existing job that holds its unique key.
	ID string `json:"id"`
	// Added is false if another job holds the key.
	Added bool `json:"added"`
	// Replaced is true if the job that holds the key now has the new payload and due time.
	Replaced bool `json:"replaced"`
}

func (enqueued *Enqueued) isComplete() bool {
	return enqueued.ID != ""
}

// Enqueue adds a job through the daemon. The options may be nil.
//
// The payload is encoded with [encoding/json], except that a []byte must already be JSON, and nil is `{}`.
//
// While the daemon is unreachable, the request is retried until [Config.Timeout], and a retry never adds the job
// twice. If the call fails with [Error.OutcomeUnknown], repeating it is safe only with [JobOptions.IdempotencyKey].
func (c *Client) Enqueue(ctx context.Context, jobType string, payload any, options *JobOptions) (Enqueued, error) {
	job, err := prepareJob(jobType, payload, options)
	if err != nil {
		return Enqueued{}, err
	}
	body, err := job.body()
	if err != nil {
		return Enqueued{}, err
	}
	var enqueued Enqueued
	err = c.sendWithRetries(ctx, request{
		path:           "/v1/jobs",
		body:           body,
		idempotencyKey: cmp.Or(job.IdempotencyKey, automaticKey(c.timeout)),
		force:          job.Force,
		response:       &enqueued,
	})
	if err != nil {
		return Enqueued{}, err
	}
	return enqueued, nil
}

// automaticKey returns a key for a request that is retried for at most timeout. The daemon rarely needs to store it.
func automaticKey(timeout time.Duration) string {
	return fmt.Sprintf("jobq-auto:%d:%.0f:%s", time.Now().UnixMilli(), timeout.Seconds(), rand.Text())
}

// body returns the job as the HTTP API expects it.
func (job newJob) body() ([]byte, error) {
	return encodeJSON("the job", struct {
		Type         string            `json:"type"`
		Payload      json.RawMessage   `json:"payload"`
		In           string            `json:"in,omitempty"`
		At           time.Time         `json:"at,omitzero"`
		Priority     *int32            `json:"priority,omitempty"`
		MaxAttempts  uint32            `json:"max_attempts,omitempty"`
		Timeout      string            `json:"timeout,omitempty"`
		Key          string            `json:"key,omitempty"`
		Replace      bool              `json:"replace,omitempty"`
		MaxWait      string            `json:"max_wait,omitempty"`
		UniqueFor    string            `json:"unique_for,omitempty"`
		Group        string            `json:"group,omitempty"`
		Tags         map[string]string `json:"tags,omitempty"`
		StartWithin  string            `json:"start_within,omitempty"`
		After        []string          `json:"after,omitempty"`
		AfterSettled []string          `json:"after_settled,omitempty"`
		Traceparent  string            `json:"traceparent,omitempty"`
	}{
		Type:         job.jobType,
		Payload:      job.payload,
		In:           durationText(job.In),
		At:           job.At.UTC(),
		Priority:     job.Priority,
		MaxAttempts:  job.MaxAttempts,
		Timeout:      durationText(job.Timeout),
		Key:          job.Key,
		Replace:      job.Replace,
		MaxWait:      durationText(job.MaxWait),
		UniqueFor:    durationText(job.UniqueFor),
		Group:        job.Group,
		Tags:         job.Tags,
		StartWithin:  durationText(job.StartWithin),
		After:        job.After,
		AfterSettled: job.AfterSettled,
		Traceparent:  job.Traceparent,
	})
}

// EnqueueTx adds a job as part of a transaction on the queue's database. The job exists only if the transaction
// commits. The arguments are those of [Client.Enqueue], but ids can't be abbreviated.
//
// The daemon isn't involved, so nothing checks that the job's type has a handler.
func (c *Client) EnqueueTx(
	ctx context.Context, tx Tx, jobType string, payload any, options *JobOptions,
) (Enqueued, error) {
	job, err := prepareJob(jobType, payload, options)
	if err != nil {
		return Enqueued{}, err
	}
	if job.Replace || job.IdempotencyKey != "" {
		return Enqueued{}, invalid("Replace and IdempotencyKey need the daemon: omit them, or use Enqueue")
	}
	return write(ctx, c, tx, func(q queue) (Enqueued, error) {
		if len(job.parents()) == 0 {
			return q.addJob(ctx, job, q.insertJob)
		}
		if err := q.checkParents(ctx, job); err != nil {
			return Enqueued{}, err
		}
		if !q.isPostgres {
			return q.addJob(ctx, job, q.insertWithParentsOnSQLite)
		}
		return blockingCommit(ctx, q, func() (Enqueued, error) { return q.addJob(ctx, job, q.insertWithParentsOnPostgres) })
	})
}

func (q queue) checkParents(ctx context.Context, job newJob) error {
	if err := q.lock(ctx); err != nil {
		return err
	}
	for _, parent := range job.parents() {
		if err := q.checkParent(ctx, parent, slices.Contains(job.After, parent)); err != nil {
			return err
		}
	}
	return nil
}

func (q queue) checkParent(ctx context.Context, id string, mustComplete bool) error {
	s := q.statement()
	status, err := s.run(ctx, `SELECT status FROM {jobs} WHERE id = `+s.text(id))
	if err != nil {
		return err
	}
	if status == "" {
		return &Error{Code: ErrNotFound, Detail: fmt.Sprintf("there is no job %q to wait for", id), Hint: fullIDs}
	}
	if mustComplete && (Status(status) == Dead || Status(status) == Cancelled) {
		detail := fmt.Sprintf("job %s is %s and won't complete", id, status)
		return &Error{Code: ErrWrongState, Detail: detail, Hint: "retry it first, or use AfterSettled"}
	}
	return nil
}

// A try fails if the holder of the key finishes between its two statements.
const maxTries = 10

// An inserter returns the id of the new job, or an empty string if its key is held.
type inserter func(ctx context.Context, job newJob) (string, error)

// addJob inserts a job, or else finds the holder of its key.
func (q queue) addJob(ctx context.Context, job newJob, insert inserter) (Enqueued, error) {
	for range maxTries {
		id, err := insert(ctx, job)
		if err != nil || id != "" {
			return Enqueued{ID: id, Added: id != ""}, err
		}
		s := q.statement()
		id, err = s.run(ctx, s.selectHolder(job))
		if err != nil || id != "" {
			return Enqueued{ID: id}, err
		}
	}
	return Enqueued{}, errors.New("jobq: the job wasn't inserted: check the table's triggers and row security policies")
}

// selectHolder returns a query for the id of the job that holds the key. Each half matches one partial index.
func (s *statement) selectHolder(job newJob) string {
	sameKey := `SELECT id FROM {jobs} WHERE type = ` + s.text(job.jobType) + ` AND unique_key = ` + s.text(job.Key)
	isHeld := `status = 'completed' AND unique_until > ` + s.time(s.now())
	return sameKey + ` AND ` + unfinished + ` UNION ALL ` + sameKey + ` AND ` + isHeld
}

func (q queue) insertJob(ctx context.Context, job newJob) (string, error) {
	s := q.statement()
	insert, err := s.jobInsert(job, "")
	if err != nil {
		return "", err
	}
	return s.run(ctx, insert+` RETURNING id`)
}

func (q queue) insertWithParentsOnPostgres(ctx context.Context, job newJob) (string, error) {
	id, err := q.insertJob(ctx, job)
	if err != nil || id == "" {
		return "", err
	}
	s := q.statement()
	_, err = s.run(ctx, s.dependenciesInsert(job, id))
	return id, err
}

// insertWithParentsOnSQLite leaves no gap between the job and its dependencies, because nothing can make SQLite refuse
// a commit there.
func (q queue) insertWithParentsOnSQLite(ctx context.Context, job newJob) (string, error) {
	s := q.statement()
	id := newID()
	insert, err := s.jobInsert(job, id)
	if err != nil {
		return "", err
	}
	dependencies, err := s.runTogether(ctx, insert, s.dependenciesInsert(job, id))
	if err != nil || dependencies == 0 {
		return "", err
	}
	return id, nil
}

// newID returns a UUID version 7, like the default of the table.
func newID() string {
	var random [10]byte
	rand.Read(random[:])
	random[0] = 0x70 | random[0]&0x0f
	random[2] = 0x80 | random[2]&0x3f
	now := time.Now().UnixMilli()
	return fmt.Sprintf("%08x-%04x-%x-%x-%x", now>>16, now&0xffff, random[:2], random[2:4], random[4:])
}

// jobInsert returns a statement that does nothing if the key is held. If id is empty, the database chooses one.
func (s *statement) jobInsert(job newJob, id string) (string, error) {
	columns, values, err := s.row(job)
	if err != nil {
		return "", err
	}
	if id != "" {
		columns = append(columns, "id")
		values = append(values, s.text(id))
	}
	insert := fmt.Sprintf(`INSERT INTO {jobs} (%s) SELECT %s`, strings.Join(columns, ", "), strings.Join(values, ", "))
	if job.Key != "" {
		insert += ` WHERE NOT EXISTS (` + s.selectHolder(job) + `)
			ON CONFLICT (type, unique_key) WHERE unique_key IS NOT NULL AND ` + unfinished + ` DO NOTHING`
	}
	return insert, nil
}

// dependenciesInsert returns a statement that does nothing unless a job has this id.
func (s *statement) dependenciesInsert(job newJob, id string) string {
	return fmt.Sprintf(`INSERT INTO {after} (seq, parent, any_end)
		SELECT child.seq, parent.seq, parent.id NOT IN (%s) FROM {jobs} AS child, {jobs} AS parent
		WHERE child.id = %s AND parent.id IN (%s)`, s.texts(job.After), s.text(id), s.texts(job.parents()))
}

// row returns only the columns that the job sets, because a PostgreSQL role may lack the privilege to insert others.
func (s *statement) row(job newJob) (columns, values []string, err error) {
	set := func(column, value string) {
		columns = append(columns, column)
		values = append(values, value)
	}
	set("type", s.text(job.jobType))
	set("payload", s.json(job.payload, "json"))
	if job.Priority != nil {
		set("priority", s.integer(int64(*job.Priority)))
	}
	if job.MaxAttempts != 0 {
		set("max_attempts", s.integer(int64(job.MaxAttempts)))
	}
	if job.Timeout != 0 {
		set("timeout_ms", s.integer(milliseconds(job.Timeout)))
	}
	if job.Key != "" {
		set("unique_key", s.text(job.Key))
	}
	if job.Group != "" {
		set("group_key", s.text(job.Group))
	}
	if job.Traceparent != "" {
		set("traceparent", s.text(job.Traceparent))
	}
	if len(job.Tags) > 0 {
		tags, err := encodeJSON("the tags", job.Tags)
		if err != nil {
			return nil, nil, err
		}
		set("tags", s.json(tags, "jsonb"))
	}

	due := s.now()
	if job.In > 0 {
		due += " + " + s.integer(milliseconds(job.In))
		set("scheduled_at", s.time(due))
	}
	if !job.At.IsZero() {
		due = s.integer(max(job.At.UnixMilli(), earliestTime))
		set("scheduled_at", s.time(due))
	}
	if job.StartWithin != 0 {
		set("start_by", s.time(s.later(due, s.now())+" + "+s.integer(milliseconds(job.StartWithin))))
	}
	if job.UniqueFor != 0 {
		set("unique_until", s.time(s.now()+" + "+s.integer(milliseconds(job.UniqueFor))))
	}
	return columns, values, nil
}
