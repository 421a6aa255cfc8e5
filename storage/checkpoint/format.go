package checkpoint

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"ringo/storage/block"
)

// Version is the newest format, which adds About.MemoryEnd. A checkpoint without that has version 1,
// so that older versions of Ringo can read it.
const Version = 2

const (
	magic    = "RINGOCHK"
	head     = 4096
	stateAt  = 1 << 20
	memoryAt = 64 << 20
	align    = 1 << 20
	// memoryGap is how much further a VM's memory reaches than it is large: there is a gap
	// below 4 GiB.
	memoryGap = 4 << 30
)

// Errors of Open.
var (
	ErrNone    = errors.New("there is no snapshot of a VM")
	ErrNewer   = errors.New("the snapshot is of a newer version of Ringo")
	ErrDamaged = errors.New("the snapshot is damaged")
)

// About describes the VM, apart from its state and memory.
type About struct {
	VM         string            `json:"vm"`
	Identity   string            `json:"identity,omitempty"` // tells the VM from others that have had its name
	Made       time.Time         `json:"made"`
	Definition string            `json:"definition"`      // its entry in ringo.yaml
	Files      map[string]string `json:"files"`           // of the bundle that it uses, with their checksums
	Volumes    map[string]string `json:"volumes"`         // each with the snapshot of it
	NVRAM      []byte            `json:"nvram,omitempty"` // of a machine that has any
	// Memory is 0 if only disks were kept. Then there is no state either.
	Memory uint64         `json:"memory"`
	Ran    bool           `json:"ran"`
	Disks  map[int]uint64 `json:"disks"` // the sizes of its RAM disks, by number
	State  uint64         `json:"state"` // bytes
	// Node has the VM, if that is a local VM and the checkpoint lies in a cluster pool.
	Node string `json:"node,omitempty"`
	// Renamed is set in the copy that a rename of the VM has made.
	Renamed Rename `json:"renamed,omitzero"`
	// Moved is set in a copy of the checkpoint that was made when a disk or the VM moved.
	Moved Move   `json:"moved,omitzero"`
	Notes string `json:"notes,omitempty"`
	// MemoryEnd is the address after the region of hot-added memory; 0 if the VM has none.
	MemoryEnd uint64 `json:"memory-end,omitempty"`
	// CPU is the baseline that the guest has seen, or null for the host's processor. Releases up to 0.3 did not set it.
	CPU json.RawMessage `json:"cpu,omitempty"`
	// Nested and TSCHz are the hv.Traits of a guest with nested virtualization, if its memory was kept.
	Nested []string `json:"nested,omitempty"`
	TSCHz  uint64   `json:"tsc-hz,omitempty"`
	// On says that the VM was running or paused. Releases up to 0.3 did not set it.
	On      bool      `json:"on,omitempty"`
	Expires time.Time `json:"expires,omitzero"`
	// IsID says that Identity is the VM's ID. VM and Definition then have the name that it had at the time.
	IsID bool `json:"is-id,omitempty"`
	// LeftOut describes the disks that the VM's definition excludes from snapshots.
	LeftOut []string `json:"left-out,omitempty"`
}

// Rename names the earlier name of a VM, and the node that has changed it; empty outside a cluster.
type Rename struct {
	From string `json:"from"`
	Node string `json:"node,omitempty"`
}

// Move tells a copy of a checkpoint from its original.
type Move struct {
	Count int `json:"count"` // how many times it was copied since the snapshot was taken
	// To is the destination of a migration that has made the copy in a cluster pool.
	To string `json:"to,omitempty"`
}

// memoryEnd is the highest address that memory can reach.
func (a *About) memoryEnd() uint64 { return max(a.Memory+memoryGap, a.MemoryEnd) }

func (a *About) version() uint32 {
	if a.MemoryEnd == 0 {
		return 1
	}
	return Version
}

// SizeWithoutMemory is the Size of a checkpoint that has only its description.
const SizeWithoutMemory = stateAt

// Size is the disk size that the checkpoint needs. A thin volume allocates less.
func (a *About) Size() uint64 {
	if a.Memory == 0 {
		return SizeWithoutMemory
	}
	_, end := a.diskOffsets()
	return end
}

// diskOffsets returns where each disk begins, and where the last one ends.
func (a *About) diskOffsets() (at map[int]uint64, end uint64) {
	at, end = map[int]uint64{}, memoryAt+a.memoryEnd()
	for i := range 256 {
		if size, ok := a.Disks[i]; ok {
			at[i] = end
			end += (size + align - 1) / align * align
		}
	}
	return at, end
}

// Header returns the bytes with which a checkpoint of this description begins.
func (a *About) Header() ([]byte, error) {
	text, err := json.Marshal(a)
	if err != nil {
		return nil, err
	}
	if len(text) > stateAt-head {
		return nil, fmt.Errorf("the VM's definition is too long to be kept: %d bytes", len(text))
	}
	b := append(header(a.version(), text), text...)
	return append(b, make([]byte, -len(b)&4095)...), nil
}

// header is the first block.
func header(version uint32, text []byte) []byte {
	b := make([]byte, head)
	copy(b, magic)
	binary.LittleEndian.PutUint32(b[12:], version)
	binary.LittleEndian.PutUint32(b[16:], uint32(len(text)))
	binary.LittleEndian.PutUint32(b[20:], crc32.Checksum(text, castagnoli))
	binary.LittleEndian.PutUint32(b[8:], crc32.Checksum(b[12:], castagnoli))
	return b
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// read parses the header and the description.
func read(d block.Disk) (*About, error) {
	if d.Info().Size < stateAt {
		return nil, ErrNone
	}
	b := make([]byte, head)
	if err := block.ReadAt(d, b, 0); err != nil {
		return nil, err
	}
	if string(b[:8]) != magic {
		return nil, ErrNone
	}
	if crc32.Checksum(b[12:], castagnoli) != binary.LittleEndian.Uint32(b[8:]) {
		return nil, fmt.Errorf("%w: its first block has another checksum", ErrDamaged)
	}
	if v := binary.LittleEndian.Uint32(b[12:]); v == 0 || v > Version {
		return nil, fmt.Errorf("%w: its format has version %d, and this one knows %d", ErrNewer, v, Version)
	}
	n := binary.LittleEndian.Uint32(b[16:])
	if n > stateAt-head {
		return nil, fmt.Errorf("%w: its description has %d bytes", ErrDamaged, n)
	}
	text := make([]byte, (n+4095)&^4095)
	if err := block.ReadAt(d, text, head); err != nil {
		return nil, err
	}
	text = text[:n]
	if crc32.Checksum(text, castagnoli) != binary.LittleEndian.Uint32(b[20:]) {
		return nil, fmt.Errorf("%w: its description has another checksum", ErrDamaged)
	}
	a := new(About)
	if err := json.Unmarshal(text, a); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if a.State > memoryAt-stateAt || max(a.Memory, a.MemoryEnd) > 1<<50 || a.Size() > d.Info().Size {
		return nil, fmt.Errorf("%w: it does not fit into its disk", ErrDamaged)
	}
	return a, nil
}
