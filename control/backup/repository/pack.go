package repository

import (
	"context"
	"crypto/cipher"
	"encoding/binary"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"

	"ringo/control/backup/target"
	"ringo/internal/background"
	"ringo/internal/panics"
)

const (
	// packSize is the size from which a pack takes no further chunk.
	packSize    = 16 << 20
	maxPackSize = packSize + chunkSize + tagSize
	// chunkRoom is large enough for an incompressible chunk, which zstd makes slightly longer.
	chunkRoom = chunkSize + 1<<10
)

// The kinds of the parts of a pack.
const (
	kindChunk byte = iota + 1
	kindHead
	kindBody
)

// runKey encrypts the packs of one run of one VM. The nonce is a part's kind and place.
type runKey struct{ aead cipher.AEAD }

func (n *namespace) runKey(run runID) runKey { return runKey{n.key.gcm(run[:], "pack "+n.name)} }

func nonce(kind byte, p packID, offset uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(append(make([]byte, 0, 12), 0, 0, 0, kind), p.number), offset)
}

// seal encrypts a part in place. It ends with room for its tag.
func (k runKey) seal(kind byte, p packID, offset uint32, part []byte) {
	k.aead.Seal(part[:0], nonce(kind, p, offset), part[:len(part)-tagSize], nil)
}

// open decrypts a part in place.
func (k runKey) open(kind byte, p packID, offset uint32, part []byte) ([]byte, bool) {
	text, err := k.aead.Open(part[:0], nonce(kind, p, offset), part, nil)
	return text, err == nil
}

// packer writes the packs of a run. It fills one while the one before is uploaded. After a failed upload
// it writes no more.
type packer struct {
	*namespace
	ctx     context.Context
	lock    time.Time
	key     runKey
	encoder *zstd.Encoder

	next          packID // the pack that buffer is filling
	buffer, spare []byte
	uploading     chan error // nil if no upload runs
	err           error
	stored        uint64 // bytes that were handed to uploads
}

func newPacker(ctx context.Context, n *namespace, lock time.Time) *packer {
	p := &packer{namespace: n, ctx: ctx, lock: lock, next: packID{run: runID(random(len(runID{})))}}
	p.key = n.runKey(p.next.run)
	return p
}

// reserve makes room in the buffer. A small backup never needs a whole pack.
func (p *packer) reserve(n int) {
	if need := len(p.buffer) + n; need > cap(p.buffer) {
		size := max(need, packSize+chunkRoom)
		if need <= 4*chunkRoom {
			size = 4 * chunkRoom
		}
		p.buffer = append(make([]byte, 0, size), p.buffer...)
	}
}

// addChunk stores data, compressed if that makes it shorter.
func (p *packer) addChunk(data []byte, sum [tagSize]byte) (chunk, error) {
	if p.encoder == nil {
		p.encoder, _ = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), // the options are valid
			zstd.WithWindowSize(chunkSize), zstd.WithEncoderCRC(false), zstd.WithLowerEncoderMem(true))
	}
	p.reserve(chunkRoom)
	start := len(p.buffer)
	if p.buffer = p.encoder.EncodeAll(data, p.buffer); len(p.buffer)-start >= len(data) {
		p.buffer = append(p.buffer[:start], data...)
	}
	p.buffer = append(p.buffer, make([]byte, tagSize)...)
	p.key.seal(kindChunk, p.next, uint32(start), p.buffer[start:])
	c := chunk{p.next, uint32(start), uint32(len(p.buffer) - start), uint32(len(data)), sum}
	if len(p.buffer) >= packSize {
		p.flush()
	}
	return c, p.err
}

// addPage stores a page behind its packs, and waits for all uploads. The zero pageRef stands for zeroes.
func (p *packer) addPage(page *page) (pageRef, error) {
	p.flush()
	p.reserve(page.size())
	var head int
	if p.buffer, head = page.encode(p.buffer); head == 0 {
		return pageRef{}, p.wait()
	}
	p.key.seal(kindHead, p.next, 0, p.buffer[:head])
	p.key.seal(kindBody, p.next, uint32(head), p.buffer[head:])
	ref := pageRef{p.next, uint32(head), uint32(len(p.buffer) - head)}
	p.flush()
	return ref, p.wait()
}

// flush starts the upload of the buffer.
func (p *packer) flush() {
	if p.wait() != nil || len(p.buffer) == 0 {
		p.buffer = p.buffer[:0]
		return
	}
	object, data, done := p.object(p.next), slices.Clip(p.buffer), make(chan error, 1)
	panics.Go(func() {
		defer background.Enter()()
		done <- panics.Catch(func() error { return p.store.Put(p.ctx, object, data, target.PutOptions{LockUntil: p.lock}) })
	})
	p.uploading, p.buffer, p.spare = done, p.spare[:0], p.buffer
	p.stored += uint64(len(data))
	p.next.number++
}

// wait returns when no upload runs.
func (p *packer) wait() error {
	if p.uploading != nil {
		p.err, p.uploading = <-p.uploading, nil
	}
	return p.err
}
