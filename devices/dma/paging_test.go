package dma_test

import (
	"encoding/binary"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/devices/ahci"
	"ringo/devices/ahci/ahcitest"
	"ringo/devices/diskio/diskiotest"
	"ringo/devices/nvme"
	"ringo/devices/nvme/nvmetest"
	"ringo/devices/virtio"
	"ringo/devices/virtio/blk"
	"ringo/devices/virtio/virtiotest"
	"ringo/memory"
	"ringo/memory/pagingtest"
)

const (
	ram, structures, data = 16 << 20, 1 << 20, 4 << 20
	page, noQuota         = 4096, 1 << 30
)

// controller is a disk controller of any kind with its driver.
type controller struct {
	*pagingtest.VM
	disk *diskiotest.Disk
	// start issues request number tag. ended counts the requests that have succeeded so far.
	start     func(tag int, write bool, offset uint64, at memory.GPA, n int)
	ended     func() int
	settle    func()     // runs the deferred turns
	setMaster func(bool) // only of AHCI
}

var controllers = map[string]func(*testing.T, *controller){"virtio": plugVirtio, "ahci": plugAHCI, "nvme": plugNVMe}

func eachController(t *testing.T, quota uint64, f func(*testing.T, *controller)) {
	for name, plug := range controllers {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &controller{VM: pagingtest.NewVM(t, ram, quota), disk: diskiotest.NewDisk(1<<30, 512)}
				plug(t, c)
				require.NoError(t, c.WriteAt(diskiotest.Pattern(9, 0, 1<<20), data))
				f(t, c)
			})
		})
	}
}

func plugVirtio(t *testing.T, c *controller) {
	g := virtiotest.NewOn(t, c.Space)
	device, err := blk.New(g.Host(), blk.Config{Name: "disk", Disk: c.disk, Queues: 1})
	require.NoError(t, err)
	d := g.Plug(1, device)
	d.Start(^uint64(0), 64)
	status, ended := map[int]virtio.Buffer{}, 0
	c.start = func(_ int, write bool, offset uint64, at memory.GPA, n int) {
		header, buffer, result := make([]byte, page), virtio.Buffer{GPA: at, Len: uint64(n)}, g.Put([]byte{0xEE})
		binary.LittleEndian.PutUint64(header[8:], offset/512)
		out, in := []virtio.Buffer{{}}, []virtio.Buffer{buffer, result}
		if write {
			header[0], out, in = 1, append(out, buffer), in[1:]
		}
		out[0] = virtio.Buffer{GPA: g.Put(header).GPA, Len: 16}
		status[d.Queues[0].Add(out, in)] = result
		d.Queues[0].Notify()
	}
	c.ended = func() int {
		for n, _, ok := d.Queues[0].Used(); ok; n, _, ok = d.Queues[0].Used() {
			require.Equal(t, []byte{0}, g.Get(status[n]))
			ended++
		}
		require.Empty(t, g.Logged())
		return ended
	}
	c.settle = func() { g.Clock.Advance(0) }
}

func plugAHCI(t *testing.T, c *controller) {
	g := diskiotest.NewGuestOn(t, c.Space)
	drive := ahci.Drive{Disk: c.disk}
	device, err := ahci.New(g.Host, []ahci.Drive{drive, drive})
	require.NoError(t, err)
	g.Plug(device)
	var ports [2]ahcitest.Port // which take turns, and share the controller's lock
	for i := range ports {
		ports[i] = ahcitest.Port{Function: g.Function, Number: i, Base: memory.GPA(structures * (1 + i))}
		ports[i].Start()
	}
	started := 0
	c.start = func(tag int, write bool, offset uint64, at memory.GPA, n int) {
		started++
		ports[tag%2].Issue(tag, ahcitest.Queued(write, tag, offset/512, n/512, ahcitest.Region{At: at, Size: n}))
	}
	c.ended = func() int {
		require.Empty(t, g.Logged)
		n := started
		for busy := ports[0].Outstanding() | ports[1].Outstanding(); busy != 0; busy &= busy - 1 {
			n--
		}
		return n
	}
	c.settle, c.setMaster = g.Settle, g.SetMaster
}

func plugNVMe(t *testing.T, c *controller) {
	g := diskiotest.NewGuestOn(t, c.Space)
	g.Plug(nvme.New(g.Host, nvme.Config{Disk: c.disk, VCPUs: 1}))
	q, ended := nvmetest.Queue{Function: g.Function, Base: structures, ID: 1, Size: 16}, 0
	q.Enable()
	require.True(t, q.Create())
	c.start = func(tag int, write bool, offset uint64, at memory.GPA, n int) {
		var pages []memory.GPA
		for i := 0; i < n; i += page {
			pages = append(pages, at+memory.GPA(i))
		}
		opcode := map[bool]byte{true: 1, false: 2}[write]
		q.Submit(nvmetest.IO(opcode, uint16(tag), offset/512, n/512, q.PRPs(2*structures+memory.GPA(tag*page), pages...)))
	}
	c.ended = func() int {
		for _, done := range q.Reap() {
			require.Zero(t, done.Status)
			ended++
		}
		require.Empty(t, g.Logged)
		return ended
	}
	c.settle = g.Settle
}

