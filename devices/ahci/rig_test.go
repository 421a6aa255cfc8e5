package ahci_test

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/ahci"
	"ringo/devices/ahci/ahcitest"
	"ringo/devices/diskio/diskiotest"
	"ringo/storage/block"
)

var le, be = binary.LittleEndian, binary.BigEndian

const (
	mib    = 1 << 20
	dataAt = mib

	// Values of PxTFD.
	succeeded     = 0x0050
	aborted       = 0x0451
	notFound      = 0x1051
	uncorrectable = 0x4051
)

type (
	command = ahcitest.Command
	region  = ahcitest.Region
)

// rig is a controller whose last port is started.
type rig struct {
	ahcitest.Port
	t          *testing.T
	guest      *diskiotest.Guest
	controller *ahci.Controller
}

func unplugged(t *testing.T, drives ...ahci.Drive) *rig {
	g := diskiotest.NewGuest(t)
	c, err := ahci.New(g.Host, drives)
	require.NoError(t, err)
	return &rig{ahcitest.Port{Function: g.Function, Number: len(drives) - 1, Base: 0x1000}, t, g, c}
}

func newRig(t *testing.T, drives ...ahci.Drive) *rig {
	r := unplugged(t, drives...)
	r.guest.Plug(r.controller)
	r.Start()
	return r
}

func drive(d block.Disk) ahci.Drive {
	return ahci.Drive{Disk: d, Serial: "S123"}
}

func cdrom(d block.Disk) ahci.Drive { return ahci.Drive{Disk: d, CDROM: true} }

func withDisk(t *testing.T, size uint64, sector uint32) (*rig, *diskiotest.Disk) {
	d := diskiotest.NewDisk(size, sector)
	return newRig(t, drive(d)), d
}

func buffer(n int) []region { return []region{{At: dataAt, Size: n}} }

// do carries out a command in slot 0.
func (r *rig) do(c command) (taskFile uint32) {
	r.t.Helper()
	r.Issue(0, c)
	return r.end()
}

// end returns the task file of the command in slot 0, and recovers from an error.
func (r *rig) end() (taskFile uint32) {
	r.t.Helper()
	r.guest.Settle()
	taskFile = r.Reg(ahcitest.PxTFD)
	causes := r.Acknowledge()
	require.NotZero(r.t, causes, "the command has not ended")
	require.Equal(r.t, taskFile&1, r.Outstanding(), "a command that fails stays outstanding")
	require.Equal(r.t, taskFile&1 != 0, causes&ahcitest.TFES != 0)
	if taskFile&1 != 0 {
		r.Start()
	}
	return taskFile
}

func (r *rig) expect(taskFile uint32, c command) {
	r.t.Helper()
	require.Equal(r.t, taskFile, r.do(c), "command %#x", c.Opcode)
}

// page returns the 512 bytes that a command reads, whose sum must be 0.
func (r *rig) page(c command) []byte {
	r.t.Helper()
	c.Regions = buffer(512)
	r.expect(succeeded, c)
	p, sum := r.Get(dataAt, 512), byte(0)
	for _, b := range p {
		sum += b
	}
	require.Zero(r.t, sum)
	return p
}

func word(page []byte, n int) int { return int(le.Uint16(page[2*n:])) }

// migrate gives the state to a controller with other drives.
func (r *rig) migrate(drives ...ahci.Drive) *rig {
	require.NoError(r.t, r.controller.Pause(r.t.Context()))
	to := unplugged(r.t, drives...)
	to.guest.Receive(to.controller, r.guest, r.controller, dataAt)
	require.NoError(r.t, to.controller.Resume())
	return to
}
