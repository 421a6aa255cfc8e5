package targettest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"ringo/control/backup/target"
	"ringo/internal/wait"
)

// The errors of faults.
var (
	ErrFull     = errors.New("the target is full")
	ErrVanished = errors.New("the target cannot be reached")
	ErrInjected = errors.New("an injected fault")
)

// Kinds of operations.
const (
	Put, Get, Versions, List, Delete, Extend = "put", "get", "versions", "list", "delete", "extend"
)

// Operation is a call of a Memory.
type Operation struct {
	Number     int // from 1, for each Memory
	Kind, Name string
}

// Faults describes the faults that one client of the store experiences.
type Faults struct {
	// Capacity is the bucket's size in bytes, if not 0. A Put beyond it fails with ErrFull.
	Capacity int64
	// Delay precedes each operation.
	Delay time.Duration
	// Hanging makes operations block until their context ends or SetFaults is called again. Like a real store's,
	// they time out, after HangTime.
	Hanging bool
	// Vanished fails all operations with ErrVanished.
	Vanished bool
	// FailAt fails the operation with this number, counted from SetFaults on, with ErrInjected.
	FailAt int
	// LoseAnswer lets that operation take effect before it fails.
	LoseAnswer bool
	// Crash fails all later operations too.
	Crash bool
	// PanicAt panics in the operation with this number, counted like FailAt.
	PanicAt int
	// Before is called before each operation, without a lock. Its error fails the operation.
	Before func(ctx context.Context, o Operation) error
}

// HangTime is when a hanging operation fails.
const HangTime = 2 * time.Minute

// Counts are the totals of a client.
type Counts struct {
	Operations, Gets, Extends int
	Read, Written             int64
}

// Memory is a client of a bucket in memory, which has versions and locks. It works under testing/synctest.
type Memory struct {
	*bucket
	// LockTime is what Lock returns. Set it before the first use.
	LockTime time.Duration

	faults  Faults // guarded by bucket.mu, like what follows
	since   int    // the number of operations at SetFaults
	changed chan struct{}
	counts  Counts
}

type bucket struct {
	mu      sync.Mutex
	objects map[string][]*version // the oldest first
	lastID  int
	size    int64
	retain  time.Duration
}

type version struct {
	id     string
	data   []byte
	marker bool
	cold   bool
	until  time.Time
}

// NewMemory makes an empty bucket.
func NewMemory() *Memory { return &Memory{bucket: &bucket{objects: map[string][]*version{}}} }

// Client returns another client of the bucket, without faults.
func (m *Memory) Client() *Memory { return &Memory{bucket: m.bucket, LockTime: m.LockTime} }

// Clone returns a client of a copy of the bucket.
func (m *Memory) Clone() *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := NewMemory()
	c.LockTime, c.lastID, c.size = m.LockTime, m.lastID, m.size
	for name, all := range m.objects {
		for _, v := range all {
			c.objects[name] = append(c.objects[name], new(*v))
		}
	}
	return c
}

// SetFaults replaces the client's faults.
func (m *Memory) SetFaults(f Faults) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.changed != nil {
		close(m.changed)
	}
	m.faults, m.since, m.changed = f, m.counts.Operations, nil
}

// Counts returns the client's totals.
func (m *Memory) Counts() Counts {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.counts
}

// Size returns the bytes in the bucket.
func (m *Memory) Size() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.size
}

// Names returns the objects whose names have a prefix, sorted.
func (m *Memory) Names(prefix string) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.names(prefix)
}

func (m *Memory) names(prefix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.objects)), func(name string) bool { return !strings.HasPrefix(name, prefix) })
}

// Hide puts a delete marker before an object, as a plain DELETE does.
func (m *Memory) Hide(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if all := m.objects[name]; all != nil {
		m.objects[name] = append(all, &version{marker: true})
	}
}

// Archive moves an object into an archive storage class, or back.
func (m *Memory) Archive(name string, archived bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.objects[name][0].cold = archived
}

// SetDefaultRetention makes the bucket lock each new object for d, unless the object is written with a lock of its
// own.
func (m *Memory) SetDefaultRetention(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.retain = d
}

// Damage replaces the content of an object's oldest version, whatever its lock. nil removes the object.
func (m *Memory) Damage(name string, change func(data []byte) []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	v := m.objects[name][0]
	if change == nil {
		m.remove(name)
		return
	}
	m.size -= int64(len(v.data))
	v.data = change(bytes.Clone(v.data))
	m.size += int64(len(v.data))
}

func (m *Memory) remove(name string) {
	for _, v := range m.objects[name] {
		m.size -= int64(len(v.data))
	}
	delete(m.objects, name)
}

