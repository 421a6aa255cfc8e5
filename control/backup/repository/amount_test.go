package repository

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control/backup"
	"ringo/control/backup/target/targettest"
)

func TestTheAmountOfDataIsExactAndReadOnlyIfItMatters(t *testing.T) {
	const pages, pageBlocks = 20, pageSpan / block
	b := newBed(t, 2*pages*pageSpan)
	for i := range uint64(pages) {
		b.vm.Write(i*pageBlocks+7, 3, 1)
	}
	b.run()
	b.vm.Write(8, 3, 2) // two of them replace others
	last := b.run()
	const data = (3*pages + 1) * block

	var reads atomic.Int32
	var failure error
	b.store.SetFaults(targettest.Faults{Before: func(context.Context, targettest.Operation) error {
		reads.Add(1)
		return failure
	}})
	exceeds := func(limit uint64) (bool, error) {
		reads.Store(0)
		return b.repo.DataExceeds(t.Context(), last, []*backup.Disk{&last.VM.Disks[0]}, limit)
	}
	for _, x := range []struct {
		limit     uint64
		want      bool
		mostReads int32
	}{{data, false, pages}, {data - 1, true, pages}, {0, true, parallelRequests + 1}, {pages * pageSpan, false, 0}} {
		got, err := exceeds(x.limit)
		require.NoError(t, err)
		require.Equal(t, x.want, got, x.limit)
		require.LessOrEqual(t, reads.Load(), x.mostReads, x.limit)
	}
	failure = targettest.ErrVanished
	_, err := exceeds(data)
	require.ErrorIs(t, err, failure)
}
