package state

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sync/atomic"

	"ringo/api/errcode"
	"ringo/internal/oplock"
	"ringo/storage/block"
)

var (
	// ErrNone says that no store lies on the disk.
	ErrNone = errors.New("there are no settings on this disk")
	// ErrVersion says that a later version of Ringo wrote it.
	ErrVersion = errors.New("the settings on this disk have a format that this version of Ringo does not know")
	// ErrDamaged says that neither text can be read.
	ErrDamaged = errors.New("the settings on this disk are damaged")
	// ErrTooMuch says that a text has no room.
	ErrTooMuch = errcode.NoSpace.New("no room for the settings", "")
)

// MinSize is the size of the smallest disk that takes a store.
const MinSize = 64 << 10

// Store is a text on a disk. Any goroutine may use it.
type Store struct {
	disk    block.Disk
	flushes atomic.Uint64 // that have ended; a mirror tells a slow disk from a hung one by them

	mu   oplock.Mutex // protects the fields below; held during disk I/O
	text []byte
	at   int // the slot that holds it
	slot slot
	// lengths has, for each slot, the length of the longest text that it may hold.
	lengths [2]uint64
	// written has, for each slot, the text that this Store has last written there. It is empty if the slot's content is
	// in doubt.
	written [2]image
}

// Create makes a store with an empty text, overwriting the disk.
func Create(d block.Disk) (*Store, error) {
	if size := d.Info().Size; size < MinSize {
		return nil, fmt.Errorf("%w: the disk has %d bytes, and it takes %d", ErrTooMuch, size, MinSize)
	}
	// The second slot first, so that no older settings are found there.
	if err := block.WriteAt(d, make([]byte, unit), slotSize(d)); err != nil {
		return nil, err
	}
	s := &Store{disk: d, at: 1}
	if err := s.Save(nil); err != nil {
		return nil, err
	}
	return s, nil
}

// Open reads the store on a disk. With an error that is not nil and a store that is
// not nil either, the newest text was damaged, and the store has the one before it.
// After a read error there is no store: its next change would overwrite the newest text.
func Open(d block.Disk) (*Store, error) { return open(d, false) }

// open reads the store on a disk. With skipBad, a slot with a bad sector counts as damaged instead of failing the call.
func open(d block.Disk, skipBad bool) (*Store, error) {
	skip := func(err error) bool { return skipBad && errors.Is(err, block.ErrMedium) }
	if d.Info().Size < MinSize {
		return nil, ErrNone
	}
	var slots [2]slot
	for i := range slots {
		h := make([]byte, unit)
		if err := block.ReadAt(d, h, uint64(i)*slotSize(d)); err == nil {
			slots[i] = decode(h)
		} else if !skip(err) {
			return nil, err
		}
	}
	newest := 0
	if slots[1].generation > slots[0].generation {
		newest = 1
	}
	var errs []error
	for _, i := range []int{newest, 1 - newest} {
		if slots[i].generation == 0 {
			continue
		}
		s := &Store{disk: d, at: i, slot: slots[i], lengths: [2]uint64{slots[0].length, slots[1].length}}
		err := s.read()
		if err == nil {
			return s, errors.Join(errs...)
		}
		errs = append(errs, err)
		if !errors.Is(err, ErrDamaged) && !skip(err) {
			break
		}
	}
	if len(errs) == 0 {
		return nil, ErrNone
	}
	return nil, errors.Join(errs...)
}

// read takes the text of the slot that the store has.
func (s *Store) read() error {
	switch {
	case s.slot.version != version:
		return fmt.Errorf("%w: found version %d, this one knows %d", ErrVersion, s.slot.version, version)
	case s.slot.length > slotSize(s.disk)-unit:
		return fmt.Errorf("%w: %d bytes in a slot of %d", ErrDamaged, s.slot.length, slotSize(s.disk))
	}
	text := make([]byte, aligned(s.slot.length))
	if len(text) > 0 {
		if err := block.ReadAt(s.disk, text, uint64(s.at)*slotSize(s.disk)+unit); err != nil {
			return err
		}
	}
	text = text[:s.slot.length]
	if crc32.Checksum(text, castagnoli) != s.slot.sum {
		return fmt.Errorf("%w: the checksum of change %d is wrong", ErrDamaged, s.slot.generation)
	}
	s.text = text
	return nil
}

// Text returns a copy of the text that was saved last.
func (s *Store) Text() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.text)
}

// Capacity is the length of the longest text that Save takes.
func (s *Store) Capacity() uint64 { return slotSize(s.disk) - unit }

// Generation counts the changes. Of two copies of a store, the one that is in use has more.
func (s *Store) Generation() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.slot.generation
}

// Save replaces the text. When it returns nil, the new one is on stable storage.
// After an error the store holds the old text, and the disk one of the two.
func (s *Store) Save(text []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.save(text, s.slot.generation+1, s.slot.history)
}

// save writes a text to the slot that does not hold the newest. It skips the units that the slot already has. The
// caller holds mu.
func (s *Store) save(text []byte, generation uint64, h history) error {
	size := slotSize(s.disk)
	if uint64(len(text)) > size-unit {
		return fmt.Errorf("%w: they have %d bytes, and the disk takes %d", ErrTooMuch, len(text), size-unit)
	}
	to := 1 - s.at
	next := slot{version, generation, uint64(len(text)), crc32.Checksum(text, castagnoli), h}
	start := uint64(to) * size
	s.lengths[to] = max(s.lengths[to], next.length)
	whole := s.written[to]
	// After a failed write, the slot's content is in doubt, and the disk may still read the buffer.
	s.written[to] = nil
	for _, run := range whole.update(text) {
		if err := block.WriteAt(s.disk, whole[run.start:run.end], start+unit+uint64(run.start)); err != nil {
			return err
		}
	}
	if err := s.flush(); err != nil {
		return err
	}
	if err := block.WriteAt(s.disk, next.encode(), start); err != nil {
		return err
	}
	if err := s.flush(); err != nil {
		return err
	}
	s.text, s.at, s.slot = whole[:len(text)], to, next
	s.lengths[to], s.written[to] = next.length, whole
	return nil
}

func (s *Store) flush() error {
	defer s.flushes.Add(1)
	return block.Sync(s.disk)
}
