package sgproxy

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"ringo/internal/scsiring"
)

// Bytes is the memory of all queues together.
const Bytes = 64 << 20

// Start begins to serve the VM's SCSI queues, if it has any. failed is called if that ends.
func Start(log func(format string, args ...any), failed func(error)) error {
	var dirs []string
	all, _ := filepath.Glob("/sys/bus/pci/devices/*")
	for _, dir := range all {
		if attribute(dir, "vendor") == fmt.Sprintf("%#04x", scsiring.VendorID) && attribute(dir, "device") == fmt.Sprintf("%#04x", scsiring.DeviceID) {
			dirs = append(dirs, dir)
		}
	}
	if len(dirs) == 0 {
		return nil
	}
	if err := configure(); err != nil {
		return err
	}
	d := &discovery{log: log, seen: map[string]instance{}}
	for _, dir := range dirs {
		f, err := openFunction(dir, Bytes/scsiring.PageBytes/len(dirs))
		if err != nil {
			return fmt.Errorf("SCSI queue %s: %w", filepath.Base(dir), err)
		}
		w, err := newWorker(f)
		if err != nil {
			return err
		}
		w.rescan = d.rescan
		d.workers = append(d.workers, w)
	}
	events, err := listenForUevents()
	if err != nil {
		return err
	}
	d.scan()
	for _, w := range d.workers {
		go func() { failed(w.run()) }()
	}
	go func() { failed(d.follow(events)) }()
	return nil
}

// KeepUnbound stops sd from taking disks by itself. It is called after sd_mod is loaded, and before the
// adapters' drivers are.
func KeepUnbound() error { return store("/sys/bus/scsi/drivers_autoprobe", "0") }

func configure() error {
	for _, s := range [][2]string{
		{"/sys/module/sg/parameters/allow_dio", "1"},
		{"/sys/module/sg/parameters/def_reserved_size", "4096"}, // of each descriptor; direct I/O needs none
		{"/sys/bus/pci/drivers/uio_pci_generic/new_id", fmt.Sprintf("%04x %04x", scsiring.VendorID, scsiring.DeviceID)},
	} {
		if err := store(s[0], s[1]); err != nil {
			return err
		}
	}
	return unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 1 << 16, Max: 1 << 16})
}

// attribute returns a file of sysfs, or "".
func attribute(path ...string) string {
	b, _ := os.ReadFile(filepath.Join(path...))
	return strings.TrimSpace(string(b))
}

// store writes a file of sysfs.
func store(path, value string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteString(value)
	return err
}
