package machine

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringo/boot/firmware/varstore"
	"ringo/machine/diskboot"
)

// loaderSearchTime keeps a disk that does not answer from delaying the start. The next start searches again.
const loaderSearchTime = 10 * time.Second

// withBootEntries returns UEFI variables that can start the system on the boot disk. A disk that comes from another machine
// has left its boot entry there.
func (m *Machine) withBootEntries(ctx context.Context, variables []byte) []byte {
	store, err := varstore.Read(variables)
	if err != nil || store.HasSystemEntry() { // the firmware repairs a damaged store itself
		return variables
	}
	loaders := m.findLoaders(ctx)
	if len(loaders) == 0 {
		return variables
	}
	changed := slices.Clone(variables)
	if err := store.WithBootEntries(loaders).Write(changed); err != nil {
		m.cfg.Log("UEFI gets no boot entry: %v", err)
		return variables
	}
	for _, l := range loaders {
		m.cfg.Log("UEFI gets a boot entry for %q", l.Path)
	}
	return changed
}

// findLoaders searches the first disk of the boot order that has an EFI system partition.
func (m *Machine) findLoaders(ctx context.Context) []varstore.Loader {
	ctx, cancel := context.WithTimeout(ctx, loaderSearchTime)
	defer cancel()
	for _, device := range m.bootDevices().sorted(m.cfg.Firmware.BootOrder) {
		if device.kind != bootDisk {
			continue
		}
		d := &m.cfg.Backends.Disks[device.number]
		loaders, err := diskboot.FindUEFILoaders(ctx, d)
		if errors.Is(err, diskboot.ErrNoESP) {
			continue
		}
		if err != nil {
			m.cfg.Log("%s was not searched for a UEFI loader: %v", d.Name, err)
		}
		return loaders
	}
	return nil
}
