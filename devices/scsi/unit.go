package scsi

import (
	"math/bits"
	"sync"
	"sync/atomic"

	"ringo/devices/diskio"
	"ringo/devices/scsi/mmc"
	"ringo/devices/scsi/sense"
	"ringo/storage/block"
)

// Config describes a logical unit.
type Config struct {
	Address
	Identity
	// Backend has the disk, or the medium of a CD drive, which may have none. A medium's sectors must not be larger than
	// a CD's blocks.
	diskio.Backend
	CDROM bool
	// OnEject is called when the guest has ejected the medium, and again at each resume until the medium is changed. It
	// must not wait, and may be nil.
	OnEject func()
}

// Identity is what INQUIRY reports. Guests make the names in /dev/disk/by-id of it.
type Identity struct {
	Vendor, Product string // up to 8 and 16 characters; empty for Ringo's own
	Serial          string
	WWN             []byte // an NAA designator of 8 or 16 bytes, or none
}

// Unit is a logical unit: a disk or a CD drive.
type Unit struct {
	address  Address
	rank     int // by the order in which the units were added
	identity Identity
	backend  atomic.Pointer[diskio.Backend]
	pending  atomic.Uint32 // a bit for each of attentions

	// These are a disk's.
	shift        uint // of the size of a block
	readOnly     bool
	blocks       atomic.Uint64
	writeThrough atomic.Bool

	// These are a CD drive's.
	mu      sync.Mutex
	drive   *mmc.Drive // nil for a disk
	onEject func()
}

// attentions are the unit attention conditions, in the order in which they are reported.
var attentions = [...]sense.Code{sense.Reset, sense.CapacityChanged, sense.UnitsChanged}

// The bits of Unit.pending.
const (
	wasReset = 1 << iota
	wasResized
	unitsChanged
	// isUnknown is no attention. It says that the guest has not looked at a unit that was plugged in. Its commands are then
	// meant for the unit that had the address before.
	isUnknown
)

func newUnit(c Config) *Unit {
	u := &Unit{address: c.Address, identity: c.Identity, onEject: c.OnEject}
	u.backend.Store(&c.Backend)
	if c.CDROM {
		u.drive = mmc.NewDrive(mmc.SCSI, sizeOf(c.Disk))
	} else {
		info := c.Disk.Info()
		u.shift, u.readOnly = uint(bits.TrailingZeros32(info.Sector)), info.ReadOnly
		u.measure()
	}
	u.reset()
	return u
}

func sizeOf(medium block.Disk) uint64 {
	if medium == nil {
		return 0
	}
	return medium.Info().Size
}

func (u *Unit) disk() block.Disk { return u.backend.Load().Disk }

// measure keeps the disk's size, since Info is too slow for each command.
func (u *Unit) measure() { u.blocks.Store(u.disk().Info().Size >> u.shift) }

// reset is a logical unit reset. The driver reads everything again after it, so it replaces the other attentions.
//
// A write cache that is off stays off. Linux would not notice a change, and so would send no flushes.
func (u *Unit) reset() {
	u.pending.Or(wasReset)
	u.pending.And(wasReset | isUnknown)
	if u.drive != nil {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.drive.Reset()
	}
}

// takeAttention clears the first pending unit attention, and returns it; sense.None if there is none.
func (u *Unit) takeAttention() sense.Code {
	for i, code := range attentions {
		if bit := uint32(1) << i; u.pending.And(^bit)&bit != 0 {
			return code
		}
	}
	return sense.None
}
