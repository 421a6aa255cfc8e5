package bundle

import (
	"fmt"
	"time"
)

// Limits of scheduled snapshots.
const (
	MinSnapshotEvery = 5 * time.Minute
	MaxSnapshotEvery = 31 * 24 * time.Hour
	MaxSnapshotKeep  = 100
)

// checkSchedule reports the settings that would keep the node from taking the
// VM's snapshots.
func (v *VM) checkSchedule(lines map[string]int, complain func(key string, err error, format string, args ...any)) {
	for i := range v.Disks {
		if d := &v.Disks[i]; d.NoSnapshot && d.Name() == "" {
			complain(fmt.Sprintf("disks[%d]", i), ErrValue, "only a volume, a LUN or a device can have snapshot: false")
		}
	}
	switch every, keep := lines["snapshot-every"] != 0, lines["snapshot-keep"] != 0; {
	case every && !keep:
		complain("snapshot-every", ErrValue, "say how many snapshots stay, such as with snapshot-keep: 24")
	case keep && !every:
		complain("snapshot-keep", ErrValue, "say how often a snapshot is taken, such as with snapshot-every: 1h")
	case every:
		for i := range v.Disks {
			if d := &v.Disks[i]; d.NeedsPowerOff() && !d.NoSnapshot {
				complain("snapshot-every", ErrValue, "disk %d is %s, of which there are no snapshots; take a volume, or set disks[%[1]d].snapshot to false", i, d.Source())
			}
		}
	}
}

// NeedsPowerOff reports whether a disk can be copied only while its VM is off.
// That is so if the guest can write to the disk, and the disk cannot have
// snapshots.
func (d *Disk) NeedsPowerOff() bool { return !d.ReadOnly && (d.SAN != "" || d.Device != "") }
