package nvme

import (
	"context"
	"errors"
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
