package define

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/control/fault"
	"ringo/internal/lazyregexp"
	"ringo/internal/release"
)

// Defaults of a v1.Provision.
const (
	defaultMemory = 2 << 30
	defaultDisk   = 32 << 30
	// minVCPUsMax is the least default of vcpus-max, on a node that has so many CPUs.
	minVCPUsMax = 8
)

var errSources = fault.Field("", "give only one of an image, an ISO, a template and a VM to clone")

// plan makes and checks the definition. uploaded says that the client has done its part.
func (p *provisioning) plan(uploaded bool) error {
	if len(slices.DeleteFunc([]string{p.Upload, p.ISO, p.Template, p.From}, func(s string) bool { return s == "" })) > 1 {
		return errSources
	}
	switch {
	case p.FileName != "" && p.Upload != v1.UploadISO:
		return fault.Field("file-name", "it needs an ISO to upload")
	case p.From != "":
	case p.KeepTPM:
		return fault.Field("keep-tpm", "it needs a VM to clone")
	case p.ShareReadOnly:
		return fault.Field("share-read-only", "it needs a VM to clone")
	case p.Snapshot != "":
		return fault.Field("snapshot", "it needs a VM to clone")
	case p.Linked:
		return fault.Field("linked", "it needs a template to clone")
	}
	if err := p.Locator.CheckNameFree(context.Background(), p.Name); err != nil {
		return err
	}
	if p.Protect && !p.Cluster.Member.TakesPart() {
		return fault.Field("protect", "the node is in no cluster")
	}
	open := p.Firmware == ""
	base, edits, err := p.base(uploaded)
	if err != nil {
		return err
	}
	if open && uploaded && p.Upload == v1.UploadImage && !p.needsUEFI() && p.bootsOnlyByBIOS(p.upload) {
		p.Firmware = string(bundle.FirmwareBIOS)
	}
	password, err := passwordEdits(p.Password)
	if err != nil {
		return err
	}
	further, err := p.planNewDisks()
	if err != nil {
		return err
	}
	if p.text, err = edited(base, slices.Concat(edits, further, p.options(), p.Edits, password)); err != nil {
		return err
	}
	d, err := p.parseAs(p.Name, p.text)
	if err == nil {
		d, err = p.withDefaults(d)
	}
	if err == nil && p.clone == nil {
		if p.text, err = withTPM(p.text, d.vm, p.Edits); err == nil {
			d, err = p.parseAs(p.Name, p.text)
		}
	}
	if err != nil {
		return err
	}
	p.autostart = d.vm.Autostart
	planned := []string{p.disk, p.upload}
	if p.clone != nil {
		p.clone.SetDefinition(p.text)
		p.clone.KeepTPM = p.KeepTPM
		for _, w := range p.firewallWarnings(p.clone.Source(), d.vm) {
			p.clone.Note(w.Message)
		}
		if planned = p.clone.Volumes(); len(planned) > 0 {
			p.disk = planned[0]
		}
	}
	_, err = p.check(d, change{planned: slices.Concat(planned, p.newVolumes)})
	if err := cmp.Or(err, p.checkVolumes(uploaded)); err != nil {
		return err
	}
	if p.Protect {
		if err := p.Cluster.Member.CheckDefinition(p.Name, p.text); err != nil {
			return fault.Field("protect", "%v", err)
		}
	} else if p.Start {
		if err := p.Node.VMs.Fits(d.vm); err != nil {
			return fault.Field("start", "%v", err)
		}
	}
	return nil
}

