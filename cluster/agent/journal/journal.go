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
	magic      = "RINGOLOG"
	version    = 1
	blockSize  = 4096 // records begin at multiples of it, so that none is written twice
	headerSize = 48
	marks      = 2 // blocks before the halves

	// MinSize is the size of the smallest disk that takes a journal.
	MinSize = 64 << 10
)

var (
	// ErrNone says that the disk has no journal.
	ErrNone = errors.New("there is no log of a cluster on this disk")
	// ErrVersion says that a later version of Ringo wrote it.
	ErrVersion = errors.New("the log of the cluster on this disk has a format that this version of Ringo does not know")
	// ErrDamaged says that durable data is lost.
	ErrDamaged = errors.New("the log of the cluster on this disk is damaged")
	// ErrFull says that the disk is too small.
	ErrFull = errors.New("no room for the log of the cluster")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Journal is an open journal. Any goroutine may use it.
type Journal struct {
	salt uint64 // in all records, so that user data in a definition is never taken for a record

	mu     oplock.Mutex // protects the fields below; held during disk I/O
	disk   block.Disk
	stored core.Stored
	position
	failed error
	// growing repeats an enlargement whose outcome is unknown. Until then, nobody knows where the second half lies.
	growing func() error
}

// position is where the next record goes.
type position struct {
	generation uint64 // of the half; its parity says which one it is
	sequence   uint64
	at         uint64 // in the half
}

// halfSize is the size of each of the two parts that hold records.
func (j *Journal) halfSize() uint64 { return (j.disk.Info().Size/blockSize - marks) / 2 * blockSize }

func (j *Journal) start(generation uint64) uint64 { return marks*blockSize + generation%2*j.halfSize() }

// record returns header and content, padded to whole blocks.
func (j *Journal) record(generation, sequence uint64, content []byte) []byte {
	r := make([]byte, (headerSize+len(content)+blockSize-1)/blockSize*blockSize)
	copy(r, magic)
	binary.LittleEndian.PutUint32(r[12:], version)
	binary.LittleEndian.PutUint64(r[16:], generation)
	binary.LittleEndian.PutUint64(r[24:], sequence)
	binary.LittleEndian.PutUint64(r[32:], uint64(len(content)))
	binary.LittleEndian.PutUint64(r[40:], j.salt)
	copy(r[headerSize:], content)
	binary.LittleEndian.PutUint32(r[8:], crc32.Checksum(r[12:headerSize+len(content)], castagnoli))
	return r
}

// parsedRecord is a record that was read.
type parsedRecord struct {
	version              uint32
	generation, sequence uint64
	salt                 uint64
	content              []byte
	size                 uint64
}

// parseRecord reads the record at the beginning of b; nil if there is none.
func parseRecord(b []byte) *parsedRecord {
	if len(b) < headerSize || string(b[:8]) != magic {
		return nil
	}
	n := binary.LittleEndian.Uint64(b[32:])
	if n > uint64(len(b)-headerSize) || crc32.Checksum(b[12:headerSize+n], castagnoli) != binary.LittleEndian.Uint32(b[8:]) {
		return nil
	}
	return &parsedRecord{
		version: binary.LittleEndian.Uint32(b[12:]), generation: binary.LittleEndian.Uint64(b[16:]), sequence: binary.LittleEndian.Uint64(b[24:]),
		salt:    binary.LittleEndian.Uint64(b[40:]),
		content: b[headerSize : headerSize+n : headerSize+n], size: (headerSize + n + blockSize - 1) / blockSize * blockSize,
	}
}

// Create makes an empty journal, overwriting the disk.
func Create(d block.Disk) (*Journal, error) { return create(d, rand.Uint64()) }

func create(d block.Disk, salt uint64) (*Journal, error) {
	if size := d.Info().Size; size < MinSize {
		return nil, fmt.Errorf("%w: the disk has %d bytes, and it takes %d", ErrFull, size, MinSize)
	}
	j := &Journal{disk: d, salt: salt}
	for _, at := range []uint64{0, blockSize, j.start(0), j.start(1)} {
		if err := block.WriteAt(d, make([]byte, blockSize), at); err != nil {
			return nil, err
		}
	}
	if err := block.Sync(d); err != nil {
		return nil, err
	}
	return j, j.switchHalf()
}

// Open reads a journal.
func Open(d block.Disk) (*Journal, error) {
	if d.Info().Size < MinSize {
		return nil, ErrNone
	}
	j := &Journal{disk: d}
	head := make([]byte, marks*blockSize)
	if err := block.ReadAt(d, head, 0); err != nil {
		return nil, err
	}
	var marked uint64
	for i := range marks {
		if f := parseRecord(head[i*blockSize : (i+1)*blockSize]); f != nil {
			if f.version != version {
				return nil, fmt.Errorf("%w: found version %d, this one knows %d", ErrVersion, f.version, version)
			}
			marked, j.salt = max(marked, f.generation), f.salt
		}
	}
	if marked == 0 {
		return nil, ErrNone
	}
	// The other half may be newer than the mark, if the power was cut before the mark was written.
	for _, g := range []uint64{marked + 1, marked} {
		b := make([]byte, j.halfSize())
		if err := block.ReadAt(d, b, j.start(g)); err != nil {
			return nil, err
		}
		if f := parseRecord(b); f == nil || f.generation != g || f.sequence != 0 || f.salt != j.salt {
			continue
		}
		j.generation = g
		if err := j.read(b); err != nil {
			return nil, err
		}
		if g == marked {
			return j, nil
		}
		return j, j.writeSync(j.record(g, 0, nil), g%marks*blockSize)
	}
	return nil, fmt.Errorf("%w: part %d of it does not begin as it should", ErrDamaged, marked)
}

// read takes all records of a half.
func (j *Journal) read(b []byte) error {
	for {
		f := parseRecord(b[j.at:])
		if f == nil || f.salt != j.salt || f.generation != j.generation || f.sequence != j.sequence {
			break
		}
		d := &decoder{rest: f.content}
		for len(d.rest) > 0 && d.err == nil {
			w := d.write()
			if d.err == nil {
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
	// The last record may be torn, since it was never durable. But no valid record may follow it.
	for at := j.at + blockSize; at < uint64(len(b)); at += blockSize {
		if f := parseRecord(b[at:]); f != nil && f.salt == j.salt && f.generation == j.generation && f.sequence > j.sequence {
			return fmt.Errorf("%w: record %d is broken, and there is record %d", ErrDamaged, j.sequence, f.sequence)
		}
	}
	return nil
}

// Stored returns the journal's content. It is read-only, and the next Append changes it.
func (j *Journal) Stored() *core.Stored {
	j.mu.Lock()
	defer j.mu.Unlock()
	return &j.stored
}

// Append makes writes durable. After ErrFull the journal is unchanged. After any other error the content of the disk is
// unknown, and the writes are durable once Retry or a later Append has succeeded.
func (j *Journal) Append(writes ...*core.Write) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	next := j.stored
	for _, w := range writes {
		next.Apply(w)
	}
	r := j.recordOf(writes)
	if r == nil || j.failed != nil {
		return j.rewrite(next)
	}
	j.stored = next
	if j.failed = j.writeSync(r, j.start(j.generation)+j.at); j.failed == nil {
		j.sequence++
		j.at += uint64(len(r))
	}
	return j.failed
}

// recordOf returns the record for some writes, or nil if they should begin the other half. A large snapshot does so even
// if it would fit, since it would have to be copied there soon.
func (j *Journal) recordOf(writes []*core.Write) []byte {
	var e encoder
	for _, w := range writes {
		if uint64(len(w.Snapshot.GetData())) > j.halfSize()/8 {
			return nil
		}
		e.write(w)
	}
	r := j.record(j.generation, j.sequence, e)
	if j.at+uint64(len(r)) > j.halfSize() {
		return nil
	}
	return r
}

// rewrite replaces the content, unless the new one does not fit.
func (j *Journal) rewrite(content core.Stored) error {
	last := j.stored
	j.stored = content
	err := j.switchHalf()
	if errors.Is(err, ErrFull) {
		j.stored = last
		return err
	}
	j.failed = err
	return err
}

// Retry writes the whole content to the other half, including the writes of the failed Append. When
// it returns nil they are durable.
func (j *Journal) Retry() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.failed != nil {
		j.failed = j.switchHalf()
	}
	return j.failed
}

func (j *Journal) writeSync(b []byte, at uint64) error {
	if err := block.WriteAt(j.disk, b, at); err != nil {
		return err
	}
	return block.Sync(j.disk)
}

// switchHalf starts the other half with a full copy of the content, and marks that half as current
// once the copy is durable.
func (j *Journal) switchHalf() error {
	next := j.generation + 1
	var e encoder
	e.write(j.stored.Write())
	r := j.record(next, 0, e)
	if uint64(len(r)) > j.halfSize() {
		return fmt.Errorf("%w: it has %d bytes, and its volume takes %d", ErrFull, len(r), j.halfSize())
	}
	if j.growing != nil {
		err := j.growing()
		if j.growing != nil { // it clears that field once it has succeeded
			return err
		}
	}
	if err := j.writeSync(r, j.start(next)); err != nil {
		return err
	}
	if err := j.writeSync(j.record(next, 0, nil), next%marks*blockSize); err != nil {
		return err
	}
	j.position = position{next, 1, uint64(len(r))}
	return nil
}
