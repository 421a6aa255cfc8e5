package iommu

import (
	"fmt"
	"time"

	"ringo/drivers/pci"
)

// fault is an access that was stopped.
type fault struct {
	requester uint16
	reason    uint8
	read      bool
	interrupt bool
	addr      uint64 // of the page
	other     bool   // it is no access, but says that something is wrong with the IOMMU
}

// String returns what the device did.
func (f fault) String() string {
	what := "wrote to memory"
	switch {
	case f.other:
		return fmt.Sprintf("has the IOMMU complain, at %#x, reason %#x", f.addr, f.reason)
	case f.interrupt:
		return fmt.Sprintf("sent an interrupt that it was not given: the IOMMU has stopped it, reason %#x", f.reason)
	case f.read:
		what = "read memory"
	}
	return fmt.Sprintf("%s that it was not given, at %#x: the IOMMU has stopped it, reason %#x", what, f.addr, f.reason)
}

// faultPause is the time after each look at the faults: a device that goes on cannot
// keep a CPU busy.
const faultPause = 10 * time.Millisecond

// watch tells of each fault, for as long as the interrupt is open.
func watch(e engine, i pci.Interrupt, tell func(fault)) {
	for i.Wait() == nil {
		for {
			list := e.faults()
			for _, f := range list {
				tell(f)
			}
			time.Sleep(faultPause)
			if len(list) == 0 {
				break
			}
		}
		i.Done()
	}
}
