package storage

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/machine/nvram"
	"ringo/node/health"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/unlock"
	"ringo/storage/crypt/poolkey"
)

// ErrDecrypts says that data would leave its encryption without the user's consent.
var ErrDecrypts = errcode.Decrypts.Suggest("the data would be stored in plaintext", remedy.AllowDecryption)

// UnlockSources returns the value for clusterpool.Env.Unlock.
func (s *Pools) UnlockSources() unlock.Sources {
	return unlock.Sources{Vault: s.Vault, Client: s.tangClient, Kept: s.keptKeys}
}

// Keys returns the keys of all unlocked pools, by their IDs.
func (s *Pools) Keys() map[string][]byte {
	keys := slices.Clone(s.keptKeys)
	for _, m := range s.Managers() {
		keys = append(keys, m.Keys().All()...)
	}
	all := map[string][]byte{}
	for _, k := range keys {
		all[k.ID()] = k.Bytes()
	}
	return all
}

// KeepKeys takes the Keys of the last start, before any pool is opened.
func (s *Pools) KeepKeys(all map[string][]byte) {
	for id, secret := range all {
		if k, err := poolkey.FromBytes(secret, id); err == nil { // else its pool is unlocked as at any start
			s.keptKeys = append(s.keptKeys, k)
		}
	}
	s.LocalEnv.Unlock = s.UnlockSources()
}

// IsEncrypted reports whether a pool, or that of a volume, is known to be encrypted.
func (s *Pools) IsEncrypted(pool string) bool { return s.keyID(pool) != "" }

// keyID returns the ID of a pool's key, or "" if the pool is not known to be encrypted. pool is a pool's name or a
// volume's POOL/NAME.
func (s *Pools) keyID(pool string) string {
	name, _, _ := strings.Cut(pool, "/")
	if m := s.Manager(name); m != nil {
		return m.State().Pools[name].KeyID()
	}
	return ""
}

// Encrypted reports whether a pool is encrypted. pool is a pool's name or a volume's POOL/NAME.
func (s *Pools) Encrypted(pool string) bool { return s.keyID(pool) != "" }

// CheckUnlocked fails if a pool is locked. pool is a pool's name or a volume's POOL/NAME.
func (s *Pools) CheckUnlocked(pool string) (err error) {
	name, _, _ := strings.Cut(pool, "/")
	if m := s.Manager(name); m != nil {
		_, err = m.Key(name)
	}
	return err
}

// CheckStaysEncrypted refuses a copy from an encrypted pool to an unencrypted destination. to is a volume, or "" for a
// LUN or a device.
func (s *Pools) CheckStaysEncrypted(from, to string) error {
	if !s.Encrypted(from) || s.Encrypted(to) {
		return nil
	}
	if _, _, err := s.Volume(to); to != "" && err != nil {
		return err
	}
	return fmt.Errorf("%s is encrypted, and the destination is not: %w", from, ErrDecrypts)
}

// WrittenVolumes returns the volumes to which any of the VMs may write.
func WrittenVolumes(definitions ...*bundle.VM) (volumes []string) {
	for _, d := range definitions {
		for _, k := range d.Disks {
			if k.Volume != "" && !k.ReadOnly {
				volumes = append(volumes, k.Volume)
			}
		}
	}
	return volumes
}

// EncryptedPoolOf returns the name of the first encrypted pool that holds one of the volumes, or "".
func (s *Pools) EncryptedPoolOf(volumes []string) (name string) {
	if i := slices.IndexFunc(volumes, s.Encrypted); i >= 0 {
		name, _, _ = strings.Cut(volumes[i], "/")
	}
	return name
}

// NVRAMKeyID returns the ID of the key that seals the NVRAM of a VM which writes to the given volumes. It is "" if the
// NVRAM needs no seal. While the pool of some volume is unknown, as it is right after a boot, the result is last.
func (s *Pools) NVRAMKeyID(volumes []string, last string) string {
	if name := s.EncryptedPoolOf(volumes); name != "" {
		return s.keyID(name)
	}
	for _, v := range volumes {
		name, _, _ := strings.Cut(v, "/")
		if s.Manager(name) == nil && !slices.ContainsFunc(s.List(), func(p *Pool) bool { return p.Name == name }) {
			return last
		}
	}
	return ""
}

