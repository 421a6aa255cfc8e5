package backup

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/internal/limits"
	"ringo/internal/shell"
	"ringo/internal/yamltext"
	"ringo/machine/nvram"
)

// maxVolumeName is the longest name of a volume in a pool.
const maxVolumeName = 63

// Target describes the VM that a restore creates, and the node's pools and networks.
type Target struct {
	Name       string
	Pool       string            // "": each volume's original pool
	Networks   map[string]string // by the backup's names; "" is the key for all others
	Identity   IdentityChoice
	Replace    bool // replace the VM of this name, keeping the disks that the backup skipped
	DiscardTPM bool // with Replace: that VM's TPM may be lost
	Isolated   bool // restore a copy for a test; see isolate
	// Disks restricts the restore to the disks with these numbers. No VM is created then, but with Replace they
	// replace disks of the existing VM.
	Disks []int

	Site     string   // the name of the cluster, or of the node
	Pools    []string // of the node
	Volumes  []string // POOL/NAME
	Switches []string // its networks
	Shares   []string
	// VMs are the VMs of the whole cluster.
	VMs []v1.VM
	// VLANs maps each of the node's networks that is a VLAN on another network to its VLAN ID.
	VLANs map[string]int
	// Renamed maps the former names of the node's networks to the present ones.
	Renamed map[string]string
	// Groups maps each of the node's firewall groups to its tags.
	Groups map[string][]string
}

// TargetError reports a choice that a Target lacks.
type TargetError struct {
	Field, Problem string
	Flag           string // of ringoctl
}

func (e *TargetError) Error() string { return e.Problem + ", with " + e.Flag }

// Plan is a VM to restore.
type Plan struct {
	// KeepsDefinition makes Fit put the restored volumes into the present definition, as DisksOnly does.
	KeepsDefinition bool

	v1.RestoreVM // Volumes is parallel to Disks; if Text is empty, only the volumes are created
	Disks        []Disk
	Notes        []string
	// IsCopy says that the original may still run, so the VM does not start with the node.
	IsCopy bool
	// Lost says that the VM takes the place of the one of a lost node; see Target.Lost.
	Lost bool

	newIdentity bool // a new ID, a new UUID and new MAC addresses
	// original is the name that the VM is taken to have had. Names of volumes and hosts follow if it gets another.
	original string

	stems  []string // the names of Volumes, without pool and numeric suffix
	former []string // the sources of the disks in the backup's definition
}

// NewPlan chooses a volume for each disk of a backup, and rewrites the backup's definition for the target. If the
// plan replaces a VM, the caller must also call Fit.
func NewPlan(b *Backup, t Target) (*Plan, error) {
	top, err := yamltext.Parse([]byte(b.VM.Definition), limits.DefinitionValues)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("backup %s has no definition", b.ID), err)
	}
	p := &Plan{Name: t.Name, NVRAM: b.VM.NVRAM, Replace: t.Replace, DiscardTPM: t.DiscardTPM, former: diskNames(b.VM.Definition)}
	if b.Damage != "" {
		p.Notes = append(p.Notes, "the backup is marked as damaged ("+b.Damage+")")
	}
	own := t.replacedOriginal(b)
	if lost := t.Lost(b); lost != nil {
		own, t.Replace = lost, false
		p.succeed(lost)
	}
	p.original = b.VMName()
	if own != nil {
		p.original = t.Name
	}
	if err := t.checkNotNamesake(b); err != nil {
		return nil, err
	}
	if len(t.Disks) > 0 {
		return p, p.placeChosenDisks(b, &t, top)
	}
	if t.Isolated {
		isolate(top)
	}
	set(top, "name", t.Name)
	p.identify(b, &t, own, top)
	for key, in := range map[string]*yaml.Node{"hostname": get(top, "cloud-init"), "cloud-init.hostname": top} {
		if t.Name != p.original && word(in, key) == p.original {
			set(in, key, "")
		}
	}
	if err := cmp.Or(p.fitNVRAM(), p.placeDisks(b, &t, top), p.connectNICs(b, &t, get(top, "nics"))); err != nil {
		return nil, err
	}
	p.noteLostGroups(b, &t, top)
	for i, drive := range get(top, "cdroms").Content {
		if volume := word(drive, "volume"); volume != "" && !slices.Contains(t.Volumes, volume) {
			set(drive, "volume", "")
			p.Notes = append(p.Notes, fmt.Sprintf("CD drive %d is empty, since there is no volume %s", i, volume))
		}
		if share, _, _ := strings.Cut(word(drive, "share"), "/"); share != "" && !slices.Contains(t.Shares, share) {
			set(drive, "share", "")
			p.Notes = append(p.Notes, fmt.Sprintf("CD drive %d is empty, since there is no share %s", i, share))
		}
	}
	text, err := yaml.Dump(top, yaml.WithLineWidth(-1))
	p.Text = string(text)
	return p, err
}

