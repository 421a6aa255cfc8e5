package snapshot

import (
	"crypto/sha256"
	"fmt"
	"strings"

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

// checkpointName returns the name of the volume with the checkpoint of a VM's snapshot.
func checkpointName(vm, name string) string { return snapshotName(vm, name+suffix) }

// nameIn returns the name of the snapshot of a VM whose checkpoint a volume is.
func nameIn(vm string, v pool.Info) (string, bool) {
	_, rest, _ := strings.Cut(v.Name, "@")
	name, is := strings.CutSuffix(rest, suffix)
	return name, is && v.Snapshot && v.Name == checkpointName(vm, name)
}
