package hyperv

import (
	"context"
	"encoding/binary"
	"math/bits"
	"slices"
	"sync"
	"time"
)

// tick is the unit of the reference time.
const tick = 100 * time.Nanosecond

// reference is the partition's reference time: a line over the TSC, which is drawn anew at each
// Resume.
type reference struct {
	cfg *Config

	mu       sync.Mutex
	hz       uint64
	scale    uint64 // ticks of the time for one of the TSC, as a fraction of 2^64
	paused   bool
	baseTSC  uint64   // the guest's TSC without any vCPU's offset, where the line begins
	baseTime uint64   // the time there; while paused, the time
	offsets  []uint64 // of the vCPUs' TSCs
	page     uint64   // the MSR
	sequence uint32
}

func (r *reference) init(c *Config) {
	r.cfg, r.paused, r.offsets = c, true, make([]uint64, len(c.Areas))
	r.setFrequency(c.TSCHz)
}

// SetTSCHz says that the guest's TSC has another frequency than New was told. The VM is paused.
func (h *Interface) SetTSCHz(hz uint64) { h.reference.setFrequency(hz) }

func (r *reference) setFrequency(hz uint64) {
	const perSecond = uint64(time.Second / tick)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hz = hz
	r.scale, _ = bits.Div64(perSecond, 0, max(hz, perSecond+1))
}

func (r *reference) frequency() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hz
}

func (r *reference) tsc() uint64 { return r.cfg.Areas[0].VMArea().ScaleTSC(r.cfg.TSC()) }

func (r *reference) scaled(tsc uint64) uint64 {
	high, _ := bits.Mul64(tsc, r.scale)
	return high
}

// now is never ahead of what a guest computes from the page, and at most one tick behind.
func (r *reference) now() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.paused {
		return r.baseTime
	}
	return r.baseTime + r.scaled(r.tsc()-r.baseTSC)
}

// Pause stops the reference time.
func (h *Interface) Pause(context.Context) error {
	r := &h.reference
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.paused {
		r.baseTime, r.paused = r.baseTime+r.scaled(r.tsc()-r.baseTSC)+1, true
	}
	return nil
}

// Resume lets the reference time go on, and sets the timers by it.
func (h *Interface) Resume() error {
	r := &h.reference
	r.mu.Lock()
	if r.paused {
		r.baseTime = max(r.baseTime, uint64(time.Duration(r.cfg.Uptime())/tick))
		r.baseTSC, r.paused = r.tsc(), false
	}
	for i, a := range r.cfg.Areas {
		r.offsets[i] = a.TSCOffset
	}
	r.publish()
	r.mu.Unlock()
	h.followVendor()
	for _, p := range h.cpus {
		p.resume()
	}
	return nil
}

// TSCMoved is called by a vCPU whose TSCOffset has changed.
func (h *Interface) TSCMoved(cpu uint32) {
	r := &h.reference
	r.mu.Lock()
	defer r.mu.Unlock()
	r.offsets[cpu] = r.cfg.Areas[cpu].TSCOffset
	r.publish()
}

// UsesTSCPage reports whether the guest keeps time by the page, and so at any frequency of the TSC.
func (h *Interface) UsesTSCPage() bool { return h.reference.pageMSR()&enabled != 0 }

func (r *reference) pageMSR() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.page
}

func (r *reference) setPage(v uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.page = v
	r.publish()
}

// publish writes the TSC page. Its sequence is 0, which sends the guest to the MSR, while it
// changes and while the vCPUs' TSCs differ. A page that is no RAM stays unwritten.
func (r *reference) publish() {
	if r.page&enabled == 0 {
		return
	}
	le, at := binary.LittleEndian, pageOf(r.page)
	var page [24]byte
	_ = r.cfg.Memory.WriteAt(page[:4], at)
	if slices.Min(r.offsets) != slices.Max(r.offsets) {
		return
	}
	r.sequence = r.sequence%0xFFFF_FFFE + 1 // neither 0 nor all ones, which older guests take as invalid
	le.PutUint32(page[:], r.sequence)
	le.PutUint64(page[8:], r.scale)
	le.PutUint64(page[16:], r.baseTime-r.scaled(r.baseTSC+r.offsets[0]))
	_ = r.cfg.Memory.WriteAt(page[4:], at+4)
	_ = r.cfg.Memory.WriteAt(page[:4], at)
}
