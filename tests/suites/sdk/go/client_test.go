package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"plugin.local/jobq/client"
)

func enqueue(t *testing.T, c *client.Client, jobType string, options *client.JobOptions) string {
	t.Helper()
	enqueued, err := c.Enqueue(t.Context(), jobType, nil, options)
	must(t, err)
	return enqueued.ID
}

func cancelled(t *testing.T, c *client.Client) string {
	id := enqueue(t, c, "parked", nil)
	must(t, c.Cancel(t.Context(), id))
	return id
}

func get(t *testing.T, c *client.Client, id string) *client.Job {
	t.Helper()
	job, err := c.Get(t.Context(), id)
	must(t, err)
	return job
}

// details returns what the daemon knows about a job, including what client.Job leaves out.
func details(t *testing.T, q queue, id string) map[string]any {
	var job map[string]any
	q.call(t, "GET", "/v1/jobs/"+id, nil, &job)
	return job
}

func TestAJobRunsOnlyIfItsTransactionCommits(t *testing.T) {
	forEachDriver(t, func(t *testing.T, d driver, c *client.Client) {
		type order struct {
			Note   string
			Placed time.Time
		}
		sent := order{"'é' $1 ? {jobs} \\ \x00", time.Date(2030, 1, 2, 3, 4, 5, 6, time.UTC)}
		encoded, err := json.Marshal(sent)
		must(t, err)

		tx := d.begin()
		dropped, err := c.EnqueueTx(t.Context(), tx.Tx, "echo", sent, nil)
		must(t, err)
		must(t, tx.rollback())
		_, err = c.Get(t.Context(), dropped.ID)
		expectError(t, err, client.ErrNotFound)

		tx = d.begin()
		kept, err := c.EnqueueTx(t.Context(), tx.Tx, "echo", encoded, &client.JobOptions{At: time.Unix(0, 0)})
		must(t, err)
		must(t, tx.commit())
		job, err := c.Wait(t.Context(), kept.ID)
		must(t, err)
		var echoed order
		must(t, job.DecodeResult(&echoed))
		if !kept.Added || echoed != sent {
			t.Errorf("%+v, %+v", kept, job)
		}
	})
}

func TestOptionsMeanTheSameInATransactionAndOverHTTP(t *testing.T) {
	forEachDriver(t, func(t *testing.T, d driver, c *client.Client) {
		at := time.Date(2100, 1, 2, 3, 4, 5, 6e6, time.FixedZone("", 3600))
		options := client.JobOptions{
			At:          at,
			Priority:    client.Priority(-7),
			MaxAttempts: 9,
			Timeout:     1500 * time.Millisecond,
			Group:       "group",
			Tags:        map[string]string{"customer": "é"},
			StartWithin: time.Hour,
			Traceparent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
		}
		tx := d.begin()
		inserted, err := c.EnqueueTx(t.Context(), tx.Tx, "parked", nil, &options)
		must(t, err)
		must(t, tx.commit())

		bySQL := details(t, d.queue, inserted.ID)
		byHTTP := details(t, d.queue, enqueue(t, c, "parked", &options))
		fields := "payload scheduled_at priority max_attempts timeout_ms group_key tags start_by traceparent"
		for _, field := range strings.Fields(fields) {
			if bySQL[field] == nil || !reflect.DeepEqual(bySQL[field], byHTTP[field]) {
				t.Errorf("%s is %v with SQL, and %v with HTTP", field, bySQL[field], byHTTP[field])
			}
		}
		job := get(t, c, inserted.ID)
		if !job.ScheduledAt.Equal(at) || job.Priority != -7 || job.MaxAttempts != 9 || job.Group != "group" {
			t.Errorf("%+v", job)
		}
	})
}

func TestADelayCountsFromTheCall(t *testing.T) {
	forEachDriver(t, func(t *testing.T, d driver, c *client.Client) {
		options := &client.JobOptions{In: time.Hour}
		earliest := time.Now().Add(time.Hour).Truncate(time.Second)
		tx := d.begin()
		inserted, err := c.EnqueueTx(t.Context(), tx.Tx, "parked", nil, options)
		must(t, err)
		must(t, tx.commit())
		for _, id := range []string{inserted.ID, enqueue(t, c, "parked", options)} {
			due := get(t, c, id).ScheduledAt
			if due.Before(earliest) || time.Until(due).Truncate(time.Second) > time.Hour {
				t.Errorf("due at %v, expected about %v", due, earliest)
			}
		}
	})
}

