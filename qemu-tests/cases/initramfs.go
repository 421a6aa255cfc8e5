package cases

import (
	"path"
	"strings"

	qt "ringo/qemu-tests"
)

// initramfsOf packs files, among which are init and bin/busybox.
func initramfsOf(files map[string]qt.Source) qt.Source {
	const pack = "cd files; chmod +x init bin/*; find . | cpio --quiet -o -H newc -R 0:0 >../image"
	return qt.Source{Medium: &qt.Medium{Files: files, Script: pack}}
}

// virtioPCIModules returns the modules that every virtio device needs, each after its dependencies.
func virtioPCIModules() []string {
	return []string{
		"drivers/virtio/virtio_ring", "drivers/virtio/virtio", "drivers/virtio/virtio_pci_legacy_dev", "drivers/virtio/virtio_pci_modern_dev",
		"drivers/virtio/virtio_pci",
	}
}

// virtioNetModules adds those of a NIC.
func virtioNetModules() []string {
	return append(virtioPCIModules(), "net/core/failover", "drivers/net/net_failover", "drivers/net/virtio_net")
}

// addModules puts modules of Debian's kernel for PCs into the root of an initramfs, and returns their names for a shell.
func addModules(files map[string]qt.Source, modules ...string) string {
	var names []string
	for _, m := range modules {
		name := path.Base(m)
		names, files[name+".ko"] = append(names, name), system("lib/modules/*/kernel/"+m+".ko")
	}
	return strings.Join(names, " ")
}
