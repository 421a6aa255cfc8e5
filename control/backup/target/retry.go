package target

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"ringo/api/errcode"
	"ringo/internal/wait"
)

const (
	// requestTime bounds an attempt, in addition to the time for its bytes at minRate.
	requestTime = 2 * time.Minute
	minRate     = 32 << 10 // bytes a second
	// listTime bounds a whole listing.
	listTime = 30 * time.Minute
	// outageTime is how long operations keep retrying a failing server that has answered before.
	outageTime = 10 * time.Minute
)

// pauses are the delays before each retry. During an outage the last one
// repeats.
var pauses = []time.Duration{0, time.Second, 4 * time.Second, 10 * time.Second}

// transient marks a failure that another attempt may not have.
type transient struct{ error }

func (t transient) Unwrap() error { return t.error }

// timeFor returns the time limit of an attempt that transfers the given number of bytes.
func timeFor(bytes int) time.Duration { return requestTime + time.Duration(bytes/minRate)*time.Second }

// retrier retries the operations of one store. If the server has never answered, it gives up within seconds,
// because the address may be wrong. Otherwise it keeps trying for outageTime, because hours of work may depend on
// the server.
type retrier struct {
	mu       sync.Mutex
	answered bool
	failing  time.Time // when the current series of failures began; zero after an answer
}

// retry runs try, and repeats it after a transient failure. limit bounds each attempt.
func (r *retrier) retry(ctx context.Context, limit time.Duration, try func(context.Context) error) error {
	began := time.Now()
	for n := 0; ; n++ {
		attempt, cancel := context.WithTimeout(ctx, limit)
		err := try(attempt)
		late := attempt.Err() != nil
		cancel()
		switch _, again := errors.AsType[transient](err); {
		case err != nil && ctx.Err() != nil:
			return ctx.Err()
		case err != nil && late:
			err = fmt.Errorf("the server has not completed its answer within %v", limit)
		case !again:
			r.noteAnswer()
			return err
		}
		pause := pauses[min(n, len(pauses)-1)]
		slow := late || time.Since(began) >= shareTimeout
		if patient := r.noteFailure(began); !patient && (slow || n >= len(pauses)-1) {
			return err
		} else if end, ok := ctx.Deadline(); ok && time.Until(end) <= pause { // the failure is more informative than a deadline error
			return err
		} else if !wait.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
}

func (r *retrier) noteAnswer() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.answered, r.failing = true, time.Time{}
}

// noteFailure records a failure, and reports whether the operation that started at began should keep waiting for
// the server.
func (r *retrier) noteFailure(began time.Time) (patient bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failing.IsZero() {
		r.failing = time.Now()
	}
	return r.answered && max(time.Since(r.failing), time.Since(began)) < outageTime
}

// describe names the operation and the object of an error.
func describe(s Store, operation, name string, err error) error {
	if err == nil {
		return nil
	}
	return errcode.About(s.String(), fmt.Errorf("%s: %w", strings.TrimSpace(operation+" "+name), err))
}
