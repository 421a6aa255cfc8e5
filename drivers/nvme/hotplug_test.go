package nvme

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/storage/block"
)

// slotUser runs the driver on the cards of a slot.
type slotUser struct {
	t          *testing.T
	controller *Controller
	opened     chan *Disk
}

func (u *slotUser) Owns([]*pci.Device) bool          { return true }
func (u *slotUser) Infof(string, ...any)             {}
func (u *slotUser) Warnf(format string, args ...any) { u.t.Errorf(format, args...) }

func (u *slotUser) Attach(_ *pci.Slot, functions []*pci.Device) (err error) {
	if u.controller, err = Open(functions[0]); err == nil {
		u.opened <- u.controller.Disks()[0]
	}
	return err
}

func (u *slotUser) Detach(*pci.Slot, []*pci.Device, pci.Departure) bool {
	u.controller.Disks()[0].CheckPresence()
	return u.controller.Close() == nil
}

func (f *fake) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
	f.work.Broadcast()
}

// TestPulledUnderLoad: a hundred disks leave one slot with requests in flight, and leave nothing behind.
func TestPulledUnderLoad(t *testing.T) {
	pcitest.Confine(t)
	synctest.Test(t, func(t *testing.T) {
		m := pcitest.New()
		slot := m.AddSlot(pci.Address{Device: 2}, 1, pcitest.SlotKind{})
		u := &slotUser{t: t, opened: make(chan *Disk, 1)}
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		go pci.Slots(m, nil, nil)[0].Run(ctx, u)
		var last *Disk
		for range 100 {
			f := newFake(t, m, 12)
			f.f.AddMSIX(f.vectors, 4)
			go f.run()
			slot.Insert(f.f)
			d := <-u.opened
			if last != nil {
				require.ErrorIs(t, block.WriteAt(last, make([]byte, 4096), 0), block.ErrGone)
				require.Zero(t, f.count[cmdWrite])
			}
			require.NoError(t, block.WriteAt(d, make([]byte, 4096), 0))
			time.Sleep(time.Second)

			f.change(func() { f.swallow = 1 << 30 })
			var c counter
			requests := batch(&c, 200)
			d.Submit(0, requests)
			synctest.Wait()
			slot.Pull()
			begin := time.Now()
			c.wg.Wait()
			require.LessOrEqual(t, time.Since(begin), time.Second)
			require.False(t, slot.PassesDMA(), "before the requests' memory is used again")
			for _, r := range requests {
				require.ErrorIs(t, r.Err, block.ErrGone)
			}
			<-d.Lost()
			time.Sleep(3 * time.Second)
			require.Equal(t, [3]int{}, [3]int{m.Mem.Blocks(), m.Mem.Behind(), m.OpenMSIs()})
			f.change(func() { f.stopped = true })
			last = d
		}
	})
}

// TestPowerLossIsNeverHidden: the controller has lost its state, and firmware has given it its addresses again.
func TestPowerLossIsNeverHidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, pcitest.New(), 12)
		d := f.plug().Disks()[0]
		f.change(func() { f.swallow = 1 })
		flushed := make(chan error)
		go func() { flushed <- block.Sync(d) }()
		synctest.Wait()
		f.Store(regCC, 4, 0)
		require.ErrorIs(t, <-flushed, block.ErrGone)
		<-d.Lost()
		require.NoError(t, d.Close())
		require.Zero(t, f.m.Mem.Blocks())
		f.stop()
	})
}

func TestPulledDuringAnAdminCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, pcitest.New(), 12)
		d := f.plug().Disks()[0]
		f.m.Unplug(pci.Address{Device: 3})
		begin := time.Now()
		err := d.controller.identify(identifyController, 0, func([]byte) {})
		require.True(t, errors.Is(err, block.ErrGone) && time.Since(begin) < time.Second, err)
		require.NoError(t, d.Close())
		require.Zero(t, f.m.Mem.Blocks())
		f.stop()
	})
}

// patientUser expects the warning about a card that is pulled while it starts.
type patientUser struct{ slotUser }

func (u *patientUser) Warnf(string, ...any) {}

func (u *patientUser) Attach(s *pci.Slot, functions []*pci.Device) error {
	u.controller = nil
	return u.slotUser.Attach(s, functions)
}

func (u *patientUser) Detach(s *pci.Slot, functions []*pci.Device, why pci.Departure) bool {
	return u.controller == nil || u.slotUser.Detach(s, functions, why)
}

// The disk is swapped twice, at each moment of a flush, of a reset, and of the start of its successor.
func TestSwappedAtAnyMoment(t *testing.T) {
	pcitest.Confine(t)
	for _, resets := range []bool{false, true} {
		for pulled := time.Duration(0); pulled < 4*time.Second; pulled += 450 * time.Millisecond {
			for _, away := range []time.Duration{0, 700 * time.Millisecond} {
				t.Run(fmt.Sprint(resets, pulled, away), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { swapTwice(t, resets, pulled, away) })
				})
			}
		}
	}
}

func swapTwice(t *testing.T, resets bool, pulled, away time.Duration) {
	m := pcitest.New()
	slot := m.AddSlot(pci.Address{Device: 2}, 1, pcitest.SlotKind{Training: 600 * time.Millisecond}) // the slot notices a swap before the new link is up
	u := &patientUser{slotUser{t: t, opened: make(chan *Disk, 3)}}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go pci.Slots(m, nil, nil)[0].Run(ctx, u)
	insert := func() *fake {
		f := newFake(t, m, 12)
		f.slow = 400 * time.Millisecond
		f.f.AddMSIX(f.vectors, 4)
		go f.run()
		t.Cleanup(func() { f.change(func() { f.stopped = true }) })
		slot.Insert(f.f)
		return f
	}
	f := insert()
	old, flushed := <-u.opened, make(chan error, 1)
	f.change(func() { f.swallow = 1 << 30 })
	go func() { flushed <- block.Sync(old) }()
	synctest.Wait()
	if resets {
		go func() { _ = old.controller.Reset() }()
	}
	for _, away := range []time.Duration{away, 3 * time.Second} {
		time.Sleep(pulled + 100*time.Millisecond)
		slot.Pull()
		time.Sleep(away)
		f = insert()
	}
	time.Sleep(15 * time.Second)
	require.Len(t, flushed, 1)
	require.ErrorIs(t, <-flushed, block.ErrGone)
	require.NotEmpty(t, u.opened)
	for len(u.opened) > 1 {
		require.ErrorIs(t, block.Sync(<-u.opened), block.ErrGone)
	}
	require.NoError(t, block.Sync(<-u.opened))

	slot.Pull()
	time.Sleep(5 * time.Second)
	require.Equal(t, [3]int{}, [3]int{m.Mem.Blocks(), m.Mem.Behind(), m.OpenMSIs()})
}
