package client

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// Recipient is the job that receives a signal. Get one from [ByID] or [ByKey].
type Recipient struct {
	id      string
	jobType string
	key     string
}

// ByID addresses the job with this id.
func ByID(id string) Recipient {
	return Recipient{id: id}
}

// ByKey addresses the unfinished job that holds a unique key or, if there is none, the latest dead one.
func ByKey(jobType, key string) Recipient {
	return Recipient{jobType: jobType, key: key}
}

// SentSignal is the outcome of sending a signal.
type SentSignal struct {
	// ID is the id of the job.
	ID string `json:"id"`
	// Duplicate is true if the job already had this signal, with the same value. If a response was lost,
	// the earlier signal may be from this call.
	Duplicate bool `json:"duplicate"`
}

func (sent *SentSignal) isComplete() bool {
	return sent.ID != ""
}

// newSignal is a valid signal, as the HTTP API expects it.
type newSignal struct {
	ID    string          `json:"id,omitempty"`
	Type  string          `json:"type,omitempty"`
	Key   string          `json:"key,omitempty"`
	Name  string          `json:"name"`
	Value json.RawMessage `json:"value"`
}

const maxSignalBytes = 256 << 10

func prepareSignal(to Recipient, name string, value any) (newSignal, error) {
	hasKey := validName.MatchString(to.jobType) && isText(to.key, 1024)
	if !isText(to.id, 255) && !hasKey {
		return newSignal{}, invalid("the recipient is not valid: expected the id of a job, or its type and unique key")
	}
	if !isText(name, 128) {
		return newSignal{}, invalid("the signal's name is not valid: expected 1 to 128 bytes of UTF-8 without NUL")
	}
	encoded, err := encodeJSON("the signal's value", value)
	if err != nil {
		return newSignal{}, err
	}
	if len(encoded) > maxSignalBytes {
		detail := fmt.Sprintf("the signal's value is larger than %d bytes", maxSignalBytes)
		return newSignal{}, &Error{Code: ErrTooLarge, Detail: detail, Hint: "store it elsewhere, and send a reference"}
	}
	return newSignal{ID: to.id, Type: to.jobType, Key: to.key, Name: name, Value: encoded}, nil
}

// Signal sends a signal through the daemon. The job keeps it until its handler waits for that name. The value is
// encoded like a payload, in up to 256 KiB, and nil is `null`. The request is retried like that of [Client.Enqueue].
//
// The refusals are [ErrNotFound], [ErrJobFinished], [ErrConflictingSignal], [ErrSignalTooLate], [ErrAmbiguousSignal] and
// [ErrTooManySignals].
func (c *Client) Signal(ctx context.Context, to Recipient, name string, value any) (SentSignal, error) {
	signal, err := prepareSignal(to, name, value)
	if err != nil {
		return SentSignal{}, err
	}
	body, err := encodeJSON("the signal", signal)
	if err != nil {
		return SentSignal{}, err
	}
	var sent SentSignal
	if err := c.sendWithRetries(ctx, request{path: "/v1/signals", body: body, response: &sent}); err != nil {
		return SentSignal{}, err
	}
	return sent, nil
}

// SignalTx sends a signal as part of a transaction on the queue's database. It is delivered only if the transaction
// commits. The arguments and the refusals are those of [Client.Signal], but ids can't be abbreviated.
func (c *Client) SignalTx(ctx context.Context, tx Tx, to Recipient, name string, value any) (SentSignal, error) {
	signal, err := prepareSignal(to, name, value)
	if err != nil {
		return SentSignal{}, err
	}
	return write(ctx, c, tx, func(q queue) (SentSignal, error) { return q.addSignal(ctx, signal) })
}

func (q queue) addSignal(ctx context.Context, signal newSignal) (SentSignal, error) {
	if signal.ID == "" {
		err := q.lock(ctx)
		if err != nil {
			return SentSignal{}, err
		}
		if signal.ID, err = q.findRecipient(ctx, signal); err != nil {
			return SentSignal{}, err
		}
	}
	insert := q.insertSignalOnSQLite
	if q.isPostgres {
		insert = q.insertSignalOnPostgres
	}
	isAdded, err := insert(ctx, signal)
	if err != nil {
		return SentSignal{}, refusalOf(err, signal.Name)
	}
	return SentSignal{ID: signal.ID, Duplicate: !isAdded}, nil
}

// signalInsert takes SQL expressions.
func signalInsert(id, name, value string) string {
	return fmt.Sprintf(`INSERT INTO {signals} (seq, name, value)
		VALUES ((SELECT seq FROM {jobs} WHERE id = %s), %s, %s) ON CONFLICT DO NOTHING`, id, name, value)
}

func (q queue) insertSignalOnSQLite(ctx context.Context, signal newSignal) (bool, error) {
	s := q.statement()
	insert := signalInsert(s.text(signal.ID), s.text(signal.Name), s.json(signal.Value, "json"))
	added, err := s.run(ctx, insert+` RETURNING 'added'`)
	return added != "", err
}

