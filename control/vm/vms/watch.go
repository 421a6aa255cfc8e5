package vms

import (
	"context"
	"strings"
	"sync"
	"time"

	v1 "ringo/api/v1"
	"ringo/internal/wait"
	"ringo/node/vm"
)

const (
	// After it has described more than fewVMs, Watch pauses for pausePerVM each, which is about ten times that work. So a
	// burst of changes takes a bounded share of a CPU.
	fewVMs     = 32
	pausePerVM = 400 * time.Microsecond
	// sweepInterval is the time after which the next change makes Watch describe all VMs. A description also depends on
	// what other nodes do, such as resizing a volume, and that fires no watch.
	sweepInterval = 10 * time.Second
)

// Watch publishes the changes of VMs until ctx ends.
func (s *Manager) Watch(ctx context.Context) {
	w := s.Node.VMs.Watch()
	defer w.Close()
	p := publisher{Manager: s, published: map[string]publishedVM{}}
	for {
		described := p.publishChanges()
		if described > fewVMs && !wait.Sleep(ctx, time.Duration(described)*pausePerVM) {
			return
		}
		select {
		case <-w.C:
		case <-ctx.Done():
			return
		}
	}
}

// publisher is the state of Watch.
type publisher struct {
	*Manager
	published map[string]publishedVM // by name
	seen      vm.Change
	swept     time.Time // when it has last described all VMs
}

// publishedVM is what the last event about a name has said.
type publishedVM struct {
	id, version, waiting string
	status               v1.VMStatus
	tolerance, secondary string
	storage              uint64
	home                 string // changes when HA is turned on or off
	addresses            string
}

func summaryOf(x *v1.VM, home string) publishedVM {
	p := publishedVM{id: x.ID, version: x.Version, waiting: x.Waiting, status: x.Status, storage: x.Storage}
	p.home = home
	p.addresses = strings.Join(x.Addresses, " ") + "," + strings.Join(x.Leased, " ")
	if f := x.FaultTolerance; f != nil {
		p.tolerance, p.secondary = f.State, f.Secondary
	}
	return p
}

// publishChanges publishes what has happened since its last call. It returns how many VMs it has described.
func (p *publisher) publishChanges() int {
	defer p.Node.Log.Recover("the watch over the VMs")
	changes := p.Node.VMs.ChangesAfter(p.seen)
	sweeps := changes.All || time.Since(p.swept) >= sweepInterval
	if sweeps {
		changes.VMs = p.Node.VMs.List()
	}
	names := p.publishChanged(changes.VMs)
	if sweeps {
		p.publishGone(names)
		p.swept = time.Now()
	}
	p.seen = changes.Last
	return len(changes.VMs)
}

// publishChanged publishes those of the VMs that differ from their last events. It returns the names of them all.
func (p *publisher) publishChanged(vms []*vm.VM) map[string]bool {
	names := make(map[string]bool, len(vms))
	incompatible := sync.OnceValue(p.incompatibilities)
	for _, v := range vms {
		home := v.Home() // first, so that the summary is never newer than the event
		x := p.withoutLoad(v)
		names[x.Name] = true
		if now := summaryOf(&x, home); p.published[x.Name] != now {
			p.published[x.Name] = now
			p.addLoad(&x, v, incompatible())
			p.publish(x)
		}
	}
	return names
}

// publishGone publishes the end of each name that is not present. The event has no ID if the VM has only been renamed.
func (p *publisher) publishGone(present map[string]bool) {
	ids := make(map[string]bool, len(present))
	for name := range present {
		ids[p.published[name].id] = true
	}
	for name, last := range p.published {
		if present[name] {
			continue
		}
		gone := v1.Gone{VM: name}
		if !ids[last.id] {
			gone.ID = last.id
		}
		delete(p.published, name)
		p.Events.Publish("vm "+name, v1.EventGone, gone)
	}
}

func (s *Manager) publish(v v1.VM) {
	if v.Definition.CloudInit == nil && v.Definition.Unattend == "" && v.Next == nil {
		s.Events.Publish("vm "+v.Name, v1.EventVM, v)
		return
	}
	s.Events.PublishSecret("vm "+v.Name, v1.EventVM, v, Redact(v))
}
