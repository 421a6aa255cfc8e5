package fat

import (
	"encoding/binary"
	"errors"
	"io"
)

// Errors of a volume.
var (
	ErrNotFAT   = errors.New("it has no FAT file system")
	ErrTooLarge = errors.New("its directories are too large")
)

const (
	maxReads       = 256
	maxClusterSize = 64 << 10
	firstCluster   = 2
)

var le = binary.LittleEndian

// Volume is a file system that is being read. Its offsets and sizes are in bytes.
type Volume struct {
	r                        io.ReaderAt
	table, data, clusterSize int64
	clusters, bits           int64
	// The root directory of FAT32 is a chain of clusters. The others have it before their data.
	rootAt, rootSize, rootCluster int64
	reads                         int
}

// Open reads the boot sector.
func Open(r io.ReaderAt) (*Volume, error) {
	v := &Volume{r: r}
	b, err := v.read(0, 512)
	if err != nil {
		return nil, err
	}
	field := func(short, long int) int64 {
		if n := le.Uint16(b[short:]); n != 0 {
			return int64(n)
		}
		return int64(le.Uint32(b[long:]))
	}
	sector := int64(le.Uint16(b[11:]))
	v.clusterSize = sector * int64(b[13])
	if sector%512 != 0 || v.clusterSize == 0 || v.clusterSize > maxClusterSize {
		return nil, ErrNotFAT
	}
	tables, tableSize, size := int64(b[16]), field(22, 36)*sector, field(19, 32)*sector
	v.table = sector * int64(le.Uint16(b[14:]))
	v.rootAt = v.table + tables*tableSize
	v.rootSize = int64(le.Uint16(b[17:])) * entrySize
	v.data = v.rootAt + (v.rootSize+sector-1)/sector*sector
	v.clusters = (size - v.data) / v.clusterSize
	switch {
	case v.rootSize == 0:
		v.bits, v.rootCluster = 32, int64(le.Uint32(b[44:]))
	case v.clusters < 4085:
		v.bits = 12
	default:
		v.bits = 16
	}
	return v, nil
}

func (v *Volume) read(at, size int64) ([]byte, error) {
	if v.reads == maxReads {
		return nil, ErrTooLarge
	}
	v.reads++
	p := make([]byte, size)
	if n, err := v.r.ReadAt(p, at); n < len(p) {
		return nil, err
	}
	return p, nil
}

// Root lists the root directory. With an error, it returns the entries before that.
func (v *Volume) Root() ([]Entry, error) {
	if v.rootSize == 0 {
		return v.listChain(v.rootCluster)
	}
	var l listing
	records, err := v.read(v.rootAt, v.rootSize)
	l.add(records)
	return l.entries, err
}

// List lists a directory, as Root does.
func (v *Volume) List(directory Entry) ([]Entry, error) { return v.listChain(directory.cluster) }

func (v *Volume) listChain(cluster int64) ([]Entry, error) {
	var l listing
	for {
		cluster &= 1<<min(v.bits, 28) - 1
		if cluster < firstCluster || cluster >= firstCluster+v.clusters {
			return l.entries, nil
		}
		records, err := v.read(v.data+(cluster-firstCluster)*v.clusterSize, v.clusterSize)
		l.add(records)
		if err != nil || l.isComplete {
			return l.entries, err
		}
		if len(l.entries) > maxEntries {
			return l.entries, ErrTooLarge
		}
		bit := cluster * v.bits
		link, err := v.read(v.table+bit/8, 4)
		if err != nil {
			return l.entries, err
		}
		cluster = int64(le.Uint32(link) >> (bit % 8))
	}
}