func TestADuplicateReturnsTheHolderOfItsKey(t *testing.T) {
	forEachDriver(t, func(t *testing.T, d driver, c *client.Client) {
		// addTwice returns the first outcome.
		addTwice := func(jobType string, options client.JobOptions) client.Enqueued {
			tx := d.begin()
			first, err := c.EnqueueTx(t.Context(), tx.Tx, jobType, nil, &options)
			must(t, err)
			second, err := c.EnqueueTx(t.Context(), tx.Tx, jobType, nil, &options)
			must(t, err)
			must(t, tx.commit())
			if second != (client.Enqueued{ID: first.ID}) {
				t.Errorf("%+v, then %+v", first, second)
			}
			return first
		}
		for _, uniqueFor := range []time.Duration{0, time.Hour} {
			options := client.JobOptions{Key: fmt.Sprint(t.Name(), uniqueFor), UniqueFor: uniqueFor}
			_, err := c.Wait(t.Context(), addTwice("echo", options).ID)
			must(t, err)
			if later := addTwice("echo", options); later.Added != (uniqueFor == 0) {
				t.Errorf("with UniqueFor %v, after the holder has completed: %+v", uniqueFor, later)
			}
		}
	})
}

func TestAJobWaitsForItsParents(t *testing.T) {
	forEachDriver(t, func(t *testing.T, d driver, c *client.Client) {
		parent := enqueue(t, c, "parked", nil)
		parents := []string{parent, parent}
		tx := d.begin()
		strict, err := c.EnqueueTx(t.Context(), tx.Tx, "echo", nil, &client.JobOptions{After: parents})
		must(t, err)
		lenient, err := c.EnqueueTx(t.Context(), tx.Tx, "echo", nil, &client.JobOptions{AfterSettled: parents})
		must(t, err)
		must(t, tx.commit())
		if waiting := details(t, d.queue, lenient.ID)["waiting"]; waiting != "blocked" {
			t.Errorf("the child is waiting for %v", waiting)
		}

		must(t, c.Cancel(t.Context(), parent))
		_, err = c.Wait(t.Context(), lenient.ID)
		must(t, err)
		_, err = c.Wait(t.Context(), strict.ID)
		var failed *client.JobFailedError
		if !errors.As(err, &failed) || failed.Job.Status != client.Cancelled {
			t.Error(err)
		}
	})
}

func TestARefusalLeavesTheTransactionUsable(t *testing.T) {
	forEachDriver(t, func(t *testing.T, d driver, c *client.Client) {
		finished := cancelled(t, c)
		tx := d.begin()
		earlier, err := c.EnqueueTx(t.Context(), tx.Tx, "parked", nil, nil)
		must(t, err)

		for code, options := range map[client.Code]client.JobOptions{
			client.ErrNotFound:   {After: []string{"missing"}},
			client.ErrWrongState: {After: []string{finished}},
			client.ErrBadRequest: {Key: "key", Replace: true},
		} {
			_, err := c.EnqueueTx(t.Context(), tx.Tx, "parked", nil, &options)
			expectError(t, err, code)
		}
		for n := range 100 {
			_, err := c.SignalTx(t.Context(), tx.Tx, client.ByID(earlier.ID), fmt.Sprint(n), nil)
			must(t, err)
		}
		for recipient, code := range map[client.Recipient]client.Code{
			client.ByID("missing"):            client.ErrNotFound,
			client.ByKey("parked", "missing"): client.ErrNotFound,
			client.ByID(finished):             client.ErrJobFinished,
			client.ByID(earlier.ID):           client.ErrTooManySignals,
		} {
			_, err := c.SignalTx(t.Context(), tx.Tx, recipient, "go", nil)
			expectError(t, err, code)
		}
		_, err = c.SignalTx(t.Context(), tx.Tx, client.ByID(earlier.ID), "0", "another value")
		expectError(t, err, client.ErrConflictingSignal)

		must(t, tx.commit())
		if signals := details(t, d.queue, earlier.ID)["signals"].([]any); len(signals) != 100 {
			t.Errorf("%d signals", len(signals))
		}
	})
}

func TestASignalArrivesOnlyIfItsTransactionCommits(t *testing.T) {
	forEachDriver(t, func(t *testing.T, d driver, c *client.Client) {
		id := enqueue(t, c, "parked", &client.JobOptions{Key: t.Name()})
		send := func(value string, end func(transaction) error) client.SentSignal {
			tx := d.begin()
			sent, err := c.SignalTx(t.Context(), tx.Tx, client.ByKey("parked", t.Name()), "go", value)
			must(t, err)
			must(t, end(tx))
			return sent
		}
		commit := func(tx transaction) error { return tx.commit() }
		send("rolled back", func(tx transaction) error { return tx.rollback() })
		first := send("first", commit)
		second := send("first", commit)
		if first != (client.SentSignal{ID: id}) || second != (client.SentSignal{ID: id, Duplicate: true}) {
			t.Errorf("%+v, then %+v", first, second)
		}
		if signals := fmt.Sprint(details(t, d.queue, id)["signals"]); !strings.Contains(signals, `"first"`) {
			t.Error(signals)
		}
	})
}

