package jobq

import (
	"encoding/json"
	"errors"
	"reflect"
	"strconv"
	"unicode"
	"unicode/utf8"
)

// StepFailed is the error of a step that has failed and won't be tried again. It holds what jobq has stored about the
// last try's error, so it is the same in every attempt. It doesn't wrap that error.
//
// If you return a StepFailed unchanged, the enclosing step fails at once, and so does the job. An error that wraps it
// is an ordinary error, and is retried.
type StepFailed struct {
	// Step is the name of the step.
	Step string
	// Name is the name of the error's type, such as "PathError". It is empty if the type isn't exported, or is an Answer.
	Name string
	// Message is the error's message, cut to 1 KiB. It contains no secrets.
	Message string
	// Code is what a method `Code() string` or `Code() int` in the error's chain returned, or empty.
	Code string
	// Status is the HTTP status of an error of CheckStatus, or what a method `StatusCode() int` in the chain returned,
	// or 0.
	Status int
}

func (err *StepFailed) Error() string {
	if err.Name == "" {
		return "step `" + err.Step + "` failed: " + err.Message
	}
	return "step `" + err.Step + "` failed: " + err.Name + ": " + err.Message
}

func newStepFailed(step string, stored StepFailure) *StepFailed {
	failed := &StepFailed{Step: step, Name: stored.Name, Message: stored.Message, Status: stored.Status}
	if json.Unmarshal([]byte(stored.Code), &failed.Code) != nil {
		// The code is a number, or there is none.
		failed.Code = stored.Code
	}
	return failed
}

// failureOf returns what is stored about the error of a try.
func failureOf(err error) StepFailure {
	if inner, ok := err.(*StepFailed); ok {
		return StepFailure{Name: inner.Name, Message: inner.Message, Code: quoteCode(inner.Code), Status: inner.Status}
	}
	return StepFailure{Name: nameOf(err), Message: err.Error(), Code: codeOf(err), Status: statusOf(err)}
}

func nameOf(err error) string {
	if _, ok := err.(Answer); ok {
		return ""
	}
	errorType := reflect.TypeOf(err)
	if errorType.Kind() == reflect.Pointer {
		errorType = errorType.Elem()
	}
	if initial, _ := utf8.DecodeRuneInString(errorType.Name()); !unicode.IsUpper(initial) {
		return ""
	}
	return errorType.Name()
}

// codeOf returns the error's code as JSON text, or "" if it has none.
func codeOf(err error) string {
	var withText interface{ Code() string }
	if errors.As(err, &withText) {
		return quoteCode(withText.Code())
	}
	var withNumber interface{ Code() int }
	if errors.As(err, &withNumber) {
		return strconv.Itoa(withNumber.Code())
	}
	return ""
}

func quoteCode(code string) string {
	if code == "" {
		return ""
	}
	return string(mustMarshal(code))
}

func statusOf(err error) int {
	var withStatus interface{ StatusCode() int }
	if !errors.As(err, &withStatus) || withStatus.StatusCode() < 100 || withStatus.StatusCode() > 599 {
		return 0
	}
	return withStatus.StatusCode()
}
