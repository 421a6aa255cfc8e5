package repository

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup"
	"ringo/control/backup/target/targettest"
)

// repeat commits a backup again, as if it were made at another time.
func (b *bed) repeat(x backup.Backup, made time.Time) {
	n, _ := b.repo.namespace("web")
	x.Made = made
	text, err := x.Encode()
	require.NoError(b, err)
	name := made.UTC().Format(timeFormat) + "-00000000" + manifestSuffix
	require.NoError(b, n.putDocument(b.Context(), name, text, time.Time{}))
	require.NoError(b, n.putDocument(b.Context(), markerOf(name), nil, time.Time{}))
}

func TestBackupsFromAClockThatWasAhead(t *testing.T) {
	b := newBed(t, 8*block)
	b.vm.Write(0, 8, 1)
	b.repeat(*b.run(), time.Now().AddDate(10, 0, 0))
	b.run()
	b.vm.Write(0, 1, 2)
	b.vm.TakeRead()
	last := b.run()
	require.EqualValues(t, block, b.vm.TakeRead(), "the backups stay incremental")
	require.Len(t, b.prune(keepLast(1)).Removed, 2)
	require.Contains(t, b.restoreAll(), last.ID)
	_, err := b.repo.Find(t.Context(), "web")
	require.ErrorContains(t, err, "name one, such as "+last.ID)
}

func TestALongHistoryIsListedWithinTheLimitsOfARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count, roundTrip = 200, 50 * time.Millisecond
		b := newBed(t, block)
		x := b.run()
		x.VM.NVRAM = []byte("variables")
		for i := range count {
			time.Sleep(time.Hour)
			x.VM.Definition = fmt.Sprint("notes: ", i)
			b.repeat(*x, time.Now())
		}
		b.store.SetFaults(targettest.Faults{Delay: roundTrip})
		began := time.Now()
		found, err := b.repo.Find(t.Context(), "web")
		require.NoError(t, err)
		require.Equal(t, x.VM, found.VM)
		require.Less(t, time.Since(began), count*roundTrip/6)
		all, _, err := b.repo.List(t.Context(), "web")
		require.NoError(t, err)
		require.Len(t, all, count+1)
		require.Empty(t, all[count].VM.NVRAM, "a list of 1,000 would take 64 MiB")
	})
}

func TestBackupsEndBeforeTheyCannotBeListed(t *testing.T) {
	b := newBed(t, block)
	first := b.run()
	n, _ := b.repo.namespace("web")
	for i := range maxBackups - 1 {
		name := fmt.Sprintf("20000101T000000Z-%08x%s", i, manifestSuffix)
		require.NoError(t, n.putDocument(t.Context(), name, nil, time.Time{}))
		require.NoError(t, n.putDocument(t.Context(), markerOf(name), nil, time.Time{}))
	}
	_, err := b.engine().Run(t.Context())
	require.ErrorContains(t, err, "prune")
	_, err = b.repo.Find(t.Context(), first.ID)
	require.NoError(t, err)
}
