package drivervm

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"ringo/boot/driverpack"
	"ringo/hv"
	"ringo/internal/passthrough"
	"ringo/machine"
	"ringo/memory/budget"
	"ringo/node/admission"
	"ringo/node/log"
)

// The first restart is immediate. Later ones back off, until a run has been ready for stableRun.
const (
	firstDelay = time.Second
	lastDelay  = 30 * time.Second
	stableRun  = 10 * time.Second
)

// weight schedules a driver VM before guests, whose I/O waits for it.
const weight = 10000

// Service is the host side of something that a driver VM serves. One goroutine calls its methods.
type Service interface {
	// Prepare adds the service's backends to a run that is about to start. An error fails the run.
	Prepare(r *Run, b *machine.Backends) error
	// Ended follows each Prepare, when the run's vCPUs have stopped. reset reports whether all its cards
	// were reset, and so have dropped the commands that they had.
	Ended(r *Run, reset bool)
}

// Scanner is a Service that looks for devices after its run is ready. The node's start waits for it.
type Scanner interface {
	// Scanned reports whether its first scan has ended. Any goroutine may call it.
	Scanned() bool
}

// VM supervises the driver VM of one isolation group. Any goroutine may use it.
type VM struct {
	Name    string
	Devices []passthrough.Device
	Pack    *driverpack.Pack
	Memory  uint64
	VCPUs   int

	cfg      *Config
	log      *log.Source
	heap     *budget.Account
	ports    *ports
	services []Service
	console  console
	shutDown context.CancelFunc
	off      chan struct{}
	restart  chan struct{} // ends the back-off

	mu           sync.Mutex
	run          *Run // the latest
	status       Status
	counted      guest  // of the latest run that has had one
	earlierTicks uint64 // of the runs before that
}

// Status is the state of a driver VM.
type Status struct {
	Ready    bool  // it runs, and its drivers have probed the devices
	Failures int   // of runs
	Failure  error // the last one
}

// Status returns the VM's state.
func (v *VM) Status() Status {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.status
}

// settled reports whether the VM is ready, and its services have found their devices.
func (v *VM) settled() bool {
	return v.Status().Ready && !slices.ContainsFunc(v.services, func(s Service) bool {
		scanner, ok := s.(Scanner)
		return ok && !scanner.Scanned()
	})
}

// HasStorage reports whether the VM has a storage controller.
func (v *VM) HasStorage() bool { return v.StorageDriver() != "" }

// StorageDriver returns Linux's driver for the VM's first storage controller, or "".
func (v *VM) StorageDriver() string {
	for _, d := range v.Devices {
		if !isNIC(d) {
			return v.Pack.Driver(d.Vendor, d.Product)
		}
	}
	return ""
}

// Logf writes a line about the VM to its share of the node's log.
func (v *VM) Logf(level log.Level, format string, args ...any) {
	v.log.Logf(level, "%s: "+format, append([]any{v.Name}, args...)...)
}

// Restart fails the current run, as a crash would, and starts the next without a back-off.
func (v *VM) Restart(why error) {
	select {
	case v.restart <- struct{}{}:
	default:
	}
	v.fail(why)
}

func (v *VM) fail(why error) {
	v.mu.Lock()
	r := v.run
	v.mu.Unlock()
	if r != nil {
		r.Fail(why)
	}
}

// definition returns what all runs have in common.
func (v *VM) definition() hv.Config {
	return hv.Config{
		Name: v.Name, Machine: hv.MachineRingo4, Memory: v.Memory, VCPUs: uint32(v.VCPUs), Weight: weight,
		Vsock: true, Budget: v.heap,
	}
}

// start reserves the VM's memory for good, so that no restart lacks it, and starts the supervisor.
func (v *VM) start() error {
	v.log, v.heap = v.cfg.Log.Source(), v.cfg.Memory.Account(admission.VMs)
	if v.ports == nil { // else it has expected ones
		v.ports = &ports{vm: v}
	}
	v.ports.countWires()
	v.console.print = func(line string) { v.Logf(log.LevelWarn, "%s", line) }
	c := v.definition()
	if err := v.cfg.Memory.Reserve(c.Memory+c.DeviceMemory(), c.HostMemory(0, v.ports.wires), v.heap); err != nil {
		return err
	}
	v.services = []Service{v.ports}
	if v.cfg.Services != nil {
		v.services = append(v.services, v.cfg.Services(v)...)
	}
	for _, d := range v.Devices {
		v.Logf(log.LevelInfo, "starts for the %s, with %s of Linux %s", describe(d), v.Pack.Driver(d.Vendor, d.Product), v.Pack.Release)
	}
	for _, d := range v.cfg.PCI.Devices() {
		if d.Group == v.Devices[0].Group && d.Driver != "" {
			v.Logf(log.LevelWarn, "the IOMMU does not isolate its card from %s (driver %s); enable ACS in the firmware's setup, or use another slot", d.Address, d.Driver)
		}
	}
	life, shutDown := context.WithCancel(context.Background())
	v.shutDown, v.off, v.restart = shutDown, make(chan struct{}), make(chan struct{}, 1)
	go v.supervise(life)
	return nil
}

func (v *VM) supervise(life context.Context) {
	defer close(v.off)
	defer v.cfg.Log.Recover("the supervisor of " + v.Name)
	for delay := time.Duration(0); ; delay = min(max(2*delay, firstDelay), lastDelay) {
		r := newRun(v)
		v.mu.Lock()
		v.run = r
		select {
		case <-v.restart: // this run answers it
		default:
		}
		v.mu.Unlock()
		r.execute(life)
		if !r.readyAt.IsZero() && time.Since(r.readyAt) >= stableRun {
			delay = 0
		}
		select {
		case <-life.Done():
		case <-v.restart:
		case <-time.After(delay):
		}
		if life.Err() != nil {
			return
		}
	}
}

// setReady records that the current run is ready.
func (v *VM) setReady(after time.Duration) {
	v.mu.Lock()
	v.status.Ready = true
	v.mu.Unlock()
	v.Logf(log.LevelInfo, "is ready after %.1f s", after.Seconds())
}

// setEnded records why the current run has ended.
func (v *VM) setEnded(why error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.status.Ready = false
	if errors.Is(why, errShutDown) {
		v.Logf(log.LevelInfo, "has shut down")
		return
	}
	v.status.Failures++
	v.status.Failure = why
	v.Logf(log.LevelError, "has failed: %v", why)
}

func (v *VM) close(ctx context.Context) {
	v.shutDown()
	select {
	case <-v.off:
	case <-ctx.Done():
		v.Logf(log.LevelError, "has not shut down in time; a RAID controller may still have writes in its cache")
	}
}
