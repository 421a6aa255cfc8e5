package balloon

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/devices"
	"ringo/devices/virtio"
	"ringo/memory"
	"ringo/snapshot"
)

// Feature bits (section 5.5.3 "Feature bits").
const (
	featureStats     = 1 << 1
	featureDeflate   = 1 << 2 // the guest takes pages back before it kills a process
	featureReporting = 1 << 5
)

// FeaturesV1 is the first set of features, which never changes: see virtio.TransportV1.
const FeaturesV1 = featureStats | featureDeflate | featureReporting

// supported are the features that the device implements.
const supported = FeaturesV1

// Queues. The number of the last one depends on the driver: those that are not
// used are counted by the standard and not by Linux up to version 6.10.
const (
	inflateQueue = 0
	deflateQueue = 1
	statsQueue   = 2
	queues       = 5

	queueSize = 128
	chainMax  = 128
)

// The configuration (section 5.5.4 "Device configuration layout"), in pages of
// 4 KiB.
const (
	configTarget = 0
	configActual = 4
	configSize   = 16

	pageShift = 12
	pageSize  = 1 << pageShift
)

// Balloon is the device with its other side.
type Balloon struct {
	*virtio.Device
	model model
}

// model is the device's side of the transport interface.
type model struct {
	device *virtio.Device
	memory *memory.Space
	ask    devices.Timer // for new statistics

	target, actual atomic.Uint32 // pages

	mu      sync.Mutex
	every   time.Duration // between statistics; 0 is never
	stats   Stats
	reports uint64
	held    *virtio.Chain // the buffer with which the driver waits to be asked
	pages   [1024]byte    // of page numbers; serving of inflateQueue guards it
}

// New makes an empty balloon.
func New(h virtio.Host, name string) (*Balloon, error) {
	b := &Balloon{model: model{memory: h.Memory}}
	m := &b.model
	sizes := make([]uint16, queues)
	for i := range sizes {
		sizes[i] = queueSize
	}
	var err error
	b.Device, err = virtio.New(name, h, virtio.Type{
		ID: 5, Class: 0x05_00_00, Features: h.Features.Balloon & supported, Queues: sizes, Chain: chainMax, Config: configSize,
		Schema: snapshot.Schema{Name: "virtio-balloon", Version: 1},
	}, m)
	m.device = b.Device
	m.ask = h.Clock.NewTimer(m.askStats)
	return b, err
}

// SetTarget sets the balloon's target size, rounded to pages. It gives or takes back what is missing, at
// its own pace.
func (b *Balloon) SetTarget(bytes uint64) {
	pages := uint32(min(bytes, b.model.memory.Size()) >> pageShift)
	if b.model.target.Swap(pages) != pages {
		b.ConfigChanged()
	}
}

// Actual returns the balloon's size in bytes, as the guest reports it.
func (b *Balloon) Actual() uint64 { return uint64(b.model.actual.Load()) << pageShift }

// ReadConfig reports the target size to the driver.
func (m *model) ReadConfig(p []byte) {
	binary.LittleEndian.PutUint32(p[configTarget:], m.target.Load())
	binary.LittleEndian.PutUint32(p[configActual:], m.actual.Load())
}

// WriteConfig takes the driver's word.
func (m *model) WriteConfig(off uint64, p []byte) {
	if off == configActual && len(p) == 4 {
		m.actual.Store(binary.LittleEndian.Uint32(p))
	}
}

// Ready does nothing: the driver begins.
func (m *model) Ready() {}

// Reset forgets what the driver gave: its successor has all memory, and is not asked for any
// before it has sent statistics.
func (m *model) Reset() {
	m.target.Store(0)
	m.actual.Store(0)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stats = Stats{}
	m.giveBack()
}

