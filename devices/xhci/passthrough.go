package xhci

import (
	"context"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/devices"
	"ringo/internal/usbdev"
	"ringo/memory"
)

// ErrAssigned says that an operation is impossible for a VM with USB devices of the host.
var ErrAssigned = errcode.Conflict.New("a VM with an assigned USB device cannot do that", "")

const (
	// bufferBytes is the memory for the data of all transfers in flight. Beyond that, each further transfer gets only
	// smallBuffer.
	bufferBytes = 1 << 20
	smallBuffer = usbdev.MaxControl
	jobBytes    = 8 << 10 // the stack of a job's goroutine

	// PassthroughMemory is the most heap that a controller from NewPassthrough uses.
	PassthroughMemory = bufferBytes + slots*(maxEndpoint+1)*(smallBuffer+jobBytes)
)

// passthrough is the part of a controller that serves the host's devices. The controller's lock guards it.
type passthrough struct {
	*Controller
	assignment usbdev.Assignment
	log        func(format string, args ...any)

	devices     [usbdev.MaxDevices]usbdev.Device // as the ports show them
	jobs        []*job                           // at most one for each endpoint, even across resets
	buffered    int                              // bytes of their data
	blocked     bool                             // a job has ended, and waits until the driver can take its events
	stopping    bool                             // a Stop Endpoint command waits for a job to end
	nextWarning time.Duration
}

// NewPassthrough returns a halted controller for the devices of an assignment. The caller still owns the assignment.
// The controller has no tablet, and its state cannot be saved.
func NewPassthrough(mem memory.Guest, clock devices.Clock, a usbdev.Assignment, log func(format string, args ...any)) *Controller {
	c := newController("xhci-passthrough", mem, clock, usbdev.MaxDevices)
	c.host = &passthrough{Controller: c, assignment: a, log: log}
	c.timer = clock.NewTimer(c.host.service)
	a.Watch(c.host.wake)
	c.Reset()
	return c
}

// warn logs at most one line a minute.
func (p *passthrough) warn(format string, args ...any) {
	if now := p.clock.Now(); now >= p.nextWarning {
		p.nextWarning = now + time.Minute
		p.log(format, args...)
	}
}

// wake schedules service. It needs no lock.
func (p *passthrough) wake() { p.timer.Reset(0) }

// service tells the guest what has happened on the host. It runs as the function of a VM's timer, so it never touches
// the memory of a paused VM.
func (p *passthrough) service() {
	p.lock()
	defer p.unlock()
	p.updatePorts()
	var ended []*job
	p.blocked = false
	p.jobs = slices.DeleteFunc(p.jobs, func(j *job) bool {
		if !j.ended.Load() {
			return false
		}
		if p.isCurrent(j) {
			if !p.running() || !p.hasRoom(j.trbs+1) {
				p.blocked = true
				return false
			}
			p.finish(j)
		}
		p.buffered -= cap(j.data)
		ended = append(ended, j)
		return true
	})
	if p.stopping && p.commandsRun {
		p.stopping = false
		p.runCommands()
	}
	for _, j := range ended {
		p.start(j.slot, j.index)
	}
}

// updatePorts connects and disconnects devices.
func (p *passthrough) updatePorts() {
	for socket, d := range p.assignment.Devices() {
		old := p.devices[socket]
		if d == old {
			continue
		}
		p.devices[socket] = d
		if old != nil {
			p.setConnection(p.portOf(socket, old), 0)
		}
		if d != nil {
			p.setConnection(p.portOf(socket, d), d.Speed())
		}
	}
}

// portOf returns the port at which a device appears: its socket's port for USB 2, or the one for USB 3.
func (p *passthrough) portOf(socket int, d usbdev.Device) int {
	if d.Speed() == usbdev.Super {
		socket += p.sockets
	}
	return socket + 1
}

// deviceAt returns the device at a port, or nil. The port number need not be valid.
func (p *passthrough) deviceAt(port int) usbdev.Device {
	for socket, d := range p.devices {
		if d != nil && p.portOf(socket, d) == port {
			return d
		}
	}
	return nil
}

// resetDevices resets and reconnects all devices after a reset of the controller.
func (p *passthrough) resetDevices() {
	for socket, d := range p.devices {
		if d != nil {
			d.Reset()
			p.setConnection(p.portOf(socket, d), d.Speed())
		}
	}
	p.review()
	p.wake()
}

// review runs after each change by the driver. It cancels the jobs whose endpoints are gone.
func (p *passthrough) review() {
	for _, j := range p.jobs {
		if !p.isCurrent(j) {
			j.cancel()
		}
	}
	if p.blocked {
		p.wake()
	}
}

func (p *passthrough) isCurrent(j *job) bool { return p.slots[j.slot-1].endpoints[j.index].job == j }

// launch performs a job's transfer in the background.
func (p *passthrough) launch(j *job, transfer func(context.Context) (int, error)) {
	ctx, cancel := context.WithCancel(context.Background())
	j.cancel = cancel
	p.slots[j.slot-1].endpoints[j.index].job = j
	p.jobs, p.buffered = append(p.jobs, j), p.buffered+cap(j.data)
	go func() {
		defer cancel()
		j.n, j.err = transfer(ctx)
		j.ended.Store(true)
		p.wake()
	}()
}
