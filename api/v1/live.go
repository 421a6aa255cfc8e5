package v1

// LiveCheck says whether a node can restart under its running VMs.
type LiveCheck struct {
	Obstacles []LiveObstacle `json:"obstacles" doc:"all that stands in the way; empty if nothing does"`
}

// ObstacleBusy is the kind of LiveObstacle that passes by itself.
const ObstacleBusy = "busy"

// LiveObstacle is a reason against a live restart.
type LiveObstacle struct {
	Kind string `json:"kind" doc:"machine, settings, cluster, quorum, fault-tolerant, driver-vm, passthrough, busy, storage, ram-disks, evicted-memory or image; later releases may have others"`
	Text string `json:"text"`
}

// LiveStart says what has become of a node's VMs in a live restart.
type LiveStart struct {
	Kept     int      `json:"kept" doc:"the number of VMs that have continued"`
	Pause    float64  `json:"pause" doc:"the longest time for which one of them has stood still, in seconds"`
	DiskWait float64  `json:"disk-wait" doc:"the longest time until one of them had all its disks again, in seconds"`
	Waiting  int      `json:"waiting,omitempty" doc:"the number of VMs that still wait for their cluster or their disks; the other fields are final once it is 0"`
	Lost     []string `json:"lost,omitempty" doc:"why VMs have booted as after a power cut instead"`
	FellBack bool     `json:"fell-back,omitempty" doc:"the image of a live update has failed, and the earlier one runs again"`
}
