package vmimport

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode/remedy"
	"ringo/api/v1"
	"ringo/storage/diskimage"
)

// definition is the entry of ringo.yaml.
type definition struct {
	Name         string          `yaml:"name"`
	Notes        string          `yaml:"notes,omitempty"`
	UUID         string          `yaml:"uuid,omitempty"`
	SMBIOSSerial string          `yaml:"smbios-serial,omitempty"`
	Autostart    bool            `yaml:"autostart"`
	Machine      string          `yaml:"machine,omitempty"`
	OS           bundle.OS       `yaml:"os"`
	Firmware     bundle.Firmware `yaml:"firmware"`
	SecureBoot   bool            `yaml:"secure-boot,omitempty"`
	TPM          bool            `yaml:"tpm,omitempty"`
	Nested       bool            `yaml:"nested,omitempty"`
	Agent        bool            `yaml:"agent,omitempty"`
	BootOrder    []string        `yaml:"boot-order,omitempty,flow"`
	VCPUs        int             `yaml:"vcpus"`
	Cores        int             `yaml:"cores-per-socket,omitempty"`
	Memory       string          `yaml:"memory"`
	Disks        []definedDisk   `yaml:"disks,omitempty"`
	CDROMs       []definedDisk   `yaml:"cdroms,omitempty"`
	NICs         []definedNIC    `yaml:"nics,omitempty"`
}

type definedDisk struct {
	Volume   string         `yaml:"volume"`
	Bus      bundle.DiskBus `yaml:"bus,omitempty"`
	ReadOnly bool           `yaml:"read-only,omitempty"`
	Slot     int            `yaml:"slot,omitempty"`
	SCSIID   string         `yaml:"scsi-id,omitempty"`
	Vendor   string         `yaml:"vendor,omitempty"`
	Product  string         `yaml:"product,omitempty"`
	Serial   string         `yaml:"serial,omitempty"`
	WWN      string         `yaml:"wwn,omitempty"`

	was DiskDevice
}

// Options are the user's choices, and what the node has.
type Options struct {
	Name        string // "": the source's
	Pool        string
	Machine     string
	Nests       bool // the node offers nested virtualization
	Networks    NetworkMap
	Properties  map[string]string
	Autostart   bool
	NewIdentity bool   // the node chooses the UUID and the MAC addresses
	Devices     string // v1.DevicesModern, or else the source's
	// BelowLevel05 says that the node does not take the keys for the source's devices.
	BelowLevel05 bool
}

// Volume is a volume to make.
type Volume struct {
	Volume string // POOL/NAME
	Disk
	Content []byte // of File, if the plan has made that
}

// Plan is what an import makes.
type Plan struct {
	Name       string
	Definition []byte
	Volumes    []Volume
	Notes      []string
	Advised    []v1.AdvisedText // the notes that end with a remedy
}

// ChoiceError says that an option is missing or wrong.
type ChoiceError struct{ error }

// Unwrap returns the error, which may name a remedy.
func (e ChoiceError) Unwrap() error { return e.error }

func choose(format string, args ...any) error { return ChoiceError{fmt.Errorf(format, args...)} }

const (
	memoryUnit    = 2 << 20
	maxVolumeName = 63
	// MaxName and MaxVolumeStem leave room for the names of snapshots, unless the user gives a name.
	MaxName       = 43
	MaxVolumeStem = 40
)

