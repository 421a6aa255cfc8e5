package pooltest

import (
	"maps"
	"slices"

	"ringo/storage/block"
)

// The reservation has the type "write exclusive, registrants only" (SPC-4, 5.13). The LUN is locked
// in all of this file.

func (l *LUN) mayWrite(n nexus) bool {
	return l.holder == nil || l.kind == Careless || l.keys[n] != 0 && !l.barred[n.node]
}

func (l *LUN) fences() (f block.Fences) {
	if l.holder != nil {
		f.Owner = l.keys[*l.holder]
	}
	f.Keys = slices.Compact(slices.Sorted(maps.Values(l.keys)))
	return f
}

// register is REGISTER AND IGNORE EXISTING KEY, and then RESERVE if nobody has.
func (l *LUN) register(n nexus, key uint64) {
	delete(l.barred, n.node)
	l.keys[n] = key
	if l.holder == nil {
		l.holder = &n
	}
}

// preempt removes the registrations of keys, and inherits the reservation if one has it. It reports
// whether the commands of all keys were aborted.
func (l *LUN) preempt(c *Command, keys []uint64, abort bool) (aborted bool, err error) {
	by, own := c.session.nexus, c.session.key
	if l.keys[by] != own || l.barred[by.node] {
		return false, block.ErrFenced
	}
	listed := l.fences().Keys
	aborted = abort && l.kind != Tgt && !slices.ContainsFunc(keys, func(k uint64) bool { return !slices.Contains(listed, k) })
	named := func(n nexus) bool { return slices.Contains(keys, l.keys[n]) }
	if abort && l.kind != Tgt {
		l.abort(func(c *Command) bool { return named(c.session.nexus) })
		c.awaits = l.stuck != nil && named(l.stuck.session.nexus)
	}
	if l.holder == nil || named(*l.holder) {
		l.holder = &by
	}
	for n := range l.keys {
		if named(n) {
			delete(l.keys, n)
			l.barred[n.node] = l.kind == LIO
		}
	}
	return aborted, nil
}

// reset is LOGICAL UNIT RESET. It leaves the reservation as it is.
func (l *LUN) reset(c *Command) {
	c.awaits = true
	l.resets++
	l.abort(func(*Command) bool { return true })
}
