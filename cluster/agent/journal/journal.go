package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"

	"ringo/cluster/core"
	"ringo/internal/oplock"
	"ringo/storage/block"
)

const (
	magic   = "RINGOLOG"
	version = 1
	unit    = 4096 // records begin at multiples of it, so that none is written twice
	header  = 48
	marks   = 2 // units before the halves

	// MinSize is the size of the smallest disk that takes a journal.
	MinSize = 64 << 10
)

var (
	// ErrNone says that no journal lies on the disk.
	ErrNone = errors.New("there is no log of a cluster on this disk")
	// ErrVersion says that a later version of Ringo wrote it.
	ErrVersion = errors.New("the log of the cluster on this disk has a format that this version of Ringo does not know")
	// ErrDamaged says that something is lost that was safe.
	ErrDamaged = errors.New("the log of the cluster on this disk is damaged")
	// ErrFull says that the disk is too small.
	ErrFull = errors.New("no room for the log of the cluster")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Journal is on a disk. Any goroutine may use it.
type Journal struct {
	disk block.Disk
	salt uint64 // in all records: what users write into a definition is never taken for one

	mu     oplock.Mutex
	stored core.Stored
	place
	failed error
}

// place is where the next record goes.
type place struct {
	generation uint64 // of the half; its parity says which one it is
	sequence   uint64
	at         uint64 // in the half
}

// half is the size of each of the two parts that hold records.
func (j *Journal) half() uint64 { return (j.disk.Info().Size/unit - marks) / 2 * unit }

func (j *Journal) start(generation uint64) uint64 { return marks*unit + generation%2*j.half() }

// record is header and content, in whole units.
func (j *Journal) record(generation, sequence uint64, content []byte) []byte {
	r := make([]byte, (header+len(content)+unit-1)/unit*unit)
	copy(r, magic)
	binary.LittleEndian.PutUint32(r[12:], version)
	binary.LittleEndian.PutUint64(r[16:], generation)
	binary.LittleEndian.PutUint64(r[24:], sequence)
	binary.LittleEndian.PutUint64(r[32:], uint64(len(content)))
	binary.LittleEndian.PutUint64(r[40:], j.salt)
	copy(r[header:], content)
	binary.LittleEndian.PutUint32(r[8:], crc32.Checksum(r[12:header+len(content)], castagnoli))
	return r
}

// found is a record that was read.
type found struct {
	version              uint32
	generation, sequence uint64
	salt                 uint64
	content              []byte
	size                 uint64
}

// look reads the record at the beginning of b; nil if there is none.
func look(b []byte) *found {
	if len(b) < header || string(b[:8]) != magic {
		return nil
	}
	n := binary.LittleEndian.Uint64(b[32:])
	if n > uint64(len(b)-header) || crc32.Checksum(b[12:header+n], castagnoli) != binary.LittleEndian.Uint32(b[8:]) {
		return nil
	}
	return &found{
		version: binary.LittleEndian.Uint32(b[12:]), generation: binary.LittleEndian.Uint64(b[16:]), sequence: binary.LittleEndian.Uint64(b[24:]),
		salt:    binary.LittleEndian.Uint64(b[40:]),
		content: b[header : header+n : header+n], size: (header + n + unit - 1) / unit * unit,
	}
}

// Create makes an empty journal. What lies on the disk is lost.
func Create(d block.Disk) (*Journal, error) { return create(d, rand.Uint64()) }

func create(d block.Disk, salt uint64) (*Journal, error) {
	if size := d.Info().Size; size < MinSize {
		return nil, fmt.Errorf("%w: the disk has %d bytes, and it takes %d", ErrFull, size, MinSize)
	}
	j := &Journal{disk: d, salt: salt}
	for _, at := range []uint64{0, unit, j.start(0), j.start(1)} {
		if err := block.WriteAt(d, make([]byte, unit), at); err != nil {
			return nil, err
		}
	}
	if err := block.Sync(d); err != nil {
		return nil, err
	}
	return j, j.turn()
}

// Open reads a journal.
func Open(d block.Disk) (*Journal, error) {
	if d.Info().Size < MinSize {
		return nil, ErrNone
	}
	j := &Journal{disk: d}
	head := make([]byte, marks*unit)
	if err := block.ReadAt(d, head, 0); err != nil {
		return nil, err
	}
	var marked uint64
	for i := range marks {
		if f := look(head[i*unit : (i+1)*unit]); f != nil {
			if f.version != version {
				return nil, fmt.Errorf("%w: found version %d, this one knows %d", ErrVersion, f.version, version)
			}
			marked, j.salt = max(marked, f.generation), f.salt
		}
	}
	if marked == 0 {
		return nil, ErrNone
	}
	// The other half may begin newer than the mark, if the power was cut before that.
	for _, g := range []uint64{marked + 1, marked} {
		b := make([]byte, j.half())
		if err := block.ReadAt(d, b, j.start(g)); err != nil {
			return nil, err
		}
		if f := look(b); f == nil || f.generation != g || f.sequence != 0 || f.salt != j.salt {
			continue
		}
		j.generation = g
		if err := j.read(b); err != nil {
			return nil, err
		}
		if g == marked {
			return j, nil
		}
		return j, j.put(j.record(g, 0, nil), g%marks*unit)
	}
	return nil, fmt.Errorf("%w: part %d of it does not begin as it should", ErrDamaged, marked)
}

// read takes all records of a half.
func (j *Journal) read(b []byte) error {
	for {
		f := look(b[j.at:])
		if f == nil || f.salt != j.salt || f.generation != j.generation || f.sequence != j.sequence {
			break
		}
		d := &decoder{rest: f.content}
		for len(d.rest) > 0 && d.err == nil {
			if w := d.write(); d.err == nil {
				j.stored.Apply(w)
			}
		}
		if d.err != nil {
			return fmt.Errorf("%w: record %d: %w", ErrDamaged, f.sequence, d.err)
		}
		j.sequence++
		j.at += f.size
		if j.at == uint64(len(b)) {
			return nil
		}
	}
	// The last record may be broken: it was never safe. But nothing comes after it.
	for at := j.at + unit; at < uint64(len(b)); at += unit {
		if f := look(b[at:]); f != nil && f.salt == j.salt && f.generation == j.generation && f.sequence > j.sequence {
			return fmt.Errorf("%w: record %d is broken, and there is record %d", ErrDamaged, j.sequence, f.sequence)
		}
	}
	return nil
}

// Stored is what the journal has. Nobody may change it, and the next Append does.
func (j *Journal) Stored() *core.Stored {
	j.mu.Lock()
	defer j.mu.Unlock()
	return &j.stored
}

// Append writes. When it returns nil all of it is safe. After an error nobody knows what
// is on the disk, so the journal takes nothing more until Retry has succeeded.
func (j *Journal) Append(writes ...*core.Write) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.failed != nil {
		return j.failed
	}
	var e encoder
	for _, w := range writes {
		e.write(w)
		j.stored.Apply(w)
	}
	r := j.record(j.generation, j.sequence, e)
	if j.at+uint64(len(r)) > j.half() {
		j.failed = j.turn()
		return j.failed
	}
	if j.failed = j.put(r, j.start(j.generation)+j.at); j.failed == nil {
		j.sequence++
		j.at += uint64(len(r))
	}
	return j.failed
}

// Retry writes all that the journal has to its other half, with the writes of the Append
// that failed. When it returns nil they are safe.
func (j *Journal) Retry() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.failed != nil {
		j.failed = j.turn()
	}
	return j.failed
}

func (j *Journal) put(b []byte, at uint64) error {
	if err := block.WriteAt(j.disk, b, at); err != nil {
		return err
	}
	return block.Sync(j.disk)
}

// turn begins the other half with all that the journal has. Only when that is safe
// is it marked as the one that counts.
func (j *Journal) turn() error {
	next := j.generation + 1
	var e encoder
	e.write(j.stored.Write())
	r := j.record(next, 0, e)
	if uint64(len(r)) > j.half() {
		return fmt.Errorf("%w: it has %d bytes, and the disk takes %d; give it a bigger one", ErrFull, len(r), j.half())
	}
	if err := j.put(r, j.start(next)); err != nil {
		return err
	}
	if err := j.put(j.record(next, 0, nil), next%marks*unit); err != nil {
		return err
	}
	j.place = place{next, 1, uint64(len(r))}
	return nil
}