// isolate removes what would let a copy reach a network or a device, restart, or be taken for its original.
func isolate(top *yaml.Node) {
	for _, key := range []string{"template", "nics", "pci", "usb", "tags", "on-crash", "on-poweroff", "snapshot-every", "snapshot-keep"} {
		set(top, key, "")
	}
	for _, key := range []string{"address", "gateway", "dns"} {
		set(get(top, "cloud-init"), key, "")
		set(top, "cloud-init."+key, "")
	}
	nics := map[string]string{"nic": ""}
	for i := range bundle.MaxNICs {
		nics[fmt.Sprint("nic", i)] = ""
	}
	renameBootEntries(top, nics)
}

// fitNVRAM leaves out UEFI variables that a running VM can have, but no node stores.
func (p *Plan) fitNVRAM() error {
	if nvram.Size(p.NVRAM) <= nvram.MaxStored {
		return nil
	}
	r, err := nvram.Decode(p.NVRAM)
	if err != nil {
		return fmt.Errorf("the backup's NVRAM: %w", err)
	}
	p.Notes = append(p.Notes, fmt.Sprintf("its UEFI variables are left out, since they take %d KiB and a node stores %d; it starts with the firmware's defaults",
		(nvram.Size(p.NVRAM)+1023)>>10, nvram.MaxStored>>10))
	r.Variables = nil
	p.NVRAM, err = r.Encode()
	return err
}

// placeDisks plans a new volume for each disk in the backup. It removes skipped disks from the definition, since
// the original VM may still use them, unless the restore replaces that VM.
func (p *Plan) placeDisks(b *Backup, t *Target, top *yaml.Node) error {
	var kept []*yaml.Node
	disks, renamed := get(top, "disks"), map[string]string{}
	for n, disk := range disks.Content {
		i := slices.IndexFunc(b.VM.Disks, func(d Disk) bool { return d.Number == n })
		stays := t.Replace && t.Name == p.original && (word(disk, "volume") == "" || slices.Contains(t.Volumes, word(disk, "volume")))
		if source := sourceOf(disk); i < 0 && source != "" && stays {
			p.Notes = append(p.Notes, fmt.Sprintf("disk %d, %s, is not in the backup, and stays as it is", n, source))
		} else if source = cmp.Or(source, word(disk, "backup")); i < 0 && source != "" {
			p.Notes = append(p.Notes, fmt.Sprintf("disk %d, %s, is not in the backup, and was taken out of the definition", n, source))
			renamed[fmt.Sprint("disk", n)] = ""
			continue
		}
		renamed[fmt.Sprint("disk", n)] = fmt.Sprint("disk", len(kept))
		kept = append(kept, disk)
		if i < 0 {
			continue
		}
		if err := p.addVolume(t, b.VM.Disks[i], word(disk, "volume")); err != nil {
			return err
		}
		setVolume(top, disk, p.Volumes[len(p.Volumes)-1].Name)
	}
	if len(kept) < len(disks.Content) {
		pinDisks(top)
		renameBootEntries(top, renamed)
	}
	disks.Content = kept
	if len(p.Volumes) != len(b.VM.Disks) {
		return fmt.Errorf("backup %s has other disks than its definition", b.ID)
	}
	return nil
}

