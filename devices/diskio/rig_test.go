package diskio_test

import (
	"math/bits"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/devices/ahci"
	"ringo/devices/ahci/ahcitest"
	"ringo/devices/diskio"
	"ringo/devices/diskio/diskiotest"
	"ringo/devices/nvme"
	"ringo/devices/nvme/nvmetest"
	"ringo/memory"
)

const (
	page, mib       = 4096, 1 << 20
	listsAt, dataAt = mib / 2, mib
)

// driver is what the drivers of both controllers can do, with tags from 0 to 31.
type driver interface {
	start()
	// submit reads or writes whole pages, from a sector on.
	submit(tag int, write bool, lba uint64, pages ...memory.GPA)
	// reap gives the tags, of those that are outstanding, that have succeeded.
	reap(outstanding uint32) (done uint32, failed bool)
	stop()
	idle() bool
}

type sata struct{ ahcitest.Port }

func (d sata) start()     { d.Start() }
func (d sata) stop()      { d.Stop() }
func (d sata) idle() bool { return d.Reg(ahcitest.PxCMD)&ahcitest.CR == 0 }

func (d sata) submit(tag int, write bool, lba uint64, pages ...memory.GPA) {
	var regions []ahcitest.Region
	for _, at := range pages {
		regions = append(regions, ahcitest.Region{At: at, Size: page})
	}
	d.Issue(tag, ahcitest.Queued(write, tag, lba, 8*len(pages), regions...))
}

func (d sata) reap(outstanding uint32) (uint32, bool) {
	failed := d.Acknowledge()&ahcitest.TFES != 0
	return outstanding &^ d.Outstanding(), failed
}

type express struct {
	nvmetest.Queue
	t *testing.T
}

func (d express) stop()      { d.SetReg(nvmetest.CC, 0) }
func (d express) idle() bool { return d.Reg(nvmetest.CSTS)&nvmetest.RDY == 0 }

func (d express) start() {
	d.Enable()
	require.True(d.t, d.Create())
}

func (d express) submit(tag int, write bool, lba uint64, pages ...memory.GPA) {
	opcode := byte(nvmetest.Read)
	if write {
		opcode = nvmetest.Write
	}
	d.Submit(nvmetest.IO(opcode, uint16(tag), lba, 8*len(pages), d.PRPs(listsAt+memory.GPA(tag)*page, pages...)))
}

func (d express) reap(outstanding uint32) (done uint32, failed bool) {
	for _, c := range d.Reap() {
		require.NotZero(d.t, outstanding&^done&(1<<c.ID), "command %d was not outstanding", c.ID)
		failed = failed || c.Status != 0
		if c.Status == 0 {
			done |= 1 << c.ID
		}
	}
	return done, failed
}

// rig is a guest with one of the controllers. Host and backend may be changed before build.
type rig struct {
	*diskiotest.Guest
	driver
	t          *testing.T
	kind       string
	controller diskiotest.Controller
	disk       *diskiotest.Disk
	backend    diskio.Backend
}

// onBoth runs a test for each controller, on a fake clock.
func onBoth(t *testing.T, test func(*testing.T, *rig)) {
	for _, kind := range []string{"ahci", "nvme"} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := diskiotest.NewDisk(1<<30, 512)
				test(t, &rig{Guest: diskiotest.NewGuest(t), t: t, kind: kind, disk: d, backend: diskio.Backend{Disk: d}})
			})
		})
	}
}

func (r *rig) build() {
	if r.kind == "nvme" {
		r.controller = nvme.New(r.Host, nvme.Config{Name: r.kind, Backend: r.backend, VCPUs: 1})
		r.driver = express{nvmetest.Queue{Function: r.Function, ID: 1, Size: 64}, r.t}
		return
	}
	c, err := ahci.New(r.Host, []ahci.Drive{{Backend: r.backend}})
	require.NoError(r.t, err)
	r.controller, r.driver = c, sata{ahcitest.Port{Function: r.Function}}
}

func (r *rig) boot() {
	r.build()
	r.Plug(r.controller)
	r.start()
}

// migrate replaces guest and controller, with the same disk.
func (r *rig) migrate() {
	from, old := r.Guest, r.controller
	require.NoError(r.t, old.Pause(r.t.Context()))
	r.Guest = diskiotest.NewGuest(r.t)
	r.build()
	r.Receive(r.controller, from, old, dataAt+32*page)
	require.NoError(r.t, old.Close())
	require.Zero(r.t, from.Clock.Armed())
	require.NoError(r.t, r.controller.Resume())
}

// expect reaps.
func (r *rig) expect(want, outstanding uint32) {
	r.t.Helper()
	done, failed := r.reap(outstanding)
	require.False(r.t, failed)
	require.Equal(r.t, want, done, "%d commands have ended", bits.OnesCount32(done))
}

func bufferOf(tag int) memory.GPA { return dataAt + memory.GPA(tag)*page }
