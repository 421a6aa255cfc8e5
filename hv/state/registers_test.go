package state

import (
	"testing"

	"ringo/snapshot"
	"ringo/x86"

	"github.com/stretchr/testify/require"
)

// TestStateFields: every field of x86.State is saved.
func TestStateFields(t *testing.T) {
	s := new(x86.State)
	for i, w := range Words(s) {
		*w = uint64(i) + 1
	}
	for i := range s.Seg {
		s.Seg[i] = x86.Segment{Selector: uint16(i), Attr: uint32(i) + 7, Limit: uint32(i) + 9, Base: uint64(i) + 11}
	}
	s.GDTR.Limit, s.IDTR.Limit, s.CPL = 1, 2, 3
	s.Interrupt = x86.Interruptibility{STIShadow: true, MovSSShadow: true, NMIBlocked: true}
	s.Activity = x86.ActivityHalted
	for i := range s.XSAVE {
		s.XSAVE[i] = byte(i)
	}
	e := snapshot.NewEncoder(schemaCPU)
	saveState(e, s)
	p, err := e.Payload()
	require.NoError(t, err)
	got := new(x86.State)
	d := snapshot.NewDecoder(schemaCPU, p)
	restoreState(d, got)
	require.NoError(t, d.Done())
	require.Equal(t, s, got)
}
