package client

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// JobOptions are the options of a new job. A field that is zero takes the default of the job's type.
type JobOptions struct {
	// In delays the start. A negative delay counts as zero.
	In time.Duration
	// At is the earliest start. It can't be combined with In.
	At time.Time
	// Priority is -32768 to 32767; higher runs first. Write client.Priority(5). In a transaction, the default is 0.
	Priority *int32
	// MaxAttempts is the number of attempts after which the job is dead.
	MaxAttempts uint32
	// Timeout is the time limit of each attempt.
	Timeout time.Duration
	// Key is a unique key of up to 1,024 bytes: while an unfinished job of the same type holds it, nothing is added.
	Key string
	// Replace replaces the waiting job that has the same Key. It isn't available in a transaction.
	Replace bool
	// MaxWait limits how long Replace can postpone the start, counted from when the job was first enqueued.
	MaxWait time.Duration
	// UniqueFor holds the Key for this long, even if the job completes earlier.
	UniqueFor time.Duration
	// Group is the group for round-robin scheduling and limits, in up to 255 bytes.
	Group string
	// Tags are up to 32 name-value pairs that you can filter jobs by.
	Tags map[string]string
	// StartWithin cancels the job if it hasn't started this long after it is due. It is at least a second.
	StartWithin time.Duration
	// After lists the ids of jobs that must complete first.
	After []string
	// AfterSettled lists the ids of jobs that must finish first, whatever their outcome.
	AfterSettled []string
	// Traceparent is the trace that the job continues, as a W3C `traceparent` header.
	Traceparent string
	// Force adds the job even if its type has no handler yet. A transaction always does.
	Force bool
	// IdempotencyKey makes a later call with the same key and job add nothing, for 7 days, even in another process.
	// It has up to 255 ASCII characters, without spaces. It isn't available in a transaction.
	IdempotencyKey string
}

// Priority returns a value for [JobOptions.Priority], which is a pointer because 0 can override the type's priority.
func Priority(priority int32) *int32 {
	return &priority
}

// newJob is a job that has passed the checks that don't depend on the daemon's settings.
type newJob struct {
	JobOptions
	jobType string
	payload json.RawMessage
}

const nameRule = "1 to 64 of the characters A-Z a-z 0-9 _ . -"

var (
	validName        = regexp.MustCompile(`^[\w.-]{1,64}$`)
	validTraceparent = regexp.MustCompile(`^[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}$`)
)

func prepareJob(jobType string, payload any, options *JobOptions) (newJob, error) {
	job := newJob{jobType: jobType}
	if options != nil {
		job.JobOptions = *options
	}
	if !validName.MatchString(jobType) {
		return newJob{}, invalid("%q is not a job type: expected %s", jobType, nameRule)
	}
	if problem := job.problem(); problem != "" {
		return newJob{}, invalid("%s", problem)
	}
	if payload == nil {
		payload = struct{}{}
	}
	var err error
	job.payload, err = encodeJSON("the payload", payload)
	return job, err
}

// problem returns the first mistake in the options, or an empty string.
func (options JobOptions) problem() string {
	parents := options.parents()
	switch {
	case options.In != 0 && !options.At.IsZero():
		return "In and At cannot be used together"
	case min(options.Timeout, options.MaxWait, options.UniqueFor) < 0:
		return "Timeout, MaxWait and UniqueFor cannot be negative"
	case options.StartWithin != 0 && options.StartWithin < time.Second:
		return fmt.Sprintf("StartWithin is %v: expected at least 1s", options.StartWithin)
	case options.Priority != nil && (*options.Priority < math.MinInt16 || *options.Priority > math.MaxInt16):
		return fmt.Sprintf("Priority is %d: expected -32768 to 32767", *options.Priority)
	case options.Key != "" && !isText(options.Key, 1024):
		return "Key is not valid: expected up to 1024 bytes of UTF-8 without NUL"
	case options.Key == "" && (options.Replace || options.UniqueFor != 0):
		return "Replace and UniqueFor need a Key"
	case options.MaxWait != 0 && !options.Replace:
		return "MaxWait needs Replace"
	case options.Replace && len(parents) > 0:
		return "Replace cannot be used together with After or AfterSettled"
	case slices.ContainsFunc(parents, func(id string) bool { return !isText(id, 255) }):
		return "After or AfterSettled is not valid: expected the ids of jobs"
	case options.Group != "" && !isText(options.Group, 255):
		return "Group is not valid: expected up to 255 bytes of UTF-8 without NUL"
	case options.Traceparent != "" && !isTraceparent(options.Traceparent):
		return "Traceparent is not valid: expected a W3C `traceparent` header"
	case len(options.IdempotencyKey) > 255 || !validToken.MatchString(options.IdempotencyKey):
		return "IdempotencyKey is not valid: expected up to 255 ASCII characters without spaces"
	}
	return tagsProblem(options.Tags)
}

func (options JobOptions) parents() []string {
	return slices.Concat(options.After, options.AfterSettled)
}

func tagsProblem(tags map[string]string) string {
	if len(tags) > 32 {
		return fmt.Sprintf("there are %d Tags: expected at most 32", len(tags))
	}
	for name, value := range tags {
		if !validName.MatchString(name) || name == "jobq.hook" {
			return fmt.Sprintf("%q is not a tag's name: expected %s, other than jobq.hook", name, nameRule)
		}
		if !isText(value, 255) {
			return fmt.Sprintf("the tag %s is not valid: expected 1 to 255 bytes of UTF-8 without NUL", name)
		}
	}
	return ""
}

// isText reports whether both databases would store the text unchanged.
func isText(text string, maxBytes int) bool {
	return text != "" && len(text) <= maxBytes && utf8.ValidString(text) && !strings.Contains(text, "\x00")
}

func isTraceparent(text string) bool {
	if !validTraceparent.MatchString(text) {
		return false
	}
	parts := strings.Split(text, "-")
	return parts[0] != "ff" && strings.Trim(parts[1], "0") != "" && strings.Trim(parts[2], "0") != ""
}

// encodeJSON returns compact JSON. It treats a []byte as JSON, whereas json.Marshal would write it as base64.
func encodeJSON(what string, value any) (json.RawMessage, error) {
	if encoded, ok := value.([]byte); ok {
		value = json.RawMessage(encoded)
	}
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return nil, &Error{Code: ErrBadRequest, Detail: "cannot write " + what + " as JSON", Err: err}
	}
	if !utf8.Valid(buffer.Bytes()) {
		return nil, invalid("%s is not valid UTF-8", what)
	}
	return bytes.TrimSpace(buffer.Bytes()), nil
}

// milliseconds rounds up, so that a short duration doesn't become zero.
func milliseconds(duration time.Duration) int64 {
	whole := duration.Milliseconds()
	if duration%time.Millisecond > 0 {
		return whole + 1
	}
	return whole
}

// durationText returns a duration as the HTTP API expects it, or an empty string unless it is positive.
func durationText(duration time.Duration) string {
	if duration <= 0 {
		return ""
	}
	return fmt.Sprintf("%dms", milliseconds(duration))
}
