package snapshot

import (
	"strings"

	v1 "ringo/api/v1"
)

// Tidy deletes the snapshots of exports that are of no more use: those of VMs that were deleted or
// have left, and temporary ones that a restart has left behind. It keeps to this node's own pools and
// VMs. What cannot be deleted now is tried again the next time.
func (m *Manager) Tidy() {
	for _, p := range m.env.Pools.Stores() {
		local := m.env.Pools.ClusterPool(p.Name) == nil
		for _, v := range p.Volumes() {
			vmName, _, _ := strings.Cut(v.Name, "@")
			name, ok := nameIn(vmName, v)
			if !ok || !isBackup(name) {
				continue
			}
			if len(vmName) == abbreviated { // it may stand for a longer name
				about, err := m.header(p, p.Name+"/"+v.Name, v.Name)
				if err != nil {
					continue
				}
				vmName = about.VM
			}
			if _, err := m.env.VMs.Find(vmName); err != nil && !local || err == nil && m.needed(vmName, name) {
				continue
			}
			if m.remove(p.Name+"/"+v.Name) == nil {
				m.env.Log.Infof("VM %s: snapshot %s was of no more use, and was deleted", vmName, name)
			}
		}
	}
}

// needed reports whether the snapshot of an export of a VM of this node has a use.
func (m *Manager) needed(vmName, name string) bool {
	if strings.HasPrefix(name, v1.BackupSnapshot+temporary) {
		_, open := m.exporting.Load(name)
		return open
	}
	s, err := m.find(vmName, name)
	return err != nil || !s.foreign
}

// DeleteBackups deletes the snapshots that exports have taken of a VM that was deleted.
func (m *Manager) DeleteBackups(vmName string) {
	for _, p := range m.env.Pools.Stores() {
		for _, v := range p.Volumes() {
			if name, ok := nameIn(vmName, v); ok && isBackup(name) {
				if err := m.remove(p.Name + "/" + v.Name); err != nil {
					m.env.Log.Warnf("VM %s: snapshot %s stays: %v", vmName, name, err)
				}
			}
		}
	}
}
