package vm

import (
	"fmt"

	"ringo/config/settings"
	"ringo/hv"
	"ringo/node/network"
	"ringo/node/storage"
	"ringo/node/store"
)

// Renamed returns a definition with a new name. Guest-visible values that were derived from the old
// name become explicit: the UUID, the MAC addresses, and cloud-init's host name and instance ID.
func (m *Manager) Renamed(name string, text []byte, to string) ([]byte, error) {
	d, err := m.Validate(name, text)
	if err != nil {
		return nil, err
	}
	keys := [][2]string{{"name", to}}
	if d.UUID == "" {
		u := hv.DefaultUUID(name)
		keys = append(keys, [2]string{"uuid", fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])})
	}
	for i := range d.NICs {
		mac, _ := network.MACOf(d, i)
		if d.NICs[i].MAC == "" { // a derived one cannot fail
			keys = append(keys, [2]string{fmt.Sprintf("nics[%d].mac", i), mac.String()})
		}
	}
	if c := d.CloudInit; c != nil && c.MetaData.Empty() && c.InstanceName == "" {
		keys = append(keys, [2]string{"cloud-init.instance-name", name})
	}
	for _, k := range keys {
		if text, err = (settings.Edit{Op: settings.OpSet, Key: k[0], Value: k[1]}).Apply(text); err != nil {
			return nil, err
		}
	}
	return text, nil
}

// Rename replaces a stopped local VM by one with the definition that Renamed has made, in one write
// of the config store. It keeps its NVRAM and its identity.
func (e *Editor) Rename(v *VM, to string, definition []byte) error {
	name, s := v.Name(), e.VMs.env.Config.Store()
	id := s.Identity(name)
	nvram, err := v.nvram.Get()
	if err == nil {
		nvram, err = v.nvram.pools().SealNVRAM(nvram, storage.WrittenVolumes(v.Latest()))
	}
	if err != nil {
		return err
	}
	err = e.replace(name, func(t *settings.Tree) error {
		if other, _ := t.Get("vms", to); other != nil {
			return fmt.Errorf("VM %s: %w", to, ErrExists)
		}
		if err := t.Put("vms", name, definition); err != nil || len(nvram) == 0 {
			return err
		}
		return s.SetNVRAM(to, nvram) // after a failure the next change drops it
	})
	if err != nil {
		return err
	}
	return e.VMs.SetIdentity(to, id)
}

// replace commits a change that replaces a local VM by another.
func (e *Editor) replace(name string, change store.Change) error {
	tx := e.VMs.env.Config.Lock()
	defer tx.Unlock()
	if _, err := e.editable(tx, name, store.Any); err != nil {
		return err
	}
	return e.commit(tx, keepMACs|keepIdentity|keepNVRAM, change)
}
