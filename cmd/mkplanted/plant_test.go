package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAPanicIsPlantedWhereALockIsHeld(t *testing.T) {
	const want = `package p

func f() {
	a.Lock()
	defer a.Unlock(); plantedUnderLock()
	select {
	case <-c:
		b.RLock(); plantedUnderLock() // without a defer
		b.RUnlock()
	}
	go func() { d.Lock(); plantedUnderLock() }()
	tx := e.Lock()
}

func (h *Host) lock() { h.mu.Lock() }
`
	got, err := plantUnderLocks("p.go", []byte(strings.ReplaceAll(want, underLock, "")))
	require.NoError(t, err)
	require.Equal(t, want, string(got))
}

// TestTheEditsFitTheSource keeps a change of the image from breaking the long tests unnoticed.
func TestTheEditsFitTheSource(t *testing.T) {
	for _, e := range edits {
		require.NoError(t, overlay{}.edit("../../"+e.file, e.old, e.new))
	}
}
