package hv

import (
	"bytes"
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/vcpu"
	"ringo/x86"
)

// cutShort is a vCPU whose NMI was being delivered at the last exit, until its
// events are forgotten.
type cutShort struct {
	vcpu.VCPU
	over bool
}

func (v *cutShort) Pending() (vcpu.Event, bool) {
	if v.over {
		return v.VCPU.Pending()
	}
	return vcpu.Event{Type: vcpu.EventNMI, Vector: x86.VectorNMI}, true
}

func (v *cutShort) Load(g x86.Groups, s *x86.State) error {
	v.over = v.over || g&x86.GroupInterrupt != 0
	return v.VCPU.Load(g, s)
}

// TestNMICutShort: an NMI that was on its way into the guest is saved as one that
// is still to come, however often, and does not block itself. The one behind it
// stays there.
func TestNMICutShort(t *testing.T) {
	v := newTestVM(t, nil, forever)
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(context.Background()))
	c := v.board.cpus[0]
	c.store(x86.GroupInterrupt).Interrupt.NMIBlocked = true
	c.load(x86.GroupInterrupt)
	c.regs.VCPU = &cutShort{VCPU: c.v}
	c.area.PostNMI()
	for range 2 {
		w, err := moveTo(t, v, func(*testHost) {})
		require.NoError(t, err)
		v.close(t)
		v, c = w, w.board.cpus[0]
		require.False(t, c.store(x86.GroupInterrupt).Interrupt.NMIBlocked)
		require.EqualValues(t, vcpu.RequestNMIs, c.area.Request.Load()&vcpu.RequestNMIs)
	}
	v.close(t)
}

// TestPendingEventIsSaved: an event on its way into the guest is not lost.
func TestPendingEventIsSaved(t *testing.T) {
	v := newTestVM(t, nil, counter)
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(context.Background()))
	want := vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorGP, HasError: true, ErrorCode: 5}
	require.NoError(t, v.board.cpus[0].v.Inject(want))
	var b bytes.Buffer
	require.NoError(t, v.Save(&b, SaveOptions{}))
	w := newTestVM(t, nil, counter)
	require.NoError(t, w.Restore(&b))
	got, ok := w.board.cpus[0].v.Pending()
	require.True(t, ok)
	require.Equal(t, want, got)
	v.close(t)
	w.close(t)
}
