package jobq

import (
	"errors"
	"fmt"
	"time"
)

// Kind says what happens to a job.
type Kind uint8

const (
	// KindRetry runs the job again after the backoff of its type.
	KindRetry Kind = iota
	// KindRetryAfter runs the job again after a delay.
	KindRetryAfter
	// KindFatal makes the job dead immediately.
	KindFatal
	// KindSnooze runs the job again after a delay, without counting the attempt.
	KindSnooze
)

// Answer is an error that says what happens to the job. It may be wrapped in other errors. Inside a step, it applies to
// the step's current try instead of the attempt.
type Answer struct {
	Kind    Kind
	Message string
	After   time.Duration
	// wrapper is what fmt.Errorf returned, if the format had a %w.
	wrapper error
}

// failure returns an Answer whose message is that of formatted, and which wraps the same errors.
func failure(kind Kind, after time.Duration, formatted error) Answer {
	answer := Answer{Kind: kind, Message: formatted.Error(), After: after}
	switch formatted.(type) {
	case interface{ Unwrap() error }, interface{ Unwrap() []error }:
		answer.wrapper = formatted
	}
	return answer
}

func (answer Answer) answer() Answer {
	return Answer{Kind: answer.Kind, Message: answer.Message, After: answer.After}
}

// Unwrap leads to the errors that the message has included with %w.
func (answer Answer) Unwrap() error { return answer.wrapper }

func (answer Answer) Error() string {
	if answer.Kind == KindSnooze {
		return fmt.Sprintf("snooze for %v", answer.After)
	}
	return answer.Message
}

// Retry fails the attempt. The job runs again after the backoff of its type.
func Retry(format string, args ...any) error {
	return failure(KindRetry, 0, fmt.Errorf(format, args...))
}

// RetryAfter fails the attempt. The job runs again after this delay.
func RetryAfter(delay time.Duration, format string, args ...any) error {
	return failure(KindRetryAfter, delay, fmt.Errorf(format, args...))
}

// Fatal makes the job dead immediately. Like Retry and RetryAfter, it formats as fmt.Errorf does, including %w.
func Fatal(format string, args ...any) error {
	return failure(KindFatal, 0, fmt.Errorf(format, args...))
}

// Snooze is not a failure: the job runs again after this delay, and the attempt isn't counted.
func Snooze(delay time.Duration) error {
	return Answer{Kind: KindSnooze, After: delay}
}

// AnswerOf returns what an error means for the job. A *StepFailed is fatal, unless it is wrapped. An Answer or
// HTTPError in the chain determines the outcome, and any other error is retried.
func AnswerOf(err error) Answer {
	if _, ok := err.(*StepFailed); ok {
		return Answer{Kind: KindFatal, Message: err.Error()}
	}
	var found interface {
		error
		answer() Answer
	}
	if !errors.As(err, &found) {
		return Answer{Kind: KindRetry, Message: err.Error()}
	}
	answer := found.answer()
	if answer.Kind != KindSnooze {
		answer.Message = err.Error()
	}
	return answer
}
