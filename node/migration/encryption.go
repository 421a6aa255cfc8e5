package migration

import (
	"slices"

	"ringo/api/bundle"
	"ringo/node/snapshot"
)

// describeEncryption lists the destination's pools that will get data from encrypted pools.
func (p *plan) describeEncryption() {
	m := &p.manifest
	add := func(from, to string) {
		if p.Pools.Encrypted(from) && !slices.Contains(m.Encrypted, to) {
			m.Encrypted = append(m.Encrypted, to)
		}
	}
	for _, v := range m.Volumes {
		add(v.From, snapshot.PoolOf(v.To))
	}
	for _, s := range m.Snapshots {
		if !s.Stays {
			add(s.From, s.Pool)
		}
	}
}

// checkEncryption checks that the VM's pools are unlocked here, and encrypted where they must be.
func (d *destination) checkEncryption(m *manifest, def *bundle.VM) (found findings) {
	for _, pool := range m.Encrypted {
		if _, _, err := d.Pools.Volume(pool + "/"); err == nil && !d.Pools.Encrypted(pool) {
			found.add("its data is encrypted, and the pool %s of this node is not; choose an encrypted pool, or allow that with --decrypt", pool)
		}
	}
	for _, volume := range def.Volumes() {
		if err := d.Pools.CheckUnlocked(volume); err != nil {
			found.add("%v", err)
		}
	}
	return found
}