// Make chooses the names, and writes the definition. It reads no file.
func Make(s *System, o Options) (*Plan, error) {
	name, stem := o.Name, maxVolumeName-len("-cdrom0")
	if name == "" {
		stem = MaxVolumeStem
		if name = NameFrom(s.Name, MaxName); name == "" {
			return nil, choose("no VM can be named after %.80q; give its NAME", s.Name)
		}
	}
	p := &Plan{Name: name}
	if o.Name == "" && countAlphanumeric(name) < countAlphanumeric(s.Name) {
		fact := fmt.Sprintf("%.80q is named %s, since a name has only Latin letters, and at most %d characters", s.Name, name, MaxName)
		renamed := advice.Compose(fact, remedy.RenameImportedVM)
		p.Notes = append(p.Notes, renamed.Text)
		p.Advised = append(p.Advised, renamed)
	}
	vm := definition{
		Name: name, Notes: s.Annotation, UUID: s.UUID, Autostart: o.Autostart, Machine: o.Machine, OS: s.OS, Firmware: s.Firmware,
		SecureBoot: s.SecureBoot, TPM: s.TPM, VCPUs: s.VCPUs, Memory: bundle.FormatSize((s.Memory + memoryUnit - 1) / memoryUnit * memoryUnit),
	}
	if len(vm.Notes) > bundle.MaxNotes {
		vm.Notes = strings.ToValidUTF8(vm.Notes[:bundle.MaxNotes], "")
		p.note("the annotation is cut to the %d bytes that notes can have", bundle.MaxNotes)
	}
	vm.Nested = s.Nested && o.Nests
	switch {
	case s.Nested && !o.Nests:
		p.note("the VM had nested virtualization, which this node does not offer: Hyper-V, WSL 2, Credential Guard, KVM and other hypervisors will not run in it")
	case s.Nested && s.OS == bundle.OSWindows:
		p.note("the VM keeps nested virtualization, but Hyper-V, which VBS and WSL 2 use, is untested in Ringo; if Windows does not boot, set nested=false")
	}
	vm.Cores = p.coresPerSocket(s, o)
	if s.CDFirst {
		vm.BootOrder = []string{"cdrom", "disk"}
	}
	prefix := o.Pool + "/" + strings.TrimRight(name[:min(len(name), stem)], "-")
	vm.Disks = p.addVolumes(prefix+"-disk", slices.Concat(s.Disks, s.Detached))[:len(s.Disks)]
	for i := range vm.Disks {
		if d := &vm.Disks[i]; d.Bus.TakesSerialOfBackend() {
			d.Serial = bundle.SerialForNewVolume(d.Volume)
		}
	}
	for _, v := range p.Volumes[len(s.Disks):] {
		p.note("the disk %.80q is not connected to the VM; it becomes the volume %s, which the VM does not get", v.Name, v.Volume)
	}
	vm.CDROMs = p.addVolumes(prefix+"-cdrom", s.CDROMs)
	if len(s.Properties) > 0 {
		volume := prefix + "-ovfenv"
		if err := p.addEnvironment(volume, s.Properties, o.Properties); err != nil {
			return nil, err
		}
		vm.CDROMs = append(vm.CDROMs, definedDisk{Volume: volume})
	}
	var err error
	if vm.NICs, err = o.Networks.connect(s); err != nil {
		return nil, err
	}
	p.Notes = append(p.Notes, o.Networks.notes(s)...)
	if o.NewIdentity {
		vm.UUID = ""
		for i := range vm.NICs {
			vm.NICs[i].MAC = ""
		}
	}
	p.mapDevices(s, &vm, o)
	if err := vm.checkCounts(); err != nil {
		return nil, err
	}
	p.Definition, err = yaml.Dump(vm)
	return p, err
}

func (p *Plan) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

// checkCounts refuses more devices than a VM can have.
func (vm *definition) checkCounts() error {
	const edit = "remove some from the VM or from its descriptor"
	for _, c := range []struct {
		what, advice string
		n, most      int
	}{
		{"NICs", "leave those of a network out with --network THEIRS=none", len(vm.NICs), bundle.MaxNICs},
		{"disks", edit, len(vm.Disks), bundle.MaxAllDisks},
		{"disks that need a PCI slot each", edit, vm.slotsOfDisks(), bundle.MaxDisks},
		{"CDs", edit, len(vm.CDROMs), bundle.MaxCDROMs},
		{"CPUs", edit, vm.VCPUs, bundle.MaxVCPUs},
	} {
		if c.n > c.most {
			return fmt.Errorf("the source has %d %s, and a VM at most %d; %s", c.n, c.what, c.most, c.advice)
		}
	}
	return nil
}

func (p *Plan) addVolumes(prefix string, disks []Disk) (all []definedDisk) {
	for i, d := range disks {
		v := Volume{Volume: fmt.Sprint(prefix, i), Disk: d}
		p.Volumes, all = append(p.Volumes, v), append(all, definedDisk{Volume: v.Volume, Bus: d.Bus, ReadOnly: d.ReadOnly})
	}
	return all
}

// addEnvironment adds the CD that gives the guest its properties.
func (p *Plan) addEnvironment(volume string, all []Property, given map[string]string) error {
	values, err := resolve(all, given)
	if err != nil {
		return err
	}
	cd := environmentCD(p.Name, values)
	p.Volumes = append(p.Volumes, Volume{volume, Disk{Name: EnvironmentFile, File: diskimage.FileOf(cd)}, cd})
	if slices.ContainsFunc(values, func(v Property) bool { return v.Password && v.Value != "" }) {
		p.note("the CD %s has passwords in plain text; eject and delete it once the guest no longer needs it", volume)
	}
	return nil
}

// WholeSectors rounds a size up for any pool.
func WholeSectors(n uint64) uint64 {
	const largestSector = 4096
	return (n + largestSector - 1) / largestSector * largestSector
}
