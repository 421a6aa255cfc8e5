package snapshot

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"slices"
	"strings"

	v1 "ringo/api/v1"
	"ringo/internal/yamltext"
	"ringo/storage/checkpoint"
)

// keyed begins the owners that are made of a key. No client can name one.
const keyed = "r."

// checkpointed begins the owners of the checkpoints that other backup programs leave. They are made of a key too, but
// expire, and keep no volume from being deleted.
const checkpointed = "c."

// FirstBase ends the name of a snapshot that TakeFirstBase has made. The random end of an export's has no 0.
const FirstBase = "0000"

// OwnerOf returns the owner for which a key stands. Names of snapshots show it, and do not tell the key.
func OwnerOf(key string) string { return keyed + digestOf(key) }

// CheckpointOwnerOf returns the owner of a key's checkpoints.
func CheckpointOwnerOf(key string) string { return checkpointed + digestOf(key) }

func digestOf(key string) string {
	sum := sha256.Sum256([]byte("export key " + key))
	return strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:11])
}

// IsCheckpoint reports whether a snapshot is the base of another program's next backup.
func IsCheckpoint(snapshot string) bool {
	return strings.HasPrefix(snapshot, v1.BackupSnapshot+checkpointed)
}

// Base is the snapshot of an export that has a key.
type Base struct {
	v1.SnapshotRef
	About *checkpoint.About // nil if it cannot be read
}

// BelongsTo reports whether a snapshot is one of a key.
func BelongsTo(snapshot, key string) bool {
	return strings.HasPrefix(snapshot, v1.BackupSnapshot+OwnerOf(key)) || strings.HasPrefix(snapshot, v1.BackupSnapshot+CheckpointOwnerOf(key))
}

// Bases lists a VM's snapshots of all keys, the oldest first. It includes the checkpoints.
func (ex *Exports) Bases(vm string) (all []Base, err error) {
	list, err := ex.snapshots.List(vm)
	for _, s := range list {
		if !strings.HasPrefix(s.Name, v1.BackupSnapshot+keyed) && !IsCheckpoint(s.Name) {
			continue
		}
		b := Base{v1.SnapshotRef{Name: s.Name}, s.about}
		if s.about != nil {
			b.ID = idOf(s.about)
		}
		all = append(all, b)
	}
	return all, err
}

// PruneBases deletes the snapshots of a key but some.
func (ex *Exports) PruneBases(vm, key string, keep ...string) error {
	all, err := ex.Bases(vm)
	for _, b := range all {
		if BelongsTo(b.Name, key) && !slices.Contains(keep, b.Name) {
			err = errors.Join(err, ex.snapshots.Delete(vm, b.Name))
		}
	}
	return err
}

// TakeFirstBase makes a snapshot for a key without an export.
func (ex *Exports) TakeFirstBase(ctx context.Context, vm, key string) (*checkpoint.About, error) {
	name := v1.BackupSnapshot + OwnerOf(key) + FirstBase
	if err := ex.snapshots.Take(ctx, vm, name, Options{DisksOnly: true, own: true}); err != nil {
		return nil, err
	}
	return ex.snapshots.about(vm, name)
}

// DiskVolumes returns the volume of each disk in a snapshot's definition; "" for a disk that has none, or
// that the guest does not see raw. The node's settings need not fit that definition any more.
func DiskVolumes(a *checkpoint.About) (volumes []string) {
	var d struct {
		Disks []struct{ Volume, Format string }
	}
	if top, err := yamltext.Parse([]byte(a.Definition), yamltext.ConfigValues([]byte(a.Definition))); err != nil || top.Decode(&d) != nil {
		return nil
	}
	for _, k := range d.Disks {
		if strings.Contains(strings.ToLower(k.Format), "qcow2") {
			k.Volume = ""
		}
		volumes = append(volumes, strings.TrimSpace(k.Volume))
	}
	return volumes
}
