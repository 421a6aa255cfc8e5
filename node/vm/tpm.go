package vm

import (
	"fmt"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/machine/nvram"
	"ringo/node/log"
	"ringo/node/store"
)

// A VM's TPM is discarded only with the VM, and only if the user says so. With tpm: false its state
// stays in the NVRAM, unused.

// ErrTPM means that a change would discard a TPM.
var ErrTPM = errcode.Conflict.Suggest("its TPM would be discarded, with the keys of disks that BitLocker or LUKS has bound to it", remedy.DeleteDiscardingTPM)

// CheckNoTPM refuses the deletion of a VM whose NVRAM has a TPM.
func CheckNoTPM(name string, content []byte) error {
	if nvram.HasTPM(content) {
		return fmt.Errorf("delete VM %s: %w", name, ErrTPM)
	}
	return nil
}

// checkTPMsStay refuses a ringo.yaml that lacks a VM with a TPM.
func (e *Editor) checkTPMsStay(tx store.Tx, d *store.Draft) error {
	for _, v := range tx.DiskUsers() {
		if text, err := d.Tree.Get("vms", v.Name); text != nil || err != nil {
			continue
		}
		if err := CheckNoTPM(v.Name, e.VMs.env.Config.Store().NVRAM(v.Name)); err != nil {
			return err
		}
	}
	return nil
}

// Revert sets the content from the VM's own snapshot, and begins a new generation. The VM keeps its TPM if the snapshot
// has none.
func (n *NVRAM) Revert(content []byte) error {
	now, err := n.Get()
	if err == nil && !nvram.HasTPM(content) {
		content, err = nvram.WithTPM(content, now)
	}
	if err != nil {
		return err
	}
	return n.SetCopy(content)
}

// checkTPMIsDurable refuses the state of a TPM, in use or not, on a node that would keep it only in memory.
func (v *VM) checkTPMIsDurable() error {
	content, err := v.nvram.Get()
	if config := v.manager.env.Config; err == nil && nvram.HasTPM(content) && config.Store().Device() == "" {
		return errcode.Conflict.Errorf("VM %s: %s has no node.state, so it would lose the VM's TPM when it restarts", v.Name(), config.Node().Name)
	}
	return err
}

// warnOfVolatileTPM logs that a local VM's TPM does not outlast the node's run.
func (v *VM) warnOfVolatileTPM(d *bundle.VM) {
	if d.TPM && !v.keeper().isDurable() {
		v.log.Logf(log.LevelWarn, "VM %s: its TPM is lost when the node restarts, since node.state is not set; bind no disk to it", d.Name)
	}
}
