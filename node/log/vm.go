package log

import (
	"strings"

	"ringo/internal/vmid"
)

// A line calls a VM "VM NAME". The name may later pass to another VM, so the entry gets the VM's ID when it is written.

// IdentifyVMs sets the function that returns the ID of the VM with a name, or "". Lines are written under any lock, so
// the function must wait for nothing that may log.
func (l *Log) IdentifyVMs(idOf func(name string) vmid.ID) { l.idOf.Store(&idOf) }

// VMSource makes the share of one VM. id returns the VM's ID, or "" if it is not known. It must not wait either.
func (l *Log) VMSource(id func() vmid.ID) *Source { return &Source{log: l, vm: id} }

// VMErrorf is Errorf for a line about a VM that is not on this node.
func (l *Log) VMErrorf(vm vmid.ID, format string, args ...any) {
	l.add(&l.own, vm, LevelError, format, args)
}

// vmNamedIn returns the ID of the first VM that a text names, or "".
func (l *Log) vmNamedIn(text string) vmid.ID {
	idOf := l.idOf.Load()
	_, name, found := strings.Cut(text, "VM ")
	if idOf == nil || !found {
		return ""
	}
	if end := strings.IndexAny(name, " :;,')\n"); end >= 0 {
		name = name[:end]
	}
	return (*idOf)(name)
}
