package virtio_test

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/snapshot"
)

// echo is a device that copies what it reads into what it may write, at once or
// when the test says so.
type echo struct {
	*virtio.Device
	mu     sync.Mutex
	slow   bool
	empty  bool   // answers nothing
	lazy   bool   // it answers nothing, and nobody waits for that
	again  func() // called after each answer
	held   []*virtio.Chain
	value  byte // its state, and its configuration
	ready  int
	resets int
}

func newEcho(t require.TestingT, h virtio.Host) *echo {
	e := &echo{}
	d, err := virtio.New("echo", h, virtio.Type{
		ID: 42, Class: 0xFF0000, Features: 1, Queues: []uint16{8, 16}, Chain: 8, Config: 4,
		Schema: snapshot.Schema{Name: "echo", Version: 1},
	}, e)
	require.NoError(t, err)
	e.Device = d
	return e
}

func (e *echo) ReadConfig(p []byte)              { p[1] = e.value }
func (e *echo) WriteConfig(off uint64, p []byte) { e.value = p[0] + byte(off) }
func (e *echo) Ready()                           { e.ready++ }
func (e *echo) Reset()                           { e.resets++ }
func (e *echo) Save(s *snapshot.Encoder)         { s.Uint8("value", e.value) }
func (e *echo) Restore(d *snapshot.Decoder) func() {
	v := d.Uint8("value")
	return func() { e.value = v }
}

func (e *echo) Serve(q *virtio.Queue) {
	if e.lazy {
		var all []*virtio.Chain
		for c := q.Pop(); c != nil; c = q.Pop() {
			all = append(all, c)
		}
		q.PushLazily(all)
		return
	}
	for c := q.Pop(); c != nil; c = q.Pop() {
		if e.slow {
			e.mu.Lock()
			e.held = append(e.held, c)
			e.mu.Unlock()
			continue
		}
		if e.empty {
			q.Push(c, 0, false)
			continue
		}
		e.answer(c, false)
		if e.again != nil {
			e.again()
		}
	}
}

func (e *echo) answer(c *virtio.Chain, more bool) {
	p := make([]byte, min(virtio.Len(c.Out), virtio.Len(c.In), 1<<20))
	err := c.ReadAt(p, 0)
	if err == nil {
		err = c.WriteAt(p, 0)
	}
	if err != nil {
		c.Fail(err)
	}
	c.Queue().Push(c, uint32(len(p)), more)
}

// take returns the chains that are held.
func (e *echo) take() []*virtio.Chain {
	e.mu.Lock()
	defer e.mu.Unlock()
	held := e.held
	e.held = nil
	return held
}

// Abort has the chains that are held come back.
func (e *echo) Abort() {
	for _, c := range e.take() {
		c.Queue().Keep(c)
	}
}

// formats are the features of both queue formats, with and without event index.
var formats = map[string]uint64{
	"split": 0, "split, event": virtio.FeatureEvent,
	"packed": virtio.FeaturePacked, "packed, event": virtio.FeaturePacked | virtio.FeatureEvent,
}

type rig struct {
	*virtiotest.Driver
	echo *echo
}

// newRig starts an echo; indirect descriptors are always taken.
func newRig(t *testing.T, features uint64) *rig {
	g := virtiotest.New(t)
	r := &rig{echo: newEcho(t, g.Host())}
	r.Driver = g.Plug(3, r.echo.Device)
	r.Start(features|virtio.FeatureIndirect|virtio.FeatureRingReset, 8)
	return r
}

func each(t *testing.T, f func(t *testing.T, features uint64)) {
	t.Helper()
	for name, features := range formats {
		t.Run(name, func(t *testing.T) { f(t, features) })
	}
}
