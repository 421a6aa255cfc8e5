package v1

// LiveCheck says whether a node can restart under its running VMs.
type LiveCheck struct {
	Obstacles []LiveObstacle `json:"obstacles" doc:"all that stands in the way; empty if nothing does"`
}

// LiveObstacle is a reason against a live restart.
type LiveObstacle struct {
	Kind string `json:"kind" doc:"machine, settings, cluster, driver-vm, passthrough, busy, storage, nat, evicted-memory or image; later releases may have others"`
	Text string `json:"text"`
}

// LiveStart says what has become of a node's VMs in a live restart.
type LiveStart struct {
	Kept     int      `json:"kept" doc:"the number of VMs that have continued"`
	Pause    float64  `json:"pause" doc:"the longest time for which one of them has stood still, in seconds"`
	Lost     []string `json:"lost,omitempty" doc:"why VMs have booted as after a power cut instead"`
	FellBack bool     `json:"fell-back,omitempty" doc:"the image of a live update has failed, and the earlier one runs again"`
}
