package hyperv

import "ringo/snapshot"

var schema = snapshot.Schema{Name: "hyper-v", Version: 1}

// Schema names the saved state.
func (h *Interface) Schema() snapshot.Schema { return schema }

// state is all that is saved.
type state struct {
	partition
	time, page, sequence uint64
	cpus                 []registers
	hasStableTSC         bool // follows from the definition, and is not saved
}

// fields visits it in the order of the saved state. Any values are safe.
func (s *state) fields(visit func(name string, v *uint64)) {
	visit("guest-id", &s.guestID)
	visit("hypercall", &s.hypercall)
	for i := range s.crash {
		visit("crash", &s.crash[i])
	}
	visit("time", &s.time)
	visit("tsc-page", &s.page)
	visit("sequence", &s.sequence)
	for i := range s.cpus {
		r := &s.cpus[i]
		visit("assist", &r.assist)
		visit("control", &r.control)
		visit("event-page", &r.eventPage)
		visit("message-page", &r.messagePage)
		for j := range r.sources {
			visit("source", &r.sources[j])
		}
		for j := range r.timers {
			t := &r.timers[j]
			visit("config", &t.config)
			visit("count", &t.count)
			visit("due", &t.due)
			visit("expired", &t.expired)
		}
	}
	if s.hasStableTSC {
		visit("reenlightenment", &s.tsc.reenlightenment)
		visit("tsc-emulation", &s.tsc.emulation)
		visit("invariant-tsc", &s.tsc.invariant)
	}
}

// Save writes the MSRs and the reference time of a paused VM, in which nothing else uses them.
func (h *Interface) Save(e *snapshot.Encoder) error {
	r := &h.reference
	s := state{partition: h.partition, time: r.now(), page: r.page, sequence: uint64(r.sequence), hasStableTSC: h.cfg.StableTSC}
	for _, p := range h.cpus {
		s.cpus = append(s.cpus, p.registers)
	}
	s.fields(func(name string, v *uint64) { e.Uint64(name, *v) })
	return e.Err()
}

// Restore takes back a state into a VM that has not run. Resume writes the TSC page.
func (h *Interface) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	s := state{cpus: make([]registers, len(h.cpus)), hasStableTSC: h.cfg.StableTSC}
	s.fields(func(name string, v *uint64) { *v = d.Uint64(name) })
	if err := d.Done(); err != nil {
		return err
	}
	r := &h.reference
	h.partition = s.partition
	r.baseTime = s.time
	r.page = s.page
	r.sequence = uint32(s.sequence)
	r.paused = true
	for i, p := range h.cpus {
		p.registers = s.cpus[i]
		p.publish()
	}
	h.publish()
	return nil
}
