package backup

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/api/v1"
)

// IdentityChoice says whether a restored VM gets the ID, the UUID and the MAC addresses in its backup.
type IdentityChoice int

const (
	// KeepIfFree keeps them, unless another VM has one of them.
	KeepIfFree IdentityChoice = iota
	// KeepIfSameName is like KeepIfFree, but a VM under another name is a copy, and gets new ones.
	KeepIfSameName
	// KeepIdentity keeps the UUID and the MAC addresses even beside the original. Two VMs never share an ID.
	KeepIdentity
	// NewIdentity gives the VM new ones.
	NewIdentity
)

// ChooseIdentity returns the choice for a user's answer to whether the identity shall be new. nil is no answer.
func ChooseIdentity(wantsNew *bool) IdentityChoice {
	switch {
	case wantsNew == nil:
		return KeepIfSameName
	case *wantsNew:
		return NewIdentity
	}
	return KeepIdentity
}

// DefaultName returns the name under which a backup is restored if the user gives none. asked is the ID or the name
// by which the user has chosen the backup.
func (t *Target) DefaultName(b *Backup, asked string) string {
	switch v := t.find(b.isOfVM); {
	case v != nil && v.ID != "" && (v.Name == asked || t.Replace && asked == b.ID):
		return v.Name
	case asked == b.Name:
		return asked
	}
	return b.VMName()
}

func (t *Target) find(is func(*v1.VM) bool) *v1.VM {
	for i := range t.VMs {
		if is(&t.VMs[i]) {
			return &t.VMs[i]
		}
	}
	return nil
}

// isOfVM reports whether a backup is of a VM. Without an ID, only the UUID shows that a VM was renamed.
func (b *Backup) isOfVM(v *v1.VM) bool {
	if v.ID != "" {
		return SubjectOf(v).Owns(b)
	}
	return b.hasUUIDOf(v)
}

func (b *Backup) hasUUIDOf(v *v1.VM) bool {
	return strings.EqualFold(b.VM.UUID, cmp.Or(v.Latest().UUID, DerivedUUID(v.Name)))
}

func (b *Backup) hasMACOf(v *v1.VM) bool {
	return slices.ContainsFunc(v.Latest().NICs, func(nic v1.DefinedNIC) bool {
		return slices.ContainsFunc(b.VM.MACs, func(mac string) bool { return strings.EqualFold(mac, nic.MAC) })
	})
}

func (t *Target) replaces(v *v1.VM) bool { return t.Replace && v.Name == t.Name }

// Lost returns the VM whose place the restored VM takes because its node does not answer, or nil. That is the backup's
// own VM, if it has no HA and the backup is restored under its name.
func (t *Target) Lost(b *Backup) *v1.VM {
	if t.Identity == NewIdentity || len(t.Disks) > 0 || t.Isolated {
		return nil
	}
	return t.find(func(v *v1.VM) bool {
		return v.Name == t.Name && v.ID != "" && v.State == v1.StateUnknown && !v.Protected && b.isOfVM(v)
	})
}

// succeed plans a VM that takes the place of a lost one. That VM is not replaced, since it is on another node.
func (p *Plan) succeed(lost *v1.VM) {
	p.Lost, p.Replace, p.DiscardTPM = true, false, false
	p.Identity = SubjectOf(lost).As(lost.Name)
	p.Notes = append(p.Notes, "it takes the place of the VM "+lost.Name+" of the lost node "+lost.Node+"; keep that node off until it reaches the cluster, which stops its copy")
}

// replacedOriginal returns the VM that the restore replaces, if the backup is its own.
func (t *Target) replacedOriginal(b *Backup) *v1.VM {
	return t.find(func(v *v1.VM) bool { return t.replaces(v) && b.isOfVM(v) })
}

