package drivervm

import (
	"context"
	"fmt"
	"io"
	"time"

	"ringo/drivers/scsi/ringdisk"
	"ringo/hv"
	"ringo/internal/driverproto"
	"ringo/internal/wait"
)

const (
	// silenceLimit applies once a run is ready. Before that, a driver's probe may hold a CPU.
	silenceLimit = 2 * time.Second
	// busyFactor is how much longer that lasts at most, while the host leaves guests no CPU time.
	busyFactor = 10
	// StartLimit allows for RAID controllers that spin their disks up, and for fabric logins.
	StartLimit = ringdisk.RestartTimeout
	dialRetry  = 20 * time.Millisecond
	// messageGap bounds the CPU time that a VM can take by sending messages.
	messageGap = 5 * time.Millisecond
)

// watch follows the init's messages, and returns why the run has ended.
func (r *Run) watch(life context.Context) error {
	late := time.AfterFunc(StartLimit, func() { r.Fail(fmt.Errorf("it is not ready after %v", StartLimit)) })
	defer late.Stop()
	conn, err := r.connect(life)
	if err != nil {
		return err
	}
	defer conn.Close()
	messages := make(chan *driverproto.Status)
	go r.read(conn, messages)
	stop := make(chan struct{})
	go r.write(conn, r.VM.ports.current, stop)
	// Silence is counted in ticks, not by the clock: a stall of the whole machine is not the VM's fault.
	ticker := time.NewTicker(driverproto.Heartbeat)
	defer ticker.Stop()
	silence, hostTime := time.Duration(0), r.VM.cfg.HostTime()
	for shutDown := life.Done(); ; {
		select {
		case <-r.ctx.Done():
			return nil
		case <-shutDown:
			shutDown = nil
			r.stopping.Store(true)
			close(stop)
		case <-ticker.C:
			before := hostTime
			hostTime = r.VM.cfg.HostTime()
			silence += max(driverproto.Heartbeat-(hostTime-before), driverproto.Heartbeat/busyFactor)
			if silence > r.VM.cfg.Silence && !r.readyAt.IsZero() && !r.stopping.Load() {
				return fmt.Errorf("it has sent no heartbeat for %v", r.VM.cfg.Silence)
			}
		case s := <-messages:
			silence = 0
			if s == nil {
				continue
			}
			if err := r.VM.ports.update(s.Ports); err != nil {
				return err
			}
			if s.Ready && r.readyAt.IsZero() {
				late.Stop()
				r.readyAt = time.Now()
				close(r.ready)
				r.VM.setReady(r.readyAt.Sub(r.began))
			}
		}
	}
}

// connect waits for the init to listen. Until then it has loaded no driver, so there is nothing to
// shut down.
func (r *Run) connect(life context.Context) (hv.Stream, error) {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	defer context.AfterFunc(life, cancel)()
	for {
		conn, err := r.guest.Dial(ctx, driverproto.ControlPort) // never given up: the init accepts only once
		if err == nil {
			return conn, nil
		}
		if !wait.Sleep(ctx, dialRetry) {
			return nil, errShutDown // or the run has failed, and keeps that cause
		}
	}
}

// write sends the commands. A VM that does not read them is cut off by a timeout.
func (r *Run) write(conn io.Writer, wires []*wire, stop <-chan struct{}) {
	_, _ = conn.Write([]byte{driverproto.Hello})
	changes := r.VM.ports.changed.Watch()
	defer changes.Close()
	told := make([]toldMTUs, len(wires))
	for {
		for i, w := range wires {
			if p := w.port.Load(); p != nil {
				told[i].update(conn, i, p)
			}
		}
		select {
		case <-r.ctx.Done():
			return
		case <-stop:
			_, _ = conn.Write([]byte{driverproto.Shutdown})
			return
		case <-changes.C:
		}
	}
}

// toldMTUs is what a run has heard about one port.
type toldMTUs struct{ network, card int32 }

// update sends what has changed.
func (t *toldMTUs) update(conn io.Writer, index int, p *Port) {
	if mtu := p.inUse.Load(); mtu != t.network {
		t.network = mtu
		_ = driverproto.WriteMTU(conn, driverproto.NetworkMTU, index, int(mtu))
	}
	if mtu := p.wanted.Load(); mtu != t.card && p.CardMTU() != 0 {
		t.card = mtu
		_ = driverproto.WriteMTU(conn, driverproto.CardMTU, index, int(mtu))
	}
}

func (r *Run) read(conn io.Reader, messages chan<- *driverproto.Status) {
	for in := driverproto.NewReader(conn); wait.Sleep(r.ctx, messageGap); {
		s, err := in.Read()
		if err != nil {
			if !r.stopping.Load() { // else the power-off follows
				r.Fail(fmt.Errorf("its control connection: %w", err))
			}
			return
		}
		select {
		case messages <- s:
		case <-r.ctx.Done():
		}
	}
}
