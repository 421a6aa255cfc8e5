package vm

import (
	"bytes"
	"fmt"

	"ringo/api/bundle"
	"ringo/machine/nvram"
	"ringo/node/storage"
	"ringo/storage/crypt/poolkey"
)

// The NVRAM of a VM that writes to an encrypted pool is stored sealed with that pool's key. The machine of a
// stopped VM may hold the sealed record, which is opened when it is read, and before a start.

func (n *NVRAM) pools() *storage.Pools { return n.vm.manager.env.Storage.Pools() }

// open returns a sealed record in plaintext. It keeps the key, whose pool may be deleted before the next start.
func (n *NVRAM) open(sealed []byte) ([]byte, error) {
	k := n.opener.Load()
	if idOf(k) != nvram.SealedWith(sealed) {
		var err error
		if k, err = n.pools().NVRAMKey(sealed); err != nil {
			return nil, err
		}
		n.opener.Store(k)
	}
	return nvram.Open(sealed, k)
}

// unseal replaces the machine's sealed record by its plaintext. The caller holds op.
func (n *NVRAM) unseal() error {
	m := n.vm.machine()
	if IsOn(m.State()) {
		return nil
	}
	content, err := n.Get()
	if err != nil {
		return fmt.Errorf("VM %s: %w", n.vm.Name(), err)
	}
	m.NVRAM().Set(content)
	return nil
}

// wantedKeyID returns the ID of the key for the next write. The caller holds mu.
func (n *NVRAM) wantedKeyID() string {
	last := nvram.SealedWith(n.stored)
	if last == "" {
		last = idOf(n.key.Load())
	}
	return n.pools().NVRAMKeyID(storage.WrittenVolumes(n.vm.Latest(), n.vm.Definition()), last)
}

func idOf(k *poolkey.Key) string {
	if k == nil {
		return ""
	}
	return k.ID()
}

// restsSealed reports whether the record is unchanged since it was stored, and sealed with the right key. Sync then
// needs no key. The caller holds mu.
func (n *NVRAM) restsSealed() bool {
	id := nvram.SealedWith(n.stored)
	if id == "" || IsOn(n.vm.machine().State()) {
		return false
	}
	content, _ := n.vm.machine().NVRAM().Get() // only a machine that is on can fail
	return id == n.wantedKeyID() && bytes.Equal(content, n.stored)
}

// chooseKey opens the stored record, and selects the key with which content is to be sealed. If the key has changed,
// the next Sync writes even unchanged content. The caller holds mu.
func (n *NVRAM) chooseKey(content []byte) (err error) {
	wanted, key := n.wantedKeyID(), n.key.Load()
	if nvram.SealedWith(n.stored) != "" {
		plain, err := n.open(n.stored)
		if err != nil {
			return err
		}
		n.stored, key = plain, n.opener.Load()
		n.key.Store(key)
	}
	if wanted == idOf(key) || wanted != "" && !nvram.NeedsSeal(content) {
		return nil
	}
	key = nil
	if wanted != "" {
		if key, err = n.pools().Key(wanted); err != nil {
			return err
		}
	}
	n.key.Store(key)
	n.inDoubt = true
	return nil
}

// Sealed returns content in the form in which it is stored outside an encrypted pool. Only the function passed to
// Attach may call it.
func (n *NVRAM) Sealed(content []byte) []byte {
	if k := n.key.Load(); k != nil {
		return nvram.Seal(content, k)
	}
	return content
}

// followDisks stores the record again if a change of the VM's disks has changed its key.
func (n *NVRAM) followDisks(last *bundle.VM) {
	pools := n.pools()
	if pools.EncryptedPoolOf(storage.WrittenVolumes(last)) != pools.EncryptedPoolOf(storage.WrittenVolumes(n.vm.Latest())) {
		n.changed()
	}
}

// SealedWith names the local VMs whose stored NVRAM needs a key.
func (m *Manager) SealedWith(keyID string) (names []string) {
	for _, v := range m.Local() {
		if nvram.SealedWith(m.env.Config.Store().NVRAM(v.Name())) == keyID {
			names = append(names, v.Name())
		}
	}
	return names
}