func (c *controller) expect(t *testing.T, at memory.GPA, want []byte) {
	t.Helper()
	got := make([]byte, len(want))
	require.NoError(t, c.ReadAt(got, at))
	require.True(t, string(want) == string(got), "data at %#x", at)
}

// The disk's thread may be the one that would complete the read from swap. Whichever page the
// vCPU's next request waits for, that thread must not wait behind it.
func TestCompletionNeverWaitsForSwap(t *testing.T) {
	for loads := range 12 {
		eachController(t, noQuota, func(t *testing.T, c *controller) {
			c.disk.Stall = true
			c.start(0, false, 0, data, page)
			c.SwapOut()
			issued := make(chan struct{})
			go func() {
				defer close(issued)
				c.start(1, false, page, data+page, 2*page)
			}()
			for range loads {
				synctest.Wait()
				c.Swap.Complete(0, nil)
			}
			synctest.Wait()
			require.NotZero(t, c.disk.Release())

			c.Swap.Hold(false)
			<-issued
			c.disk.Release()
			c.settle()
			require.Equal(t, 2, c.ended())
			c.expect(t, data, diskiotest.Pattern(0, 0, 3*page))
		})
	}
}

// The same for a command that was in swap before the controller has fetched it.
func TestAHCIFetchesWithoutItsLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &controller{VM: pagingtest.NewVM(t, ram, noQuota), disk: diskiotest.NewDisk(1<<30, 512)}
		plugAHCI(t, c)
		c.disk.Stall = true
		c.start(0, false, 0, data, page)
		c.setMaster(false)
		c.start(1, false, page, data+page, page)
		c.SwapOut()
		go c.setMaster(true)
		synctest.Wait()
		require.Equal(t, 1, c.Swap.Pending())
		require.Equal(t, 1, c.disk.Release())
		c.Swap.Hold(false)
		synctest.Wait()
		c.disk.Release()
		c.settle()
		require.Equal(t, 2, c.ended())
	})
}

// The completion finds its pages in swap, and the deferred turn has to wait for them.
func TestCompletionIsPostedAfterTheLoad(t *testing.T) {
	eachController(t, noQuota, func(t *testing.T, c *controller) {
		c.disk.Stall = true
		c.start(0, false, 0, data, page)
		c.Churn()
		require.Equal(t, 1, c.disk.Release())
		c.settle()
		require.Equal(t, 1, c.ended())
	})
}

func TestDisksUnderEviction(t *testing.T) {
	eachController(t, noQuota, func(t *testing.T, c *controller) {
		const n = 4 * page
		c.Churn()
		for i := range 20 {
			from, to := memory.GPA(data+i*n), memory.GPA(data+(i+32)*n)
			c.start(0, true, uint64(i*n), from, n)
			c.settle()
			c.start(1, false, uint64(i*n), to, n)
			c.settle()
			require.Equal(t, 2*i+2, c.ended())
			c.expect(t, to, diskiotest.Pattern(9, uint64(i*n), n))
		}
	})
}

func TestRequestsWaitForPinQuota(t *testing.T) {
	const n = 64 << 10
	eachController(t, 5*n/2, func(t *testing.T, c *controller) {
		c.disk.Stall = true
		for i := range 5 {
			c.start(i, false, uint64(i*n), memory.GPA(data+i*n), n)
		}
		for _, want := range []int{2, 2, 1} {
			require.Equal(t, want, c.disk.Release())
			c.settle()
		}
		require.Equal(t, 5, c.ended())
		c.expect(t, data, diskiotest.Pattern(0, 0, 5*n))
	})
}

func TestRequestLargerThanThePinQuota(t *testing.T) {
	eachController(t, 256<<10, func(t *testing.T, c *controller) {
		c.start(0, false, 0, data, 512<<10)
		c.settle()
		require.Equal(t, 1, c.ended())
		c.expect(t, data, diskiotest.Pattern(0, 0, 512<<10))
		parts := c.disk.Done()
		if t.Name() != "TestRequestLargerThanThePinQuota/nvme" { // which has at most 1 MiB
			require.Equal(t, []string{"read 0+262144", "read 262144+262144"}, parts)
		}
	})
}
