package main

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/ctl/ovf"
	"ringo/internal/limits"
	"ringo/internal/shell"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
)

// importedVM is the entry of ringo.yaml for an appliance.
type importedVM struct {
	Name       string          `yaml:"name"`
	Notes      string          `yaml:"notes,omitempty"`
	Autostart  bool            `yaml:"autostart"` // never, since the original may still run
	Machine    string          `yaml:"machine,omitempty"`
	OS         bundle.OS       `yaml:"os"`
	Firmware   bundle.Firmware `yaml:"firmware"`
	SecureBoot bool            `yaml:"secure-boot,omitempty"`
	TPM        bool            `yaml:"tpm,omitempty"`
	BootOrder  []string        `yaml:"boot-order,omitempty,flow"`
	VCPUs      int             `yaml:"vcpus"`
	Memory     string          `yaml:"memory"`
	Disks      []importedDisk  `yaml:"disks,omitempty"`
	CDROMs     []importedDisk  `yaml:"cdroms,omitempty"`
	NICs       []importedNIC   `yaml:"nics,omitempty"`
}

type importedDisk struct {
	Volume string         `yaml:"volume"`
	Bus    bundle.DiskBus `yaml:"bus,omitempty"`
}

type importedNIC struct {
	Network      string          `yaml:"network"`
	Model        bundle.NICModel `yaml:"model"`
	Disconnected bool            `yaml:"disconnected,omitempty"`
}

// importedVolume is a volume to make.
type importedVolume struct {
	name string
	ovf.Disk
}

// growth says that the volume becomes larger than the disk in its file.
func (v *importedVolume) growth(from uint64) string {
	return fmt.Sprintf("%.80q has a disk of %s; %s grows to the %s that the descriptor says", v.Name, size(from), v.name, size(v.Capacity))
}

// importPlan is what an import makes.
type importPlan struct {
	name        string
	definition  []byte
	volumes     []importedVolume
	notes       []string
	cannotStart bool // on this node, as it is defined
}

const (
	memoryUnit = 2 << 20
	// maxImportedName and maxVolumeStem leave room for the names of snapshots, unless the user gives a name.
	maxImportedName = 43
	maxVolumeStem   = 40
	// noNetwork, as the target of a mapping, leaves the NICs out.
	noNetwork = "none"
)

// planImport chooses the names, and checks the disk images as far as that needs no decompression.
func planImport(a *ovf.Appliance, name, pool, machine string, networks networkMap) (*importPlan, error) {
	stem := maxVolumeName - len("-cdrom0")
	if name == "" {
		stem = maxVolumeStem
		if name = nameFrom(a.Name, maxImportedName); name == "" {
			return nil, fmt.Errorf("%w: no VM can be named after %q; give its NAME", errUsage, a.Name)
		}
	}
	p := &importPlan{name: name}
	vm := importedVM{
		Name: name, Notes: a.Annotation, Machine: machine, OS: a.OS, Firmware: a.Firmware, SecureBoot: a.SecureBoot, TPM: a.TPM, VCPUs: a.VCPUs,
		Memory: bundle.FormatSize((a.Memory + memoryUnit - 1) / memoryUnit * memoryUnit),
	}
	if a.CDFirst {
		vm.BootOrder = []string{"cdrom", "disk"}
	}
	prefix := pool + "/" + strings.TrimRight(name[:min(len(name), stem)], "-")
	disks, err := p.addVolumes(a, prefix+"-disk", slices.Concat(a.Disks, a.Detached))
	if err != nil {
		return nil, err
	}
	vm.Disks = disks[:len(a.Disks)]
	for _, v := range p.volumes[len(a.Disks):] {
		p.note("the disk %.80q is not connected to the VM; it becomes the volume %s, which the VM does not get", v.Name, v.name)
	}
	if vm.CDROMs, err = p.addVolumes(a, prefix+"-cdrom", a.CDROMs); err != nil {
		return nil, err
	}
	if unused := a.UnusedFiles(); len(unused) > 0 {
		p.note("these files are left out: %.80q", unused)
	}
	if vm.NICs, err = networks.connect(a.NICs); err != nil {
		return nil, err
	}
	if err := vm.checkCounts(); err != nil {
		return nil, err
	}
	p.definition, err = yaml.Dump(vm)
	return p, err
}

