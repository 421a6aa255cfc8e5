package passthrough

import (
	"sync"

	"ringo/devices/pci"
	"ringo/internal/passthrough"
	"ringo/memory"
)

// function joins a function of the host to one of the guest.
type function struct {
	host    passthrough.Function
	info    passthrough.Info
	guest   pci.Function
	stage2  memory.Stage2
	log     func(format string, args ...any)
	bars    []*bar
	signals signals
	sriov   *sriov // nil unless it has virtual functions

	// mu serializes the calls of host, except those for BARs. It is held during a reset.
	mu        sync.Mutex
	tuning    tuning
	master    bool
	kind      passthrough.Interrupts
	connected uint64 // a bit for each vector, also if that has failed
	absent    bool   // it is a virtual function that is disabled
	logged    bool   // a guest can repeat a failure without end
	lost      bool   // it has not come back from its last reset, and stays blocked

	// access is held to read while a BAR is accessed or mapped, and to write to change blocked.
	access  sync.RWMutex
	blocked bool // the host's function may not answer, which some machines take for a fatal error
}

func newFunction(host passthrough.Function, c Config) *function {
	f := &function{host: host, info: host.Info(), stage2: c.Stage2, log: c.Log}
	l := readLayout(host)
	f.guest = pci.Function{
		Name: f.info.Address, ID: l.id, Pin: l.pin, Capabilities: l.capabilities, MSI: l.msi, Vectors: l.vectors,
		Physical: &pci.Physical{Config: &config{f, l}, OnChange: f.follow, OnCommand: f.recover}, OnReset: f.reset,
	}
	if pf, is := host.(passthrough.PF); is && l.sriov != 0 {
		f.sriov = &sriov{host: pf, at: l.sriov}
	}
	f.signals.guest, f.tuning = &f.guest, l.tuning
	for i, b := range f.info.BARs {
		if b.Size != 0 {
			f.bars = append(f.bars, newBAR(f, i, l))
			f.guest.BARs[i] = f.bars[len(f.bars)-1].describe()
		}
	}
	return f
}

// recover sets the host's function up again if the guest's driver has reset it through the vendor's registers. It is
// called at each access to the command register, since such a driver then rewrites the header, as mlx4 and tg3 do, or
// compares it with a copy. The emulated header has not changed.
func (f *function) recover() {
	f.mu.Lock()
	switch {
	case f.lost, f.absent:
	case f.host.Recover():
		f.forget()
	case f.master && f.guest.Master():
		f.host.SetMaster(true) // some resets clear only bus mastering
	}
	f.mu.Unlock()
	f.follow()
}

// forget records that the host's function is in its reset state. mu is held.
func (f *function) forget() {
	f.master = false
	f.kind = passthrough.NoInterrupts
	f.connected = 0
	f.tuning.applied = f.tuning.initial
}

// follow makes the host's function do what the guest's registers say.
func (f *function) follow() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.lost || f.absent {
		return
	}
	f.tune()
	kind := passthrough.NoInterrupts
	if f.guest.MSIX() {
		kind = passthrough.MSIX
	} else if f.guest.MSIEnabled() {
		kind = passthrough.MSI
	}
	if kind != f.kind {
		f.kind, f.connected = kind, 0
		f.report(f.host.SetInterrupts(kind))
	}
	switch kind {
	case passthrough.MSI:
		f.connect(0, msiVector)
	case passthrough.MSIX:
		for n := range f.guest.Vectors {
			if f.connected&(1<<n) == 0 && f.guest.Unmasked(n) {
				f.connect(n, n)
			}
		}
	}
	if master := f.guest.Master(); master != f.master {
		f.master = master
		f.host.SetMaster(master)
	}
}

// connect takes a vector of the host, which stays until the guest turns that kind of interrupts off.
func (f *function) connect(n, signal int) {
	if f.connected&(1<<n) == 0 {
		f.connected |= 1 << n
		f.report(f.host.Connect(n, func() { f.signals.raise(signal) }))
	}
}

// report logs the first failure. mu is held.
func (f *function) report(err error) {
	if err != nil && !f.logged {
		f.logged = true
		f.log("PCI device %v", err)
	}
}

// reset serves the guest's function-level reset.
func (f *function) reset() {
	resume := f.suspend()
	err := f.host.Reset()
	f.report(err)
	f.lost = err != nil || f.lost && !f.info.ResetsAlone
	resume()
	f.follow() // another vCPU may have set it up again meanwhile
}

// suspend keeps the guest from the function during a reset, until resume.
func (f *function) suspend() (resume func()) {
	f.mu.Lock()
	f.block()
	return func() {
		f.forget()
		f.signals.clear()
		f.sriov.reset()
		f.access.Lock()
		defer f.mu.Unlock()
		defer f.access.Unlock()
		if f.blocked = f.lost || f.absent; f.blocked {
			return
		}
		for _, b := range f.bars {
			b.remap()
		}
	}
}

// block returns when no vCPU reaches the BARs.
func (f *function) block() {
	f.access.Lock()
	f.blocked = true
	for _, b := range f.bars {
		b.unmap()
	}
	f.access.Unlock()
	f.stage2.Flush()
}