func TestASignalMustFitWhatARunningJobWaitsFor(t *testing.T) {
	forEachDriver(t, func(t *testing.T, d driver, c *client.Client) {
		id := enqueue(t, c, "claimed", &client.JobOptions{Key: t.Name()})
		var claimed struct{ Jobs []struct{ Lease string } }
		d.call(t, "POST", "/v1/work/claim", map[string]any{"types": []string{"claimed"}}, &claimed)
		isOver := func(wait map[string]any) bool {
			var outcome struct{ Index *int }
			request := map[string]any{"lease": claimed.Jobs[0].Lease, "poll": true, "waits": []any{wait}}
			d.call(t, "POST", "/v1/work/step/wait-for-first", request, &outcome)
			return outcome.Index != nil
		}
		for !isOver(map[string]any{"name": "late", "timeout_ms": 1}) {
		}
		isOver(map[string]any{"name": "awaited"})
		enqueue(t, c, "claimed", &client.JobOptions{Key: t.Name(), Replace: true, In: time.Hour})

		tx := d.begin()
		_, err := c.SignalTx(t.Context(), tx.Tx, client.ByID(id), "late", nil)
		expectError(t, err, client.ErrSignalTooLate)
		_, err = c.SignalTx(t.Context(), tx.Tx, client.ByKey("claimed", t.Name()), "other", nil)
		expectError(t, err, client.ErrAmbiguousSignal)
		sent, err := c.SignalTx(t.Context(), tx.Tx, client.ByKey("claimed", t.Name()), "awaited", nil)
		if err != nil || sent.ID != id {
			t.Errorf("%+v, %v", sent, err)
		}
		must(t, tx.rollback())
	})
}

func TestAMissingQueueIsNamed(t *testing.T) {
	forEachDriver(t, func(t *testing.T, d driver, _ *client.Client) {
		elsewhere := d.queue
		elsewhere.Table = "elsewhere"
		tx := d.begin()
		defer tx.rollback()
		_, err := elsewhere.client(t).EnqueueTx(t.Context(), tx.Tx, "parked", nil, nil)
		expectError(t, err, client.ErrQueueNotFound)
	})
}

func TestAMissingGrantIsNamed(t *testing.T) {
	q := queueNamed(t, "postgres")
	for _, d := range []driver{withPgx(t, q, q.as("stranger")), withSQL(t, q, open(t, "postgres", q.as("stranger")))} {
		tx := d.begin()
		_, err := q.client(t).EnqueueTx(t.Context(), tx.Tx, "parked", nil, nil)
		expectError(t, err, client.ErrForbidden)
		must(t, tx.rollback())
	}
}

func TestAnIdempotencyKeyAddsOneJob(t *testing.T) {
	c := queueNamed(t, "sqlite").client(t)
	options := &client.JobOptions{IdempotencyKey: t.Name()}
	if first, second := enqueue(t, c, "parked", options), enqueue(t, c, "parked", options); first != second {
		t.Errorf("%s and %s", first, second)
	}
	_, err := c.Enqueue(t.Context(), "parked", "another payload", options)
	expectError(t, err, client.ErrKeyConflict)
}

func TestAnUnknownTypeNeedsForce(t *testing.T) {
	c := queueNamed(t, "sqlite").client(t)
	_, err := c.Enqueue(t.Context(), "unknown", nil, nil)
	expectError(t, err, client.ErrNotFound)
	enqueue(t, c, "unknown", &client.JobOptions{Force: true})
}

func TestReplaceUpdatesTheWaitingJob(t *testing.T) {
	c := queueNamed(t, "sqlite").client(t)
	options := &client.JobOptions{Key: t.Name(), Replace: true, In: time.Hour, MaxWait: 2 * time.Hour}
	id := enqueue(t, c, "parked", options)
	second, err := c.Enqueue(t.Context(), "parked", 2, options)
	must(t, err)
	if second != (client.Enqueued{ID: id, Replaced: true}) || get(t, c, id).Payload != "2" {
		t.Errorf("%+v", second)
	}
}

func TestAWaitEndsWithItsContextAndLeavesTheJob(t *testing.T) {
	c := queueNamed(t, "sqlite").client(t)
	id := enqueue(t, c, "parked", nil)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := c.Wait(ctx, id); err != context.DeadlineExceeded {
		t.Error(err)
	}
	expectError(t, get(t, c, id).DecodeResult(new(any)), client.ErrWrongState)
	must(t, c.Cancel(t.Context(), id))
	expectError(t, c.Cancel(t.Context(), id), client.ErrWrongState)
}

// The manual quotes the rest of this file.

func invoice(ctx context.Context) (*client.Job, error) {
	queue, err := client.New(client.Config{})
	if err != nil {
		return nil, err
	}
	options := &client.JobOptions{In: 10 * time.Minute, Priority: client.Priority(5)}
	job, err := queue.Enqueue(ctx, "invoice", map[string]int{"order": 42}, options)
	if err != nil {
		return nil, err
	}
	return queue.Get(ctx, job.ID)
}

func TestTheManualsEnqueue(t *testing.T) {
	t.Setenv("JOBQ_URL", queueNamed(t, "sqlite").URL)
	job, err := invoice(t.Context())
	if err != nil || job.Priority != 5 || job.Payload != `{"order":42}` {
		t.Errorf("%+v, %v", job, err)
	}
}
