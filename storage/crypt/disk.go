package crypt

import (
	"sync"

	"ringo/storage/block"
	"ringo/storage/burst"
	"ringo/storage/crypt/xts"
	"ringo/storage/layer"
)

// Plaintext returns the first range that is not encrypted and ends after an offset. Both ends are multiples of
// the sector.
type Plaintext func(offset uint64) (start, end uint64)

// Disk is the decrypted view of a disk. Any goroutine may use it.
type Disk struct {
	below     block.Disk
	cipher    *xts.Cipher
	sector    uint64
	plaintext Plaintext
	quota     quota
}

// New returns the decrypted view of a disk. Closing the view leaves the disk below open.
func New(below block.Disk, key *[xts.KeySize]byte, plaintext Plaintext) *Disk {
	sector := below.Info().Sector
	return &Disk{below: below, cipher: xts.New(key, int(sector)), sector: uint64(sector), plaintext: plaintext}
}

// Info implements block.Disk.
func (d *Disk) Info() block.Info {
	info := d.below.Info()
	info.Zeroes = false
	return info
}

// NextData implements block.Disk. A hole of the disk below would decrypt to noise, not to zeroes.
func (d *Disk) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// OnResize implements block.Disk.
func (d *Disk) OnResize(f func()) { d.below.OnResize(f) }

// Close implements block.Disk.
func (d *Disk) Close() error { return nil }

var batches = sync.Pool{New: func() any { return new([]*block.Request) }}

// Submit implements block.Disk.
func (d *Disk) Submit(queue int, batch []*block.Request) {
	info, list := d.below.Info(), batches.Get().(*[]*block.Request)
	for _, r := range batch {
		switch err := info.Check(r); {
		case err != nil:
			r.Finish(err, false)
		case r.Op == block.WriteZeroes: // zeroes below would decrypt to noise
			r.Finish(block.ErrUnsupported, false)
		case r.Op > block.Write || r.Length == 0:
			*list = append(*list, r)
		case r.Op == block.Read:
			*list = append(*list, d.newJob(r).read())
		case r.Length <= maxAtOnce && d.quota.tryTake(r.Length):
			*list = append(*list, d.newJob(r).write(0, r.Length))
		default:
			d.newJob(r).writeLater(queue)
		}
	}
	if len(*list) > 0 {
		d.below.Submit(queue, *list)
	}
	clear(*list)
	*list = (*list)[:0]
	batches.Put(list)
}

// Abort implements block.Disk.
func (d *Disk) Abort(mine func(*block.Request) bool) {
	d.quota.abort(mine)
	d.below.Abort(func(r *block.Request) bool {
		if j, ok := r.Done.(*job); ok {
			return j.disk == d && mine(j.request)
		}
		return mine(r)
	})
}

// convert encrypts or decrypts whole sectors that lie at an offset, and copies those that are plaintext.
func (d *Disk) convert(dst, src []byte, offset uint64, decrypt bool) {
	for len(src) > 0 {
		n := uint64(len(src))
		switch start, end := d.plaintext(offset); {
		case start <= offset:
			n = min(n, end-offset)
			copy(dst, src[:n])
		case decrypt:
			n = min(n, start-offset)
			d.cipher.Decrypt(dst, src[:n], offset/d.sector)
		default:
			n = min(n, start-offset)
			d.cipher.Encrypt(dst, src[:n], offset/d.sector)
		}
		dst, src, offset = dst[n:], src[n:], offset+n
	}
}

// encrypt fills dst from the pieces of a write, which begin at an offset of the disk.
func (d *Disk) encrypt(dst []byte, pieces cursor, offset uint64) {
	for len(dst) > 0 {
		src := pieces.sectors(d.sector, uint64(len(dst)))
		if len(src) == 0 { // a sector that spans pieces
			src = dst[:d.sector]
			pieces.gather(src)
		}
		d.convert(dst, src, offset, false)
		dst, offset = dst[len(src):], offset+uint64(len(src))
	}
}

// decrypt decrypts the pieces of a read in place.
func (d *Disk) decrypt(r *block.Request) {
	pieces := cursor{next: r.Pieces}
	for offset, end := r.Offset, r.Offset+r.Length; offset < end; {
		if data := pieces.sectors(d.sector, end-offset); len(data) > 0 {
			d.convert(data, data, offset, true)
			offset += uint64(len(data))
			continue
		}
		b, from := layer.NewBuffer(d.sector), pieces
		from.gather(b.Bytes)
		d.convert(b.Bytes, b.Bytes, offset, true)
		pieces.scatter(b.Bytes)
		b.Free()
		offset += d.sector
	}
}

// A job is one read or write, together with the request that it sends to the disk below.
type job struct {
	disk    *Disk
	request *block.Request
	below   block.Request
	buffer  *layer.Buffer // holds the ciphertext of a write
	piece   [1][]byte
	slow    slowWrite
}

var jobs = sync.Pool{New: func() any { return new(job) }}

func (d *Disk) newJob(r *block.Request) *job {
	j := jobs.Get().(*job)
	j.disk, j.request = d, r
	return j
}

func (j *job) read() *block.Request {
	r := j.request
	j.below = block.Request{Op: block.Read, Offset: r.Offset, Length: r.Length, Pieces: r.Pieces, Priority: r.Priority, Done: j}
	return &j.below
}

// write encrypts a part of the request, for which the caller has taken the quota.
func (j *job) write(from, n uint64) *block.Request {
	r := j.request
	j.buffer = layer.NewBuffer(n)
	j.piece[0] = j.buffer.Bytes
	j.disk.encrypt(j.piece[0], cursorAt(r.Pieces, from), r.Offset+from)
	j.below = block.Request{Op: block.Write, Offset: r.Offset + from, Length: n, Pieces: j.piece[:], FUA: r.FUA, Priority: r.Priority, Done: j}
	return &j.below
}

// Guarded implements block.Guard.
func (j *job) Guarded(f func()) { block.Guarded(j.request, f) }

// Complete implements block.Completer.
func (j *job) Complete(r *block.Request, _ bool) { j.CompleteIn(r, nil) }

// CompleteIn implements burst.Completer.
func (j *job) CompleteIn(r *block.Request, b *burst.Burst) {
	if r.Op == block.Write {
		j.disk.quota.give(uint64(len(j.piece[0])))
		j.buffer.Free()
	} else if r.Err == nil {
		j.disk.decrypt(j.request)
	}
	if j.slow.active {
		j.answered()
		return
	}
	j.end(r.Err, b)
}

func (j *job) end(err error, b *burst.Burst) {
	r := j.request
	j.disk = nil
	j.request = nil
	j.below.Pieces = nil
	j.buffer = nil
	j.piece[0] = nil
	jobs.Put(j)
	b.Finish(r, err)
}
