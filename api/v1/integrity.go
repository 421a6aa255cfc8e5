package v1

import "time"

// Integrity holds the checksum and scrub settings of a local pool or a cluster
// pool, and the damage that has been found.
type Integrity struct {
	Checksums bool `json:"checksums" doc:"new volumes get checksums, and older ones get them from a scrub"`
	ScrubDays int  `json:"scrub-days" doc:"days between two scrubs; 0: none begins by itself"`
	// Unprotected counts volumes whose checksums are missing or incomplete.
	Unprotected int      `json:"unprotected,omitempty" doc:"number of volumes that lack checksums for some or all of their data"`
	Why         string   `json:"why,omitempty" doc:"why one of them does not get them now"`
	Damaged     []string `json:"damaged,omitempty" doc:"the volumes that have a block without a sound copy, as POOL/NAME"`
	Scrub       Scrub    `json:"scrub"`
}

// States of a scrub.
const (
	ScrubNone    = "none"
	ScrubRunning = "running"
	ScrubStopped = "stopped"
	ScrubDone    = "done"
)

// Scrub describes the latest scrub of a pool. Its findings are counted in
// blocks of 4096 bytes.
type Scrub struct {
	State string     `json:"state" enum:"none,running,stopped,done"`
	Began *time.Time `json:"began,omitempty"`
	Ended *time.Time `json:"ended,omitempty"`
	Next  *time.Time `json:"next,omitempty" doc:"when the next one begins by itself"`
	Total uint64     `json:"total" doc:"bytes of all volumes, with their free space and counting one copy"`
	Done  uint64     `json:"done" doc:"bytes of them that it has passed"`
	// Waiting is set while the scrub waits for a volume that no node can scrub
	// now.
	Waiting string `json:"waiting,omitempty" doc:"a volume that has to wait, and why"`

	Repaired  uint64 `json:"repaired" doc:"blocks that were damaged on one copy, and were rewritten from another"`
	Lost      uint64 `json:"lost" doc:"blocks without a sound copy"`
	Differing uint64 `json:"differing" doc:"blocks whose copies differ, and that have no checksum to choose by"`
}

// ScrubRequest is the body of POST /v1/pools/NAME/scrub.
type ScrubRequest struct {
	Stop bool `json:"stop,omitempty" doc:"pause the running scrub; the next start goes on with it"`
}

// IntegritySettings is the body of PUT /v1/pools/NAME/integrity. A nil field
// leaves its setting unchanged.
type IntegritySettings struct {
	Checksums *bool `json:"checksums,omitempty" doc:"false leaves new volumes without checksums; those that have them keep them"`
	ScrubDays *int  `json:"scrub-days,omitempty" minimum:"0" maximum:"3650" doc:"0: no scrub begins by itself"`
}

// Values of Volume.Checksums.
const (
	ChecksumsNone     = "none"
	ChecksumsPartial  = "partial"
	ChecksumsComplete = "complete"
)
