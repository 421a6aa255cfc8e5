package vm

import "time"

// MarkMigrating notes that the VM is being migrated to a node, until end is called. The mark is only for the VM's
// status. It is ignored for a second migration, which is about to be refused.
func (v *VM) MarkMigrating(to string) (end func()) {
	first := false
	v.update(func(l *lifecycle) {
		if l.migratingTo == "" {
			l.migratingTo, first = to, true
		}
	})
	if !first {
		return func() {}
	}
	v.notify()
	return func() {
		v.update(func(l *lifecycle) { l.migratingTo = "" })
		v.notify()
	}
}

// ContinueUptime makes the VM's uptime count from its start on the source, once the VM is activated.
func (in *Incoming) ContinueUptime(bootedAt time.Time) {
	in.vm.mu.Lock()
	defer in.vm.mu.Unlock()
	in.bootedAt = bootedAt
}
