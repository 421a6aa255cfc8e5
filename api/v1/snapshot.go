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
}

// NewSnapshot is the body of POST /v1/vms/{name}/snapshots.
type NewSnapshot struct {
	Name      string `json:"name" minLength:"1" maxLength:"57"`
	Notes     string `json:"notes,omitempty" maxLength:"1024"`
	DisksOnly bool   `json:"disks-only,omitempty" doc:"leave out the memory of a VM that is on; after a revert it starts as after a power cut"`
}

// ClockAfterRevert is the notice for the user after a revert to a snapshot with memory.
const ClockAfterRevert = "the guest's clock is behind by the age of the snapshot; set it in the guest, such as with hwclock --hctosys"
