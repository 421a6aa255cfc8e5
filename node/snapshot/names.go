package snapshot

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"ringo/node/storage"
	"ringo/storage/pool"
)

// abbreviated is the length of an abbreviation: the name's beginning, a dash and 12 digits of its hash.
const abbreviated = 33

// abbreviate stands in for the name of a VM or volume that leaves no room for a backup's snapshot.
func abbreviate(name string) string {
	sum := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%.*s-%x", abbreviated-13, name, sum[:6])
}

// snapshotName returns OF@NAME, or for a backup an abbreviation if that is too long for a pool.
func snapshotName(of, name string) string {
	if isBackup(name) && len(of+"@"+name) > maxVolumeName {
		of = abbreviate(of)
	}
	return of + "@" + name
}

// The volume with a snapshot's checkpoint is called VM@SNAPSHOT+vm, and the snapshots of the VM's disks
// VOLUME@SNAPSHOT. Local VMs of several nodes may have one name; if a cluster pool has such a checkpoint
// already, another of lastLetters ends the name.
const (
	suffix      = "+vm"
	lastLetters = "m23456789abcdefghijklnopqrstuvwxyz"
)

// checkpointName returns the usual name of the volume with the checkpoint of a VM's snapshot.
func checkpointName(vm, name string) string { return snapshotName(vm, name+suffix) }

// cutCheckpoint returns the two parts of the name of a checkpoint. The first may be an abbreviation.
func cutCheckpoint(volume string) (vm, name string, ok bool) {
	vm, rest, _ := strings.Cut(volume, "@")
	if len(rest) <= len(suffix) || !strings.Contains(lastLetters, rest[len(rest)-1:]) {
		return "", "", false
	}
	name, ok = strings.CutSuffix(rest[:len(rest)-1], suffix[:len(suffix)-1])
	return vm, name, ok
}

// nameIn returns the name of the snapshot of a VM whose checkpoint a volume is.
func nameIn(vm string, v pool.Info) (string, bool) {
	_, name, ok := cutCheckpoint(v.Name)
	return name, ok && v.Snapshot && checkpointName(vm, name) == v.Name[:len(v.Name)-1]+lastLetters[:1]
}

// filedUnder returns the volumes of a pool that may be checkpoints which are filed under some names of VMs.
func filedUnder(p storage.Store, vms ...string) (all []pool.Info) {
	for _, vm := range vms {
		all = append(all, p.WithPrefix(vm+"@")...)
		all = append(all, p.WithPrefix(abbreviate(vm)+"@")...)
	}
	return all
}
