package main

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/config/ovf"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
)

// importedVM is the entry of ringo.yaml for an appliance.
type importedVM struct {
	Name       string          `yaml:"name"`
	OS         bundle.OS       `yaml:"os"`
	Firmware   bundle.Firmware `yaml:"firmware"`
	SecureBoot bool            `yaml:"secure-boot,omitempty"`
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
	Network string          `yaml:"network"`
	Model   bundle.NICModel `yaml:"model"`
}

// importedVolume is a volume to make.
type importedVolume struct {
	name string
	ovf.Disk
}

// importPlan is what an import makes.
type importPlan struct {
	name       string
	definition []byte
	volumes    []importedVolume
}

const (
	memoryUnit = 2 << 20
	// maxImportedName leaves room for the suffix of a volume's name.
	maxImportedName = 55
	// noNetwork, as the target of a mapping, leaves the NICs out.
	noNetwork = "none"
)

// planImport chooses the names, and checks the disk images as far as that needs no decompression.
func planImport(a *ovf.Appliance, name, pool string, networks networkMap) (*importPlan, error) {
	if name == "" {
		name = nameFrom(a.Name)
		if name = strings.TrimRight(name[:min(len(name), maxImportedName)], "-"); name == "" {
			return nil, fmt.Errorf("%w: no VM can be named after %q; give its NAME", errUsage, a.Name)
		}
	}
	p := &importPlan{name: name}
	vm := importedVM{
		Name: name, OS: a.OS, Firmware: a.Firmware, SecureBoot: a.SecureBoot, VCPUs: a.VCPUs,
		Memory: bundle.FormatSize((a.Memory + memoryUnit - 1) / memoryUnit * memoryUnit),
	}
	var err error
	prefix := pool + "/" + name
	if vm.Disks, err = p.addVolumes(a, prefix+"-disk", a.Disks); err != nil {
		return nil, err
	}
	if vm.CDROMs, err = p.addVolumes(a, prefix+"-cdrom", a.CDROMs); err != nil {
		return nil, err
	}
	if vm.NICs, err = networks.connect(a.NICs); err != nil {
		return nil, err
	}
	p.definition, err = yaml.Dump(vm)
	return p, err
}

func (p *importPlan) addVolumes(a *ovf.Appliance, prefix string, disks []ovf.Disk) (all []importedDisk, err error) {
	for i, d := range disks {
		if d.Name != "" {
			extent := func(name string) (diskimage.File, error) { return a.Open(path.Join(path.Dir(d.Name), name)) }
			if d.File, err = imagefile.PrepareUpload(d.File, extent); err == nil {
				err = imagefile.CheckCapacity(d.File, d.Capacity)
			}
			if err != nil {
				return nil, fmt.Errorf("%q: %w", d.Name, err)
			}
		}
		v := importedVolume{fmt.Sprint(prefix, i), d}
		p.volumes, all = append(p.volumes, v), append(all, importedDisk{v.name, d.Bus})
	}
	return all, nil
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
			return nil, fmt.Errorf("%w: say where the appliance's network goes, with --network %q; the node has %q, and %s leaves the NIC out",
				errUsage, n.Network+"=NETWORK", m.known, noNetwork)
		}
		all = append(all, importedNIC{to, n.Model})
	}
	return all, nil
}
