package define

import (
	"errors"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/config/settings"
	"ringo/control/vm/vms"
	"ringo/machine/nvram"
	"ringo/node/vm"
)

// withTPM gives the definition of a new VM for Windows with UEFI a TPM, unless it has the key. It
// removes tpm: false, which members of earlier releases do not know. Only creation has this default:
// in ringo.yaml it would change existing VMs.
func withTPM(text []byte, d *bundle.VM, edits []v1.Edit) ([]byte, error) {
	has := settings.LineOf(text, "tpm") != 0
	switch {
	case has && !d.TPM:
		return edited(text, []v1.Edit{{Op: v1.EditRemove, Key: "tpm"}})
	case has, d.OS != bundle.OSWindows, d.Firmware != bundle.FirmwareUEFI, slices.ContainsFunc(edits, func(e v1.Edit) bool { return e.Key == "tpm" }):
		return text, nil
	}
	return edited(text, []v1.Edit{setKey("tpm", "true")})
}

// checkNoTPM refuses the deletion of a VM that has the state of a TPM, whether it uses that or not.
func checkNoTPM(v *vms.Stored, discard bool) error {
	if discard {
		return nil
	}
	switch content, err := v.Store.NVRAM(); {
	case errors.Is(err, state.ErrInUse):
		return err
	case err != nil:
		return fmt.Errorf("delete VM %s: %v; if it has one, %w", v.Name, err, vm.ErrTPM)
	default:
		return vm.CheckNoTPM(v.Name, content)
	}
}

// checkTPMStays refuses a restore that would replace the VM's TPM with a different one, or with none. The TPM's
// keys would be lost for good, because the trash keeps disks but not NVRAM.
func checkTPMStays(v *vms.Stored, r v1.RestoreVM, next []byte) error {
	if r.DiscardTPM {
		return nil
	}
	var found string
	switch old, err := v.Store.NVRAM(); {
	case err != nil:
		found = fmt.Sprintf("the VM %s may have a TPM, whose keys would be lost: %v", r.Name, err)
	case !nvram.HasTPM(old) || nvram.SameTPM(old, next):
		return nil
	case nvram.HasTPM(next):
		found = "the VM " + r.Name + " has a TPM, whose keys would be lost, and the backup has another"
	default:
		found = "the VM " + r.Name + " has a TPM, whose keys would be lost, and the backup has none"
	}
	return errcode.Conflict.Suggest(found, remedy.RestoreDiscardingTPM)
}
