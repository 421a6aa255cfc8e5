package hv

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/machine"
	"ringo/memory"
	"ringo/storage/block"
	"ringo/storage/ram"
	"ringo/x86/asm"
)

// printsMore waits until a VM has printed more.
func printsMore(t *testing.T, v *testVM) {
	t.Helper()
	n := len(v.printed())
	require.Eventually(t, func() bool { return len(v.printed()) > n+20 }, time.Minute, time.Millisecond)
}

// send copies all that a VM still has to give, frozen at the end.
func send(t *testing.T, d *MigrationSource, a *MigrationDestination) {
	t.Helper()
	for range 3 {
		_, err := d.Copy(a)
		require.NoError(t, err)
	}
	require.NoError(t, d.Freeze(t.Context()))
	_, err := d.Copy(a)
	require.NoError(t, err)
	state, err := d.State()
	require.NoError(t, err)
	require.NoError(t, a.State(state))
}

// TestMove: a VM goes on in another one while it counts, and its disk with it.
func TestMove(t *testing.T) {
	const size = 1 << 20
	content := bytes.Repeat([]byte("disk"), size/4)
	disk := func(p []byte) (*block.Handle, func(*Config)) {
		h := block.NewHandle(ram.NewBytes(p, false), false, nil)
		return h, func(c *Config) {
			withDisks(machine.Disk{Disk: h, InMemory: true})(c)
			c.VCPUs = 2
		}
	}
	from, fromDisk := disk(bytes.Clone(content))
	to, toDisk := disk(make([]byte, size))
	v, w := newTestVM(t, fromDisk, counter), newTestVM(t, toDisk, counter)
	require.NoError(t, v.Start())
	printsMore(t, v)

	d, err := v.StartMigration([]int{0})
	require.NoError(t, err)
	_, err = v.StartMigration(nil)
	require.ErrorIs(t, err, ErrMoving)
	a, err := w.ReceiveMigration()
	require.NoError(t, err)
	require.Equal(t, StatePaused, w.State())
	require.ErrorIs(t, w.Resume(), ErrMoving)
	_, err = d.Copy(a)
	require.NoError(t, err)
	require.NoError(t, block.WriteAt(from, []byte(string(make([]byte, 512))), 0))
	require.NoError(t, block.WriteAt(from, bytes.Repeat([]byte("late"), 128), size/2))
	printsMore(t, v) // it runs on
	send(t, d, a)
	require.True(t, d.Ran())
	require.ErrorIs(t, v.Resume(), ErrMoving)
	last := inOrder(t, v.printed(), 0)

	require.NoError(t, a.Activate(true))
	require.NoError(t, d.Commit("node2"))
	require.Equal(t, "moved: node2", v.Reason().String())
	require.Equal(t, StateStopped, v.State())
	printsMore(t, w)
	require.NoError(t, w.Pause(context.Background()))
	inOrder(t, w.printed(), last)
	want, got := make([]byte, size), make([]byte, size)
	require.NoError(t, block.ReadAt(from, want, 0))
	require.NoError(t, block.ReadAt(to, got, 0))
	require.True(t, bytes.Equal(want, got))
	require.NoError(t, w.Resume())
	v.close(t)
	w.close(t)
}

// TestSlow: a VM on its way can be slowed down, and has its share again if it stays.
func TestSlow(t *testing.T) {
	v := newTestVM(t, func(c *Config) { c.CapPercent = 60 }, counter)
	require.NoError(t, v.Start())
	d, err := v.StartMigration(nil)
	require.NoError(t, err)
	for percent, want := range map[uint32]uint32{50: 30, 1: 1} {
		require.NoError(t, d.Throttle(percent))
		require.EqualValues(t, want, v.host.fake.Cap.Load())
		printsMore(t, v)
	}
	require.NoError(t, d.Freeze(t.Context()))
	require.NoError(t, d.Abort())
	require.EqualValues(t, 60, v.host.fake.Cap.Load())
	require.Equal(t, StateRunning, v.State())
	printsMore(t, v)
	inOrder(t, v.printed(), 0)
	v.close(t)
}