// planNewDisks names the volumes of the further disks, and returns the edits that add them.
func (p *provisioning) planNewDisks() (edits []v1.Edit, err error) {
	at := diskPlace{vm: p.Name, shared: p.Protect, taken: []string{p.disk}}
	if p.clone != nil {
		at.taken = p.clone.Volumes()
	}
	if len(at.taken) > 0 {
		at.home, _, _ = strings.Cut(at.taken[0], "/")
	}
	if p.newVolumes, err = p.nameDisks(at, p.NewDisks); err != nil {
		return nil, fault.Field("new-disks", "%s", strings.TrimPrefix(fault.Summary(err), "pool: "))
	}
	for i, volume := range p.newVolumes {
		k := p.NewDisks[i]
		if pool, _, err := p.Node.Pools.Volume(volume); err == nil && k.Size%uint64(pool.Sector()) != 0 {
			return nil, fault.Field("new-disks", "found %d, expected a multiple of %d bytes", k.Size, pool.Sector())
		}
		edits = append(edits, withNewDisk(volume, k.Bus))
	}
	return edits, nil
}

// withDefaults gives a new VM the guest agent, hot-add and the newest machine. It skips a key that the user has
// set, or that some member of the cluster does not know. It removes agent: false, because such members would
// reject the key.
func (p *provisioning) withDefaults(d *draft) (*draft, error) {
	has := func(key string) bool { return settings.LineOf(p.text, key) != 0 }
	open := func(key string) bool {
		return !has(key) && !slices.ContainsFunc(p.Edits, func(e v1.Edit) bool { return e.Key == key })
	}
	var edits []v1.Edit
	if has("agent") && !d.vm.Agent {
		edits = append(edits, v1.Edit{Op: v1.EditRemove, Key: "agent"})
	}
	if p.clone == nil && (p.Cluster.Member == nil || p.Cluster.Member.Allows(release.Level02)) {
		if open("agent") && d.vm.HasCards() {
			edits = append(edits, setKey("agent", "true"))
		}
		most := min(p.Host.Machine.GuestCPUs, max(minVCPUsMax, 2*d.vm.VCPUs), bundle.MaxVCPUs)
		most -= most % max(d.vm.CoresPerSocket, 1) // whole sockets
		if open("vcpus-max") && most > d.vm.VCPUs && d.vm.HasChipset() && d.vm.OS != bundle.OSWindows {
			edits = append(edits, setKey("vcpus-max", strconv.Itoa(most)))
		}
	}
	if p.clone == nil {
		edits = append(edits, p.allowHotAdd(d.vm, open)...)
	}
	if m := p.Host.NewVMMachine(); m != "" && p.clone == nil && open("machine") && d.vm.HasChipset() {
		edits = append(edits, setKey("machine", m))
	}
	if len(edits) == 0 {
		return d, nil
	}
	var err error
	if p.text, err = edited(p.text, edits); err != nil {
		return nil, err
	}
	return p.parseAs(p.Name, p.text)
}