// placeChosenDisks plans a new volume for each disk in t.Disks.
func (p *Plan) placeChosenDisks(b *Backup, t *Target, top *yaml.Node) error {
	if len(t.Networks) > 0 || t.DiscardTPM {
		return &TargetError{"disks", "single disks change neither the networks nor the TPM of a VM; restore all of it, or leave those options out", "--disk"}
	}
	chosen, err := b.Select(t.Disks)
	if err != nil {
		return err
	}
	p.NVRAM, p.DisksOnly = nil, true
	for _, d := range chosen {
		was := ""
		if disks := get(top, "disks").Content; d.Number >= 0 && d.Number < len(disks) {
			was = word(disks[d.Number], "volume")
		}
		if err := p.addVolume(t, d, was); err != nil {
			return err
		}
		p.Notes = append(p.Notes, fmt.Sprintf("disk %d, %s, is restored as the volume %s", d.Number, d.Source, p.Volumes[len(p.Volumes)-1].Name))
	}
	return nil
}

// Select returns the disks with the given numbers. It fails if the backup lacks one of them.
func (b *Backup) Select(numbers []int) ([]Disk, error) {
	var has []string
	for _, d := range b.Disks() {
		has = append(has, fmt.Sprintf("%d (%s)", d.Number, d.Source))
	}
	for _, n := range numbers {
		if !slices.ContainsFunc(b.Disks(), func(d Disk) bool { return d.Number == n }) {
			return nil, &TargetError{"disks", fmt.Sprintf("the backup has no disk %d; choose among those that it has: %s", n, cmp.Or(strings.Join(has, ", "), "none")), "--disk"}
		}
	}
	return slices.DeleteFunc(slices.Clone(b.Disks()), func(d Disk) bool { return !slices.Contains(numbers, d.Number) }), nil
}

// setVolume puts a disk of a definition on another volume. The guest sees the same serial number, since it may mount by that.
func setVolume(top, disk *yaml.Node, volume string) {
	if word(disk, "serial") == "" {
		set(disk, "serial", bundle.SerialAfterMove(osOf(top), busOf(disk), word(disk, "volume"), volume))
	}
	for _, key := range []string{"san", "device", "format"} {
		set(disk, key, "")
	}
	set(disk, "volume", volume)
}

func osOf(top *yaml.Node) bundle.OS { return bundle.OS(strings.ToLower(word(top, "os"))) }

func busOf(disk *yaml.Node) bundle.DiskBus { return bundle.DiskBus(strings.ToLower(word(disk, "bus"))) }

// pinDisks writes the places of a definition's disks into it, before one is taken out. On all buses but virtio, a disk that
// moved up would get the serial number of the one before it.
func pinDisks(top *yaml.Node) {
	entries := get(top, "disks").Content
	disks := make([]bundle.Disk, len(entries))
	for i, e := range entries {
		disks[i].Bus, disks[i].SCSIID = busOf(e).In(osOf(top)), word(e, "scsi-id")
		disks[i].Slot, _ = strconv.Atoi(word(e, "slot"))
	}
	if !slices.ContainsFunc(disks, func(d bundle.Disk) bool { return !d.Bus.TakesSerialOfBackend() }) {
		return
	}
	bundle.PlaceDisks(disks)
	for i, e := range entries {
		set(e, "slot", strconv.Itoa(disks[i].Slot))
		set(e, "scsi-id", disks[i].SCSIID)
	}
}

