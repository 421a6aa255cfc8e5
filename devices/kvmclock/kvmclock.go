package kvmclock

import (
	"context"
	"sync"
	"time"

	"ringo/devices"
	"ringo/memory"
	"ringo/vcpu"
	"ringo/x86"
)

// Config says what the clock is made from.
type Config struct {
	Clock  devices.Clock // for the time of day
	Memory memory.Guest
	// TSC reads the host's TSC. It stands still from before Pause until Resume
	// has returned.
	TSC func() uint64
	Hz  uint64 // the guest's TSC frequency, not 0
	// Areas are the vCPUs, by number; they say what the guest's TSC is.
	Areas []*vcpu.Area
}

// Clock is the paravirtual clock of one VM.
type Clock struct {
	devices.Passive
	cfg   Config
	scale scale

	mu       sync.Mutex
	systems  []system // by vCPU
	offsets  []uint64 // of the vCPUs' TSCs, as last heard of
	stable   bool     // they are the same
	wall     uint64   // MSR_KVM_WALL_CLOCK
	wallVer  uint32
	paused   bool
	baseTSC  uint64 // the host's, where the line begins
	baseTime int64  // ns there; of a paused clock, the time

	ranTSC  uint64 // baseTSC before the last Pause
	ranTime int64  // baseTime before the last Pause
	undone  bool   // the next Resume has nothing to do
}

// system is one vCPU's MSR_KVM_SYSTEM_TIME.
type system struct {
	msr     uint64
	version uint32
}

// enable is bit 0 of MSR_KVM_SYSTEM_TIME; the rest is the address.
const enable = 1

// New makes a clock that no vCPU uses yet. It stands at 0 until Resume.
func New(cfg Config) *Clock {
	return &Clock{
		cfg: cfg, scale: newScale(cfg.Hz), systems: make([]system, len(cfg.Areas)),
		offsets: make([]uint64, len(cfg.Areas)), stable: true, paused: true,
	}
}

// Name is "kvmclock".
func (c *Clock) Name() string { return "kvmclock" }

// Reset turns it off for all vCPUs; the time goes on.
func (c *Clock) Reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.systems = make([]system, len(c.cfg.Areas))
	c.wall = 0
}

// SetTSCHz says that the guest's TSC has another frequency than New was told.
// What vCPUs read already is written again by Resume.
func (c *Clock) SetTSCHz(hz uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.scale = newScale(hz)
}

// now is the time in ns, as a guest computes it. The vCPUs agree: what differs
// between their TSCs is the same at both ends.
func (c *Clock) now() int64 { return c.at(c.cfg.TSC()) }

// at returns the guest's system time at a value of the host's TSC.
func (c *Clock) at(tsc uint64) int64 {
	if c.paused {
		return c.baseTime
	}
	a := c.cfg.Areas[0]
	return c.baseTime + int64(c.scale.nanos(a.GuestTSC(tsc)-a.GuestTSC(c.baseTSC)))
}

// Nanos is the VM's time.
func (c *Clock) Nanos() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now()
}

// Pause stops the time.
func (c *Clock) Pause(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	tsc := c.cfg.TSC()
	c.ranTSC, c.ranTime, c.undone = c.baseTSC, c.baseTime, false
	c.baseTime, c.baseTSC, c.paused = c.at(tsc), tsc, true
	return nil
}

// UndoPause makes the last Pause invisible to the guest. It is called before the Resume after a checkpoint, which has
// paused a running clock and changed no TSC. If the guest were told of each such pause, its lockup detectors would
// never fire.
func (c *Clock) UndoPause() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.baseTSC = c.ranTSC
	c.baseTime = c.ranTime
	c.paused = false
	c.undone = true
}

// CatchUp has a paused clock stand where it would be without the pause. The vCPUs'
// TSCs have gone on.
func (c *Clock) CatchUp() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, a := c.cfg.TSC(), c.cfg.Areas[0]
	c.baseTime += int64(c.scale.nanos(a.GuestTSC(now) - a.GuestTSC(c.baseTSC)))
	c.baseTSC = now
}

// Resume goes on where the clock stands, and tells the guest that it was, so
// that its watchdogs do not bark.
func (c *Clock) Resume() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.undone {
		c.undone = false
		return nil
	}
	if c.paused {
		c.baseTSC, c.paused = c.cfg.TSC(), false
	}
	for i, a := range c.cfg.Areas {
		c.offsets[i] = a.TSCOffset
	}
	c.stable = c.agree()
	return c.publishAll(flagStopped)
}

// Update writes the structure of a vCPU again, after its TSCOffset changed. The others
// follow if it has left them or come back: a guest may read one vCPU's structure with
// the TSC of another only while all TSCs are the same.
func (c *Clock) Update(cpu uint32) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offsets[cpu] = c.cfg.Areas[cpu].TSCOffset
	if stable := c.agree(); stable != c.stable {
		c.stable = stable
		return c.publishAll(0)
	}
	return c.publish(int(cpu), 0)
}

// agree reports whether all vCPUs' TSCs are the same.
func (c *Clock) agree() bool {
	for _, o := range c.offsets {
		if o != c.offsets[0] {
			return false
		}
	}
	return true
}

// ReadMSR emulates RDMSR on a vCPU. ok is false if the MSR does not belong to the clock.
func (c *Clock) ReadMSR(cpu, msr uint32) (v uint64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch msr {
	case x86.MSRKVMWallClock, x86.MSRKVMWallClockNew:
		return c.wall, true
	case x86.MSRKVMSystemTime, x86.MSRKVMSystemTimeNew:
		if int(cpu) < len(c.systems) {
			return c.systems[cpu].msr, true
		}
	}
	return 0, false
}

// WriteMSR emulates WRMSR on a vCPU. ok is false, and the guest gets a #GP, if the MSR does not belong to the clock or
// the address is not RAM.
func (c *Clock) WriteMSR(cpu, msr uint32, v uint64) (ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch msr {
	case x86.MSRKVMWallClock, x86.MSRKVMWallClockNew:
		if c.publishWall(memory.GPA(v)) != nil {
			return false
		}
		c.wall = v
		return true
	case x86.MSRKVMSystemTime, x86.MSRKVMSystemTimeNew:
		if int(cpu) >= len(c.systems) {
			return false
		}
		old := c.systems[cpu].msr
		c.systems[cpu].msr = v
		if c.publish(int(cpu), 0) != nil {
			c.systems[cpu].msr = old
			return false
		}
		return true
	}
	return false
}

// wallBase is the time of day when the system time was 0.
func (c *Clock) wallBase() time.Time {
	return c.cfg.Clock.Wall().Add(-time.Duration(c.now()))
}