// Twin returns another VM that has the ID, the UUID or a MAC address of a backup, or nil.
func (t *Target) Twin(b *Backup) *v1.VM {
	lost := t.Lost(b)
	return t.find(func(v *v1.VM) bool {
		return !t.replaces(v) && v != lost && (b.isOfVM(v) || b.hasUUIDOf(v) || b.hasMACOf(v))
	})
}

// checkNotNamesake keeps a backup from replacing the VM that has taken the former name of the backup's VM. The name
// in the backup's ID makes that an easy mistake.
func (t *Target) checkNotNamesake(b *Backup) error {
	if !t.Replace || t.Identity == NewIdentity || t.Name != b.Name && t.Name != b.VMName() || t.replacedOriginal(b) != nil {
		return nil
	}
	v := t.find(func(v *v1.VM) bool { return v.ID != "" && b.isOfVM(v) })
	if v == nil {
		return nil
	}
	problem := fmt.Sprintf("the backup is of the VM that is now called %s; replace that one, or give %s a new identity", v.Name, t.Name)
	return &TargetError{"name", problem, "--new-identity"}
}

// identify decides on the VM's ID, UUID and autostart. own is the replaced or lost VM, if the backup is its own.
func (p *Plan) identify(b *Backup, t *Target, own *v1.VM, top *yaml.Node) {
	renamed, twin := t.Name != p.original, t.Twin(b)
	switch {
	case t.Identity == NewIdentity:
		p.newIdentity = true
	case t.Identity == KeepIdentity || own != nil:
	case t.Identity == KeepIfSameName && renamed:
		p.newIdentity = true
	case twin != nil:
		p.newIdentity = true
		p.Notes = append(p.Notes, "it gets a new UUID and new MAC addresses, since the VM "+twin.Name+" has the backup's")
	}
	if p.newIdentity {
		set(top, "uuid", randomUUID())
		set(top, "smbios-serial", "")
	} else {
		set(top, "uuid", b.VM.UUID)
	}

	if own != nil && !p.newIdentity {
		if !p.Lost {
			setAutostart(top, own.Latest().Autostart)
		}
		keepInstanceName(top, b.VMName(), t.Name)
		return
	}
	p.IsCopy = renamed || p.newIdentity || twin != nil || t.Site != b.Origin
	if p.IsCopy {
		setAutostart(top, false)
	}
	if !p.newIdentity && !t.Replace && t.find(b.isOfVM) == nil {
		p.Identity = b.identityAs(t.Name)
	}
}

// KeepsIdentity reports whether the VM gets the UUID and the MAC addresses in its backup.
func (p *Plan) KeepsIdentity() bool { return !p.newIdentity && !p.DisksOnly }

// identityAs returns the identity of the backup's VM under a name. A backup without an ID gives the VM a claim, so
// that the backup stays the VM's own.
func (b *Backup) identityAs(name string) v1.VMIdentity {
	vm := b.Subject()
	if vm.ID == "" {
		vm.Claim = v1.VMClaim{Name: b.Name, UUID: b.VM.UUID}
	}
	return vm.As(name)
}

func setAutostart(top *yaml.Node, on bool) {
	set(top, "autostart", strconv.FormatBool(on))
	get(top, "autostart").Tag = "!!bool"
}

// keepInstanceName does for a backup from before a rename what the rename has done for the VM. Otherwise cloud-init
// would take the guest for a new machine.
func keepInstanceName(top *yaml.Node, was, is string) {
	in, prefix := get(top, "cloud-init"), ""
	if in.Kind != yaml.MappingNode {
		in, prefix = top, "cloud-init."
	}
	used := false
	for i := 0; i < len(in.Content); i += 2 {
		key, ok := strings.CutPrefix(in.Content[i].Value, prefix)
		if ok && (key == "instance-name" || strings.HasPrefix(key, "meta-data")) {
			return
		}
		used = used || ok
	}
	if used && was != is {
		set(in, prefix+"instance-name", was)
	}
}

func randomUUID() string {
	var u [16]byte
	rand.Read(u[:])
	return formatUUID(u, 4)
}
