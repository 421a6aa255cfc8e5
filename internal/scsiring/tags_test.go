package scsiring

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func (r *rig) answer(slot int) {
	_, _, reply := r.server.Slot(slot)
	*reply = Reply{}
	r.server.Complete(slot)
	r.Doorbell()
}

func TestSecondCompletionAcknowledgesNoOtherWrite(t *testing.T) {
	for _, taken := range []bool{false, true} {
		r := newRig(newMemory())
		r.submit(OpDataOut, make([]byte, 512))
		first, _ := r.server.Next()
		r.answer(first)

		_, done := r.submit(OpDataOut, make([]byte, 512))
		if taken {
			r.server.Next()
		}
		r.answer(first)
		require.Zero(t, *done)
		require.ErrorIs(t, r.failures[0], ErrProtocol)
	}
}

// The pack of 0.3 leaves the end of the header zero.
func TestPackWithoutTags(t *testing.T) {
	memory := newMemory()
	r := &rig{server: &Server{memory: memory, shared: headerOf(memory)}}
	r.Queue = NewQueue(Events{PathsChanged: func() {}, Failed: func(err error) { r.failures = append(r.failures, err) }})
	r.Start(Version, [][]byte{memory[:PageBytes], memory[PageBytes:]}, func() {})
	for range 2 {
		_, done := r.submit(OpNoData, nil)
		slot, _ := r.server.Next()
		r.answer(slot % Slots)
		require.Equal(t, 1, *done)
	}
	_, done := r.submit(OpNoData, nil)
	r.server.Complete(0)
	r.Doorbell()
	require.Zero(t, *done, "the last command's reply was taken again")
	require.ErrorIs(t, r.failures[0], ErrProtocol)
}

func TestSlowCommandsAreReportedOnce(t *testing.T) {
	r, reports := newRig(newMemory()), []string{}
	r.events.Slow = func(err error) { reports = append(reports, err.Error()) }
	for range 180 {
		r.submit(OpNoData, nil)
		r.Tick()
	}
	require.Equal(t, []string{"no answer to SCSI command 0x00 within 40 s"}, reports)
	require.Empty(t, r.failures)
}
