package bundle

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// onVolume is the prefix that names a volume instead of a file of the bundle.
const onVolume = "volume:"

// VolumeOf returns the volume, as POOL/NAME, that holds a kernel, initial RAM disk or module. It
// returns false for a file of the bundle.
func VolumeOf(source string) (volume string, ok bool) { return strings.CutPrefix(source, onVolume) }

// source reads the location of a boot file.
func (f field) source() string {
	if f.node.Kind != yaml.ScalarNode || !strings.HasPrefix(f.node.Value, onVolume) {
		return f.file()
	}
	n := *f.node
	n.Value = strings.TrimPrefix(n.Value, onVolume)
	return onVolume + field{f.d, f.key, &n}.volume()
}

// boots lists the VM's boot files: kernel, initial RAM disk and modules.
func (v *VM) boots() []named {
	var list []named
	if v.Kernel != "" {
		list = append(list, named{key: "kernel", name: v.Kernel})
	}
	if v.Initrd != "" {
		list = append(list, named{key: "initrd", name: v.Initrd})
	}
	for _, m := range v.Modules {
		list = append(list, named{key: "modules", name: m.File})
	}
	return list
}

// BootVolumes returns the volumes that the VM boots from.
func (v *VM) BootVolumes() (list []string) {
	for _, f := range v.boots() {
		if name, ok := VolumeOf(f.name); ok {
			list = append(list, name)
		}
	}
	return list
}

// Volumes lists the volumes of a VM's disks, CD drives and boot files, as POOL/NAME, each once.
func (v *VM) Volumes() (all []string) {
	add := func(volume string) {
		if volume != "" && !slices.Contains(all, volume) {
			all = append(all, volume)
		}
	}
	for _, d := range v.DisksAndMedia() {
		add(d.Volume)
	}
	for _, volume := range v.BootVolumes() {
		add(volume)
	}
	return all
}
