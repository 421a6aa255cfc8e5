package scsi_test

import (
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/devtest"
	"ringo/devices/diskio/diskiotest"
	"ringo/devices/scsi"
	"ringo/snapshot"
)

var le, be = binary.LittleEndian, binary.BigEndian

const diskSize = 64 << 20

// call is a command, and what its driver has heard of it.
type call struct {
	to   scsi.Address
	cdb  []byte
	out  []byte
	room int

	done    bool
	refusal string // the controller's own answer, such as "no target"
	sense   uint32 // the key, the additional code and its qualifier
	in      []byte
}

// driver is a guest's driver of one kind of controller. The tests of the package run through each.
type driver interface {
	// send gives a command to the controller.
	send(c *call)
	// run lets time pass, and fills in the calls that have ended.
	run(d time.Duration)
	// abort ends a command, and resetUnit all of a unit. The result tells whether the guest may go on.
	abort(c *call) (over func() bool)
	resetUnit(a scsi.Address) (over func() bool)
	// events returns the new ones, as "added 1:0".
	events() []string
	// scribble overwrites the rings, and rings the doorbells.
	scribble(p []byte)
	device() devices.Device
}

var drivers = map[string]func(testing.TB, *scsi.Bus) driver{"virtio-scsi": newVirtioDriver, "pvscsi": newPVSCSIDriver}

// rig is a controller with two disks, at the targets 0 and 2.
type rig struct {
	driver
	t           *testing.T
	bus         *scsi.Bus
	disk, other *diskiotest.Disk
}

var second = scsi.Address{Target: 2}

func unitAt(a scsi.Address, d *diskiotest.Disk) scsi.Config {
	return scsi.Config{Address: a, Disk: d, Serial: "disk-" + a.String()}
}

// newRig lets change alter the first disk. The driver has not seen the units' reset yet.
func newRig(t *testing.T, kind string, change func(*scsi.Config)) *rig {
	r := &rig{t: t, disk: diskiotest.NewDisk(diskSize, 512), other: diskiotest.NewDisk(diskSize, 4096)}
	r.other.Seed = 2
	first := unitAt(scsi.Address{}, r.disk)
	if change != nil {
		change(&first)
	}
	var err error
	r.bus, err = scsi.NewBus([]scsi.Config{first, unitAt(second, r.other)})
	require.NoError(t, err)
	r.driver = drivers[kind](t, r.bus)
	return r
}

// onEach runs a test with each kind of controller, whose units are ready.
func onEach(t *testing.T, change func(*scsi.Config), test func(*testing.T, *rig)) {
	for kind := range drivers {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, kind, change)
				for _, a := range []scsi.Address{{}, second} {
					require.EqualValues(t, 0x06_29_00, r.do(call{to: a, cdb: testUnitReady}).sense)
				}
				test(t, r)
			})
		})
	}
}

func (r *rig) start(c call) *call {
	r.send(&c)
	r.run(0)
	return &c
}

func (r *rig) do(c call) *call {
	r.t.Helper()
	started := r.start(c)
	require.True(r.t, started.done, "command %#x", c.cdb[0])
	return started
}

// good requires that a command succeeds, and returns its data.
func (r *rig) good(c call) []byte {
	r.t.Helper()
	ended := r.do(c)
	require.Empty(r.t, ended.refusal)
	require.Zero(r.t, ended.sense, "the sense is %06x", ended.sense)
	return ended.in
}

// restart takes the controller through its saved state, as a migration does. It calls between while the controller is paused.
func (r *rig) restart(between func()) {
	d := r.device()
	require.NoError(r.t, d.Pause(r.t.Context()))
	state := devtest.State(r.t, d)
	d.Reset()
	between()
	require.NoError(r.t, d.Restore(d.Schema(), snapshot.NewDecoder(d.Schema(), state)))
	require.NoError(r.t, d.Resume())
	r.run(0)
}

var testUnitReady = make([]byte, 6)

func cdb10(opcode, flags byte, block uint32, count uint16) []byte {
	return append(be.AppendUint16(append(be.AppendUint32([]byte{opcode, flags}, block), 0), count), 0)
}

func cdb16(opcode, flags byte, block uint64, count uint32) []byte {
	return append(be.AppendUint32(be.AppendUint64([]byte{opcode, flags}, block), count), 0, 0)
}

// read and write are for the first disk.
func read(block uint32, count uint16) call {
	return call{cdb: cdb10(0x28, 0, block, count), room: 512 * int(count)}
}

func write(block uint32, data []byte) call {
	return call{cdb: cdb10(0x2A, 0, block, uint16(len(data)/512)), out: data}
}

func page(code byte) call { return call{cdb: []byte{0x12, 1, code, 0, 255, 0}, room: 255} }

// senseOf reads sense data in the fixed format.
func senseOf(p []byte) uint32 { return uint32(p[2]&0xF)<<16 | uint32(be.Uint16(p[12:])) }
