package v1

import "time"

// ReplicaSettings is the body of PUT /v1/replicas/NAME, and of its reversal.
type ReplicaSettings struct {
	From       []string          `json:"from" minItems:"1" maxItems:"16" doc:"nodes of the source, each as HOST, HOST:PORT or https://HOST:PORT"`
	VM         string            `json:"vm,omitempty" maxLength:"63" doc:"the VM's name at the source; it follows a rename. Default: the replica's name"`
	CA         string            `json:"ca" maxLength:"8192" doc:"the certificate of the source installation's CA, in PEM format"`
	Secret     string            `json:"secret" maxLength:"63" doc:"name of the secret that holds a token of the source with the role export"`
	Proxy      string            `json:"proxy,omitempty" maxLength:"255" doc:"http://HOST:PORT of a proxy that takes CONNECT"`
	Pool       string            `json:"pool,omitempty" maxLength:"63" doc:"pool for the replica's volumes; it cannot be changed. Default: the node's only one"`
	Networks   map[string]string `json:"networks,omitempty" doc:"maps networks of the source to networks of this installation; the empty name matches all others. NICs of other networks are disconnected"`
	Every      int               `json:"every,omitempty" minimum:"60" maximum:"604800" doc:"seconds from one sync to the next. Default: 900"`
	MaxAge     int               `json:"max-age,omitempty" minimum:"60" maximum:"31536000" doc:"an older replica is a problem, in seconds. Default: three intervals, and 600 at least"`
	Rate       uint64            `json:"rate,omitempty" doc:"bytes a second, 65536 at least. Default: no limit"`
	AllowFiles bool              `json:"allow-files,omitempty" doc:"the source's definition may name files of this node's bundle, such as a kernel"`

	KeepLast   *int `json:"keep-last,omitempty" minimum:"1" maximum:"24" doc:"keep so many of the newest recovery points. Default: unchanged, at first 3"`
	KeepHourly *int `json:"keep-hourly,omitempty" minimum:"0" maximum:"48" doc:"also keep the first point of each of so many hours. Default: unchanged, at first 6"`
	KeepDaily  *int `json:"keep-daily,omitempty" minimum:"0" maximum:"31" doc:"also keep the first point of each of so many days, in UTC. Default: unchanged, at first 7"`
	HoldAbove  *int `json:"hold-above,omitempty" minimum:"1" maximum:"100" doc:"if a sync overwrites more than this percentage of a disk's data, or a day's syncs that of all disks, an earlier point is held, with an alert; 100: never. Default: unchanged, at first 50"`
}

// The defaults of ReplicaSettings.
const (
	DefaultKeepLast   = 3
	DefaultKeepHourly = 6
	DefaultKeepDaily  = 7
	DefaultHoldAbove  = 50
)

// RecoveryPoint is a replicated state of a VM. A replica can be tested or
// promoted from any of its recovery points.
type RecoveryPoint struct {
	Number int       `json:"number" doc:"it rises with each sync"`
	Taken  time.Time `json:"taken" doc:"by this installation's clock"`
	Held   bool      `json:"held,omitempty" doc:"it does not expire until it is released"`
	Reason string    `json:"reason,omitempty" doc:"why a sync has held it; absent if an administrator has"`
}

// Replica is a copy of a VM of another installation. It becomes a VM only when
// it is promoted.
type Replica struct {
	Name     string          `json:"name"`
	Settings ReplicaSettings `json:"settings"`
	Node     string          `json:"node" doc:"the node that syncs it"`
	ReplicaStatus
	Age    *float64 `json:"age,omitempty" doc:"seconds since taken"`
	TooOld bool     `json:"too-old,omitempty"`

	Points []RecoveryPoint `json:"points,omitempty" doc:"the newest first"`
}

// ReplicaStatus is what the syncs of a replica have found.
type ReplicaStatus struct {
	Taken      time.Time `json:"taken,omitzero" doc:"the time of its newest recovery point, by this installation's clock; absent until the first sync is complete"`
	Tried      time.Time `json:"tried,omitzero" doc:"when the last sync began"`
	Size       uint64    `json:"size" doc:"bytes of its disks"`
	Received   uint64    `json:"received" doc:"bytes, by the last sync"`
	FullCopies int       `json:"full-copies" doc:"how often a disk was copied in full although the replica had it"`
	Notes      []string  `json:"notes,omitempty" doc:"which disks the last sync copied in full and why, and what a promotion would leave out"`
	Error      string    `json:"error,omitempty" doc:"why the last sync has failed"`
	Obstacle   string    `json:"obstacle,omitempty" doc:"why it could not be promoted"`
	TestNode   string    `json:"test-node,omitempty" doc:"the node that has its failover test, the VM NAME-test"`
	VMID       string    `json:"vm-id,omitempty" doc:"the VM's ID at the source; absent until a sync has learned it"`

	NeedsResync bool `json:"needs-resync,omitempty" doc:"the source has no snapshot in common with it, so the syncs have stopped until a resync"`
	PoolCrowded bool `json:"pool-crowded,omitempty" doc:"its pool is near the limit of volumes, so it gets no more recovery points"`
}

// TestReplica is the body of POST /v1/replicas/NAME/test.
type TestReplica struct {
	Network string `json:"network,omitempty" maxLength:"63" doc:"network for all NICs, which keep their MAC addresses. Default: they are disconnected"`
	Point   int    `json:"point,omitempty" minimum:"1" doc:"number of the recovery point. Default: the newest"`
}

// PromoteReplica is the body of POST /v1/replicas/NAME/promote.
type PromoteReplica struct {
	Unplanned bool `json:"unplanned,omitempty" doc:"take the replica as it is, without a last sync"`
	Force     bool `json:"force,omitempty" doc:"with unplanned: also if the source says that the VM is running"`
	Point     int  `json:"point,omitempty" minimum:"1" doc:"number of the recovery point; it implies unplanned. Default: the newest"`
}

// ReverseReplica is the body of POST /v1/replicas/NAME/reverse.
type ReverseReplica struct {
	Settings ReplicaSettings `json:"settings"`
	Force    bool            `json:"force,omitempty" doc:"also if the two VMs have no common snapshot, so that all is copied"`
}
