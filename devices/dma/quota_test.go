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
	"ringo/memory/budget"
	"ringo/memory/pagingtest"
)

// flooder fills the queues of a controller whose disk answers nothing.
type flooder struct {
	t     *testing.T
	space *memory.Space
	disk  *diskiotest.Disk
	free  memory.GPA
}

// straddling returns a new address that is so many bytes before the end of a page.
func (f *flooder) straddling(before memory.GPA) memory.GPA {
	f.free += 2 * page
	return f.free - page - before
}

func (f *flooder) nvme(command func(g *diskiotest.Guest) nvmetest.Command) {
	const queues = 8
	g := diskiotest.NewGuestOn(f.t, f.space)
	g.Plug(nvme.New(g.Host, nvme.Config{Disk: f.disk, VCPUs: queues}))
	d := nvmetest.Driver{Function: g.Function, Base: structures}
	d.Enable()
	for id := range queues {
		q := nvmetest.Queue{Driver: d, ID: 1 + id, Size: 256}
		require.True(f.t, q.Create())
		for range 128 {
			q.Submit(command(g))
		}
	}
	g.Settle()
}

func (f *flooder) ahci() {
	g := diskiotest.NewGuestOn(f.t, f.space)
	c, err := ahci.New(g.Host, []ahci.Drive{{Disk: f.disk}})
	require.NoError(f.t, err)
	g.Plug(c)
	p := ahcitest.Port{Function: g.Function, Base: structures}
	p.Start()
	for tag := range 16 {
		regions := make([]ahcitest.Region, 128)
		for i := range regions {
			regions[i] = ahcitest.Region{At: f.straddling(2), Size: 4}
		}
		p.Issue(tag, ahcitest.Queued(true, tag, 0, 1, regions...))
	}
	g.Settle()
}

func (f *flooder) virtio() {
	g := virtiotest.NewOn(f.t, f.space)
	device, err := blk.New(g.Host(), blk.Config{Name: "disk", Disk: f.disk, Queues: 1})
	require.NoError(f.t, err)
	d := g.Plug(1, device)
	d.Start(^uint64(0), 256)
	for range 32 {
		out := []virtio.Buffer{g.Put(append([]byte{1}, make([]byte, 15)...))}
		for range 32 {
			out = append(out, virtio.Buffer{GPA: f.straddling(2), Len: 16})
		}
		d.Queues[0].Add(out, []virtio.Buffer{g.Put([]byte{0xEE})})
	}
	d.Queues[0].Notify()
	for range 16 {
		g.Clock.Advance(0)
	}
}

// Whatever the shape of its requests, a guest pins no more than its quota.
func TestRequestsKeepThePinQuota(t *testing.T) {
	const quota = 4 << 20
	for name, flood := range map[string]func(*flooder){
		"ahci":   (*flooder).ahci,
		"virtio": (*flooder).virtio,
		"nvme": func(f *flooder) {
			f.nvme(func(*diskiotest.Guest) nvmetest.Command {
				at := f.straddling(256)
				return nvmetest.IO(nvmetest.Write, 0, 0, 1, [2]memory.GPA{at, at + 256})
			})
		},
		"nvme deallocate": func(f *flooder) {
			f.nvme(func(g *diskiotest.Guest) nvmetest.Command {
				at := f.straddling(16)
				g.Put(at, binary.LittleEndian.AppendUint64(nil, 8<<32))
				return nvmetest.Command{Opcode: nvmetest.DatasetManagement, Namespace: 1, PRP: [2]memory.GPA{at, at + 16}, Dwords: [6]uint32{1, 4}}
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const rings = 256 << 10 // which a device may keep in RAM too
				vm := pagingtest.NewVM(t, 48<<20, quota)
				f := &flooder{t, vm.Space, diskiotest.NewDisk(1<<30, 512), 16 << 20}
				f.disk.Stall = true
				flood(f)
				vm.SwapOut()
				pinned := int(vm.Used())
				vm.Swap.Hold(false)
				require.NotZero(t, f.disk.Release())
				require.LessOrEqual(t, pinned, quota+rings)
			})
		})
	}
}

func TestClosedLoanIsRepaid(t *testing.T) {
	host := diskiotest.NewGuest(t).Host
	host.Budget = budget.Fixed(1 << 20)
	loan := host.NewLoan(func() {})
	loan.Charge(500 << 10)
	require.True(t, loan.Borrow())
	require.NotZero(t, host.Budget.Used())
	loan.Close()
	require.Zero(t, host.Budget.Used())
	loan.Charge(-500 << 10) // by a trim that had begun
	loan.Repay()
	require.Zero(t, host.Budget.Used())
}
