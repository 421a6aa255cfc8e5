package vm

import (
	"sync"

	"ringo/internal/locked"
	"ringo/internal/wait"
)

// Change numbers the notifications of a Manager. The zero Change precedes the node's start.
type Change uint64

// changeLog remembers what each notification was about. So a watcher need not look at all VMs when one has changed.
type changeLog struct {
	signal wait.Signal

	mu   sync.Mutex // also guards VM.lastChange
	last Change
	// lastOfAll is the last change that may concern any VM.
	lastOfAll Change
}

// Changes is what has happened to the VMs of a node after some change.
type Changes struct {
	Last Change
	// All says that any VM may have changed, and that VMs may be gone or have other names.
	All bool
	// VMs has the VMs that are new or may have changed, unless All is set.
	VMs []*VM
}

// Watch fires when a VM, or the list of VMs, may have changed.
func (m *Manager) Watch() *wait.Watch { return m.changes.signal.Watch() }

// Notify fires the watches for a change that may concern any VM.
func (m *Manager) Notify() { m.changes.record(&m.changes.lastOfAll) }

// notify fires the watches for a change of this VM alone.
func (v *VM) notify() { v.manager.changes.record(&v.lastChange) }

func (l *changeLog) record(subject *Change) {
	l.mu.Lock()
	l.last++
	*subject = l.last
	l.mu.Unlock()
	l.signal.Notify()
}

// LastChange returns the number of the latest change, whose effects are visible.
func (m *Manager) LastChange() Change {
	m.changes.mu.Lock()
	defer m.changes.mu.Unlock()
	return m.changes.last
}

// ChangesAfter returns the changes that have followed one. The next call may repeat some of them.
func (m *Manager) ChangesAfter(seen Change) Changes {
	// A VM joins a list before its change is recorded, so the lists are read after the number.
	c := Changes{Last: m.LastChange()}
	lists := locked.Get(&m.mu, func() [][]*VM { return [][]*VM{m.local, m.clustered} })

	m.changes.mu.Lock()
	defer m.changes.mu.Unlock()
	if seen == 0 || m.changes.lastOfAll > seen {
		c.All = true
		return c
	}
	for _, list := range lists {
		for _, v := range list {
			if v.lastChange > seen {
				c.VMs = append(c.VMs, v)
			}
		}
	}
	return c
}
