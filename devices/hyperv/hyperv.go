package hyperv

import (
	"sync"

	"ringo/devices"
	"ringo/memory"
	"ringo/vcpu"
	"ringo/vcpu/apic"
)

// The synthetic MSRs.
const (
	msrGuestID       = 0x4000_0000
	msrHypercall     = 0x4000_0001
	msrVPIndex       = 0x4000_0002
	msrReferenceTime = 0x4000_0020
	msrReferenceTSC  = 0x4000_0021
	msrTSCFrequency  = 0x4000_0022
	msrAPICFrequency = 0x4000_0023
	msrVPAssist      = 0x4000_0073
	msrControl       = 0x4000_0080 // of the SynIC
	msrVersion       = 0x4000_0081
	msrEventPage     = 0x4000_0082
	msrMessagePage   = 0x4000_0083
	msrEndOfMessage  = 0x4000_0084
	msrSources       = 0x4000_0090 // SINT0 to SINT15
	msrTimers        = 0x4000_00B0 // configuration and count of each
	msrCrash         = 0x4000_0100 // P0 to P4
	msrCrashControl  = 0x4000_0105
)

// Has reports whether an MSR is in the interface's range.
func (h *Interface) Has(msr uint32) bool {
	return msr >= msrGuestID && msr <= msrCrashControl || h.cfg.StableTSC && isStableTSC(msr)
}

// Bits of the MSRs.
const (
	enabled         = 1 << 0 // in those that name a page
	hypercallLocked = 1 << 1
	crashNotify     = 1 << 63
)

const pageSize = 4096

// Config is what the interface is made of.
type Config struct {
	Clock  devices.Clock // for timers
	Memory memory.Guest
	Areas  []*vcpu.Area // the vCPUs by number
	// TSC reads the host's TSC. It stands still from before Pause until Resume has returned.
	TSC           func() uint64
	TSCHz, APICHz uint64
	// Uptime is the VM's time in ns, with what a pause has caught up. It is read at Resume.
	Uptime  func() int64
	Deliver func(apic.Message) bool
	// Log is told of crashes.
	Log func(format string, args ...any)
	// Enlightened adds hypercalls, the APIC's synthetic MSRs and the EOI assist. It may be nil.
	Enlightened *Enlightened
	// StableTSC adds re-enlightenment and the control of the invariant TSC. TSCHz must then stay the same for as long
	// as the guest runs, also on another node.
	StableTSC bool
}

// Interface is the Hyper-V interface of one VM.
type Interface struct {
	devices.Passive
	cfg       Config
	reference reference
	cpus      []*processor

	mu sync.Mutex // guards what follows; a processor's lock may come before the reference's
	partition
	reported bool // a crash, since the last reset
}

// partition are the MSRs that all vCPUs share.
type partition struct {
	guestID, hypercall uint64
	crash              [5]uint64
	tsc                stableTSC
}

// New makes the interface, which the guest has not enabled.
func New(c Config) *Interface {
	h := &Interface{cfg: c}
	h.reference.init(&h.cfg)
	for id := range c.Areas {
		h.cpus = append(h.cpus, newProcessor(h, uint32(id)))
	}
	h.Reset()
	return h
}

// Name is "hyper-v".
func (h *Interface) Name() string { return "hyper-v" }

// Reset disables all of it. The reference time goes on.
func (h *Interface) Reset() {
	h.mu.Lock()
	h.partition, h.reported = partition{}, false
	h.publish()
	h.mu.Unlock()
	h.reference.setPage(0)
	for _, p := range h.cpus {
		p.reset()
	}
}

// Close stops the timers for good.
func (h *Interface) Close() error {
	for _, p := range h.cpus {
		p.wake.Stop()
	}
	return nil
}

// ReadMSR emulates RDMSR on a vCPU. If ok is false, the guest gets a #GP.
func (h *Interface) ReadMSR(cpu, msr uint32) (v uint64, ok bool) {
	switch {
	case msr == msrVPIndex:
		return uint64(cpu), true
	case msr == msrReferenceTime:
		return h.reference.now(), true
	case msr == msrReferenceTSC:
		return h.reference.pageMSR(), true
	case msr == msrTSCFrequency:
		return h.reference.frequency(), true
	case msr == msrAPICFrequency:
		return h.cfg.APICHz, true
	case msr == msrCrashControl:
		return crashNotify, true
	case h.cfg.StableTSC && isStableTSC(msr):
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.tsc.read(msr), true
	}
	if field := h.shared(msr); field != nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		return *field, true
	}
	return h.cpus[cpu].readMSR(msr)
}

// shared is the MSR's place in the partition, or nil.
func (h *Interface) shared(msr uint32) *uint64 {
	switch {
	case msr == msrGuestID:
		return &h.guestID
	case msr == msrHypercall:
		return &h.hypercall
	case msr >= msrCrash && msr < msrCrashControl:
		return &h.crash[msr-msrCrash]
	}
	return nil
}

// WriteMSR emulates WRMSR on a vCPU. If it returns false, the guest gets a #GP.
func (h *Interface) WriteMSR(cpu, msr uint32, v uint64) bool {
	field := h.shared(msr)
	switch {
	case msr == msrReferenceTSC:
		h.reference.setPage(v)
		return true
	case h.cfg.StableTSC && isStableTSC(msr):
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.tsc.write(msr, v)
	case field == nil && msr != msrCrashControl:
		return h.cpus[cpu].writeMSR(msr, v)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.publish()
	switch msr {
	case msrHypercall:
		return h.setHypercall(v)
	case msrCrashControl:
		c := h.crash
		if v&crashNotify != 0 && !h.reported {
			h.reported = true
			h.cfg.Log("the guest reports a crash: stop code %#x (%#x, %#x, %#x, %#x)", c[0], c[1], c[2], c[3], c[4])
		}
	default:
		*field = v
		if h.guestID == 0 {
			h.hypercall &^= enabled
		}
	}
	return true
}

func pageOf(msr uint64) memory.GPA { return memory.GPA(msr &^ (pageSize - 1)) }
