package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/version"
	"ringo/control/volume"
	"ringo/internal/locked"
	"ringo/memory/budget"
	"ringo/node/log"
	"ringo/storage/block"
)

const (
	maxHandles = 16
	// zeroStep bounds one request for zeroes, so that the end of a handle does not wait for a long one.
	zeroStep = 64 << 20
)

var errHandleEnded = errcode.NotFound.New("there is no such handle of a volume, or not any more", "open the volume again")

// Handles tracks the volumes that clients have open. Any goroutine may use it.
type Handles struct {
	Volumes *volume.Manager
	Heap    *budget.Account
	Log     *log.Source

	mu      sync.Mutex // guards the fields below
	all     map[string]*handle
	opening int
}

type handle struct {
	Disk
	volume   string
	writable bool
}

// Open gives a client a volume, which is in use until the handle ends.
func (s *Handles) Open(full string, n v1.NewVolumeHandle) (v1.VolumeHandle, error) {
	if !s.reserve() {
		return v1.VolumeHandle{}, errcode.TooMany.New(fmt.Sprintf("%d volumes are open already", maxHandles), "wait for the end of one")
	}
	defer locked.Do(&s.mu, func() { s.opening-- })
	var d block.Disk
	var err error
	if n.Write {
		d, err = s.Volumes.OpenForWriting(full)
	} else {
		d, _, err = s.Volumes.Open(full)
	}
	if err != nil {
		return v1.VolumeHandle{}, err
	}
	id, info := version.NewID(), d.Info()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[string]*handle{}
	}
	gate := NewGate(func() { s.closeAndLog(id) })
	s.all[id] = &handle{Disk: Disk{Disk: d, Gate: gate, Heap: s.Heap, Ended: errHandleEnded}, volume: full, writable: n.Write}
	return v1.VolumeHandle{ID: id, Size: info.Size, Sector: info.Sector}, nil
}

func (s *Handles) reserve() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.all)+s.opening >= maxHandles {
		return false
	}
	s.opening++
	return true
}

func (s *Handles) use(id string, f func(*handle) error) error {
	h := locked.Get(&s.mu, func() *handle { return s.all[id] })
	if h == nil || !h.Gate.Enter() {
		return errHandleEnded
	}
	defer h.Gate.Leave()
	return f(h)
}

// Read calls read with the volume of a handle.
func (s *Handles) Read(id string, read func(Disk) error) error {
	return s.use(id, func(h *handle) error { return read(h.Disk) })
}

// Extents lists the allocated ranges from an offset on.
func (s *Handles) Extents(ctx context.Context, id string, from uint64) (list v1.Extents, err error) {
	err = s.use(id, func(h *handle) error {
		list, err = h.ListExtents(ctx, h.NextData, from)
		return err
	})
	return list, err
}

// change calls f if a range of a handle's volume may be written.
func (s *Handles) change(id string, offset, length uint64, f func(*handle) error) error {
	return s.use(id, func(h *handle) error {
		info := h.Info()
		switch {
		case !h.writable:
			return errcode.Conflict.New("the volume "+h.volume+" is open for reading", "open it with write")
		case offset > info.Size || length > info.Size-offset:
			return fault.Field("offset", "%d bytes at %d exceed the volume, which has %d", length, offset, info.Size)
		case (offset|length)%uint64(info.Sector) != 0:
			return fault.Field("offset", "%d bytes at %d are not whole sectors of %d", length, offset, info.Sector)
		}
		return f(h)
	})
}

// Write stores length bytes. It writes nothing unless all of them arrive.
func (s *Handles) Write(ctx context.Context, id string, offset, length uint64, data io.Reader) error {
	if length == 0 || length > v1.MaxVolumeWrite {
		return errcode.Invalid.Errorf("Content-Length: a write has 1 to %d bytes", v1.MaxVolumeWrite)
	}
	if err := fault.Reserve(s.Heap, length, "a write"); err != nil {
		return err
	}
	defer s.Heap.Give(length)
	// The data is read outside the gate, so that a client which stalls does not delay the end of its handle.
	p := make([]byte, length)
	if _, err := io.ReadFull(data, p); err != nil {
		return errcode.BadRequest.New("the data has broken off: "+log.Printable(err.Error()), "send it again")
	}
	return s.change(id, offset, length, func(h *handle) error {
		return h.do(ctx, &block.Request{Op: block.Write, Offset: offset, Length: length, Pieces: [][]byte{p}})
	})
}

// Zero makes a range read as zeroes.
func (s *Handles) Zero(ctx context.Context, id string, z v1.ZeroRange) error {
	return s.change(id, z.Offset, z.Length, func(h *handle) error {
		for done := uint64(0); done < z.Length; done += zeroStep {
			r := &block.Request{Op: block.WriteZeroes, Offset: z.Offset + done, Length: min(zeroStep, z.Length-done), Unmap: z.Unmap}
			if err := h.do(ctx, r); err != nil {
				return err
			}
		}
		return nil
	})
}

// Flush makes the completed writes stable.
func (s *Handles) Flush(ctx context.Context, id string) error {
	return s.change(id, 0, 0, func(h *handle) error { return h.do(ctx, &block.Request{Op: block.Flush}) })
}

// Close flushes a handle's volume, and ends the handle. After an error, writes may be lost and reads may have been wrong.
func (s *Handles) Close(id string) error {
	var h *handle
	locked.Do(&s.mu, func() {
		h = s.all[id]
		delete(s.all, id)
	})
	if h == nil {
		return errHandleEnded
	}
	h.Gate.Shut()
	var flushed error
	if h.writable {
		flushed = block.Sync(h.Disk.Disk)
	}
	if err := cmp.Or(flushed, h.Close()); err != nil {
		return fmt.Errorf("volume %s: %w", h.volume, err)
	}
	return nil
}

// closeAndLog ends a handle for which no client waits.
func (s *Handles) closeAndLog(id string) {
	if err := s.Close(id); err != nil && !errors.Is(err, errHandleEnded) {
		s.Log.Logf(log.LevelWarn, "a client has left a volume open: %v", err)
	}
}

// CloseAll ends all handles.
func (s *Handles) CloseAll() {
	for _, id := range locked.Get(&s.mu, func() []string { return slices.Collect(maps.Keys(s.all)) }) {
		s.closeAndLog(id)
	}
}
