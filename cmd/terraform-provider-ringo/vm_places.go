package main

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
)

// A key of disks or nics is the device's place: its slot, or SLOT/TARGET:LUN for a SCSI disk. A controller's disk at
// firstSCSIID has the slot alone, so that it keeps its key when it changes its bus.
const firstSCSIID = "0:0"

// slotOf returns the slot in a key; 0 if it has none.
func slotOf(key string) int {
	slot, _, _ := strings.Cut(key, "/")
	if n, _ := strconv.Atoi(slot); strconv.Itoa(n) == slot {
		return n
	}
	return 0
}

// scsiIDOf returns the address that a key gives to a SCSI disk.
func scsiIDOf(key string) string {
	_, id, _ := strings.Cut(key, "/")
	return cmp.Or(id, firstSCSIID)
}

// placeOf orders keys.
func placeOf(key string) int { return bundle.Place(slotOf(key), scsiIDOf(key)) }

func onSCSI(disk object) bool { return bundle.DiskBus(canonicalChoice(disk.text("bus"))).IsSCSI() }

func diskKey(slot int, scsiID string) string {
	if scsiID == "" || scsiID == firstSCSIID {
		return strconv.Itoa(slot)
	}
	return fmt.Sprintf("%d/%s", slot, scsiID)
}

// diskSlots returns the key of each disk of a definition.
func diskSlots(d *v1.Definition) (keys []string) {
	for i, k := range d.Disks {
		keys = append(keys, diskKey(cmp.Or(k.Slot, bundle.FirstDiskSlot+i), k.SCSIID))
	}
	return keys
}

// nicSlots returns the key of each NIC of a definition. Key 1 is the first PCI slot for NICs.
func nicSlots(d *v1.Definition) (keys []string) {
	for i, n := range d.NICs {
		keys = append(keys, strconv.Itoa(cmp.Or(n.Slot, bundle.FirstNICSlot+i)-bundle.FirstNICSlot+1))
	}
	return keys
}

// checkSlots refuses a key that the node would not return as it is.
func checkSlots(list string, config object, most int) error {
	for key, device := range config.child(list) {
		slot := slotOf(key)
		if slot < 1 || slot > most {
			return fmt.Errorf("%s: found the key %q, expected a slot from 1 to %d", list, key, most)
		}
		if key == strconv.Itoa(slot) {
			continue
		}
		if d := asObject(device); !onSCSI(d) && d["bus"] != (unknown{}) {
			return fmt.Errorf("%s: found the key %q; only a disk with a SCSI bus has an address after its slot", list, key)
		}
		if id, ok := bundle.ParseSCSIID(scsiIDOf(key)); !ok || key != diskKey(slot, id.String()) {
			return fmt.Errorf("%s: found the key %q, expected one such as \"%d/1:0\", or \"%[3]d\" for the address 0:0", list, key, slot)
		}
	}
	return nil
}
