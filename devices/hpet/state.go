package hpet

import "ringo/snapshot"

var schema = snapshot.Schema{Name: "hpet", Version: 1}

// Schema names the saved state.
func (h *HPET) Schema() snapshot.Schema { return schema }

// Save writes the registers. A running counter follows the VM's clock, which the VM saves. A
// match that is not noted yet is noted after Restore.
func (h *HPET) Save(e *snapshot.Encoder) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	e.Uint8("config", h.config)
	e.Uint8("status", h.status)
	e.Bool("pit", h.legacy[0])
	e.Bool("rtc", h.legacy[1])
	e.Uint64("base", h.base)
	e.Uint64("seen", h.seen)
	for _, t := range h.timers {
		e.Uint16("timer", t.config)
		e.Uint64("comparator", t.comparator)
		e.Uint64("period", t.period)
	}
	return e.Err()
}

// Restore takes back a state.
func (h *HPET) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	s := state{
		config: d.Uint8("config") & (configEnable | configLegacy), status: d.Uint8("status") & (1<<timers - 1),
		legacy: [2]bool{d.Bool("pit"), d.Bool("rtc")}, base: d.Uint64("base"),
	}
	seen := d.Uint64("seen")
	for i := range s.timers {
		s.timers[i] = timer{d.Uint16("timer") & timerWritable, d.Uint64("comparator"), d.Uint64("period")}
	}
	if err := d.Done(); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.state, h.seen, h.woken = s, seen, 0
	h.update()
	h.wake.Reset(0)
	return nil
}