func (p *importPlan) note(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

// checkCounts refuses more devices than a VM can have.
func (vm *importedVM) checkCounts() error {
	const edit = "remove some from the VM or from its descriptor"
	for _, c := range []struct {
		what, advice string
		n, most      int
	}{
		{"NICs", "leave those of a network out with --network THEIRS=none", len(vm.NICs), bundle.MaxNICs},
		{"disks", edit, len(vm.Disks), bundle.MaxDisks},
		{"CDs", edit, len(vm.CDROMs), bundle.MaxCDROMs},
		{"CPUs", edit, vm.VCPUs, bundle.MaxVCPUs},
	} {
		if c.n > c.most {
			return fmt.Errorf("the appliance has %d %s, and a VM at most %d; %s", c.n, c.what, c.most, c.advice)
		}
	}
	return nil
}

func (p *importPlan) addVolumes(a *ovf.Appliance, prefix string, disks []ovf.Disk) (all []importedDisk, err error) {
	for i, d := range disks {
		if d.Name != "" {
			extent := func(name string) (diskimage.File, error) { return a.Open(path.Join(path.Dir(d.Name), name)) }
			if d.File, err = prepareUpload(d.File, extent); err == nil {
				err = imagefile.CheckCapacity(d.File, d.Capacity)
			}
			if err != nil {
				return nil, fmt.Errorf("%q: %w", d.Name, err)
			}
		}
		v := importedVolume{fmt.Sprint(prefix, i), d}
		if n := imagefile.DiskSize(d.File); n != 0 && n < d.Capacity {
			p.note("%s", v.growth(n))
		}
		p.volumes, all = append(p.volumes, v), append(all, importedDisk{v.name, d.Bus})
	}
	return all, nil
}

// describe returns the definition, after comments that say what each volume is made of.
func (p *importPlan) describe() []byte {
	var text []byte
	for _, v := range p.volumes {
		source := strconv.Quote(v.Name)
		if v.Name == "" {
			source = "empty, " + size(v.Size)
		}
		text = fmt.Appendf(text, "# %s: %s\n", oneLine(v.name), source)
	}
	return append(text, p.definition...)
}

// networkMap says which network of the node stands for one of an appliance.
type networkMap struct {
	given map[string]string // "" is the key for all others
	known []string          // the node's
}

// parseNetworks takes the values of --network.
func parseNetworks(flags []string) map[string]string {
	given := map[string]string{}
	for _, f := range flags {
		i := strings.LastIndex(f, "=")
		given[f[:max(i, 0)]] = f[i+1:]
	}
	return given
}

func (m networkMap) connect(nics []ovf.NIC) (all []importedNIC, err error) {
	var theirs []string
	for _, n := range nics {
		theirs = append(theirs, n.Network)
	}
	theirs = slices.Compact(slices.Sorted(slices.Values(theirs)))
	for _, from := range slices.Sorted(maps.Keys(m.given)) {
		if from != "" && !slices.Contains(theirs, from) {
			return nil, fmt.Errorf("%w: --network: the appliance has no network %q; it has %q", errUsage, from, theirs)
		}
	}
	for _, n := range nics {
		to := cmp.Or(m.given[n.Network], m.given[""])
		switch {
		case to == noNetwork && !slices.Contains(m.known, to):
			continue
		case to != "":
		case slices.Contains(m.known, n.Network):
			to = n.Network
		case len(m.known) == 1 && len(theirs) == 1:
			to = m.known[0]
		default:
			return nil, fmt.Errorf("%w: say where the appliance's network goes, with --network %s; the node has %q, and %s leaves the NIC out",
				errUsage, shell.Quote(limits.Cut(n.Network, limits.QuotedText)+"=NETWORK"), m.known, noNetwork)
		}
		all = append(all, importedNIC{to, n.Model, n.Disconnected})
	}
	return all, nil
}
