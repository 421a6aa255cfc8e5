package live

import (
	"context"
	"time"

	"ringo/internal/panics"
	"ringo/node/vm"
)

const (
	// lockTime is how long a restart after a panic waits for the operations that are under way.
	lockTime = time.Second
	// salvageTime is how long it then gives each VM to be frozen and flushed.
	salvageTime = 2 * time.Second
)

// salvage is a restart after a panic. That may have left any lock held, so no goroutine is awaited beyond its time.
type salvage struct {
	*Env
	entries []entry // of the VMs that are on
	records []*chainWriter
}

// outcome is the end of one VM's departure.
type outcome struct {
	vm     string
	record *chainWriter
	err    error
}

// Salvage restarts the node after a panic, with the VMs that are out of its reach. The others boot. It returns if it
// cannot, and leaves the VMs frozen then.
func (e *Env) Salvage(reach panics.Reach, o Order) error {
	settle, lost := (*vm.VM).FlushDisks, "it could not be frozen in time after the panic"
	switch reach {
	case panics.Storage:
		e.Machine.StopDMA() // a write could commit the half-changed state
		lost = "the panic was in the storage, and it had a request in flight or could not be frozen in time"
		settle = func(v *vm.VM, _ context.Context) error { return v.CheckFlushed() }
	case panics.Guests:
		lost = "the panic was in the code that runs guests"
	}
	s := &salvage{Env: e}
	defer s.free()
	for _, v := range e.VMs.List() {
		if vm.IsOn(v.Machine().State()) {
			s.entries = append(s.entries, entry{vm: v.Name(), lost: lost})
		}
	}
	if reach != panics.Guests {
		locking, cancel := context.WithTimeout(context.Background(), lockTime)
		defer cancel()
		standstill := e.VMs.BeginSalvage(locking)
		defer standstill.End()
		s.freezeAll(standstill, settle)
	}
	return e.jump(context.Background(), o, s.entries)
}

// freezeAll gives each entry its record, or the reason why it has none.
func (s *salvage) freezeAll(standstill *vm.Standstill, settle func(*vm.VM, context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), salvageTime)
	defer cancel()
	on := standstill.On()
	outcomes := make(chan outcome, len(on))
	for _, v := range on {
		go func() {
			d := &departure{record: s.newChain()}
			err := s.guard(func() (err error) {
				if d.Departing, err = standstill.Depart(ctx, v); err != nil {
					return err
				}
				return d.freeze(ctx, s.Machine, settle)
			})
			outcomes <- outcome{v.Name(), &d.record, err}
		}()
	}
	byName := map[string]*entry{}
	for i := range s.entries {
		byName[s.entries[i].vm] = &s.entries[i]
	}
	for range on {
		select {
		case x := <-outcomes:
			s.note(byName[x.vm], x)
		case <-ctx.Done():
			return
		}
	}
}

// note takes a VM's outcome. listed is nil for one that has started only just now, which boots again.
func (s *salvage) note(listed *entry, x outcome) {
	s.records = append(s.records, x.record)
	switch {
	case listed == nil:
	case x.err != nil:
		listed.lost = x.err.Error()
	default:
		listed.record, listed.lost = x.record.first(), ""
	}
}

func (s *salvage) free() {
	for _, r := range s.records {
		r.free()
	}
}
