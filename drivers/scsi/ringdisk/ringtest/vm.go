package ringtest

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"sync"

	"ringo/drivers/scsi/scsitest"
	"ringo/internal/scsiring"
)

// Path is a path of the VM.
type Path struct {
	scsiring.PathInfo
	// Execute runs a command on the logical unit.
	Execute func(cdb, out []byte) scsitest.Reply
	// Reset is the LUN reset, and reports whether it has succeeded. If it is nil, the adapter has none.
	Reset func() bool
	// Start takes the place of Execute and Reset for a unit that answers later, or never. The VM goes on
	// meanwhile. done may be called once, on any goroutine.
	Start func(r scsiring.Request, out []byte, done func(scsiring.Outcome, scsitest.Reply))
	// Intercept may end a request with another outcome than Answered. run executes it, perhaps later.
	Intercept func(r *scsiring.Request, run func()) scsiring.Outcome
}

// VM is one life of a driver VM.
type VM struct {
	queues []*queue
	killed chan struct{}
	work   sync.WaitGroup

	mu     sync.Mutex
	paths  map[uint32]Path
	mapped []Path // the paths that the next rescan finds
	frozen bool
}

type queue struct {
	*scsiring.Server
	host      *scsiring.Queue
	interrupt chan struct{}
	replying  sync.Mutex
}

func (q *queue) wake() {
	select {
	case q.interrupt <- struct{}{}:
	default:
	}
}

// Start boots a VM with paths.
func Start(queues []*scsiring.Queue, paths ...Path) *VM {
	v := &VM{killed: make(chan struct{}), paths: map[uint32]Path{}}
	for _, p := range paths {
		v.paths[p.ID] = p
	}
	for _, host := range queues {
		memory := make([]byte, scsiring.MinPages*scsiring.PageBytes)
		q := &queue{Server: scsiring.NewServer(memory), host: host, interrupt: make(chan struct{}, 1)}
		v.queues = append(v.queues, q)
		host.Start(scsiring.Version, slices.Collect(slices.Chunk(memory, scsiring.PageBytes)), q.wake)
		v.work.Go(func() { v.serve(q) })
	}
	return v
}

// Kill stops the VM. What it has not answered stays unanswered.
func (v *VM) Kill() {
	close(v.killed)
	v.work.Wait()
}

// Freeze makes the VM leave requests in its queues, or go on with them.
func (v *VM) Freeze(on bool) {
	v.change(func() { v.frozen = on })
	for _, q := range v.queues {
		q.wake()
	}
}

// Add adds or replaces a path.
func (v *VM) Add(p Path) { v.change(func() { v.paths[p.ID] = p }) }

// Map adds a path that only a rescan finds.
func (v *VM) Map(p Path) { v.change(func() { v.mapped = append(v.mapped, p) }) }

// Remove removes a path.
func (v *VM) Remove(id uint32) { v.change(func() { delete(v.paths, id) }) }

func (v *VM) change(f func()) {
	v.mu.Lock()
	f()
	v.mu.Unlock()
	v.queues[0].PathsChanged()
	v.queues[0].host.Doorbell()
}

func (v *VM) serve(q *queue) {
	for {
		select {
		case <-v.killed:
			return
		default:
		}
		v.mu.Lock()
		frozen := v.frozen
		v.mu.Unlock()
		if !frozen {
			if slot, ok := q.Next(); ok {
				if !v.start(q, slot) {
					v.execute(q.Slot(slot))
					q.complete(slot)
				}
				continue
			}
		}
		if frozen || q.Sleep() {
			select {
			case <-v.killed:
			case <-q.interrupt:
			}
		}
		q.Wake()
	}
}

func (q *queue) complete(slot int) {
	q.replying.Lock()
	q.Complete(slot)
	q.replying.Unlock()
	q.host.Doorbell()
}

// start passes a request to its path's Start. It returns false if the path has no Start.
func (v *VM) start(q *queue, slot int) bool {
	r, data, reply := q.Slot(slot)
	v.mu.Lock()
	p := v.paths[r.Path]
	v.mu.Unlock()
	if p.Start == nil || r.Op == scsiring.OpList || r.Length > p.MaxTransfer {
		return false
	}
	var out []byte
	if r.Op == scsiring.OpDataOut {
		out = bytes.Clone(data)
	}
	p.Start(*r, out, func(outcome scsiring.Outcome, answer scsitest.Reply) {
		select {
		case <-v.killed:
		default:
			*reply = scsiring.Reply{Outcome: outcome}
			fill(reply, r, data, answer)
			q.complete(slot)
		}
	})
	return true
}

func (v *VM) execute(r *scsiring.Request, data []byte, reply *scsiring.Reply) {
	*reply = scsiring.Reply{}
	v.mu.Lock()
	p, ok := v.paths[r.Path]
	if r.Op == scsiring.OpList {
		for _, id := range slices.Sorted(maps.Keys(v.paths)) {
			n, _ := binary.Encode(data, binary.LittleEndian, v.paths[id].PathInfo)
			data = data[n:]
		}
	}
	if r.Op == scsiring.OpRescan && v.mapped != nil {
		for _, p := range v.mapped {
			v.paths[p.ID] = p
		}
		v.mapped = nil
		v.queues[0].PathsChanged()
	}
	v.mu.Unlock()
	switch {
	case r.Op == scsiring.OpRescan:
	case r.Op == scsiring.OpList:
		reply.Residual = uint32(len(data))
	case !ok:
		reply.Outcome = scsiring.NoPath
	case r.Op == scsiring.OpReset:
		if p.Reset == nil || !p.Reset() {
			reply.Outcome = scsiring.Failed
		}
	case r.Length > p.MaxTransfer:
		reply.Outcome = scsiring.Failed
	default:
		p.send(r, data, reply)
	}
}

func (p *Path) send(r *scsiring.Request, data []byte, reply *scsiring.Reply) {
	cdb := r.CDB
	var out []byte
	if r.Op == scsiring.OpDataOut {
		out = bytes.Clone(data)
	}
	if p.Intercept != nil {
		if reply.Outcome = p.Intercept(r, func() { p.Execute(cdb[:], out) }); reply.Outcome != scsiring.Answered {
			return
		}
	}
	fill(reply, r, data, p.Execute(cdb[:], out))
}

func fill(reply *scsiring.Reply, r *scsiring.Request, data []byte, answer scsitest.Reply) {
	reply.Status, reply.SenseLength = answer.Status, uint8(copy(reply.Sense[:], answer.Sense))
	if r.Op == scsiring.OpDataIn {
		reply.Residual = uint32(len(data) - copy(data, answer.Data))
	}
}