// renameBootEntries renames entries of boot-order. An entry whose new name is empty is removed.
func renameBootEntries(top *yaml.Node, renamed map[string]string) {
	order := get(top, "boot-order")
	var had, all []string
	if order.Kind == yaml.ScalarNode && order.ShortTag() != "!!null" {
		had = strings.Split(order.Value, ",")
	}
	for _, entry := range order.Content {
		had = append(had, entry.Value)
	}
	for _, entry := range had {
		entry = strings.ToLower(trim(entry))
		if to, ok := renamed[entry]; !ok {
			all = append(all, entry)
		} else if to != "" {
			all = append(all, to)
		}
	}
	set(top, "boot-order", strings.Join(all, ", "))
}

// separator keeps the number of a renamed VM apart from that of its volume: db0 of a VM that becomes db2 is db2-0.
func separator(name, original, rest string) string {
	isDigit := func(c byte) bool { return '0' <= c && c <= '9' }
	if name != original && name != "" && rest != "" && isDigit(name[len(name)-1]) && isDigit(rest[0]) {
		return "-"
	}
	return ""
}

// addVolume chooses a pool and an unused volume name for disk d. was is the disk's former volume, or "" if it was
// not a volume.
func (p *Plan) addVolume(t *Target, d Disk, was string) error {
	n := d.Number
	pool, name, _ := strings.Cut(was, "/")
	switch {
	case t.Pool != "":
		pool = t.Pool
	case slices.Contains(t.Pools, pool):
	case len(t.Pools) == 1:
		pool = t.Pools[0]
	default:
		return &TargetError{"pool", fmt.Sprintf("the node has the pools %q; say where disk %d goes", t.Pools, n), "--pool"}
	}
	name, _, _ = strings.Cut(name, "@")
	if rest, ok := strings.CutPrefix(name, p.original); ok {
		name = t.Name + separator(t.Name, p.original, rest) + rest
	} else if name != "" && t.Name != p.original {
		name = t.Name + "-" + name
	}
	if name == "" || len(name) > maxVolumeName || len(name+"-99") > maxVolumeName && slices.Contains(t.Volumes, pool+"/"+name) {
		name = fmt.Sprintf("%.*s-disk%d", maxVolumeName-len("-disk99-99"), t.Name, n)
	}
	for i, full := 2, pool+"/"+name; ; i++ {
		if !slices.Contains(t.Volumes, full) && !slices.ContainsFunc(p.Volumes, func(v v1.RestoreVolume) bool { return v.Name == full }) {
			p.Volumes, p.Disks, p.stems = append(p.Volumes, v1.RestoreVolume{Name: full, Sector: d.Sector}), append(p.Disks, d), append(p.stems, name)
			return nil
		}
		full = fmt.Sprintf("%s/%s-%d", pool, name, i)
	}
}

func (p *Plan) connectNICs(b *Backup, t *Target, nics *yaml.Node) error {
	var had []string
	for i, nic := range nics.Content {
		network := word(nic, "network")
		had = append(had, network)
		to := cmp.Or(t.Networks[network], t.Networks[""], network)
		if present := t.Renamed[to]; present != "" {
			p.Notes = append(p.Notes, fmt.Sprintf("NIC %d is in the network %s, which was called %s", i, present, to))
			to = present
		}
		set(nic, "network", to)
		if !slices.Contains(t.Switches, to) {
			return &TargetError{"network", fmt.Sprintf("the node has no network %q; choose one of %q for NIC %d", to, t.Switches, i), "--network " + shell.Quote(network+"=NETWORK")}
		}
		if err := p.fitVLAN(t, nic, i, network); err != nil {
			return err
		}
		if p.newIdentity {
			set(nic, "mac", "") // the node chooses one
		} else if i < len(b.VM.MACs) {
			set(nic, "mac", b.VM.MACs[i])
		}
	}
	for _, from := range slices.Sorted(maps.Keys(t.Networks)) {
		if from != "" && !slices.Contains(had, from) {
			return fmt.Errorf("--network: the VM had no network %q; it had %q", from, had)
		}
	}
	return nil
}
