package vm

import (
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/hv"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/node/network"
	"ringo/node/store"
)

// Renamed returns a definition with a new name. Guest-visible values that were derived from the old
// name become explicit: the UUID, the MAC addresses, and cloud-init's host name and instance ID.
func (m *Manager) Renamed(text []byte, to string) ([]byte, error) {
	b := m.env.Config.Bundle()
	if b == nil {
		return nil, errdefs.ErrNoSettings
	}
	d, err := b.ParseVM(text)
	if err != nil {
		return nil, err
	}
	_, text, err = renamed(d, text, to)
	return text, err
}

// renamed does the work of Renamed, for a definition and its text alike.
func renamed(last *bundle.VM, text []byte, to string) (*bundle.VM, []byte, error) {
	d := new(*last) // with the same Disks, by whose addresses RAM disks are found
	d.Name = to
	keys := [][2]string{{"name", to}}
	if d.UUID == "" {
		d.UUID = formatUUID(hv.DefaultUUID(last.Name))
		keys = append(keys, [2]string{"uuid", d.UUID})
	}
	d.NICs = slices.Clone(last.NICs)
	for i := range d.NICs {
		if d.NICs[i].MAC == "" {
			mac, _ := network.MACOf(last, i) // a derived one cannot fail
			d.NICs[i].MAC = mac.String()
			keys = append(keys, [2]string{fmt.Sprintf("nics[%d].mac", i), mac.String()})
		}
	}
	if c := last.CloudInit; c != nil && c.MetaData.Empty() && c.InstanceName == "" {
		d.CloudInit = new(*c)
		d.CloudInit.InstanceName = last.Name
		keys = append(keys, [2]string{"cloud-init.instance-name", last.Name})
	}
	for _, k := range keys {
		var err error
		text, err = settings.Edit{Op: settings.OpSet, Key: k[0], Value: k[1]}.Apply(text)
		if err != nil {
			return nil, nil, err
		}
	}
	return d, text, nil
}

// BeginRename keeps other jobs away from the VM until end is called. A job goes by the name with which it began.
func (v *VM) BeginRename() (end func(), err error) {
	err = v.operate(func() error {
		if v.state().resuming != nil {
			return fmt.Errorf("VM %s: %w: it is resuming; try again", v.Name(), hv.ErrState)
		}
		return v.beginJob(renaming)
	})
	if err != nil {
		return nil, err
	}
	return func() { v.endJob(renaming) }, nil
}

// Rename gives a local VM another name, in one write of the config store. It may be on. It keeps its NVRAM and its
// identity.
func (e *Editor) Rename(v *VM, to string) error {
	tx := e.VMs.env.Config.Lock()
	defer tx.Unlock()
	from := v.Name()
	text, err := e.editable(tx, from, store.Any)
	if err != nil {
		return err
	}
	if err := e.checkNewName(tx, to); err != nil {
		return err
	}
	if _, text, err = renamed(v.Latest(), text, to); err != nil {
		return err
	}
	d, err := draft(tx, keepMACs, putVM(from, text))
	if err != nil {
		return err
	}
	d.Rename = store.Rename{From: from, To: to}
	v.Identity() // from now on the VM finds its identity by its ID
	return e.commitDraft(tx, keepMACs, d)
}

// checkNewName fails if the node has a VM of that name, or a record that would be taken for the renamed VM's.
func (e *Editor) checkNewName(tx store.Tx, name string) error {
	text, _, err := tx.VMText(name)
	if err != nil {
		return err
	}
	unfinished := slices.ContainsFunc(e.VMs.env.Config.Store().MigrationsOf(name), func(m store.Migration) bool {
		return m.Stage != store.CleanedUp && m.Stage != store.Received
	})
	if text != nil || unfinished || e.VMs.lookup(name) != nil {
		return fmt.Errorf("VM %s: %w", name, ErrExists)
	}
	return e.VMs.checkTransfer(name)
}

// applyName gives the VM the name of its latest definition at once, whatever else of that stays pending. from is its
// name before the definition was changed. The caller holds op and the config store's lock.
func (v *VM) applyName(from string) {
	to := v.Latest().Name
	if to == from {
		return
	}
	defer v.manager.Notify()
	if last := v.instances.current.Load(); last.def.Name != to {
		now := *last
		var err error
		now.def, now.text, err = renamed(last.def, last.text, to)
		if err != nil {
			v.log.Logf(log.LevelError, "VM %s: gets the name %s at its next start: %v", from, to, err)
			return
		}
		last.machine.Rename(to)
		v.instances.amend(&now)
		v.manager.env.Networks.RenameVM(last.def, now.def)
		v.memory.rename(now.def)
	}
	v.backends.rename(from, to)
	v.manager.reindex(v, from)
	v.log.Logf(log.LevelInfo, "VM %s: was renamed from %s", to, from)
}

// reindex lets Find see the new name of a VM.
func (m *Manager) reindex(v *VM, from string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.named[from] == v {
		delete(m.named, from)
		m.named[v.Name()] = v
	}
}

// rename relabels the open disks and devices.
func (s *Backends) rename(from, to string) {
	s.env.Storage.RenameVM(from, to)
	s.env.SAN.Identify(&s.owner, to, s.vm.Key())
	if a := s.usb.Load(); a != nil {
		a.Rename(to)
	}
}

// rename relabels the memory of a dynamic VM that is on.
func (m *Memory) rename(d *bundle.VM) {
	if d.Dynamic() && IsOn(m.vm.machine().State()) {
		_ = m.update(d) // no size changes, so nothing can be refused
	}
}
