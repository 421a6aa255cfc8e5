package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/internal/limits"
	"ringo/internal/yamltext"
	"ringo/machine/nvram"
	"ringo/node/log"
)

// plan is the VM that an instant becomes on this node.
type plan struct {
	v1.RestoreVM
	notes []string
}

func (p *plan) note(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

// plan rewrites the source's definition for this installation. The result refers only to volumes, which correspond
// to the instant's disks, and to the networks that the administrator has mapped. The returned plan is never nil,
// even with an error.
func (h *lockedReplica) plan(x *instant, name string, volumes []string, networks map[string]string) (*plan, error) {
	p := &plan{Name: name, NVRAM: x.NVRAM}
	top, err := yamltext.Parse([]byte(x.Text), limits.DefinitionValues)
	if err != nil || top.Kind != yaml.MappingNode {
		return p, errors.New("the source's definition cannot be read")
	}
	was := cmp.Or(get(top, "name").Value, h.VM)
	set(top, "name", name)
	set(top, "uuid", x.UUID)
	set(top, "autostart", "false")
	p.keepFirewall(h.env.Node.Config.Bundle(), x, top, name != h.Name)
	if name != h.Name {
		set(top, "notes", h.testNotes())
		remove(top, "snapshot-every", "snapshot-keep", "tags", "template")
	} else if x.Identity.ID != "" {
		p.Identity = backup.Subject{Name: x.Name, VMIdentity: x.Identity}.As(name)
	}
	if init := get(top, "cloud-init"); name != was && init.Kind == yaml.MappingNode && get(init, "instance-name").Value == "" {
		set(init, "instance-name", was) // else the guest would take itself for a new machine
	}
	p.dropResources(top)
	disks := get(top, "disks").Content
	for i, k := range x.Disks {
		if k.Number >= len(disks) || disks[k.Number].Kind != yaml.MappingNode {
			return p, fmt.Errorf("the source's definition has no disk %d", k.Number)
		}
		remove(disks[k.Number], "image", "device", "san", "ram", "multi-writer", "format")
		keepSerial(top, disks[k.Number], volumes[i])
		set(disks[k.Number], "volume", volumes[i])
	}
	p.dropBackups(get(top, "disks"))
	networks = followRenames(networks, h.env.Node.Config.Bundle(), x.NetworkNames)
	allowed := p.connect(top, x.MACs, networks, h.networks())
	p.fitVLANs(h.env.Node.Config.Bundle(), get(top, "nics").Content)
	text, err := yaml.Dump(top, yaml.WithLineWidth(-1))
	if err != nil {
		return p, err
	}
	p.Text = string(text)
	return p, cmp.Or(p.fitNVRAM(), h.verify(p, x, volumes, allowed))
}

// keepSerial lets the guest see the same serial number of a disk on another volume, since it may mount by that.
func keepSerial(top, disk *yaml.Node, volume string) {
	os, bus := bundle.OS(strings.ToLower(get(top, "os").Value)), bundle.DiskBus(strings.ToLower(get(disk, "bus").Value))
	if serial := bundle.SerialAfterMove(os, bus, get(disk, "volume").Value, volume); serial != "" && get(disk, "serial").Kind == 0 {
		set(disk, "serial", serial)
	}
}

// dropResources takes out what only the source's node has.
func (p *plan) dropResources(top *yaml.Node) {
	if len(get(top, "pci").Content) > 0 {
		p.note("its PCI devices are left out")
	}
	if len(get(top, "usb").Content) > 0 {
		p.note("its USB devices are left out")
	}
	remove(top, "pci", "usb", "memory-group")
	for i, drive := range get(top, "cdroms").Content {
		if len(drive.Content) > 0 {
			drive.Content = nil
			p.note("CD drive %d is empty", i)
		}
	}
}

// dropBackups removes the disks that are attached backups, whose names would otherwise be looked up in this node's
// targets. If other disks follow, an empty RAM disk takes the place, so that they keep their numbers.
func (p *plan) dropBackups(disks *yaml.Node) {
	for i, k := range slices.Backward(disks.Content) {
		if get(k, "backup").Kind == 0 {
			continue
		}
		if i == len(disks.Content)-1 {
			disks.Content = disks.Content[:i]
			p.note("disk %d, a backup, is left out", i)
		} else {
			remove(k, "backup", "size", "sector", "format") // its bus and its place stay, and with them those of the others
			set(k, "ram", "64K")
			p.note("disk %d, a backup, is an empty RAM disk", i)
		}
	}
}

// connect maps the NICs' networks, and disconnects the NICs of other ones. It returns the network of each NIC
// that is connected, or "".
func (p *plan) connect(top *yaml.Node, macs []string, mapped map[string]string, have []string) (allowed []string) {
	nics := get(top, "nics").Content
	if len(have) == 0 && len(nics) > 0 {
		remove(top, "nics")
		p.note("its NICs are left out, since the node has no network")
		return nil
	}
	for i, nic := range nics[:min(len(nics), bundle.MaxNICs)] {
		from := strings.TrimSpace(get(nic, "network").Value)
		to := cmp.Or(mapped[from], mapped[""])
		set(nic, "network", cmp.Or(to, have[0]))
		allowed = append(allowed, to)
		if to == "" {
			set(nic, "disconnected", "true")
			p.note("NIC %d is disconnected, since its network %s is not mapped", i, limits.Quote(from))
		}
		if get(nic, "promiscuous").Value != "" {
			remove(nic, "promiscuous")
			p.note("NIC %d is not promiscuous", i)
		}
		if get(nic, "network-control").Value != "" {
			remove(nic, "network-control")
			p.note("NIC %d does not have network-control", i)
		}
		if i < len(macs) {
			set(nic, "mac", macs[i])
		}
	}
	return allowed
}

// fitNVRAM leaves out UEFI variables that a running VM can have, but no node stores.
func (p *plan) fitNVRAM() error {
	if nvram.Size(p.NVRAM) <= nvram.MaxStored {
		return nil
	}
	r, err := nvram.Decode(p.NVRAM)
	if err == nil {
		p.note("its UEFI variables are left out, since they take more than %d KiB", nvram.MaxStored>>10)
		r.Variables = nil
		p.NVRAM, err = r.Encode()
	}
	return err
}

// verify judges the definition as the node reads it, so that no spelling of YAML gets anything past plan.
func (h *lockedReplica) verify(p *plan, x *instant, volumes, networks []string) error {
	d, err := h.env.Node.Config.Bundle().ParseVM([]byte(p.Text))
	if wrong, ok := errors.AsType[bundle.Problems](err); ok { // their lines are of no text that the user has
		err = errors.New(wrong[0].Msg)
	}
	if err != nil {
		return errcode.Conflict.Errorf("this node cannot have the VM: %s", log.Printable(limits.Cut(err.Error(), maxQuoted)))
	}
	want := make([]string, len(d.Disks))
	for i, k := range x.Disks {
		if k.Number < len(want) {
			want[k.Number] = volumes[i]
		}
	}
	refuse := func(what string) error { return errcode.Conflict.New("the source's definition "+what, "") }
	for i, k := range d.Disks {
		if k.Volume != want[i] || k.Volume == "" && k.RAM == 0 && k.Image == "" || k.Volume != "" && k.Format == bundle.FormatQcow2 {
			return refuse(fmt.Sprintf("has a disk %d that the source has not sent", i))
		}
	}
	for i, nic := range d.NICs {
		if i >= len(networks) || nic.Promiscuous || nic.NetworkControl || !nic.Disconnected && nic.Network != networks[i] {
			return refuse(fmt.Sprintf("has a NIC %d that cannot be mapped", i))
		}
	}
	switch {
	case len(d.BootVolumes()) > 0:
		return refuse("boots from a kernel in a volume, which is not replicated")
	case len(d.Files()) > 0 && !h.AllowFiles:
		return refuse("names the file " + limits.Quote(d.Files()[0]) + " of this node's bundle; allow that with --allow-files")
	case d.Name != p.Name || d.Autostart || d.MemoryGroup != "" || len(d.PCI)+len(d.USB) > 0 || slices.ContainsFunc(d.CDROMs, func(c bundle.CDROM) bool { return c.Disk() != nil }):
		return refuse("names resources of this node")
	}
	return nil
}

// get returns the value of a key in a mapping, or an empty node.
func get(m *yaml.Node, key string) *yaml.Node {
	for i := 0; i+1 < len(m.Content); i += 2 {
		if m.Content[i].Value == key {
			return m.Content[i+1]
		}
	}
	return new(yaml.Node)
}

// set stores a value under a key of a mapping, unless it is empty.
func set(m *yaml.Node, key, value string) {
	if m.Kind != yaml.MappingNode || value == "" {
		return
	}
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: value}
	if key == "autostart" || key == "disconnected" {
		n.Tag = "!!bool"
	}
	if old := get(m, key); old.Kind != 0 {
		*old = *n
		return
	}
	m.Content = append(m.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, n)
}

func remove(m *yaml.Node, keys ...string) {
	for i := len(m.Content) - 2; i >= 0 && m.Kind == yaml.MappingNode; i -= 2 {
		if slices.Contains(keys, m.Content[i].Value) {
			m.Content = slices.Delete(m.Content, i, i+2)
		}
	}
}
