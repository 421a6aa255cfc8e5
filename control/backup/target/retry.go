package target

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/internal/wait"
)

const (
	// requestTime bounds an attempt, in addition to the time for its bytes at minRate.
	requestTime = 2 * time.Minute
	minRate     = 32 << 10 // bytes a second
	// listTime bounds a whole listing.
	listTime = 30 * time.Minute
)

// pauses precede the further attempts of an operation.
var pauses = []time.Duration{0, time.Second, 4 * time.Second}

// transient marks a failure that another attempt may not have.
type transient struct{ error }

func (t transient) Unwrap() error { return t.error }

// timeFor returns the time limit of an attempt that moves some bytes.
func timeFor(bytes int) time.Duration { return requestTime + time.Duration(bytes/minRate)*time.Second }

// retry runs an operation with a time limit, and again after a transient failure. One that has run out of
// time is not repeated.
func retry(ctx context.Context, limit time.Duration, try func(context.Context) error) error {
	for n := 0; ; n++ {
		attempt, cancel := context.WithTimeout(ctx, limit)
		err := try(attempt)
		late := attempt.Err() != nil
		cancel()
		switch _, again := errors.AsType[transient](err); {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case late:
			return fmt.Errorf("the server has not completed its answer within %v", limit)
		case !again || n == len(pauses):
			return err
		case !wait.Sleep(ctx, pauses[n]):
			return ctx.Err()
		}
	}
}

// describe names the operation and the object of an error.
func describe(s Store, operation, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %s %s: %w", s, operation, name, err)
}
