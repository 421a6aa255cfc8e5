package clusterpool

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/crypt"
	"ringo/storage/crypt/xts"
	"ringo/storage/pool"
)

// volumeKey encrypts the private pool of a volume. It is nil for a volume of a plain pool.
type volumeKey [xts.KeySize]byte

func volumeKeyPurpose(id catalog.ID) string { return fmt.Sprintf("volume %016x", uint64(id)) }

// newVolumeKey returns a random key for a new volume, sealed and encoded as catalog.Description.Key. For a plain pool
// it returns "".
func (m *Manager) newVolumeKey(pool string, id catalog.ID) (string, error) {
	k, err := m.Key(pool)
	if k == nil {
		return "", err
	}
	var key volumeKey
	_, _ = rand.Read(key[:]) // it never fails
	return base64.StdEncoding.EncodeToString(k.Seal(volumeKeyPurpose(id), key[:])), nil
}

func (m *Manager) volumeKey(v *catalog.Volume) (*volumeKey, error) {
	if v.Key == "" {
		return nil, nil
	}
	k, err := m.Key(v.Pool)
	if err != nil {
		return nil, err
	}
	var key []byte
	sealed, _ := base64.StdEncoding.DecodeString(v.Key)
	if k != nil {
		key, _ = k.Open(volumeKeyPurpose(v.ID), sealed)
	}
	if len(key) != xts.KeySize {
		return nil, fmt.Errorf("%w: its key does not fit pool %s", pool.ErrDamaged, v.Pool)
	}
	return (*volumeKey)(key), nil
}

// checkUnlocked fails if a volume's pool is locked. It runs first, so that a node never takes a volume that it cannot
// read.
func (m *Manager) checkUnlocked(id catalog.ID) (err error) {
	if v := m.State().Volumes[id]; v != nil {
		_, err = m.Key(v.Pool)
	}
	return err
}

// decrypted returns the disk on which a volume's private pool lies: the mirror, or its decrypted view. The private
// pool's metadata stays in plaintext, so that the mirror's Judge can rank it and a node without the key can repair it.
func (m *Manager) decrypted(v *catalog.Volume, mirror block.Disk) (block.Disk, error) {
	key, err := m.volumeKey(v)
	if key == nil {
		return mirror, err
	}
	return crypt.New(mirror, (*[xts.KeySize]byte)(key), pool.NewJudge(v.Extent).Next), nil
}
