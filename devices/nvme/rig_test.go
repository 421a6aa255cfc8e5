package nvme_test

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/diskio/diskiotest"
	"ringo/devices/nvme"
	"ringo/devices/nvme/nvmetest"
	"ringo/memory"
)

var le = binary.LittleEndian

const (
	page, mib      = 4096, 1 << 20
	listAt, dataAt = mib / 2, mib
)

type (
	command = nvmetest.Command
	dwords  = [6]uint32
)

var onePage = [2]memory.GPA{dataAt}

// rig is an enabled controller with one pair of I/O queues.
type rig struct {
	nvmetest.Queue
	t          *testing.T
	guest      *diskiotest.Guest
	controller *nvme.Controller
	disk       *diskiotest.Disk
}

func unplugged(t *testing.T, d *diskiotest.Disk) *rig {
	g := diskiotest.NewGuest(t)
	c := nvme.New(g.Host, nvme.Config{Name: "disk0", Disk: d, Serial: "S123", NGUID: [16]byte{1, 15: 2}, VCPUs: 3})
	return &rig{nvmetest.Queue{Function: g.Function, Base: page, ID: 1, Size: 4}, t, g, c, d}
}

func newRig(t *testing.T, size uint64, sector uint32) *rig {
	r := unplugged(t, diskiotest.NewDisk(size, sector))
	r.guest.Plug(r.controller)
	r.Enable()
	require.True(t, r.Create())
	return r
}

// expect carries out a command, and gives dword 0 of its completion.
func (r *rig) expect(status uint16, q nvmetest.Queue, c command) uint32 {
	r.t.Helper()
	c.ID = 0xBEEF
	q.Submit(c)
	r.guest.Settle()
	done := q.Reap()
	require.Len(r.t, done, 1, "%+v", c)
	require.Equal(r.t, []uint16{status, c.ID, uint16(q.ID)}, []uint16{done[0].Status, done[0].ID, done[0].Queue}, "%+v", c)
	return done[0].Value
}

func (r *rig) io(status uint16, c command) {
	r.t.Helper()
	r.expect(status, r.Queue, c)
}

func (r *rig) admin(status uint16, opcode byte, d dwords) uint32 {
	r.t.Helper()
	return r.expect(status, r.Admin(), command{Opcode: opcode, PRP: onePage, Dwords: d})
}

// identify reads into two pages that are not adjacent.
func (r *rig) identify(cns, namespace uint32) []byte {
	r.t.Helper()
	r.expect(0, r.Admin(), command{Opcode: 0x06, Namespace: namespace, PRP: [2]memory.GPA{dataAt + 3*page - 100, dataAt}, Dwords: dwords{cns}})
	return append(r.Get(dataAt+3*page-100, 100), r.Get(dataAt, page-100)...)
}

// migrate gives the state to a controller with another disk.
func (r *rig) migrate(d *diskiotest.Disk) *rig {
	require.NoError(r.t, r.controller.Pause(r.t.Context()))
	to := unplugged(r.t, d)
	to.guest.Receive(to.controller, r.guest, r.controller, dataAt)
	require.NoError(r.t, to.controller.Resume())
	return to
}
