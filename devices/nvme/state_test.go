package nvme_test

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/devtest"
	"ringo/devices/diskio/diskiotest"
	"ringo/devices/nvme/nvmetest"
	"ringo/snapshot"
)

func TestGolden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, mib, 512)
		r.admin(0, setFeatures, dwords{0x0B, 1 << 8})
		r.Admin().Submit(command{Opcode: eventRequest, ID: 77})
		for id := range uint16(4) { // the last one finds no room for its completion
			r.Submit(nvmetest.IO(nvmetest.Read, id, 1000*uint64(id), 1, onePage))
		}
		r.disk.Stall = true
		r.Submit(nvmetest.IO(nvmetest.Write, 9, 8, 8, onePage))
		require.NoError(t, r.controller.Pause(t.Context()))
		devtest.Golden(t, "testdata/nvme-1.state", r.controller, unplugged(t, r.disk).controller)
		devtest.RoundTrip(t, r.controller, unplugged(t, r.disk).controller)

		schema, other := r.controller.Schema(), unplugged(t, diskiotest.NewDisk(mib, 4096))
		require.ErrorContains(t, other.controller.Restore(schema, snapshot.NewDecoder(schema, devtest.State(t, r.controller))), "block-shift")
	})
}

// FuzzCommands has entries of the admin queue and of an I/O queue, the memory at address 0, and
// then accesses to the registers and doorbells.
func FuzzCommands(f *testing.F) {
	for opcode := range byte(13) {
		entry := []byte{opcode, 4: 1, 40: 1, 44: 4, 63: 0}
		f.Add(entry, entry, []byte{4: 8, 15: 0}, []byte{0x86, 8, 0, 2, 0, 0, 0, 0xC0, 9, 0, 0})
	}
	f.Fuzz(func(t *testing.T, admin, io, data, accesses []byte) {
		r := newRig(t, mib, 512)
		r.Put(0, data[:min(len(data), page)])
		r.Put(r.Submissions(), io[:min(len(io), 3*64)])
		r.SetReg(0x1008, uint32(min(len(io)/64, 3)))
		r.Put(r.Admin().Submissions()+2*64, admin[:min(len(admin), 5*64)])
		r.SetReg(0x1000, uint32(2+min(len(admin)/64, 5)))
		bar := r.controller.Function().BARs[0].Handler
		devtest.Hammer(accesses, []devtest.Region{{Handler: bar, Size: 0x40}, {Handler: doorbells{bar}, Size: 0x28}}, func(n uint8) {
			r.guest.Clock.Advance(time.Duration(n) * time.Millisecond)
		})
		r.guest.Settle()
		r.migrate(r.disk)
	})
}

type doorbells struct{ devices.Handler }

func (d doorbells) Write(off uint64, p []byte) { d.Handler.Write(0x1000+off, p) }

// FuzzRestore changes the bytes of a saved state.
func FuzzRestore(f *testing.F) {
	golden, err := os.ReadFile("testdata/nvme-1.state")
	require.NoError(f, err)
	f.Add(golden)
	f.Fuzz(func(t *testing.T, state []byte) {
		r := newRig(t, mib, 512)
		require.NoError(t, r.controller.Pause(t.Context()))
		if schema := r.controller.Schema(); r.controller.Restore(schema, snapshot.NewDecoder(schema, state)) == nil {
			require.NoError(t, r.controller.Resume())
			r.Reap()
			r.migrate(r.disk)
		}
	})
}
