package qemutests

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"ringo/boot/entry"
)

// Debian's UEFI firmware for QEMU (package ovmf), and its variables at the first start.
const (
	FirmwareCode      = "/usr/share/OVMF/OVMF_CODE_4M.fd"
	FirmwareVariables = "/usr/share/OVMF/OVMF_VARS_4M.fd"

	// The same with Secure Boot, and variables with a key of Debian's for tests.
	secureCode      = "/usr/share/OVMF/OVMF_CODE_4M.secboot.fd"
	secureVariables = "/usr/share/OVMF/OVMF_VARS_4M.snakeoil.fd"
	SecureKey       = "/usr/share/ovmf/PkKek-1-snakeoil"
)

// firmware gives the machine variables of its own.
func (l Lab) firmware(m *Machine) error {
	m.flash = filepath.Join(l.folder(), m.Name+".variables")
	from := FirmwareVariables
	if m.Secure {
		from = secureVariables
	}
	data, err := os.ReadFile(from)
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%w: %s (scripts/install.sh installs the firmware)", ErrAbsent, from)
	}
	if err != nil {
		return err
	}
	return os.WriteFile(m.flash, data, 0o644)
}

func (m *Machine) firmwareArgs() []string {
	if m.Secure { // its variables can be changed by system management mode alone
		return []string{
			"-machine", "q35,smm=on", "-global", "driver=cfi.pflash01,property=secure,value=on", "-global", "ICH9-LPC.disable_s3=1",
			"-drive", "if=pflash,format=raw,readonly=on,file=" + secureCode,
			"-drive", "if=pflash,format=raw,file=" + m.flash,
		}
	}
	return []string{
		"-machine", "q35",
		"-drive", "if=pflash,format=raw,readonly=on,file=" + FirmwareCode,
		"-drive", "if=pflash,format=raw,file=" + m.flash,
	}
}

// makeVolume puts image and bundle where firmware looks on a disk that it does not know.
func (l Lab) makeVolume(m *Machine) error {
	m.VolumeImage = filepath.Join(l.folder(), m.Name+".volume")
	folder := filepath.Join(m.VolumeImage, "EFI", "BOOT")
	if err := errors.Join(os.RemoveAll(m.VolumeImage), os.MkdirAll(folder, 0o755)); err != nil {
		return err
	}
	for name, from := range map[string]string{"BOOTX64.EFI": m.KernelPath, entry.BundleName: m.InitrdPath} {
		if from == "" {
			continue
		}
		data, err := os.ReadFile(from)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(folder, name), data, 0o644); err != nil {
			return err
		}
	}
	return nil
}
