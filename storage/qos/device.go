package qos

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/internal/locked"
	"ringo/storage/block"
)

// The cost of a request is its bytes and requestCost.
const (
	requestCost = 16 << 10
	smallCost   = requestCost + 4<<10
	minWindow   = 8 * smallCost
	maxWindow   = 256 * smallCost
	// splitUnit is the smallest part of a large request. Parts end at multiples of it.
	splitUnit = 128 << 10
)

const (
	// slow is the latency from which on requests are taken to have waited in a queue.
	slow = 2 * time.Millisecond
	// A window that was halved stays for at least holdFor, and then grows by a quarter at a time.
	holdFor   = 100 * time.Millisecond
	growEvery = 20 * time.Millisecond
)

// Device shares a device among parties.
//
// Each party may have the same cost in flight, the window. A device serves its queue in order, so
// parties that fill their windows get equal shares. No party waits for another one's requests to
// complete, which may be held up above the device, such as by the allocation of extents. The window
// shrinks while two parties see high latency, and grows otherwise, so that it does not bind on a
// device that is not saturated.
type Device struct {
	epoch  time.Time
	shared atomic.Bool // there are two parties or more
	window atomic.Uint64
	growAt atomic.Int64 // a time.Duration

	mu       sync.Mutex
	parties  map[string]*party
	taken    []bool        // by Share.first
	halved   time.Duration // when the window was last
	lastSlow [2]slowEvent  // the latest, and the latest of another party
}

// slowEvent is the completion of a slow request.
type slowEvent struct {
	party *party
	at    time.Duration
}

// NewDevice makes a device without parties.
func NewDevice() *Device {
	d := &Device{epoch: time.Now(), parties: map[string]*party{}}
	d.window.Store(maxWindow)
	return d
}

func (d *Device) now() time.Duration { return time.Since(d.epoch) }

// Join assigns a disk that lies on the device to a party. All disks of a party have one share.
// Each disk begins at another queue, so that guests with few queues together use all of the device's.
func (d *Device) Join(name string, disk block.Disk) *Share {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.parties[name]
	if p == nil {
		p = &party{device: d, name: name}
		d.parties[name] = p
	}
	p.disks++
	d.shared.Store(len(d.parties) > 1)
	first := slices.Index(d.taken, false)
	if first < 0 {
		first, d.taken = len(d.taken), append(d.taken, false)
	}
	d.taken[first] = true
	return &Share{Below: disk, party: p, first: first}
}

// Rename gives a party another name, unless that is taken. It keeps its disks and its account.
func (d *Device) Rename(from, to string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p := d.parties[from]; p != nil && d.parties[to] == nil {
		delete(d.parties, from)
		p.name = to
		d.parties[to] = p
	}
}

// leave follows the close of one of a party's disks.
func (d *Device) leave(s *Share) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := s.party
	d.taken[s.first] = false
	p.disks--
	if p.disks == 0 {
		delete(d.parties, p.name)
	}
	d.shared.Store(len(d.parties) > 1)
}

// Throttled is for how long a party's requests have waited for its share.
func (d *Device) Throttled(name string) time.Duration {
	p := locked.Get(&d.mu, func() *party { return d.parties[name] })
	if p == nil {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.throttled.read(d.now())
}

// observe adapts the window to a read or write that has completed, and its party's mean latency.
func (d *Device) observe(p *party, start, now, mean time.Duration) {
	latency := now - start
	mayGrow := func() bool { return d.window.Load() < maxWindow && now >= time.Duration(d.growAt.Load()) }
	if latency < slow && !mayGrow() {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if latency >= slow {
		if d.lastSlow[0].party != p {
			d.lastSlow[1] = d.lastSlow[0]
		}
		d.lastSlow[0] = slowEvent{p, now}
		if other := d.lastSlow[1]; mean >= slow && other.party != nil && other.at >= start {
			d.growAt.Store(int64(now + max(holdFor, 2*latency)))
			if start >= d.halved { // earlier requests say nothing about the present window
				d.halved = now
				d.window.Store(max(d.window.Load()/2, minWindow))
			}
		}
	}
	if mayGrow() {
		d.window.Store(min(d.window.Load()*5/4, maxWindow))
		d.growAt.Store(int64(now + growEvery))
	}
}
