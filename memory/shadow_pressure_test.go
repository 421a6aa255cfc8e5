package memory_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
)

// After Translated the vCPU enters L2 again at once, and neither waits nor asks for reclaim.
func TestFillWithoutFramesIsNoSuccess(t *testing.T) {
	m := newNestedMachine(t)
	m.store(l1PT, 2*mib|l1Write)
	m.store(2*mib, 1)
	for {
		h, err := m.arena.Alloc(memory.Page4K)
		if err != nil {
			break
		}
		defer m.arena.Free(h, memory.Page4K)
	}
	got, _ := m.shadow.Fill(l1Root, 0, memory.Read, nothingExcluded)
	require.Equal(t, memory.NoFrames, got.Outcome)
}

// With the processor's own log a harvested page stays writable, and is clean.
func TestReadOfL2LeavesPageClean(t *testing.T) {
	m := newNestedMachine(t)
	m.store(l1PT, 2*mib|l1Write|l1Accessed|l1Dirty)
	log, err := m.NewDirtyLog("test")
	require.NoError(t, err)
	require.NoError(t, log.Start())
	defer func() { require.NoError(t, log.Stop()) }()
	m.store(2*mib, 1)
	require.NoError(t, m.table.Clean(2*mib, pageSize))
	m.table.Flush()
	m.access(l1Root, 0, false)
	page, _ := m.table.Lookup(2 * mib)
	require.False(t, page.Dirty)
}
