package replica

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"ringo/api/v1"
	"ringo/storage/block"
	"ringo/storage/pool"
)

// instant is the source's VM at one time. Its manifest is a read-only volume, which is made after the
// snapshots that it names and appears at once; so each manifest is whole.
type instant struct {
	Taken    time.Time      `json:"taken"`          // by this installation's clock, before the source's snapshot
	Snapshot v1.SnapshotRef `json:"snapshot"`       // at the source
	Text     string         `json:"text"`           // the source's definition
	Name     string         `json:"name,omitempty"` // the VM's at the source; absent if it has no ID
	Identity v1.VMIdentity  `json:"identity,omitzero"`
	UUID     string         `json:"uuid,omitempty"`
	MACs     []string       `json:"macs,omitempty"`
	Firewall []string       `json:"firewall,omitempty"` // the firewall groups that apply through its tags at the source
	NVRAM    []byte         `json:"nvram,omitempty"`
	Disks    []disk         `json:"disks"`

	NetworkNames [][]string `json:"network-names,omitempty"` // see v1.Export

	// Number identifies the instant's recovery point, and Others lists the replica's other points. A partial
	// instant has neither.
	Number int     `json:"number,omitempty"`
	Others []point `json:"others,omitempty"`
	pointHold
	// CompareFrom is the number of the first point after the last automatic hold. No sync is compared with an
	// earlier point.
	CompareFrom int `json:"compare-from,omitempty"`

	// Partial means that the sync was interrupted. Confirmed means that it was a resync, which an administrator
	// confirmed.
	Partial   bool `json:"partial,omitempty"`
	Confirmed bool `json:"confirmed,omitempty"`
	// BaseOnly says that it lacks disks, and only saves the first sync after a reversal from copying all.
	BaseOnly bool `json:"base-only,omitempty"`
	// Promoting is the node that has begun to make a VM of it. No sync touches the volumes from then on.
	Promoting string `json:"promoting,omitempty"`

	manifest string // the volume, without its pool
}

// firstPoint is the number of the first recovery point. A manifest of release 0.3 has no number, and gets this
// one.
const firstPoint = 1

// disk is a disk of an instant.
type disk struct {
	Number   int    `json:"number"` // in the definition
	Source   string `json:"source"` // as the export has it
	Size     uint64 `json:"size"`
	Volume   string `json:"volume"`   // POOL/NAME
	Snapshot string `json:"snapshot"` // the volume's snapshot, also as POOL/NAME

	Done        uint64 `json:"done"` // how many bytes, from the start, have this instant's content
	Incremental bool   `json:"incremental,omitempty"`
}

func (x *instant) size() (sum uint64) {
	for _, k := range x.Disks {
		sum += k.Size
	}
	return sum
}

func (x *instant) done() (sum uint64) {
	for _, k := range x.Disks {
		sum += k.Done
	}
	return sum
}

// findDisk returns a disk of an instant that may be nil.
func (x *instant) findDisk(is func(disk) bool) *disk {
	if x != nil {
		if i := slices.IndexFunc(x.Disks, is); i >= 0 {
			return &x.Disks[i]
		}
	}
	return nil
}

// A manifest has the magic, a version, the length of the JSON and its CRC-32C, little-endian, and then that.
const (
	manifestMagic   = "RINGOREP"
	manifestVersion = 1
	manifestHeader  = 20
	manifestBlock   = 4096
	maxManifest     = 8 * maxAnswer // JSON escapes a character in up to six
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)

	errDamaged = errors.New("it is damaged, or of a later version of Ringo")
)

func (x *instant) encode() []byte {
	text := encoded(x)
	p := []byte(manifestMagic)
	for _, n := range []uint32{manifestVersion, uint32(len(text)), crc32.Checksum(text, castagnoli)} {
		p = binary.LittleEndian.AppendUint32(p, n)
	}
	p = append(p, text...)
	return append(p, make([]byte, -len(p)&(manifestBlock-1))...)
}

func readManifest(d block.Disk) (*instant, error) {
	if size := d.Info().Size; size < manifestBlock || size > maxManifest {
		return nil, errDamaged
	}
	p := make([]byte, d.Info().Size)
	if err := block.ReadAt(d, p, 0); errors.Is(err, block.ErrMedium) {
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	} else if err != nil {
		return nil, err
	}
	number := func(at int) uint32 { return binary.LittleEndian.Uint32(p[at:]) }
	text, x := p[manifestHeader:], new(instant)
	text = text[:min(len(text), int(number(12)))]
	if string(p[:8]) != manifestMagic || number(8) != manifestVersion || number(16) != crc32.Checksum(text, castagnoli) || json.Unmarshal(text, x) != nil {
		return nil, errDamaged
	}
	x.Number = max(x.Number, firstPoint)
	return x, nil
}

// absent reports whether an error says that a volume is not there.
func absent(err error) bool { return errors.Is(err, pool.ErrAbsent) }
