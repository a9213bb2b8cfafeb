package jobq

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

const (
	// maxPatience is how long other goroutines are given to reach a step that they reached in an earlier attempt.
	maxPatience = 5 * time.Second
	// checkInterval is how often to check whether they have.
	checkInterval = 2 * time.Millisecond
)

// patience leaves an attempt with a short timeout enough time for its work.
func patience(host Host) time.Duration { return min(maxPatience, host.Remaining()/4) }

// turns hands the outcomes of steps and waits to goroutines one at a time, and lets them react to each, so that a race
// has the same winner in every attempt. Stored outcomes come first, in their stored order, and nothing new begins until
// they are through. Nested steps take no turns, because a replay of the outer step never reaches them.
type turns struct {
	mutex sync.Mutex
	// positions holds the position in the history of each stored outcome that hasn't been reached. It is nil until the
	// first step or wait.
	positions map[string]int
	// end is the length of the history, and the position of everything that isn't in it.
	end int
	// next is the position of the stored outcome that is due.
	next int
	// queue holds the goroutines that wait for their turn. While it isn't empty, dispatch is running.
	queue []turn
	// hasGivenUp is set once the patience has run out, so that an attempt loses that time only once.
	hasGivenUp bool
}

type turn struct {
	position int
	granted  chan struct{}
}

// begin returns when it is the turn of the first stored outcome of names or, if there is none, when new work may begin.
func (turns *turns) begin(host Host, names []string) (isStored bool, failure *StepError) {
	turns.mutex.Lock()
	defer turns.mutex.Unlock()
	if failure := turns.load(host); failure != nil {
		return false, failure
	}
	position := turns.reach(names)
	isStored = position < turns.end
	if isStored || turns.next < turns.end {
		turns.take(host, position)
	}
	return isStored, nil
}

// record calls store, which adds an outcome to the history, and returns when it is the turn of that outcome. Storing
// comes first, because a wait in another goroutine may end the attempt at any time.
func (turns *turns) record(host Host, store func() *StepError) *StepError {
	turns.mutex.Lock()
	defer turns.mutex.Unlock()
	if failure := store(); failure != nil {
		return failure
	}
	turns.take(host, turns.end)
	return nil
}

func (turns *turns) load(host Host) *StepError {
	if turns.positions != nil {
		return nil
	}
	history, failure := host.StepHistory()
	if failure != nil {
		return failure
	}
	turns.positions = map[string]int{}
	for position, name := range history {
		turns.positions[name] = position
	}
	turns.end = len(history)
	return nil
}

// reach returns the position of the first stored outcome of names, or end. Each outcome is handed over only once.
func (turns *turns) reach(names []string) int {
	first := turns.end
	var firstName string
	for _, name := range names {
		if position, ok := turns.positions[name]; ok && position < first {
			first = position
			firstName = name
		}
	}
	delete(turns.positions, firstName)
	return first
}

// take waits for a turn. The caller holds the mutex, which is released meanwhile.
func (turns *turns) take(host Host, position int) {
	if host.Goroutines() <= 1 {
		turns.advance(position)
		return
	}
	if len(turns.queue) == 0 {
		go turns.dispatch(host)
	}
	granted := make(chan struct{})
	turns.queue = append(turns.queue, turn{position, granted})
	turns.mutex.Unlock()
	<-granted
	turns.mutex.Lock()
}

// dispatch grants turns until nobody waits for one.
func (turns *turns) dispatch(host Host) {
	for hasMore := true; hasMore; {
		host.Yield()
		deadline := time.Now().Add(patience(host))
		for !turns.isDue(host, deadline) {
			time.Sleep(checkInterval)
			host.Yield()
		}
		hasMore = turns.grant()
	}
}

// isDue reports whether a goroutine waits for the next outcome, or it is no use waiting for one that does. The handler
// may have changed, or may reach that outcome only after a later one.
func (turns *turns) isDue(host Host, deadline time.Time) bool {
	turns.mutex.Lock()
	defer turns.mutex.Unlock()
	if slices.ContainsFunc(turns.queue, func(turn turn) bool { return turn.position <= turns.next }) {
		return true
	}
	if time.Now().After(deadline) {
		turns.hasGivenUp = true
	}
	// The one extra goroutine is the dispatcher.
	areAllWaiting := host.Goroutines() <= len(turns.queue)+1
	return turns.hasGivenUp || areAllWaiting
}

// grant wakes the goroutine with the earliest position, and reports whether others are waiting.
func (turns *turns) grant() bool {
	turns.mutex.Lock()
	defer turns.mutex.Unlock()
	slices.SortStableFunc(turns.queue, func(a, b turn) int { return cmp.Compare(a.position, b.position) })
	first := turns.queue[0]
	turns.queue = turns.queue[1:]
	turns.advance(first.position)
	close(first.granted)
	return len(turns.queue) > 0
}

// advance passes over the stored outcomes up to position. New work passes over none: it may be a step that is retried,
// which they follow.
func (turns *turns) advance(position int) {
	if position < turns.end {
		turns.next = max(turns.next, position+1)
	}
}
