// Package handler does what no handler should, and what the template's does not:
// {"do": "panic" | "loop" | "hog" | "follow" | "print" | "fetch" | "steps", "type", "url"}.
package handler

import (
	"fmt"
	"os"
	"time"

	"plugin.local/__ident__/jobq"
)

type Payload struct {
	Do   string `json:"do"`
	Type string `json:"type"`
	URL  string `json:"url"`
}

type Result map[string]any

var hoard [][]byte

func Handle(ctx *jobq.Context, payload Payload) (Result, error) {
	switch payload.Do {
	case "panic":
		panic("hostile to the end")
	case "loop":
		for {
		}
	case "hog":
		for {
			hoard = append(hoard, make([]byte, 1<<20))
		}
	case "follow":
		id, err := ctx.Enqueue(jobq.FollowUp{JobType: payload.Type, Payload: map[string]int{"n": 21}})
		return Result{"id": id}, err
	case "print":
		fmt.Print("no newline")
		return Result{}, nil
	case "fetch":
		return fetch(ctx, payload.URL)
	case "steps":
		return steps(ctx, payload.Type)
	}
	return Result{}, jobq.Fatal("no such deed")
}

func fetch(ctx *jobq.Context, url string) (Result, error) {
	response, err := ctx.PostJSON(url, map[string]string{"from": os.Getenv("SENDER")}, nil)
	if err != nil {
		return nil, err
	}
	if err := response.Check(); err != nil {
		return nil, err
	}
	var body any
	if err := response.JSON(&body); err != nil {
		return nil, err
	}
	return Result{"status": response.Status, "body": body, "type": response.Header.Get("content-type")}, nil
}

func steps(ctx *jobq.Context, jobType string) (Result, error) {
	mail := jobq.FollowUp{JobType: jobType, Payload: map[string]int{"n": 1234}}
	if _, err := jobq.Step(ctx, "mail", func() (string, error) { return ctx.Enqueue(mail) }); err != nil {
		return nil, err
	}
	at, err := jobq.Step(ctx, "at", func() (uint32, error) { return ctx.Job().Attempt, nil })
	if err != nil {
		return nil, err
	}
	if err := ctx.Sleep("nap", 100*time.Millisecond); err != nil {
		return nil, err
	}
	if ctx.Job().Attempt == 1 {
		return nil, jobq.RetryAfter(0, "once more")
	}
	return Result{"at": at, "key": ctx.StepKey("at")}, nil
}
