package scsitest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"time"
)

// Unmapped is what a sector reads as after an UNMAP.
const Unmapped = 0xdd

// Reply is how a command has ended.
type Reply struct {
	Status byte
	Sense  []byte
	Data   []byte
}

// Check returns CHECK CONDITION with sense data in the fixed format.
func Check(key, asc, ascq byte) Reply {
	return Reply{Status: 2, Sense: []byte{0x70, 2: key, 7: 10, 12: asc, 13: ascq, 17: 0}}
}

// Unit is a logical unit. Once a driver uses it, its fields are accessed within With.
type Unit struct {
	Type       byte // peripheral device type
	Sector     int
	Sectors    uint64
	Serial     string
	NAA        []byte
	Thin       bool
	ReadsZero  bool   // unmapped sectors do: LBPRZ
	MaxUnmap   uint32 // sectors
	Protected  bool
	NoCaching  bool // it has no caching mode page
	NoMedium   bool
	Removable  bool
	Stopped    bool            // until START STOP UNIT
	ReadyAt    time.Time       // it is becoming ready until then
	Rejects    []byte          // operation codes that it does not implement
	Faults     []Reply         // of the next commands other than INQUIRY and REPORT LUNS
	Count      [256]int        // commands received, by operation code
	VPDs       int             // requests for vital product data
	SameUnmaps int             // WRITE SAME commands that have unmapped sectors
	Dirty      bool            // its cache has writes
	Logs       map[byte][]byte // the parameters of log pages; nil: it has no LOG SENSE

	mu     sync.Mutex
	stored map[uint64][]byte
}

// NewDisk returns a disk that has just been powered on.
func NewDisk(sector int, sectors uint64) *Unit {
	return &Unit{Sector: sector, Sectors: sectors, Faults: []Reply{Check(6, 0x29, 0)}, stored: map[uint64][]byte{}}
}

// HealthLogs returns the log pages of an SSD with an informational exception, and with wear percent of its endurance
// used.
func HealthLogs(asc, ascq, wear byte) map[byte][]byte {
	return map[byte][]byte{0: {0, 0x11, 0x2f}, 0x11: {0, 1, 3, 4, 7: wear}, 0x2f: {0, 0, 3, 4, asc, ascq, 35, 60}}
}

// With calls f while the unit executes no command.
func (u *Unit) With(f func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	f()
}

// Contents returns n sectors from lba on.
func (u *Unit) Contents(lba, n uint64) []byte {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.read(lba, n)
}

func (u *Unit) read(lba, n uint64) []byte {
	b := make([]byte, int(n)*u.Sector)
	for i := range n {
		copy(b[int(i)*u.Sector:], u.stored[lba+i])
	}
	return b
}

// Target is the logical units of a target, by LUN.
type Target map[uint16]*Unit

// Execute executes a command with the data that the initiator has sent.
func (t Target) Execute(lun uint16, cdb, out []byte) Reply {
	u := t[lun]
	switch {
	case cdb[0] == 0xa0 && (u == nil || !slices.Contains(u.Rejects, 0xa0)):
		list := binary.BigEndian.AppendUint64(nil, uint64(8*len(t))<<32)
		for n := range uint16(256) {
			if t[n] != nil {
				list = binary.BigEndian.AppendUint64(list, uint64(n)<<48)
			}
		}
		return data(list, int(binary.BigEndian.Uint32(cdb[6:])))
	case u == nil:
		return Check(5, 0x25, 0)
	}
	return u.Execute(cdb, out)
}

func data(b []byte, allocation int) Reply { return Reply{Data: b[:min(len(b), allocation)]} }

// Execute executes a command with the data that the initiator has sent.
func (u *Unit) Execute(cdb, out []byte) Reply {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.Count[cdb[0]]++
	switch {
	case slices.Contains(u.Rejects, cdb[0]):
		return Check(5, 0x20, 0)
	case cdb[0] == 0x12:
		return u.inquiry(cdb)
	case len(u.Faults) > 0:
		r := u.Faults[0]
		u.Faults = u.Faults[1:]
		return r
	case u.NoMedium:
		return Check(2, 0x3a, 0)
	case cdb[0] == 0x1b:
		u.Stopped = cdb[4]&1 == 0
		return Reply{}
	case u.Stopped:
		return Check(2, 4, 2)
	case time.Now().Before(u.ReadyAt):
		return Check(2, 4, 1)
	}
	return u.access(cdb, out)
}

