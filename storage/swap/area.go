package swap

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"

	"ringo/memory"
)

const (
	chunkMask = memory.GPA(ExtentSize - 1)
	tagSize   = 16
	nonceSize = 12
)

// Area is the memory.Swap of one run of a VM.
type Area struct {
	device *Device
	aead   cipher.AEAD
	frames memory.PageAllocator // of the seals

	// The device's lock guards these.
	extents map[memory.GPA]*extent
	quota   int
	nonce   uint64 // the last one used
	closed  bool
}

var _ memory.Swap = (*Area)(nil)

// extent holds the pages of one chunk.
type extent struct {
	number   uint32
	users    int // its area, until Release, and each read or write
	released bool
	seals    seals
}

func (e *extent) offset(g memory.GPA) uint64 {
	return (uint64(e.number)+1)*ExtentSize + uint64(g&chunkMask)
}

// label is the nonce of a page, and behind it the additional data.
type label [nonceSize + 8]byte

func (l *label) set(nonce uint64, g memory.GPA) (iv, additional []byte) {
	binary.LittleEndian.PutUint64(l[:], nonce)
	binary.LittleEndian.PutUint64(l[nonceSize:], uint64(g))
	return l[:nonceSize], l[nonceSize:]
}

// NewArea makes one with a new key, and without a quota. It takes three frames for each extent.
func (d *Device) NewArea(frames memory.PageAllocator) *Area {
	var key [32]byte
	rand.Read(key[:])
	c, _ := aes.NewCipher(key[:]) // only the size of a key can be wrong
	aead, _ := cipher.NewGCM(c)
	return &Area{device: d, aead: aead, frames: frames, extents: map[memory.GPA]*extent{}}
}

// SetQuota sets how many bytes of extents the area may have. The quotas of a device do not exceed its Size.
func (a *Area) SetQuota(bytes uint64) {
	a.device.mu.Lock()
	defer a.device.mu.Unlock()
	a.quota = int(bytes / ExtentSize)
}

// Close ends the retries of the area's requests. Its Space was closed, and releases the extents.
func (a *Area) Close() {
	a.device.mu.Lock()
	defer a.device.mu.Unlock()
	a.closed = true
}

// Release implements memory.Swap.
func (a *Area) Release(chunk memory.GPA) {
	a.device.mu.Lock()
	defer a.device.mu.Unlock()
	if e := a.extents[chunk]; e != nil {
		delete(a.extents, chunk)
		e.released = true
		a.device.drop(e)
	}
}

// extentOf finds or makes a chunk's extent. The device is locked.
func (a *Area) extentOf(chunk memory.GPA) (*extent, error) {
	d := a.device
	if e := a.extents[chunk]; e != nil {
		return e, nil
	}
	if len(a.extents) >= a.quota {
		return nil, memory.ErrNoExtent
	}
	number, ok := d.takeExtent()
	if !ok {
		return nil, memory.ErrNoExtent
	}
	e := &extent{number: number, users: 1}
	if !e.seals.alloc(a.frames) {
		d.free = append(d.free, number)
		return nil, memory.ErrNoExtent // chunks that have one can still be written
	}
	a.extents[chunk] = e
	return e, nil
}
