package hv

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/devices/pci"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/machine"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/part"
	"ringo/storage/qos"
)

// stuckVM is a VM on a network, with two disks that answer nothing until release is
// called. The first one has a request: to read a sector of ones into guest memory.
type stuckVM struct {
	*testVM
	network *vswitch.Switch
	release func()
	buffer  virtio.Buffer
}

func newStuckVM(t *testing.T) *stuckVM {
	hold := make(chan struct{})
	ones := make([]byte, 1<<20)
	for i := range ones {
		ones[i] = 1
	}
	disk := faulty.New(ones, faulty.Options{Late: true, Fail: func(*block.Request) error {
		<-hold
		return nil
	}})
	network, err := vswitch.New(vswitch.Config{})
	require.NoError(t, err)
	v := &stuckVM{network: network, release: func() { close(hold) }}
	v.testVM = newTestVM(t, func(c *Config) {
		c.Machine = MachineRingo2
		c.Backends = func() (*machine.Backends, error) {
			backends := &machine.Backends{}
			for i := range uint64(2) {
				p, err := part.New(disk, i<<19, 1<<19)
				if err != nil {
					return nil, err
				}
				backends.Disks = append(backends.Disks, machine.Disk{Disk: p})
			}
			mac := ether.MAC{2, 0, 0, 0, 0, 1}
			port, err := network.Add(vswitch.PortConfig{Name: "nic", MAC: mac})
			backends.NICs = []machine.NIC{{Link: port, MAC: mac}}
			return backends, err
		}
	}, forever)
	v.patience = 20 * time.Millisecond
	require.NoError(t, v.Start())
	v.read(t)
	return v
}

// read does what a driver in the guest does for the first sector of the first disk.
func (v *stuckVM) read(t *testing.T) {
	b := v.board
	var root *pci.Root
	for _, d := range b.all {
		if r, ok := d.(*pci.Root); ok {
			root = r
		}
	}
	d := virtiotest.Attach(t, b.space, b.mmio, root, 1, 4<<20)
	d.Start(0, 8)
	v.buffer = d.Room(512)
	d.Queues[0].Add([]virtio.Buffer{d.Put(make([]byte, 16))}, []virtio.Buffer{v.buffer, d.Room(1)})
	d.Queues[0].Kick()
}

// isHeld checks that the VM is off, with its memory and without anything that could
// begin anew.
func (v *stuckVM) isHeld(t *testing.T, b *board) {
	t.Helper()
	require.Equal(t, StateStopped, v.State())
	require.Equal(t, v.Config().Memory, v.Held())
	require.Eventually(t, func() bool { return len(v.network.Ports()) == 0 }, time.Minute, time.Millisecond, "its next run can have the address")
	p := []byte{0xFF}
	require.NoError(t, b.space.ReadAt(p, v.buffer.GPA), "the memory is still the guest's")
	for _, d := range b.all {
		if d, ok := d.(*virtio.Device); ok && !b.poisoned.Load() {
			require.Eventually(t, func() bool { return !d.Running() }, time.Minute, time.Millisecond, d.Name())
		}
	}
}

// ends lets the disk answer, and checks that no memory is left.
func (v *stuckVM) ends(t *testing.T, b *board) {
	t.Helper()
	v.release()
	require.Eventually(t, func() bool { return v.Held() == 0 }, time.Minute, time.Millisecond)
	require.NoError(t, v.Close())
	require.Zero(t, b.space.Used())
}

