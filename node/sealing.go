package node

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/node/health"
	"ringo/node/seal"
)

// TPM returns the machine's own TPM, or nil.
func (n *Node) TPM() seal.TPM { return n.host.TPM }

// SealKey returns the key of the node's boot disks; nil unless they are sealed.
func (n *Node) SealKey() *seal.Key { return n.host.Boot.Key }

// IsKeyInClear reports whether the boot disks are encrypted, but have their key in plaintext for lack of a TPM.
func (n *Node) IsKeyInClear() bool { return n.SealKey() != nil && n.keyInClear.Load() }

// Reseal gives a locked node its key back. It seals the key to the machine's present TPM, and stores it on the boot disks.
// With allowClear, a machine without a working TPM stores the key in plaintext. The node then needs a restart.
func (n *Node) Reseal(secret []byte, allowClear bool) error {
	sealed := n.host.Boot.Sealed
	if sealed == nil {
		return errcode.Conflict.New("this node has no sealed bundle", "")
	}
	key, err := seal.KeyOf(secret)
	if err != nil {
		return err
	}
	if _, err := sealed.Open(key); err != nil {
		return err
	}
	slot, err := key.SealTo(n.host.TPM)
	if err != nil && !allowClear {
		return errcode.WithRemedy(err, remedy.UnlockWithoutTPM)
	}
	if err != nil {
		n.Log.Warnf("the boot disk's key is stored in plaintext, since %v", err)
		slot = key.InClear()
	}
	n.updating.Lock()
	defer n.updating.Unlock()
	disks, err := n.bootDisks()
	if err != nil {
		return fmt.Errorf("the key cannot be stored: %w", err)
	}
	// One disk is enough to boot from, and the other may be failing.
	failures := n.storeKeySlot(disks, slot)
	if len(failures) == len(disks) {
		return errors.Join(failures...)
	}
	return nil
}

// storeKeySlot gives each disk a key slot, unless it has that already. It logs and returns the failures.
func (n *Node) storeKeySlot(disks bootDisks, slot seal.Slot) (failures []error) {
	for _, d := range disks {
		if have, err := d.Key(); err == nil && bytes.Equal(have, slot) {
			continue
		}
		if err := d.SetKey(slot); err != nil {
			err = fmt.Errorf("%s cannot store the key that opens the node's bundle on this machine: %w", d.name, err)
			n.Log.Errorf("%v", err)
			failures = append(failures, err)
		}
	}
	return failures
}

// repairKeySlots gives all boot disks the key slot that has unlocked this boot, since one may have been missing when the
// key was sealed again. A key in plaintext is sealed as soon as the machine has a TPM. The caller holds updating.
func (n *Node) repairKeySlots(disks bootDisks) {
	key := n.SealKey()
	if key == nil {
		return
	}
	if n.keySlot.IsClear() {
		if sealed, err := key.SealTo(n.host.TPM); err == nil {
			n.keySlot = sealed
		}
	}
	n.storeKeySlot(disks, n.keySlot)
	n.keyInClear.Store(slices.ContainsFunc(disks, func(d bootDisk) bool {
		have, _ := d.Key() // the loss of a disk is another problem
		return seal.Slot(have).IsClear()
	}))
}

func (n *Node) sealProblems() []health.Problem {
	if !n.IsKeyInClear() {
		return nil
	}
	return []health.Problem{health.Warningf(health.Unsealed, "", "the boot disk has its key in plaintext, since the machine has no working TPM").Suggest(remedy.EnableHostTPM)}
}
