package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/go-crypt/crypt/algorithm/shacrypt"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
)

// editor collects the edits that turn a definition into the configured one. Keys that the provider does
// not know stay as they are.
type editor struct{ edits []v1.Edit }

func (e *editor) set(key string, value any) {
	edit := v1.Edit{Op: v1.EditSet, Key: key, Value: fmt.Sprint(value)}
	if list, ok := value.([]any); ok {
		text, _ := json.Marshal(list) // of texts and maps
		edit.Value, edit.YAML = string(text), true
	}
	e.edits = append(e.edits, edit)
}

// unset removes a key, also one that the text lacks.
func (e *editor) unset(key string) {
	e.set(key, "")
	e.edits = append(e.edits, v1.Edit{Op: v1.EditRemove, Key: key})
}

// change writes the fields that differ. actual is nil for a new object.
func (e *editor) change(prefix string, fields []field, wanted, actual object) {
	for _, f := range fields {
		v, was := wanted[f.name], actual[f.name]
		if was == nil && f.mode == optional {
			was = f.zero()
		}
		switch {
		case f.indirect || v == unknown{} || f.same(v, was):
		case f.implied != nil, f.kind == kindBool && f.mode == unmanaged, !f.same(v, f.zero()): // the node's default of such a bool may be true
			e.set(prefix+f.apiKey(), f.normalized(v))
		default:
			e.unset(prefix + f.apiKey())
		}
	}
}

// devices changes the list of disks or of NICs, whose entries have the given keys now. Key 1 is the PCI
// slot first. Each device keeps its slot, and new ones are appended.
func (e *editor) devices(list string, fields []field, first int, keys []string, wanted, actual object) {
	kept := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return wanted[key] == nil })
	for i, key := range slices.Backward(keys) {
		if wanted[key] == nil {
			e.edits = append(e.edits, v1.Edit{Op: v1.EditRemove, Key: fmt.Sprintf("%s[%d]", list, i)})
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(wanted), func(a, b string) int { return placeOf(a) - placeOf(b) }) {
		if actual[key] == nil {
			kept = append(kept, key)
			e.edits = append(e.edits, v1.Edit{Op: v1.EditAdd, Key: list, Value: "{}", YAML: true})
		}
	}
	for i, key := range kept {
		prefix := fmt.Sprintf("%s[%d].", list, i)
		e.change(prefix, fields, wanted.child(key), actual.child(key))
		isOnSCSI, wasOnSCSI := onSCSI(wanted.child(key)), onSCSI(actual.child(key))
		moves := slices.Index(keys, key) != i
		if moves && slotOf(key) != i+1 || isOnSCSI != wasOnSCSI || isOnSCSI && moves {
			e.set(prefix+"slot", first+slotOf(key)-1)
		}
		switch {
		case isOnSCSI && (moves || !wasOnSCSI):
			e.set(prefix+"scsi-id", scsiIDOf(key))
		case wasOnSCSI && !isOnSCSI:
			e.unset(prefix + "scsi-id")
		}
	}
}

// cloudInitSlot keeps the disk for cloud-init in its slot. If it is new, or a disk takes that, it gets the
// last free one, where it is not in the way of further disks.
func (e *editor) cloudInitSlot(d *v1.Definition, disks object) {
	slot := cmp.Or(d.CloudInitSlot, bundle.FirstDiskSlot+len(d.Disks))
	taken := func() bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(disks)), func(key string) bool { return slotOf(key) == slot })
	}
	if d.CloudInit != nil && !taken() && len(disks) == len(d.Disks) {
		return
	}
	if d.CloudInit == nil || taken() {
		for slot = bundle.MaxDisks; taken(); {
			slot--
		}
	}
	e.set("cloud-init-slot", slot)
}

// patchFor returns the change from a definition to a configuration. actual is the definition's object, or
// nil for a new VM.
func patchFor(config, actual object, d *v1.Definition) (p v1.VMPatch) {
	e, wanted := &editor{}, plan(vmFields, config, actual)
	e.change("", vmFields, wanted, actual)
	e.devices("disks", diskFields, bundle.FirstDiskSlot, diskSlots(d), wanted.child("disks"), actual.child("disks"))
	e.devices("nics", nicFields, bundle.FirstNICSlot, nicSlots(d), wanted.child("nics"), actual.child("nics"))
	if media := wanted.texts("cdroms"); !slices.Equal(media, actual.texts("cdroms")) {
		drives := []any{}
		for i, volume := range media {
			drive := v1.DefinedCDROM{Volume: volume}
			if i < len(d.CDROMs) && d.CDROMs[i].Volume == volume { // it may have a medium that is no volume
				drive = d.CDROMs[i]
			}
			drives = append(drives, drive)
		}
		e.set("cdroms", drives)
	}
	switch c := wanted.child("cloud_init"); {
	case c == nil && d.CloudInit != nil:
		e.unset("cloud-init")
		e.unset("cloud-init-slot")
	case c != nil:
		if d.CloudInit == nil {
			e.edits = append(e.edits, v1.Edit{Op: v1.EditSet, Key: "cloud-init", Value: "{}", YAML: true})
		}
		e.change("cloud-init.", cloudInitFields, c, actual.child("cloud_init"))
		e.cloudInitSlot(d, wanted.child("disks"))
		if password := config.child("cloud_init").text("password_wo"); !hasPassword(d, password) {
			e.unset("cloud-init.password")
			p.Password = password
		}
	}
	p.Edits = e.edits
	return p
}

// hasPassword reports whether a definition has the hash of a password; for "", whether it has none.
func hasPassword(d *v1.Definition, password string) bool {
	if d.CloudInit == nil || d.CloudInit.Password == "" {
		return password == ""
	}
	digest, err := shacrypt.Decode(d.CloudInit.Password)
	return err == nil && password != "" && digest.Match(password)
}
