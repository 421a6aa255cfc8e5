package v1

import "time"

// LUNList is the body of POST /v1/pools/NAME/evacuate, fail and activate.
type LUNList struct {
	LUNs []string `json:"luns" minItems:"1" maxItems:"64" doc:"their names in the pool; that of a SAN or a node stands for all of its"`
}

// ReplaceLUN is the body of POST /v1/pools/NAME/replace.
type ReplaceLUN struct {
	LUN   string `json:"lun" minLength:"1" maxLength:"320" doc:"the name of the old disk or LUN in the pool"`
	New   string `json:"new,omitempty" maxLength:"320" doc:"its successor, which may be in the pool already. Default: the one that has the old one's name now"`
	Erase bool   `json:"erase,omitempty" doc:"allow a successor that holds data, which is destroyed"`
}

// States of a pool's LUN.
const (
	LUNActive     = "active"
	LUNEvacuating = "evacuating"
	LUNEvacuated  = "evacuated"
	LUNFailed     = "failed"
	LUNLost       = "lost"
)

// Evacuation shows the progress of moving or rebuilding the copies that are on
// a LUN.
type Evacuation struct {
	Total     uint64 `json:"total" doc:"bytes"`
	Left      uint64 `json:"left" doc:"bytes; 0 when no copy is left there"`
	Successor string `json:"successor,omitempty" doc:"the LUN that replaces it; it leaves the pool when it is empty"`
	Obstacle  string `json:"obstacle,omitempty" doc:"why it cannot end, and what to do"`
}

// IO describes the requests to a disk or LUN since the node has started.
type IO struct {
	Requests uint64  `json:"requests"`
	Errors   uint64  `json:"errors" doc:"requests that have failed"`
	Latency  float64 `json:"latency" doc:"seconds: the mean of a sample of the latest reads and writes; 0 before the first"`
	Slow     bool    `json:"slow,omitempty" doc:"it needs 50 ms or more for each request, without the time in its queue"`
}

// SMART is the self-monitoring data of a disk.
type SMART struct {
	Read       time.Time        `json:"read" doc:"when it was last read"`
	Failing    bool             `json:"failing,omitempty" doc:"the disk has failed, or predicts that it will"`
	Findings   string           `json:"findings,omitempty" doc:"what is wrong"`
	Attributes []SMARTAttribute `json:"attributes"`
}

// SMARTAttribute is an ATA attribute, or a value of an NVMe or SCSI log.
type SMARTAttribute struct {
	Name       string `json:"name" doc:"such as temperature-celsius, power-on-hours, wear-percent or pending-sectors; attribute-ID for a vendor's own"`
	Value      uint64 `json:"value"`
	ID         int    `json:"id,omitempty" doc:"of an ATA attribute"`
	Normalized int    `json:"normalized,omitempty" doc:"of an ATA attribute: the vendor's score, which falls as the disk ages"`
	Worst      int    `json:"worst,omitempty" doc:"the lowest score so far"`
}
