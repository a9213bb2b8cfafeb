// The adapter for the Go client, as described in ../README.md. It is built in the module ../../go.
package main

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	_ "github.com/mattn/go-sqlite3"

	"plugin.local/jobq/client"
)

type object = map[string]any

// arguments has the arguments of every command.
type arguments struct {
	URL           string
	Timeout       string
	Calls         []call
	Database      string
	Payload       string
	UseConnection bool `json:"use_connection"`
	End           string
	ID            string
	Job           any
	Name          string
	Value         string
}

type call struct {
	Type    string
	Payload string
	Options struct{ Key string }
}

var commands = map[string]func(context.Context, *client.Client, arguments) any{
	"enqueue":     enqueue,
	"transaction": transaction,
	"cancel":      cancel,
	"signal":      signal,
}

func enqueue(ctx context.Context, queue *client.Client, given arguments) any {
	outcomes := make([]object, len(given.Calls))
	var calls sync.WaitGroup
	for index, call := range given.Calls {
		calls.Go(func() {
			options := &client.JobOptions{Key: call.Options.Key}
			outcomes[index] = outcome(queue.Enqueue(ctx, call.Type, native(call.Payload), options))
		})
	}
	calls.Wait()
	return outcomes
}

func transaction(ctx context.Context, queue *client.Client, given arguments) any {
	db := must(sql.Open("sqlite3", given.Database+"?_txlock=immediate&_busy_timeout=600000"))
	defer db.Close()
	tx := must(db.Begin())
	defer tx.Rollback()

	var result object
	if given.UseConnection {
		result = outcome(queue.EnqueueTx(ctx, client.SQL(tx), "work", native(given.Payload), nil))
	} else {
		result = outcome(queue.Enqueue(ctx, "work", native(given.Payload), nil))
	}
	if given.End == "COMMIT" {
		check(tx.Commit())
	}
	return result
}

func cancel(ctx context.Context, queue *client.Client, given arguments) any {
	return outcome(client.Enqueued{ID: given.ID}, queue.Cancel(ctx, given.ID))
}

func signal(ctx context.Context, queue *client.Client, given arguments) any {
	var recipient client.Recipient
	switch job := given.Job.(type) {
	case string:
		recipient = client.ByID(job)
	case object:
		recipient = client.ByKey(job["type"].(string), job["key"].(string))
	}
	sent, err := queue.Signal(ctx, recipient, given.Name, native(given.Value))
	if err != nil {
		return failure(err)
	}
	return object{"id": sent.ID, "name": given.Name, "duplicate": sent.Duplicate}
}

func outcome(enqueued client.Enqueued, err error) object {
	if err != nil {
		return failure(err)
	}
	return object{"id": enqueued.ID}
}

// failure names the error as the other SDKs name its class: `not_found` is `NotFound`.
func failure(err error) object {
	var failure *client.Error
	if !errors.As(err, &failure) {
		panic(err)
	}
	name := ""
	for word := range strings.SplitSeq(string(failure.Code), "_") {
		name += strings.ToUpper(word[:1]) + word[1:]
	}
	return object{"error": name, "message": err.Error(), "may_have_been_added": failure.OutcomeUnknown}
}

// native decodes JSON in which some objects stand for native values.
func native(text string) any {
	var value any
	check(json.Unmarshal([]byte(text), &value))
	return replaceNative(value)
}

func replaceNative(value any) any {
	switch value := value.(type) {
	case []any:
		for index, item := range value {
			value[index] = replaceNative(item)
		}
	case object:
		if length, ok := value["$text"].(float64); ok {
			return strings.Repeat("x", int(length))
		}
		if digits, ok := value["$integer"].(string); ok {
			return json.Number(digits)
		}
	}
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	var output sync.Mutex
	input := json.NewDecoder(os.Stdin)
	for input.More() {
		var line struct {
			Command   string
			Ticket    int
			Arguments arguments
		}
		check(input.Decode(&line))
		go func() {
			timeout := must(time.ParseDuration(cmp.Or(line.Arguments.Timeout, "10m")))
			queue := must(client.New(client.Config{URL: line.Arguments.URL, Timeout: timeout}))
			reply := commands[line.Command](context.Background(), queue, line.Arguments)
			output.Lock()
			defer output.Unlock()
			fmt.Printf("%s\n", must(json.Marshal(object{"ticket": line.Ticket, "reply": reply})))
		}()
	}
}
