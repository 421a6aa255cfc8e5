package member_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
	"ringo/drivers/diskio"
	"ringo/drivers/pci/pcitest"
	"ringo/node"
	"ringo/storage/block"
)

const (
	slowSlots = 4
	slowTurn  = 20 * time.Millisecond
)

// slowDisk is a disk behind the drivers' queue, on a device that does one command in a turn.
// The device only takes the time; the data are in Disk.
type slowDisk struct {
	block.Disk
	diskio.Device // is not asked for more than Gone and Failed
	controller    *diskio.Controller
	queue         *diskio.Disk

	mu    sync.Mutex
	free  time.Time
	ended []int
}

func newSlowDisk(t *testing.T, data block.Disk) *slowDisk {
	d := &slowDisk{Disk: data}
	var err error
	d.controller, err = diskio.New("slow", d, []diskio.Ring{d}, diskio.Limits{Slots: slowSlots}, pcitest.New().Mem)
	require.NoError(t, err)
	t.Cleanup(d.controller.Free)
	d.queue = d.controller.NewDisk("slow", 0, block.Info{Sector: 512, Cache: true}, nil)
	return d
}

// turn is a request's place in the queue.
type turn struct {
	disk block.Disk
	of   *block.Request
}

func (t turn) Complete(*block.Request, bool) { t.disk.Submit(0, []*block.Request{t.of}) }

func (d *slowDisk) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		d.queue.Submit(0, []*block.Request{{Op: block.Flush, Priority: r.Priority, Done: turn{d.Disk, r}}})
	}
}

func (d *slowDisk) Send(slot int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.free = time.Now().Add(max(time.Until(d.free), 0) + slowTurn)
	time.AfterFunc(time.Until(d.free), func() {
		d.mu.Lock()
		d.ended = append(d.ended, slot)
		d.mu.Unlock()
		d.controller.Serve(0)
	})
}

func (d *slowDisk) Next() (slot int, err error, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if ok = len(d.ended) > 0; ok {
		slot, d.ended = d.ended[0], d.ended[1:]
	}
	return slot, nil, ok
}

func (*slowDisk) Fill(int, *diskio.Command) {}
func (*slowDisk) Tell()                     {}
func (*slowDisk) Clear()                    {}
func (*slowDisk) Gone() bool                { return false }
func (*slowDisk) Failed() bool              { return false }

// flood keeps writes under way on the disk of a VM.
type flood struct {
	disk    block.Disk
	done    atomic.Int64
	stopped atomic.Bool
	left    sync.WaitGroup
}

func startFlood(t *testing.T, m *machine, vm string, depth int) *flood {
	p, volume, err := m.Node.Pools.Volume("main/" + vm)
	require.NoError(t, err)
	require.NoError(t, p.Create(volume, mib))
	v, err := m.Node.VMs.Find(vm)
	require.NoError(t, err)
	require.NoError(t, v.Start())
	f, data := &flood{disk: v.Backends().Disk(0)}, make([]byte, 4096)
	require.NoError(t, block.WriteAt(f.disk, data, 0))
	f.left.Add(depth)
	for range depth {
		f.disk.Submit(0, []*block.Request{{Op: block.Write, Length: 4096, Pieces: [][]byte{data}, Done: f}})
	}
	return f
}

func (f *flood) Complete(r *block.Request, _ bool) {
	if f.stopped.Load() || r.Err != nil {
		f.left.Done()
		return
	}
	f.done.Add(1)
	go f.disk.Submit(0, []*block.Request{r})
}

func (f *flood) stop() {
	f.stopped.Store(true)
	f.left.Wait()
}

// slowMachine has its pool on a slowDisk, and own VMs with a volume each.
func slowMachine(t *testing.T, vms ...string) *machine {
	r := newRack(t)
	r.customize = func(h *node.Host) { h.Disks[1].Disk = newSlowDisk(t, h.Disks[1].Disk) }
	m := r.add("a")
	for _, name := range vms {
		text := "{name: " + name + ", memory: 8M, kernel: talk, disks: [{volume: main/" + name + "}]}"
		require.NoError(t, m.Node.Editor.Define(name, []byte(text), ""))
	}
	return m
}

// TestGuestSaturatesTheLogsDisk: a guest keeps 40 s of work in the queue of the disk that has the log.
func TestGuestSaturatesTheLogsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := slowMachine(t, "greedy")
		defer cutAll(m)
		gather(t, m)
		defer startFlood(t, m, "greedy", 2000).stop()
		begin := time.Now()
		require.NoError(t, m.Define(t.Context(), state.VM{Name: "web", Definition: web, On: true}))
		require.LessOrEqual(t, time.Since(begin), 4*(slowSlots+1)*slowTurn, "two appends, each a write and a flush")
		time.Sleep(5 * time.Second)
		for range 60 {
			time.Sleep(time.Second)
			require.True(t, running(m, "web"))
		}
		require.Empty(t, m.Problems())
	})
}

func TestVMsShareTheirPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := slowMachine(t, "modest", "greedy")
		defer cutAll(m)
		modest, greedy := startFlood(t, m, "modest", 8), startFlood(t, m, "greedy", 500)
		defer modest.stop()
		defer greedy.stop()
		time.Sleep(30 * time.Second)
		modest.done.Store(0)
		time.Sleep(200 * slowTurn)
		require.InDelta(t, 100, modest.done.Load(), 10)
		v, err := m.Node.VMs.Find("greedy")
		require.NoError(t, err)
		require.Greater(t, v.Backends().Throttled().Shares, 30*time.Second)
	})
}
