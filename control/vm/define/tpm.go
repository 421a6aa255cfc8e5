package define

import (
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/config/settings"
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
func (s *Editor) checkNoTPM(name string, discard bool) error {
	if discard {
		return nil
	}
	if known := s.VMs.HAVM(name); known != nil && known.NVRAM.Volume != 0 && known.Owner != "" {
		return fmt.Errorf("%w: VM %q is on; stop it first", state.ErrInUse, name)
	}
	content, err := s.storedNVRAM(name)
	if err != nil {
		return fmt.Errorf("delete VM %s: %v; if it has one, %w", name, err, vm.ErrTPM)
	}
	return vm.CheckNoTPM(name, content)
}

// checkTPMStays refuses a restore that would replace the VM's TPM with a different one, or with none. The TPM's
// keys would be lost for good, because the trash keeps disks but not NVRAM.
func (s *Editor) checkTPMStays(r v1.RestoreVM, next []byte) error {
	if r.DiscardTPM {
		return nil
	}
	var found string
	switch old, err := s.storedNVRAM(r.Name); {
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

// storedNVRAM returns the NVRAM of a stopped VM.
func (s *Editor) storedNVRAM(name string) ([]byte, error) {
	if s.VMs.HAVM(name) != nil {
		return s.Node.VMs.HA().ReadNVRAM(name)
	}
	return s.Node.Pools.OpenNVRAM(s.Node.Config.Store().NVRAM(name))
}
