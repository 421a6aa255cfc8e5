package store

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/state"
)

// busyKeeper is a disk whose lock a write of the logs holds.
type busyKeeper struct {
	state.Keeper
	written chan struct{}
}

func (k busyKeeper) Text() []byte {
	<-k.written
	return nil
}

func (busyKeeper) Capacity() uint64 { return 0 }

// After a panic in storage no write ends any more, and the node must restart all the same.
func TestFreezeGivesUpOnAWriteOfTheLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := busyKeeper{written: make(chan struct{})}
		defer close(disk.written)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, _, err := (&Store{disk: disk}).Freeze(ctx)
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
}
