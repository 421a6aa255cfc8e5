package hydrate

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/faulty"
)

var errAway = errors.New("the target is away")

// testSource is a backup in memory.
type testSource struct {
	data  []byte
	delay time.Duration

	mu      sync.Mutex
	away    bool
	damaged [2]uint64 // a range of bytes
	fetched uint64    // bytes
	flying  uint64    // bytes that are being fetched
}

func (s *testSource) set(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *testSource) ReadAt(ctx context.Context, p []byte, at uint64) error {
	length := uint64(len(p))
	s.set(func() { s.flying += length })
	waited := s.delay == 0 || wait.Sleep(ctx, s.delay)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.flying -= length
	switch {
	case !waited:
		return ctx.Err()
	case s.away:
		return errAway
	case at < s.damaged[1] && s.damaged[0] < at+length:
		return fmt.Errorf("%w: a pack is missing", ErrDamaged)
	}
	s.fetched += length
	copy(p, s.data[at:])
	return nil
}

func (s *testSource) NextData(_ context.Context, at uint64) (uint64, error) {
	for at < uint64(len(s.data)) && s.data[at] == 0 {
		at++
	}
	return at, nil
}

// randomContent returns data in which about a third of the units are zeroes.
func randomContent(seed uint64, size, unit int) []byte {
	random := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)})
	data := make([]byte, size)
	for at := 0; at < size; at += unit {
		if random.Uint64()%3 > 0 {
			_, _ = random.Read(data[at:min(at+unit, size)])
		}
	}
	return data
}

func emptyMap(t require.TestingT, size, segment uint64) []byte {
	h := Header{Size: size, Segment: segment, Label: []byte("test")}
	content, err := h.newMap()
	require.NoError(t, err)
	return content
}

func openOn(t require.TestingT, volume, stored block.Disk, source Source, onDemand bool) *Disk {
	h, err := ReadHeader(stored)
	require.NoError(t, err)
	d, err := Open(Config{Volume: volume, Map: stored, Header: h, Source: source, Pacer: NewPacer(), OnDemand: onDemand})
	require.NoError(t, err)
	return d
}

// bed is a layer whose disks count their requests.
type bed struct {
	*Disk
	source         *testSource
	volume, stored *faulty.Injector
}

// newBed returns a layer that does not read ahead, over a source without holes.
func newBed(t require.TestingT, size, segment uint64) *bed {
	b := &bed{source: &testSource{data: make([]byte, size)}}
	_, _ = rand.NewChaCha8([32]byte{}).Read(b.source.data)
	b.volume = &faulty.Injector{Disk: faulty.New(make([]byte, size), faulty.Options{})}
	b.stored = &faulty.Injector{Disk: faulty.New(emptyMap(t, size, segment), faulty.Options{})}
	b.Disk = openOn(t, b.volume, b.stored, b.source, true)
	return b
}

func hasRoom() error { return nil }

func readAll(t require.TestingT, d block.Disk) []byte {
	data := make([]byte, d.Info().Size)
	require.NoError(t, block.ReadAt(d, data, 0))
	return data
}