// base returns the definition to which the user's options are applied, as a text and edits to it. For a clone it
// derives from the original, and otherwise from the defaults.
func (p *provisioning) base(uploaded bool) (text []byte, edits []v1.Edit, err error) {
	if p.From != "" {
		if p.Pool != "" {
			if _, err := p.choosePool(p.Pool, p.Protect); err != nil {
				return nil, nil, err
			}
		}
		if p.clone, err = p.planClone(); err != nil {
			return nil, nil, fault.Field("from", "%s", fault.Summary(err))
		}
		if p.fromTemplate() {
			return p.clone.Definition(), nil, p.planFromTemplate()
		}
		if original, absent := p.Node.VMs.Find(p.From); p.Start && absent == nil && original.Latest().Autostart { // the clone is meant to run beside the original
			edits = []v1.Edit{{Op: v1.EditRemove, Key: "autostart"}}
		}
		return p.clone.Definition(), edits, nil
	}
	pool, _, _ := strings.Cut(p.Template, "/")
	if p.Template != "" {
		if _, err := p.Volumes.Find(p.Template); err != nil {
			return nil, nil, fault.Field("template", "%s", fault.Summary(err))
		}
	}
	if p.Protect && p.Node.Pools.ClusterPool(pool) == nil {
		pool = ""
	}
	if pool, err = p.choosePool(cmp.Or(p.Pool, pool), p.Protect); err != nil {
		return nil, nil, err
	}
	if err := p.Node.Pools.CheckStaysEncrypted(p.Template, pool+"/"); err != nil && !p.Decrypt {
		return nil, nil, err
	}
	if p.Network, err = p.chooseNetwork(); err != nil {
		return nil, nil, err
	}
	p.disk, p.Memory, p.Firmware = volumeName(pool, p.Name, "-disk0"), cmp.Or(p.Memory, defaultMemory), cmp.Or(p.Firmware, string(bundle.FirmwareUEFI))
	edits = []v1.Edit{setKey("name", p.Name), setKey("memory", ""), setKey("firmware", ""), withNewDisk(p.disk, "")}
	switch p.Upload {
	case v1.UploadImage:
		p.upload = p.disk
	case v1.UploadISO:
		p.upload = p.isoVolume(pool, uploaded)
		p.ISO = p.upload
	}
	if full, ok := strings.CutPrefix(p.ISO, bundle.SharePrefix); ok {
		edits = append(edits, v1.Edit{Op: v1.EditAdd, Key: "cdroms", Value: fmt.Sprintf("{share: %q}", full), YAML: true})
	} else if p.ISO != "" {
		edits = append(edits, withVolume("cdroms", p.ISO))
	}
	if (p.Upload == v1.UploadImage || p.Template != "") && p.OS != string(bundle.OSWindows) {
		edits = append(edits, v1.Edit{Op: v1.EditSet, Key: "cloud-init", Value: "{}", YAML: true})
	}
	return nil, edits, nil
}

var notInNames = lazyregexp.New(`[^A-Za-z0-9._-]+`)

// isoVolume derives the name of an ISO's volume from its file name. Before the upload, it appends a number if the
// name is taken.
func (p *provisioning) isoVolume(pool string, uploaded bool) string {
	name := strings.TrimLeft(notInNames.ReplaceAllString(p.FileName, "-"), "._-")
	if name == "" {
		return volumeName(pool, p.Name, "-iso")
	}
	stem, extension := name, ""
	if i := strings.LastIndex(strings.ToLower(name), ".iso"); i >= 0 { // also matches FILE.iso.xz, which is stored unpacked
		stem, extension = strings.TrimRight(name[:i], "-"), ".iso"
	}
	volume := volumeName(pool, stem, extension)
	for n := 2; !uploaded && (volume == p.disk || p.Volumes.Vacant(volume) != nil) && n < 100; n++ {
		volume = volumeName(pool, stem, fmt.Sprint("-", n, extension))
	}
	return volume
}

func (p *provisioning) chooseNetwork() (string, error) {
	var fit []string
	for _, n := range p.Node.Config.Bundle().Networks {
		if n.Has(bundle.RoleGuests) {
			fit = append(fit, n.Name)
		}
	}
	switch {
	case p.Network != "" || len(fit) == 0:
		return p.Network, nil
	case len(fit) > 1:
		return "", fault.Field("network", "say which one the VM is in, or %s; there are: %s", v1.NoNetwork, strings.Join(fit, ", "))
	}
	return fit[0], nil
}

func setKey(key, value string) v1.Edit { return v1.Edit{Op: v1.EditSet, Key: key, Value: value} }

