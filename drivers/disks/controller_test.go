package disks

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
)

// bench has one controller whose driver finds one disk at each start. It is the list's Observer.
type bench struct {
	List
	machine  *pcitest.Machine
	function *pcitest.Function
	device   *pci.Device

	noting  sync.Mutex
	events  []string
	starts  int
	lost    chan struct{}
	refuses bool
	hangs   bool // a close returns only when the device is gone
}

type noRegisters struct{}

func (noRegisters) Load(uint32, int) uint64   { return 0 }
func (noRegisters) Store(uint32, int, uint64) {}

func newBench(t *testing.T, inSlot bool) *bench {
	b := &bench{machine: pcitest.New(), function: pcitest.NewFunction(1234, 1, 0)}
	b.function.AddExpress(0, true)
	b.function.SetBAR(0, 4096, false, noRegisters{})
	if inSlot {
		b.machine.AddSlot(pci.Address{Device: 2}, 1, pcitest.SlotKind{}).Boot(b.function)
	} else {
		b.machine.Plug(pci.Address{}, b.function)
	}
	devices := pci.Scan(b.machine)
	pci.Slots(b.machine, devices, func(*pci.Device) bool { return true })
	b.device = devices[0]
	require.NoError(t, b.starter(b.open)(b.device))
	b.Watch(b)
	t.Cleanup(b.Close)
	return b
}

func (b *bench) open(d *pci.Device) (*driver, error) {
	b.noting.Lock()
	defer b.noting.Unlock()
	if _, err := d.Registers(0); err != nil || b.refuses {
		return nil, errors.Join(err, errors.New("it is broken"))
	}
	b.starts++
	b.lost = make(chan struct{})
	name := fmt.Sprint("disk", b.starts)
	return &driver{disks: []Disk{{Name: name, Device: d}}, lost: b.lost, close: func() error {
		for b.hangs && !d.Gone() {
			time.Sleep(time.Second)
		}
		b.Warnf("closed %s", name)
		return nil
	}}, nil
}

func (b *bench) Added(d Disk)                      { b.Warnf("added %s", d.Name) }
func (b *bench) Removed(d Disk, why pci.Departure) { b.Warnf("removed %s", d.Name) }

func (b *bench) Warnf(format string, args ...any) {
	b.noting.Lock()
	defer b.noting.Unlock()
	b.events = append(b.events, fmt.Sprintf(format, args...))
}

func (b *bench) after(d time.Duration) []string {
	time.Sleep(d)
	synctest.Wait()
	b.noting.Lock()
	defer b.noting.Unlock()
	events := b.events
	b.events = nil
	return events
}

func TestLostControllerReturnsWithNewDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, false)
		b.function.ResetItself() // as when its link goes down
		close(b.lost)
		require.Equal(t, []string{"removed disk1", "closed disk1", "added disk2"}, b.after(time.Minute))

		resets := b.function.Resets.Load()
		close(b.lost)
		require.Equal(t, []string{"removed disk2", "closed disk2", "added disk3"}, b.after(time.Minute))
		require.Equal(t, resets+1, b.function.Resets.Load(), "it still had the commands of its last driver")

		b.refuses = true
		close(b.lost)
		events := b.after(24 * time.Hour)
		require.Len(t, events, 3)
		require.Contains(t, events[2], "stays out of use until the node restarts: it is broken")
		require.Empty(t, b.All())
	})
}

func TestLostControllerInASlotIsLeftToTheSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, true)
		close(b.lost)
		require.Equal(t, []string{"removed disk1"}, b.after(time.Hour))
		require.True(t, b.device.Gone())
		require.NoError(t, b.Stop(b.device, pci.LinkLost))
		require.Equal(t, []string{"closed disk1"}, b.after(0))
	})
}

func TestDiskThatHangsDoesNotHoldItsSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, true)
		b.hangs = true
		begin := time.Now()
		require.NoError(t, b.Stop(b.device, pci.Released))
		require.InDelta(t, releaseTime, time.Since(begin), float64(time.Second))
		require.Equal(t, []string{"removed disk1", "closed disk1"}, b.after(0))
	})
}
