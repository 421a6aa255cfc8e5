package ahci_test

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/ahci"
	"ringo/devices/ahci/ahcitest"
	"ringo/devices/devtest"
	"ringo/devices/diskio/diskiotest"
	"ringo/snapshot"
)

func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

func bothDrives() []ahci.Drive {
	return []ahci.Drive{drive(diskiotest.NewDisk(mib, 512)), cdrom(iso(1, mib))}
}

func TestGolden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		drives := bothDrives()
		r := newRig(t, drives...)
		r.data(lock)
		r.send(read10(9999, 1))
		r.Number, r.Base = 0, mib/2
		r.Start()
		r.expect(succeeded, command{Opcode: 0xEF, Features: 0x82})
		r.expect(notFound, ahcitest.Queued(false, 0, 9999, 1, buffer(512)...))
		drives[0].Disk.(*diskiotest.Disk).Stall = true
		r.Issue(5, ahcitest.Queued(true, 5, 8, 1, buffer(512)...))
		require.NoError(t, r.controller.Pause(t.Context()))
		devtest.Golden(t, "testdata/ahci-1.state", r.controller, unplugged(t, bothDrives()...).controller)
		devtest.RoundTrip(t, r.controller, unplugged(t, bothDrives()...).controller)

		schema, state := r.controller.Schema(), devtest.State(t, r.controller)
		require.ErrorContains(t, unplugged(t, drives[0]).controller.Restore(schema, snapshot.NewDecoder(schema, state)), "ports")
		require.ErrorContains(t, unplugged(t, drives[1], drives[0]).controller.Restore(schema, snapshot.NewDecoder(schema, state)), "cdrom")
	})
}

// exercise lets a controller work, and checks that it pauses with a state that can be restored.
func (r *rig) exercise(accesses []byte) {
	bar := r.controller.Function().BARs[5]
	devtest.Hammer(accesses, []devtest.Region{{Handler: bar.Handler, Size: 0x200}}, func(n uint8) {
		r.guest.Clock.Advance(time.Duration(n) * 10 * time.Millisecond)
	})
	r.guest.Settle()
	r.migrate(bothDrives()...)
}

// FuzzCommands has the FIS, the packet and the PRD table of a command for each drive, and then
// accesses to the registers.
func FuzzCommands(f *testing.F) {
	regions := le.AppendUint64(le.AppendUint64(nil, dataAt), 4095<<32)
	for _, opcode := range []byte{0x06, 0x20, 0x2F, 0x35, 0x61, 0xA1, 0xEC, 0xEF} {
		f.Add([]byte{0x27, 0x80, opcode, 1, 7: 0x40, 12: 1}, []byte{}, regions, []byte{0x82, 0x18, 1, 0, 0, 0, 0, 0xC0, 9, 0, 0})
	}
	for _, opcode := range []byte{0x03, 0x12, 0x1A, 0x1B, 0x28, 0x42, 0x43, 0x46, 0x4A, 0x51, 0x52, 0x5A, 0xAD, 0xBD, 0xBE} {
		f.Add([]byte{0x27, 0x80, 0xA0}, []byte{opcode, 8: 2}, regions, []byte{})
	}
	f.Fuzz(func(t *testing.T, fis, cdb, regions, accesses []byte) {
		r := newRig(t, bothDrives()...)
		for r.Number = range 2 {
			r.Start()
			n := min(len(regions)/16, ahcitest.MaxRegions)
			r.Build(0, command{Packet: cdb, Regions: make([]region, n)})
			r.Put(r.Table(0), fis[:min(len(fis), 20)])
			r.Put(r.Table(0)+0x80, regions[:16*n])
			r.SetReg(ahcitest.PxCI, 1)
		}
		r.exercise(accesses)
	})
}

// FuzzRestore changes the bytes of a saved state.
func FuzzRestore(f *testing.F) {
	golden, err := os.ReadFile("testdata/ahci-1.state")
	require.NoError(f, err)
	f.Add(golden)
	f.Fuzz(func(t *testing.T, state []byte) {
		r := newRig(t, bothDrives()...)
		require.NoError(t, r.controller.Pause(t.Context()))
		if schema := r.controller.Schema(); r.controller.Restore(schema, snapshot.NewDecoder(schema, state)) == nil {
			require.NoError(t, r.controller.Resume())
			r.exercise(nil)
		}
	})
}
