package files

import (
	"context"

	"ringo/control/fault"
	"ringo/internal/panics"
	"ringo/memory/budget"
)

// waiterHeap is the stack of a goroutine that waits for a pool. It may outlast its request, so it is charged by itself.
const waiterHeap = 64 << 10

// inTime calls get, but returns at the end of ctx. A pool's operations heed no context, and wait as long as its disks hang.
// undo releases what get returns too late.
func inTime[T any](ctx context.Context, heap *budget.Account, get func() (T, error), undo func(T)) (none T, _ error) {
	if err := fault.Reserve(heap, waiterHeap, "a request for files"); err != nil {
		return none, err
	}
	var got T
	outcome := make(chan error) // without a buffer, so that exactly one side has the result
	panics.Go(func() {
		defer heap.Give(waiterHeap)
		err := panics.Catch(func() (err error) {
			got, err = get()
			return err
		})
		select {
		case outcome <- err:
		case <-ctx.Done():
			if err == nil {
				undo(got)
			}
		}
	})
	select {
	case err := <-outcome:
		return got, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}
