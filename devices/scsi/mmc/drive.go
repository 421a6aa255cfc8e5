package mmc

import (
	"encoding/binary"

	"ringo/devices"
	"ringo/devices/scsi/sense"
)

var be = binary.BigEndian

const (
	// BlockSize is the size of a medium's blocks in bytes.
	BlockSize = 2048
	// cdBlocks is the capacity of a CD of 80 minutes. A larger medium is a DVD.
	cdBlocks = 80 * 60 * 75
)

// Interface is the physical interface standard that a drive reports.
type Interface uint8

// The interfaces.
const (
	SCSI        Interface = 1
	SerialATAPI Interface = 7
)

// Drive is the state of a drive. Its owner guards it.
type Drive struct {
	on Interface
	State
}

// State is what is saved of a Drive.
type State struct {
	size             uint64 // of the medium that the host has put in; 0 without one
	ejected          bool   // by the guest, which does not see the medium any more
	open, locked     bool
	attention        bool // the next command learns that the medium has changed
	removed, arrived bool // media events that are not reported yet
	sense            sense.Code
}

// NewDrive makes a drive with a medium of so many bytes, or an empty one for 0.
func NewDrive(on Interface, size uint64) *Drive { return &Drive{on, State{size: size}} }

// blocks is the capacity of the medium that the guest sees; 0 without one.
func (d *Drive) blocks() uint32 {
	if d.ejected {
		return 0
	}
	return uint32(min(d.size/BlockSize, 1<<32-1))
}

func (d *Drive) isDVD() bool { return d.blocks() > cdBlocks }

// Change puts in a medium of so many bytes, or none for 0, even if the guest has locked the tray.
func (d *Drive) Change(size uint64) {
	had := d.blocks() != 0
	d.size = size
	d.announce(had)
}

// announce tells the guest of another medium, or of none. had says whether it saw one before.
func (d *Drive) announce(had bool) {
	d.ejected, d.open = false, false
	d.removed, d.arrived = d.removed || had, d.blocks() != 0
	d.attention = d.arrived
}

// Ejected reports whether the guest has ejected the medium that was put in last.
func (d *Drive) Ejected() bool { return d.ejected }

// PowerOn is the machine's reset. A medium that the guest has ejected stays out.
func (d *Drive) PowerOn() { d.State = State{size: d.size, ejected: d.ejected} }

// Reset is a reset by the guest's driver.
func (d *Drive) Reset() { d.locked, d.sense = false, sense.None }

// KeepSense stores the reason of a failure for REQUEST SENSE. A transport that returns it with the status need not.
func (d *Drive) KeepSense(c sense.Code) { d.sense = c }

// Restore takes back a state. If the medium here has another size, or is missing, the guest is told of a change.
func (d *Drive) Restore(s State) {
	here := d.size
	d.State, d.size = s, here
	if s.size != here {
		d.announce(s.size != 0 && !s.ejected)
	}
}

// Visit saves or restores the state.
func (s *State) Visit(f devices.Fields) {
	f.Visit("size", &s.size)
	f.Visit("ejected", &s.ejected)
	f.Visit("open", &s.open)
	f.Visit("locked", &s.locked)
	f.Visit("attention", &s.attention)
	f.Visit("removed", &s.removed)
	f.Visit("arrived", &s.arrived)
	f.Visit("sense", (*uint32)(&s.sense))
}
