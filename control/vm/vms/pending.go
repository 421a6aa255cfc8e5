package vms

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/node/log"
	"ringo/node/vm"
)

// pendingChanges lists in what two definitions differ. problem says why hot-plug has not changed a
// slot, or is nil.
func pendingChanges(old, next v1.Definition, problem func(slot int) error) (all []v1.PendingChange) {
	add := func(key string, was, is any, slot int) {
		c := v1.PendingChange{Key: key, Old: valueText(key, was), New: valueText(key, is)}
		if c.Old == c.New {
			return
		}
		if secret, _ := strings.CutPrefix(key, "cloud-init."); slices.Contains(guestSecrets, secret) || key == unattendKey {
			c.Old, c.New = hidden(c.Old), hidden(c.New)
		}
		if why := problem(slot); why != nil {
			c.Reason = log.Printable(advice.Text(why))
		}
		all = append(all, c)
	}
	const noSlot = -1
	was, is := flatten(old), flatten(next)
	for _, key := range keysOf(was, is) {
		switch key {
		case "disks", "nics":
			first := map[string]int{"disks": bundle.FirstDiskSlot, "nics": bundle.FirstNICSlot}[key]
			before, after := byPlace(was[key], first), byPlace(is[key], first)
			for _, slot := range keysOf(before, after) {
				add(fmt.Sprintf("%s[%d]", key, cmp.Or(after[slot], before[slot]).position), before[slot].keys(), after[slot].keys(), slot)
			}
		case "cloud-init-slot": // its default depends on the number of disks
			if old.CloudInit != nil && next.CloudInit != nil {
				add(key, cmp.Or(old.CloudInitSlot, len(old.Disks)+1), cmp.Or(next.CloudInitSlot, len(next.Disks)+1), noSlot)
			}
		case "usb":
			add(key, was[key], is[key], bundle.USBSlot)
		case "vcpus", "cpu-weight", "cpu-cap", "cpu-reservation", "cpu-pins":
			add(key, was[key], is[key], vm.CPUSlot)
		default:
			add(key, was[key], is[key], noSlot)
		}
	}
	if len(all) == 0 { // the cards are in another order
		add("disks", was["disks"], is["disks"], noSlot)
		add("nics", was["nics"], is["nics"], noSlot)
	}
	return all
}

func hidden(value string) string {
	if value == "" {
		return ""
	}
	return bundle.HiddenSecret
}

// keysOf are the keys of either map, sorted.
func keysOf[K cmp.Ordered, V any](a, b map[K]V) []K {
	all := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(all)
	return slices.Compact(all)
}

// flatten returns the values of a definition by key, such as memory or console.device.
func flatten(d v1.Definition) map[string]any {
	text, _ := json.Marshal(d) // of strings and numbers
	var top map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&top)
	flat := map[string]any{}
	for key, value := range top {
		inner, ok := value.(map[string]any)
		if !ok {
			flat[key] = value
		}
		for name, value := range inner {
			flat[key+"."+name] = value
		}
	}
	return flat
}

// listEntry is a disk or a NIC of a flattened definition. nil is a free slot.
type listEntry struct {
	position int
	values   map[string]any
}

// keys leaves out the slot and what is the default.
func (e *listEntry) keys() any {
	if e == nil {
		return nil
	}
	values := maps.Clone(e.values)
	maps.DeleteFunc(values, func(key string, value any) bool {
		return key == "slot" || key == "format" && value == "auto"
	})
	return values
}

func byPlace(list any, first int) map[int]*listEntry {
	all := map[int]*listEntry{}
	entries, _ := list.([]any)
	for i, e := range entries {
		values, _ := e.(map[string]any)
		n, _ := values["slot"].(json.Number)
		slot, _ := n.Int64()
		scsiID, _ := values["scsi-id"].(string)
		all[bundle.Place(cmp.Or(int(slot), first+i), scsiID)] = &listEntry{i, values}
	}
	return all
}

// valueText writes the value of a key as ringo.yaml has it.
func valueText(key string, value any) string {
	var parts []string
	switch x := value.(type) {
	case nil:
		return ""
	case json.Number:
		switch bundle.SettingAt(key).Kind {
		case bundle.KindSize:
			n, _ := x.Int64()
			return bundle.FormatSize(uint64(n))
		case bundle.KindDuration:
			seconds, _ := x.Float64()
			return time.Duration(seconds * float64(time.Second)).String()
		}
	case []any:
		for _, e := range x {
			parts = append(parts, valueText(key, e))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case map[string]any:
		for _, name := range keysOf(x, nil) {
			parts = append(parts, name+": "+valueText(key+"."+name, x[name]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return fmt.Sprint(value)
}