// TestMoveIsCanceled at each step: the VM runs on where it was, and can move again.
func TestMoveIsCanceled(t *testing.T) {
	v := newTestVM(t, nil, counter)
	require.NoError(t, v.Start())
	for step := range 4 {
		w := newTestVM(t, nil, counter)
		d, err := v.StartMigration(nil)
		require.NoError(t, err)
		a, err := w.ReceiveMigration()
		require.NoError(t, err)
		if step > 0 {
			_, err = d.Copy(a)
			require.NoError(t, err)
		}
		if step > 1 {
			require.NoError(t, d.Freeze(t.Context()))
		}
		if step > 2 {
			state, err := d.State()
			require.NoError(t, err)
			require.NoError(t, a.State(state))
		}
		require.NoError(t, a.Cancel())
		require.NoError(t, a.Cancel(), "again")
		require.Equal(t, StateStopped, w.State())
		require.NoError(t, d.Abort())
		require.Equal(t, StateRunning, v.State())
		printsMore(t, v)
		w.close(t)
	}
	require.NoError(t, v.Pause(t.Context()))
	d, err := v.StartMigration(nil)
	require.NoError(t, err)
	require.NoError(t, d.Freeze(t.Context()))
	require.False(t, d.Ran())
	require.NoError(t, d.Abort())
	require.Equal(t, StatePaused, v.State(), "it was paused before")
	inOrder(t, v.printed(), 0)
	v.close(t)
}

// stuck is a peer that does not read.
type stuck struct{ asked, answer chan struct{} }

var errStuck = errors.New("the peer has gone")

func (s stuck) Memory(memory.GPA, []byte) error {
	s.asked <- struct{}{}
	<-s.answer
	return errStuck
}
func (s stuck) ZeroMemory(memory.GPA, uint64) error { return nil }
func (s stuck) Disk(int, uint64, []byte) error      { return nil }
func (s stuck) ZeroDisk(int, uint64, uint64) error  { return nil }

// TestStopWhileItMoves: a peer that does not read holds up nobody.
func TestStopWhileItMoves(t *testing.T) {
	v := newTestVM(t, nil, counter)
	require.NoError(t, v.Start())
	d, err := v.StartMigration(nil)
	require.NoError(t, err)
	s := stuck{make(chan struct{}), make(chan struct{})}
	copied := make(chan error)
	go func() {
		_, err := d.Copy(s)
		copied <- err
	}()
	<-s.asked
	require.NoError(t, v.Pause(t.Context()))
	require.NoError(t, v.Resume())
	require.NoError(t, v.Stop())
	close(s.answer)
	require.ErrorIs(t, <-copied, errStuck)
	_, err = d.Copy(s)
	require.Error(t, err)
	require.ErrorIs(t, d.Freeze(t.Context()), ErrState)
	_, err = d.State()
	require.ErrorIs(t, err, ErrState)
	require.ErrorIs(t, d.Commit("nowhere"), ErrState)
	require.NoError(t, d.Abort())
	require.Equal(t, StateStopped, v.State())
	v.close(t)
}

// TestStopWhileItArrives: who sends on gets an error, and nothing is held.
func TestStopWhileItArrives(t *testing.T) {
	w := newTestVM(t, nil, counter)
	a, err := w.ReceiveMigration()
	require.NoError(t, err)
	require.NoError(t, a.Memory(0x10_0000, make([]byte, 4096)))
	require.ErrorIs(t, a.Disk(0, 0, nil), ErrConfig)
	require.NoError(t, w.Stop())
	require.ErrorIs(t, a.Memory(0, make([]byte, 4096)), memory.ErrClosed)
	require.ErrorIs(t, a.State(nil), ErrState)
	require.ErrorIs(t, a.Activate(true), ErrState)
	require.NoError(t, a.Cancel())
	w.close(t)
}

// TestZerosMove: a page that was sent and is zero now is zero there.
func TestZerosMove(t *testing.T) {
	v, w := newTestVM(t, nil, idle), newTestVM(t, nil, idle)
	require.NoError(t, v.Start())
	const at = memory.GPA(0x40_0000)
	require.NoError(t, v.board.space.WriteAt([]byte("once"), at))
	d, err := v.StartMigration(nil)
	require.NoError(t, err)
	a, err := w.ReceiveMigration()
	require.NoError(t, err)
	_, err = d.Copy(a)
	require.NoError(t, err)
	p := make([]byte, 4)
	require.NoError(t, w.board.space.ReadAt(p, at))
	require.Equal(t, "once", string(p))
	require.NoError(t, v.board.space.WriteAt(make([]byte, 4), at))
	send(t, d, a)
	require.NoError(t, w.board.space.ReadAt(p, at))
	require.Equal(t, make([]byte, 4), p)
	require.NoError(t, a.Activate(d.Ran()))
	require.NoError(t, d.Commit(""))
	v.close(t)
	w.close(t)
}

func idle(a *asm.Asm) {
	a.Label("idle")
	a.Hlt()
	a.Jmp("idle")
}