// TestStuckDisk: a disk that does not answer keeps the memory that it may still write
// to, and whoever turns the VM off does not wait for it.
func TestStuckDisk(t *testing.T) {
	for name, off := range map[string]func(*stuckVM) error{
		"stop":  func(v *stuckVM) error { return v.Stop() },
		"close": func(v *stuckVM) error { return v.Close() },
		"after a pause that failed": func(v *stuckVM) error {
			require.ErrorIs(t, v.Pause(shortly(t)), ErrTimeout)
			require.Equal(t, StateRunning, v.State())
			return v.Stop()
		},
		"after a reset that failed": func(v *stuckVM) error {
			require.ErrorIs(t, v.Reset(), ErrTimeout)
			require.Equal(t, StateCrashed, v.State())
			return v.Stop()
		},
		"after a panic": func(v *stuckVM) error {
			v.board.clock.NewTimer(func() { panic("the timer broke") }).Reset(0)
			require.Equal(t, CauseHost, v.wait(t).Cause)
			return v.Stop()
		},
	} {
		t.Run(name, func(t *testing.T) {
			v := newStuckVM(t)
			b := v.board
			require.ErrorIs(t, off(v), ErrTimeout)
			v.isHeld(t, b)
			v.ends(t, b)
		})
	}
}

// TestDepartWaitsForRequests: dirty tracking would miss a request that is in flight when it starts.
func TestDepartWaitsForRequests(t *testing.T) {
	hold := make(chan struct{})
	release := sync.OnceFunc(func() { close(hold) })
	defer release()
	disk := block.NewHandle(faulty.New(make([]byte, 1<<20), faulty.Options{Late: true, Fail: func(*block.Request) error {
		<-hold
		return nil
	}}), false, nil)
	v := &stuckVM{}
	v.testVM = newTestVM(t, func(c *Config) {
		c.Machine = MachineRingo2
		c.Backends = func() (*machine.Backends, error) {
			return &machine.Backends{Disks: []machine.Disk{{Disk: disk}}}, nil
		}
	}, forever)
	require.NoError(t, v.Start())
	v.read(t)
	require.Eventually(t, func() bool { return disk.Count(block.Read).Requests > 0 }, time.Minute, time.Millisecond)
	departed := make(chan error, 1)
	go func() {
		d, err := v.StartMigration([]int{0})
		if err == nil {
			assert.NotNil(t, disk.Watched())
			err = d.Abort()
		}
		departed <- err
	}()
	require.Never(t, func() bool { return disk.Watched() != nil || len(departed) > 0 }, 100*time.Millisecond, time.Millisecond)
	release()
	require.NoError(t, <-departed)
	v.close(t)
}

// TestPinnedMemoryIsFreedLater: whoever holds frames of a VM that is off keeps its
// memory no longer than he needs it.
func TestPinnedMemoryIsFreedLater(t *testing.T) {
	v := newTestVM(t, nil, forever)
	v.patience = 20 * time.Millisecond
	require.NoError(t, v.Start())
	p, err := v.board.space.Pin(4<<20, 512, true)
	require.NoError(t, err)
	require.ErrorIs(t, v.Stop(), ErrTimeout)
	require.Equal(t, v.Config().Memory, v.Held())
	p.Release()
	require.Eventually(t, func() bool { return v.Held() == 0 }, time.Minute, time.Millisecond)
	v.close(t)
}

// TestThrottledVMStops: the guest's request waits for its limits, and a stop does not.
func TestThrottledVMStops(t *testing.T) {
	disk := block.NewHandle(faulty.New(make([]byte, 1<<20), faulty.Options{}), false, nil)
	limited := qos.NewLimiter(disk, qos.Limits{Bytes: 1})
	require.NoError(t, block.WriteAt(limited, make([]byte, 1<<20), 0)) // uses up twelve days
	v := &stuckVM{}
	v.testVM = newTestVM(t, func(c *Config) {
		c.Machine = MachineRingo2
		c.Backends = func() (*machine.Backends, error) {
			return &machine.Backends{Disks: []machine.Disk{{Disk: disk, Limited: limited}}}, nil
		}
	}, forever)
	require.NoError(t, v.Start())
	v.read(t)
	require.Eventually(t, func() bool { return limited.Throttled() > 0 }, time.Minute, time.Millisecond)
	require.NoError(t, v.Stop())
	require.Zero(t, v.Held())
	require.Zero(t, disk.Count(block.Read))
	require.ErrorIs(t, block.Sync(limited), block.ErrGone)
	require.NoError(t, v.Close())
}
