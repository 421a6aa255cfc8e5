package hv

import (
	"fmt"
	"runtime/metrics"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/pci"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/machine"
	"ringo/memory"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
	"ringo/storage/block"
	"ringo/storage/ram"
	"ringo/x86/asm"
)

// wakeUps is about how often goroutines began to run. The runtime notes one of eight.
func wakeUps() (n uint64) {
	s := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	metrics.Read(s)
	for _, c := range s[0].Value.Float64Histogram().Counts {
		n += 8 * c
	}
	return n
}

// TestIdleDevicesSleep: in an hour in which their guests want nothing, more than 1,000
// virtio devices of 40 VMs wake nobody up.
func TestIdleDevicesSleep(t *testing.T) {
	const vms, disks, nics = 40, 16, 8 // and two devices that each VM has
	synctest.Test(t, func(t *testing.T) {
		lan, err := vswitch.New(vswitch.Config{})
		require.NoError(t, err)
		backends := func(vm int) func() (*machine.Backends, error) {
			return func() (*machine.Backends, error) {
				c := &machine.Backends{}
				for range disks {
					c.Disks = append(c.Disks, machine.Disk{Disk: block.NewHandle(ram.NewBytes(make([]byte, 4096), false), false, nil)})
				}
				for i := range nics {
					mac := ether.MAC{2, 0, 0, 0, byte(vm), byte(i)}
					p, err := lan.Add(vswitch.PortConfig{Name: fmt.Sprint(mac), MAC: mac})
					if err != nil {
						return c, err
					}
					c.NICs = append(c.NICs, machine.NIC{Link: p, MAC: mac})
				}
				return c, nil
			}
		}
		devices := 0
		for vm := range vms {
			v := newTestVM(t, func(c *Config) { c.Machine, c.Backends = MachineRingo2, backends(vm) }, func(a *asm.Asm) { a.Hlt() })
			t.Cleanup(func() { v.close(t) })
			require.NoError(t, v.Start())
			devices += v.useDevices(t)
		}
		require.Greater(t, devices, 1000)
		synctest.Wait()
		before := wakeUps()
		time.Sleep(time.Hour)
		synctest.Wait()
		// The fake processor looks around every second by itself.
		woken := int(wakeUps()-before) - vms*int(time.Hour/time.Second)
		t.Logf("%d devices, %d wake-ups in an hour", devices, woken)
		require.Less(t, woken, 10*devices)
	})
}

// useDevices has a driver start each of the VM's virtio devices, as Linux does, with
// buffers for what may come.
func (v *testVM) useDevices(t *testing.T) (n int) {
	b := v.board
	var root *pci.Root
	for _, d := range b.all {
		if r, ok := d.(*pci.Root); ok {
			root = r
		}
	}
	free := memory.GPA(4 << 20)
	for slot := 1; slot < 31; slot++ {
		d := virtiotest.Attach(t, b.space, b.mmio, root, slot, free)
		id := make([]byte, 2)
		root.ECAM().Read(uint64(slot)<<15, id)
		if id[0] == 0xFF {
			continue
		}
		d.Start(0, 8)
		d.Queues[0].Add(nil, []virtio.Buffer{d.Room(2048)})
		d.Queues[0].Kick()
		free += 64 << 10
		n++
	}
	return n
}