// Serve serves a queue by what the driver knows.
func (m *model) Serve(q *virtio.Queue) {
	if q.Index == statsQueue && m.device.Features()&featureStats != 0 {
		m.takeStats(q)
		return
	}
	for c := q.Pop(); c != nil; c = q.Pop() {
		done := true
		switch q.Index {
		case inflateQueue:
			done = m.inflate(c)
		case deflateQueue:
			done = m.eachPage(c, deflateWork, m.memory.Reuse) // a page gets its frame when it is touched
		default:
			done = m.reported(c)
		}
		if !done {
			q.Unpop([]*virtio.Chain{c})
			q.Leave()
			return
		}
		q.Push(c, 0, false)
	}
}

// What freeing costs of a turn.
const (
	listWork     = 4         // to read 256 page numbers
	deflateWork  = 16        // and to note that they are in use again
	discardWork  = 1         // for each range,
	bytesPerWork = 256 << 10 // and 1 more for so many of its bytes
	reportStep   = 64 << 20  // of a reported buffer is freed at a time
)

// inflate frees the pages whose numbers the chain holds, neighbours together. It says false if
// the turn ends first.
func (m *model) inflate(c *virtio.Chain) bool {
	q, d := c.Queue(), m.memory.NewDiscarder()
	defer d.Finish()
	var run memory.Range
	done := m.eachPage(c, listWork, func(g memory.GPA) {
		switch {
		case run.Size != 0 && g == run.GPA+memory.GPA(run.Size):
			run.Size += pageSize
		case run.Size != 0 && g+pageSize == run.GPA:
			run = memory.Range{GPA: g, Size: run.Size + pageSize}
		default:
			free(&d, q, run)
			run = memory.Range{GPA: g, Size: pageSize}
		}
	})
	free(&d, q, run)
	return done
}

// eachPage calls f for each page whose number the chain holds. It charges work to the turn for every 256 pages, and
// returns false if the turn ends first.
func (m *model) eachPage(c *virtio.Chain, work int, f func(memory.GPA)) bool {
	size := virtio.Len(c.Out) &^ 3
	for more := true; more && c.Progress < size; more = c.Queue().Spend(work) {
		p := m.pages[:min(size-c.Progress, uint64(len(m.pages)))]
		if err := c.ReadAt(p, c.Progress); err != nil {
			c.Fail(err)
			return true
		}
		c.Progress += uint64(len(p))
		for ; len(p) > 0; p = p[4:] {
			f(memory.GPA(binary.LittleEndian.Uint32(p)) << pageShift)
		}
	}
	return c.Progress == size
}

// free releases the frames of whole pages. What is pinned stays, and what is no RAM is the driver's
// mistake, which harms nobody.
func free(d *memory.Discarder, q *virtio.Queue, r memory.Range) {
	q.Spend(discardWork + int(r.Size/bytesPerWork))
	end := (uint64(r.GPA) + r.Size) &^ (pageSize - 1)
	start := (uint64(r.GPA) + pageSize - 1) &^ (pageSize - 1)
	if start < end {
		_ = d.Add(memory.GPA(start), end-start)
	}
}

// reported frees pages that the guest does not use now: they are the chain's
// buffers. It may use them again as soon as it has the chain back, and finds
// zeros. It says false if the turn ends first.
func (m *model) reported(c *virtio.Chain) bool {
	q, skip, first := c.Queue(), c.Progress, true
	d := m.memory.NewDiscarder()
	defer d.Finish()
	for _, b := range c.In {
		size := min(b.Len, m.memory.Size(), ^uint64(b.GPA)) // it must not wrap round to address 0
		at := min(skip, size)
		for skip -= at; at < size; first = false {
			if !first && !q.Spend(0) {
				return false
			}
			g := b.GPA + memory.GPA(at)
			n := min(size-at, reportStep-uint64(g)%reportStep)
			free(&d, q, memory.Range{GPA: g, Size: n})
			at, c.Progress = at+n, c.Progress+n
		}
	}
	return true
}

// HostMemory is the heap that the device needs; see virtio.HostMemory.
func HostMemory() uint64 {
	return virtio.HostMemory(slices.Repeat([]virtio.Load{{Chains: 2, Buffers: chainMax}}, queues)...)
}
