package panics

import (
	"runtime"
	"sync/atomic"
)

// Reach says what a panic that is not contained may have left half changed. A higher one is worse.
type Reach int

const (
	// Node is the node's own state, which a restart builds anew.
	Node Reach = iota
	// Storage is also what lies between the guests' completed writes and the disks.
	Storage
	// Guests is also the memory or the devices of a guest.
	Guests
)

// parts has the reach of a panic in each package. An entry includes the packages below it, unless they have a longer one.
// The packages of Management and the neutral ones have none. testkit/archtest checks that no other of the image is missing.
var parts = map[string]Reach{
	"ringo/boot":    Node,
	"ringo/cluster": Node,
	"ringo/cmd":     Node,
	"ringo/drivers": Node,
	"ringo/network": Node,
	"ringo/node":    Node,

	"ringo/drivers/ahci":        Storage,
	"ringo/drivers/diskio":      Storage,
	"ringo/drivers/disks":       Storage,
	"ringo/drivers/nvme":        Storage,
	"ringo/drivers/pvscsi":      Storage,
	"ringo/drivers/scsi":        Storage,
	"ringo/drivers/usb/storage": Storage,
	"ringo/drivers/virtio/blk":  Storage,
	"ringo/drivers/virtio/scsi": Storage,
	"ringo/storage":             Storage,

	"ringo/devices":  Guests,
	"ringo/hv":       Guests,
	"ringo/machine":  Guests,
	"ringo/memory":   Guests,
	"ringo/nucleus":  Guests,
	"ringo/snapshot": Guests,
	"ringo/svm":      Guests,
	"ringo/vcpu":     Guests,
	"ringo/vmx":      Guests,
	"ringo/x86":      Guests,
}

// IsManagement reports whether a package is in Management, or below one that is.
func IsManagement(path string) bool { return isIn(frameOf(path), Management...) }

// ReachOf returns the reach of a panic in a package. It is Guests for a package of Ringo that no list has.
func ReachOf(path string) (_ Reach, listed bool) { return reachOfFrame(frameOf(path)) }

func frameOf(path string) runtime.Frame { return runtime.Frame{Function: path + ".init"} }

func reachOfFrame(f runtime.Frame) (_ Reach, listed bool) {
	if !isIn(f, "ringo") || isIn(f, Management...) || isIn(f, neutral...) {
		return Node, true
	}
	reach, longest := Guests, ""
	for part, r := range parts {
		if len(part) > len(longest) && isIn(f, part) {
			reach, longest = r, part
		}
	}
	return reach, longest != ""
}

// reachOf returns the worst reach of some frames.
func reachOf(frames []runtime.Frame) (worst Reach) {
	for _, f := range frames {
		reach, _ := reachOfFrame(f)
		worst = max(worst, reach)
	}
	return worst
}

var faultHandler atomic.Pointer[func(*Panic, Reach)]

// HandleFaults has handle called for each panic that is neither recovered nor contained, on the goroutine that has
// panicked. The other goroutines run on meanwhile. If handle returns, the panic ends the program.
func HandleFaults(handle func(*Panic, Reach)) {
	linkHooks()
	faultHandler.Store(&handle)
}

func handleFault(value any) {
	if handle := faultHandler.Load(); handle != nil {
		(*handle)(Capture(value), reachOf(unwound()))
	}
}