// Key returns the pool key with the given ID, or an error that wraps clusterpool.ErrLocked.
func (s *Pools) Key(id string) (*poolkey.Key, error) {
	if i := slices.IndexFunc(s.keptKeys, func(k *poolkey.Key) bool { return k.ID() == id }); i >= 0 {
		return s.keptKeys[i], nil
	}
	for _, m := range s.Managers() {
		if k := m.Keys().Key(id); k != nil {
			return k, nil
		}
	}
	for _, m := range s.Managers() {
		for name, p := range m.State().Pools {
			if p.KeyID() == id {
				return m.Key(name)
			}
		}
	}
	return nil, fmt.Errorf("%w, or missing", clusterpool.ErrLocked)
}

// NVRAMKey returns the key of a sealed record.
func (s *Pools) NVRAMKey(sealed []byte) (*poolkey.Key, error) {
	k, err := s.Key(nvram.SealedWith(sealed))
	if err != nil {
		return nil, fmt.Errorf("its UEFI variables and TPM are encrypted, and %w", err)
	}
	return k, nil
}

// OpenNVRAM returns a stored record in plaintext.
func (s *Pools) OpenNVRAM(stored []byte) ([]byte, error) {
	if nvram.SealedWith(stored) == "" {
		return stored, nil
	}
	k, err := s.NVRAMKey(stored)
	if err != nil {
		return nil, err
	}
	return nvram.Open(stored, k)
}

// SealNVRAM returns an NVRAM record in the form in which it is stored outside a pool. The record is sealed if one of
// the volumes to which its VM writes is encrypted.
func (s *Pools) SealNVRAM(content []byte, volumes []string) ([]byte, error) {
	id := s.NVRAMKeyID(volumes, "")
	if id == "" || !nvram.NeedsSeal(content) {
		return content, nil
	}
	k, err := s.Key(id)
	if err != nil {
		return nil, err
	}
	return nvram.Seal(content, k), nil
}

// WhyLocked describes why a pool is locked. It returns "" for a pool that is not.
func WhyLocked(m *clusterpool.Manager, p *catalog.Pool) string {
	if m == nil || p.KeyID() == "" || m.Keys().Key(p.KeyID()) != nil {
		return ""
	}
	if why := m.Keys().WhyLocked(p.KeyID()); why != "" {
		return "it is locked: " + why
	}
	return "it is locked"
}

// EncryptionProblems lists the locked pools, and the unlock methods that would not work on this node.
func (s *Pools) EncryptionProblems() (all []health.Problem) {
	for _, m := range s.Managers() {
		state := m.State()
		for _, name := range slices.Sorted(maps.Keys(state.Pools)) {
			// A pool is no problem before its first attempt has failed. The text omits the reasons, since they change
			// too often.
			if m.Locked(name) && m.Keys().WhyLocked(state.Pools[name].KeyID()) != "" {
				p := health.Criticalf(health.PoolLocked, "pool "+name, "the encrypted pool %s is locked, so its VMs cannot start", name)
				all = append(all, p.Suggest(remedy.ShowOrUnlockPool.For(name)))
			}
			all = append(all, bindingProblems(m, state.Pools[name])...)
		}
		if err := m.Keys().StoreError(); err != nil {
			all = append(all, health.Warningf(health.PoolLocked, "", "encrypted pools may stay locked after a restart: %v", err))
		}
	}
	return slices.Compact(all)
}

// bindingProblems lists the Tang servers of a pool that have failed their last check. The texts omit the reasons, which
// may change with each check.
func bindingProblems(m *clusterpool.Manager, p *catalog.Pool) (all []health.Problem) {
	if p.KeyID() == "" {
		return nil
	}
	for _, method := range p.Encryption.Methods {
		var text string
		switch err := m.Keys().BindingError(method.ID); {
		case err == nil:
			continue
		case errors.Is(err, unlock.ErrRotated):
			text = "the Tang server %s has rotated its keys; add it to pool %s again before it deletes the old ones"
		default:
			text = "the Tang server %s cannot unlock pool %s, which may stay locked after a restart; repair the server, or add it to the pool again"
		}
		all = append(all, health.Warningf(health.UnlockMethod, "pool "+p.Name, text, method.URL, p.Name))
	}
	return all
}