// options are the edits for the fields that are given.
func (p *provisioning) options() (edits []v1.Edit) {
	for _, k := range [][2]string{
		{"memory", bundle.FormatSize(p.Memory)}, {"vcpus", strconv.Itoa(p.VCPUs)}, {"os", p.OS}, {"firmware", p.Firmware}, {"notes", p.Notes},
	} {
		if k[1] != "" && k[1] != "0" {
			edits = append(edits, setKey(k[0], k[1]))
		}
	}
	if p.User != "" {
		edits = append(edits, setKey("cloud-init.user", p.User))
	}
	if p.Network == v1.NoNetwork {
		edits = append(edits, setKey("nics", ""), v1.Edit{Op: v1.EditRemove, Key: "nics"})
	} else if p.Network != "" {
		edits = append(edits, v1.Edit{Op: v1.EditSet, Key: "nics", Value: fmt.Sprintf("- {network: %q}", p.Network), YAML: true})
		if p.clone != nil {
			edits = append(edits, ListEdits("nics[0].firewall", ReplacedNIC(p.clone.Source(), p.Network).Firewall)...)
		}
	}
	if p.VLAN != 0 {
		edits = append(edits, setKey("nics[0].vlan", strconv.Itoa(p.VLAN)))
	}
	for _, l := range []struct {
		key    string
		values []string
	}{{"tags", p.Tags}, {"cloud-init.ssh-keys", p.SSHKeys}, {"cloud-init.address", p.Address}, {"cloud-init.gateway", p.Gateway}, {"cloud-init.dns", p.DNS}} {
		edits = append(edits, ListEdits(l.key, l.values)...)
	}
	return edits
}

// ListEdits returns the edits that set a key to a list of values. It returns none for an empty list.
func ListEdits(key string, values []string) (edits []v1.Edit) {
	if len(values) > 0 {
		edits = append(edits, v1.Edit{Op: v1.EditSet, Key: key, Value: "[]", YAML: true})
	}
	for _, value := range values {
		edits = append(edits, v1.Edit{Op: v1.EditAdd, Key: key, Value: value})
	}
	return edits
}

// ReplacedNIC returns the NIC of the original that a clone's single NIC in network replaces. That is the
// original's NIC in the same network, or else its first NIC.
func ReplacedNIC(original *bundle.VM, network string) bundle.NIC {
	if len(original.NICs) == 0 {
		return bundle.NIC{}
	}
	return original.NICs[max(slices.IndexFunc(original.NICs, func(n bundle.NIC) bool { return n.Network == network }), 0)]
}

// fieldOf returns the field of the request from which a key of the definition was made.
func (p *provisioning) fieldOf(key string) string {
	if slices.ContainsFunc(p.Edits, func(e v1.Edit) bool { return e.Key == key }) {
		return key
	}
	list, _, _ := strings.Cut(strings.TrimPrefix(key, "cloud-init."), "[")
	switch {
	case strings.HasSuffix(key, ".vlan"):
		return "vlan"
	case list == "disks" && len(p.NewDisks) > 0 && strings.HasSuffix(key, ".bus"):
		return "new-disks"
	case list == "disks" && p.From == "" && p.Pool == "":
		return "name"
	}
	return cmp.Or(map[string]string{"nics": "network", "cdroms": "iso", "disks": "disk", "cloud-init": "address"}[list], list)
}

// checkVolumes checks the names of the new volumes, and the size of the disk.
func (p *provisioning) checkVolumes(uploaded bool) error {
	source := p.Template
	for _, name := range []string{p.disk, p.upload} {
		switch v, absent := p.Volumes.Find(name); {
		case name == "":
		case name == p.upload && uploaded && (absent != nil || v.UsedBy != ""):
			return fault.Field("upload", "expected the file in the new volume %s", name)
		case absent == nil && (name != p.upload || !uploaded):
			return errcode.Conflict.New("there is a volume "+name+" already", "give the VM another name, or delete the volume")
		}
	}
	if p.clone != nil {
		if source = p.clone.Original(p.disk); source == "" && p.Disk != 0 {
			return fault.Field("disk", "the VM %s has no volume", p.clone.Source().Name)
		}
	} else if p.Upload == v1.UploadImage {
		source = p.upload
	}
	if v, err := p.Volumes.Find(source); err == nil && p.Disk != 0 && p.Disk < v.Size {
		return fault.Field("disk", "found %s, and the image has %s", bundle.FormatSize(p.Disk), bundle.FormatSize(v.Size))
	}
	if pool, _, err := p.Node.Pools.Volume(p.disk); err == nil && p.Disk%uint64(pool.Sector()) != 0 {
		return fault.Field("disk", "found %d, expected a multiple of %d bytes", p.Disk, pool.Sector())
	}
	return nil
}