func (u *Unit) access(cdb, out []byte) Reply {
	be := binary.BigEndian
	switch cdb[0] {
	case 0x00:
		return Reply{}
	case 0x1a:
		return u.modeSense(cdb)
	case 0x4d:
		if page, ok := u.Logs[cdb[2]&0x3f]; ok && cdb[2]>>6 == 1 {
			return data(append([]byte{cdb[2] & 0x3f, 3: byte(len(page))}, page...), int(be.Uint16(cdb[7:])))
		}
	case 0x25:
		return Reply{Data: be.AppendUint32(be.AppendUint32(nil, uint32(min(u.Sectors-1, 1<<32-1))), uint32(u.Sector))}
	case 0x9e:
		b := append(be.AppendUint32(be.AppendUint64(nil, u.Sectors-1), uint32(u.Sector)), make([]byte, 20)...)
		if u.Sector == 512 {
			b[13] = 3
		}
		if u.Thin {
			b[14] = 0x80
		}
		if u.ReadsZero {
			b[14] |= 0x40
		}
		return data(b, int(be.Uint32(cdb[10:])))
	case 0x35:
		u.Dirty = false
		return Reply{}
	case 0x28, 0x2a:
		return u.transfer(cdb[0] == 0x2a, cdb[1]&8 != 0, uint64(be.Uint32(cdb[2:])), uint64(be.Uint16(cdb[7:])), out)
	case 0x88, 0x8a:
		return u.transfer(cdb[0] == 0x8a, cdb[1]&8 != 0, be.Uint64(cdb[2:]), uint64(be.Uint32(cdb[10:])), out)
	case 0x93:
		n := be.Uint32(cdb[10:])
		if cdb[1]&8 != 0 && u.Thin {
			u.SameUnmaps++
			if !u.ReadsZero {
				out = bytes.Repeat([]byte{Unmapped}, len(out))
			}
		}
		return u.transfer(true, false, be.Uint64(cdb[2:]), uint64(n), bytes.Repeat(out, int(n)))
	case 0x42:
		n := be.Uint32(out[16:])
		if int(be.Uint16(cdb[7:])) != len(out) || int(be.Uint16(out)) != len(out)-2 || be.Uint16(out[2:]) != 16 || n > u.MaxUnmap {
			return Check(5, 0x26, 0)
		}
		return u.transfer(true, false, be.Uint64(out[8:]), uint64(n), bytes.Repeat([]byte{Unmapped}, int(n)*u.Sector))
	}
	return Check(5, 0x20, 0)
}

func (u *Unit) transfer(write, fua bool, lba, n uint64, out []byte) Reply {
	switch {
	case lba+n > u.Sectors:
		return Check(5, 0x21, 0)
	case !write:
		return Reply{Data: u.read(lba, n)}
	case u.Protected:
		return Check(7, 0x27, 0)
	case fua && u.NoCaching:
		return Check(5, 0x24, 0)
	case len(out) != int(n)*u.Sector:
		panic(fmt.Sprintf("%d bytes for %d sectors", len(out), n))
	}
	for sector := range slices.Chunk(out, u.Sector) {
		u.stored[lba] = bytes.Clone(sector)
		lba++
	}
	u.Dirty = u.Dirty || !fua
	return Reply{}
}

func (u *Unit) modeSense(cdb []byte) Reply {
	b := []byte{3: 8, 11: 0} // the header and a block descriptor
	if u.Protected {
		b[2] |= 0x80
	}
	if cdb[2] == 0x3f {
		b = append(b, []byte{0x01, 10, 11: 0}...) // error recovery
	}
	if !u.NoCaching {
		b[2] |= 0x10
		b = append(b, []byte{0x88, 18, 4, 19: 0}...)
	}
	b[0] = byte(len(b) - 1)
	return data(b, int(cdb[4]))
}

func (u *Unit) inquiry(cdb []byte) Reply {
	allocation := int(binary.BigEndian.Uint16(cdb[3:]))
	if cdb[1]&1 == 0 {
		rmb := byte(0)
		if u.Removable {
			rmb = 0x80
		}
		return data(append([]byte{u.Type, rmb, 2: 6, 3: 2, 4: 31, 7: 0}, "FAKE    DISK            1.0 "...), allocation)
	}
	u.VPDs++
	var page []byte
	switch {
	case cdb[2] == 0x80 && u.Serial != "":
		page = []byte("  " + u.Serial)
	case cdb[2] == 0x83 && u.NAA != nil: // the target port's name comes first
		page = append([]byte{1, 0x13, 0, 8, 0x50, 11: 1, 12: 1, 13: 3, 15: byte(len(u.NAA))}, u.NAA...)
	case cdb[2] == 0xb0 && u.Thin:
		page = make([]byte, 60)
		binary.BigEndian.PutUint32(page[16:], u.MaxUnmap)
	case cdb[2] == 0xb2 && u.Thin:
		page = []byte{0, 0xc0, 2, 0}
	default:
		return Check(5, 0x24, 0)
	}
	return data(append([]byte{u.Type, cdb[2], 0, byte(len(page))}, page...), allocation)
}
