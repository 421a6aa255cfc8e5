package pathspeed

import (
	"fmt"
	"time"
)

// Volumes of cluster pools, by the way of their requests.
const (
	Direct     = "direct"
	Redirected = "redirected"
	OnArrays   = "mirror-arrays" // a copy on each of two LUNs
	OnNodes    = "mirror-nodes"  // a copy on the own disk of each node
)

// Volumes are all of them. Each is an option that names its loads.
var Volumes = []string{Direct, Redirected, OnArrays, OnNodes}

// Node is the name of a machine in its cluster.
func Node(machine int) string { return fmt.Sprint("node", machine) }

// Await repeats a step that needs another machine or a device, for a minute at most.
func Await[T any](step func() (T, error)) (T, error) {
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if v, err := step(); err == nil || time.Now().After(end) {
			return v, err
		}
	}
}