// insertSignalOnPostgres catches a refusal in the server, so that it doesn't abort the transaction. Rolling back to a
// savepoint would also undo what other goroutines have run.
//
// A DO block has neither parameters nor a result. So it has literals, and leaves its outcome in a setting of the
// transaction, under the id of the call.
func (q queue) insertSignalOnPostgres(ctx context.Context, signal newSignal) (bool, error) {
	const outcomes = `CAST(coalesce(nullif(current_setting('jobq.signals', true), ''), '{}') AS jsonb)`
	call := rand.Text()
	var refusals []string
	for _, refusal := range signalRefusals {
		refusals = append(refusals, refusal.message)
	}
	value := `CAST(` + literal(string(signal.Value)) + ` AS json)`
	_, err := q.statement().run(ctx, `DO $$ DECLARE outcome text; BEGIN
		BEGIN
			`+signalInsert(literal(signal.ID), literal(signal.Name), value)+`;
			outcome := CAST(FOUND AS text);
		EXCEPTION WHEN OTHERS THEN
			IF SQLERRM !~ '`+strings.Join(refusals, "|")+`' THEN RAISE; END IF;
			outcome := SQLERRM;
		END;
		PERFORM set_config('jobq.signals', CAST(`+outcomes+` || jsonb_build_object('`+call+`', outcome) AS text), true);
	END $$`)
	if err != nil {
		return false, err
	}

	s := q.statement()
	id := s.text(call)
	outcome, err := s.run(ctx, `WITH earlier AS MATERIALIZED (SELECT `+outcomes+` AS outcomes)
		SELECT outcomes ->> `+id+` FROM earlier
		WHERE set_config('jobq.signals', CAST(outcomes - `+id+` AS text), true) IS NOT NULL`)
	if err != nil {
		return false, err
	}
	if outcome != "true" && outcome != "false" {
		return false, errors.New(outcome)
	}
	return outcome == "true", nil
}

// literal returns a PostgreSQL expression for text. No driver or setting can misread hexadecimal digits.
func literal(text string) string {
	return fmt.Sprintf(`convert_from(decode('%x', 'hex'), 'UTF8')`, text)
}

// findRecipient returns the id of the job that the key addresses. It fails if the signal could also be meant for that
// job's successor.
func (q queue) findRecipient(ctx context.Context, signal newSignal) (string, error) {
	s := q.statement()
	sameKey := `FROM {jobs} WHERE type = ` + s.text(signal.Type) + ` AND unique_key = ` + s.text(signal.Key)
	id, err := s.run(ctx, `SELECT id FROM {jobs} WHERE seq = coalesce(
		(SELECT seq `+sameKey+` AND `+unfinished+`), (SELECT max(seq + 0) `+sameKey+` AND status = 'dead'))`)
	if err != nil {
		return "", err
	}
	if id == "" {
		detail := fmt.Sprintf("no unfinished or dead job of type %s has the key %q", signal.Type, signal.Key)
		return "", &Error{Code: ErrNotFound, Detail: detail}
	}

	s = q.statement()
	ambiguous, err := s.run(ctx, `SELECT id FROM {jobs} AS job WHERE id = `+s.text(id)+`
		AND EXISTS (SELECT 1 FROM {jobs} WHERE type = job.type AND next_key = job.unique_key)
		AND NOT EXISTS (SELECT 1 FROM {steps} AS step
			WHERE seq = job.seq AND name = `+s.text(signal.Name)+` AND waits_for = 'signal' AND finished_at IS NULL
			AND (deadline IS NULL OR deadline > `+s.time(s.now())+`)
			AND NOT EXISTS (SELECT 1 FROM {signals} WHERE seq = step.seq AND name = step.name))`)
	if err != nil {
		return "", err
	}
	if ambiguous != "" {
		detail := fmt.Sprintf("job %s and its successor have this key, and neither is waiting for %q", id, signal.Name)
		return "", &Error{Code: ErrAmbiguousSignal, Detail: detail, Hint: "send it again later, or use the job's id"}
	}
	return id, nil
}

// A part of each message of the trigger on the table of signals, and what the daemon reports in that case.
var signalRefusals = []struct {
	message string
	code    Code
	hint    string
}{
	{"there is no such job", ErrNotFound, fullIDs},
	{"the job has finished", ErrJobFinished, "only unfinished and dead jobs accept signals"},
	{"with another value", ErrConflictingSignal, "give each event its own name"},
	{"this signal has timed out", ErrSignalTooLate, "the job continues without it"},
	{"too many signals", ErrTooManySignals, ""},
}

// refusalOf converts the trigger's refusal to an Error, and returns any other error unchanged.
func refusalOf(err error, name string) error {
	for _, refusal := range signalRefusals {
		if strings.Contains(err.Error(), refusal.message) {
			detail := fmt.Sprintf("the signal %q was refused", name)
			return &Error{Code: refusal.code, Detail: detail, Hint: refusal.hint, Err: err}
		}
	}
	return err
}
