package v1

import "time"

// Snapshot is a saved state of a VM.
type Snapshot struct {
	Name    string    `json:"name"`
	Made    time.Time `json:"made"`
	Memory  bool      `json:"memory" doc:"the snapshot has the VM's memory, so a revert resumes the VM; otherwise a revert leaves it stopped"`
	Takes   uint64    `json:"takes" doc:"bytes of memory and definition; the snapshots of its disks take more with each change of the disks"`
	Notes   string    `json:"notes,omitempty"`
	Parent  bool      `json:"parent,omitempty" doc:"the VM's present state stems from it: it was taken or reverted to last"`
	Backup  bool      `json:"backup,omitempty" doc:"the base of the next incremental backup or sync; the VM cannot be reverted to it"`
	Problem string    `json:"problem,omitempty" doc:"why the VM cannot be reverted to it, such as a missing volume"`

	WasOn    bool      `json:"was-on,omitempty" doc:"the VM was running or paused"`
	DiskData uint64    `json:"disk-data,omitempty" doc:"bytes of data on its disks, which it shares with the VM until that changes them"`
	LeftOut  string    `json:"left-out,omitempty" doc:"the disks that it lacks since they have snapshot: false; a revert leaves them as they are"`
	Expires  time.Time `json:"expires,omitzero" doc:"when the node deletes it"`
	VM       string    `json:"vm,omitempty" doc:"in the list of all VMs' snapshots"`
	Node     string    `json:"node,omitempty" doc:"in that list: the VM's node; absent for an HA VM that is off"`

	Checkpoint bool `json:"checkpoint,omitempty" doc:"with backup: another program has left it as the base of its next backup"`

	StemsFrom string `json:"stems-from,omitempty" doc:"the snapshot before it in the VM's tree of snapshots; absent for a root, and for the base of a backup"`
	StoredAs  string `json:"stored-as,omitempty" doc:"the name that its volumes bear, if that is not its own: they keep theirs when it is renamed"`
}

// SnapshotChange is the body of PATCH /v1/vms/{name}/snapshots/{snapshot}.
type SnapshotChange struct {
	Name  string  `json:"name,omitempty" maxLength:"57" doc:"its new name. Default: the name stays"`
	Notes *string `json:"notes,omitempty" maxLength:"1024" doc:"its new notes. Default: they stay"`
}

// NewSnapshot is the body of POST /v1/vms/{name}/snapshots.
type NewSnapshot struct {
	Name      string  `json:"name" minLength:"1" maxLength:"57"`
	Notes     string  `json:"notes,omitempty" maxLength:"1024"`
	DisksOnly bool    `json:"disks-only,omitempty" doc:"leave out the memory of a VM that is on; after a revert it starts as after a power cut"`
	Keep      float64 `json:"keep,omitempty" minimum:"0" maximum:"315360000" doc:"seconds after which the node deletes it. Default: it stays"`
}

// ClockAfterRevert is the notice for the user after a revert to a snapshot with memory.
const ClockAfterRevert = "the guest's clock is behind by the age of the snapshot; set it in the guest, such as with hwclock --hctosys"
