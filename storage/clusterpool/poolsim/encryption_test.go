package poolsim

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/unlock"
	"ringo/storage/crypt"
	"ringo/storage/crypt/poolkey"
	"ringo/storage/pool"
)

// encryption describes how the pool is encrypted. A third of the seeds encrypt it.
type encryption struct {
	recoveryKey string // empty for a plain pool
	method      unlock.Method
	stores      map[string]*pooltest.KeyStore // by node
}

func newEncryption(seed uint64) encryption {
	e := encryption{stores: map[string]*pooltest.KeyStore{}}
	if seed%3 == 0 {
		e.recoveryKey, e.method.Kind = poolkey.NewRecoveryKey(), []catalog.UnlockKind{catalog.BootDisk, catalog.Peers}[seed%2]
	}
	return e
}

func (e encryption) sources(node string) unlock.Sources {
	if e.stores[node] == nil {
		e.stores[node] = &pooltest.KeyStore{}
	}
	return unlock.Sources{Vault: unlock.NewVault(e.stores[node])}
}

func (w *world) createPool(ctx context.Context) error {
	n, e := w.anyMachine().node, w.encryption
	if e.recoveryKey == "" {
		return n.CreatePool(ctx, poolName, w.copies)
	}
	return n.CreateEncryptedPool(ctx, poolName, w.copies, clusterpool.Encryption{RecoveryKey: e.recoveryKey, Methods: []unlock.Method{e.method}})
}

// checkEncrypted runs for each write that lands: it has no sector of a guest.
func (w *world) checkEncrypted(lun string, c *pooltest.Command) {
	if w.encryption.recoveryKey == "" || c.Op != block.Write {
		return
	}
	head, plain := c.Head(), make([]byte, sectorSize)
	stamp := binary.LittleEndian.Uint64(head)
	fillSector(plain, binary.LittleEndian.Uint64(head[8:])^stamp*0x9e3779b97f4a7c15, stamp)
	if stamp != 0 && stamp <= w.stamps && bytes.Equal(head, plain) {
		w.broken("%s gets a guest's sector in plaintext, at %d", lun, c.Offset)
	}
}

// decrypted gives the private pool on a leg, with nothing but the recovery key and the leg's header.
func (w *world) decrypted(p *catalog.Pool, v *catalog.Volume, leg block.Disk) block.Disk {
	if w.encryption.recoveryKey == "" {
		return leg
	}
	k, err := poolkey.FromRecoveryKey(w.encryption.recoveryKey, uint64(p.ID))
	w.must(err)
	sealed, _ := base64.StdEncoding.DecodeString(v.Key)
	key, err := k.Open(fmt.Sprintf("volume %016x", uint64(v.ID)), sealed)
	w.must(err)
	return crypt.New(leg, (*[64]byte)(key), pool.NewJudge(v.Extent).Next)
}