// do applies the faults, and runs an operation under the lock.
func (m *Memory) do(ctx context.Context, kind, name string, operation func() error) error {
	m.mu.Lock()
	m.counts.Operations++
	f, o, n := m.faults, Operation{m.counts.Operations, kind, name}, m.counts.Operations-m.since
	if f.Hanging && m.changed == nil {
		m.changed = make(chan struct{})
	}
	changed := m.changed
	m.mu.Unlock()
	if n == f.PanicAt {
		panic(ErrInjected)
	}
	err := f.await(ctx, o, changed)
	failing := f.FailAt != 0 && (n == f.FailAt || f.Crash && n > f.FailAt)
	if err == nil && (!failing || f.LoseAnswer && n == f.FailAt) {
		m.mu.Lock()
		err = operation()
		m.mu.Unlock()
	}
	if failing {
		err = ErrInjected
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", kind, name, err)
	}
	return nil
}

func (f Faults) await(ctx context.Context, o Operation, changed <-chan struct{}) error {
	if f.Before != nil {
		if err := f.Before(ctx, o); err != nil {
			return err
		}
	}
	if f.Delay > 0 {
		wait.Sleep(ctx, f.Delay)
	}
	if f.Hanging {
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(HangTime):
			return ErrVanished
		}
	}
	if f.Vanished {
		return ErrVanished
	}
	return ctx.Err()
}

// Put implements target.Store.
func (m *Memory) Put(ctx context.Context, name string, data []byte, o target.PutOptions) error {
	return m.do(ctx, Put, name, func() error {
		switch all := m.objects[name]; {
		case o.Exclusive && all != nil && !all[len(all)-1].marker:
			return target.ErrExists
		case m.faults.Capacity != 0 && m.size+int64(len(data)) > m.faults.Capacity:
			return ErrFull
		case m.retain > 0 && o.LockUntil.IsZero():
			o.LockUntil = time.Now().Add(m.retain)
		case m.LockTime == 0: // a bucket without versions
			m.remove(name)
		}
		m.lastID++
		m.objects[name] = append(m.objects[name], &version{id: strconv.Itoa(m.lastID), data: bytes.Clone(data), until: o.LockUntil})
		m.size, m.counts.Written = m.size+int64(len(data)), m.counts.Written+int64(len(data))
		return nil
	})
}

// Get implements target.Store.
func (m *Memory) Get(ctx context.Context, name, id string, offset int64, p []byte) (n int, err error) {
	err = m.do(ctx, Get, name, func() error {
		all := m.objects[name]
		i := len(all) - 1
		if id != "" {
			i = slices.IndexFunc(all, func(v *version) bool { return v.id == id })
		}
		m.counts.Gets++
		if i < 0 || all[i].marker {
			return target.ErrNotFound
		} else if all[i].cold {
			return target.ErrArchived
		}
		n = copy(p, all[i].data[min(offset, int64(len(all[i].data))):])
		m.counts.Read += int64(n)
		return nil
	})
	return n, err
}

// Versions implements target.Store.
func (m *Memory) Versions(ctx context.Context, name string) (ids []string, err error) {
	err = m.do(ctx, Versions, name, func() error {
		for _, v := range m.objects[name] {
			if !v.marker {
				ids = append(ids, v.id)
			}
		}
		return nil
	})
	return ids, err
}

// List implements target.Store.
func (m *Memory) List(ctx context.Context, dir string, f func(target.Object) error) error {
	var all []target.Object
	err := m.do(ctx, List, dir, func() error {
		for _, name := range m.names(strings.TrimPrefix(dir+"/", "/")) {
			oldest := m.objects[name][0]
			all = append(all, target.Object{Name: name, Size: int64(len(oldest.data)), Archived: oldest.cold})
		}
		return nil
	})
	for _, o := range all {
		if err == nil {
			err = f(o)
		}
	}
	return err
}

// Delete implements target.Store.
func (m *Memory) Delete(ctx context.Context, name string) error {
	return m.do(ctx, Delete, name, func() error {
		if slices.ContainsFunc(m.objects[name], func(v *version) bool { return v.until.After(time.Now()) }) {
			return target.ErrLocked
		}
		m.remove(name)
		return nil
	})
}

// Extend implements target.Store.
func (m *Memory) Extend(ctx context.Context, name string, until time.Time) error {
	return m.do(ctx, Extend, name, func() error {
		all := m.objects[name]
		m.counts.Extends++
		if all == nil {
			return target.ErrNotFound
		}
		if until.After(all[0].until) {
			all[0].until = until
		}
		return nil
	})
}

// Lock implements target.Store.
func (m *Memory) Lock() time.Duration { return m.LockTime }

// String implements target.Store.
func (m *Memory) String() string { return "memory" }

// Close implements target.Store. The client stays usable.
func (m *Memory) Close() {}
