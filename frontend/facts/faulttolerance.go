package facts

import (
	"fmt"

	"ringo/api/v1"
)

// FaultTolerance describes the protection of a fault-tolerant VM in a line.
func FaultTolerance(f *v1.FaultTolerance) string {
	switch {
	case f.Secondary == "":
		return join(": ", f.State, f.Reason)
	case f.MovingTo != "":
		return fmt.Sprintf("%s, secondary on %s, moving to %s", f.State, f.Secondary, f.MovingTo)
	}
	return f.State + ", secondary on " + f.Secondary
}

func (w vmWriter) faultTolerance(v *v1.VM) {
	f := v.FaultTolerance
	if f != nil {
		w.value("fault-tolerant", FaultTolerance(f))
	} else if v.Latest().FaultTolerant {
		w.value("fault-tolerant", "yes")
	}
	w.row("secondary-site", v.Latest().SecondarySite)
	if f != nil && f.State == v1.FTProtected {
		w.value("checkpoints", fmt.Sprintf("%.1f/s, %s/s, each pauses for %.2f ms", f.CheckpointRate, w.Size(uint64(f.Traffic)), 1000*f.Pause))
		w.value("added latency", fmt.Sprintf("%.2f ms", 1000*f.AddedLatency))
	}
}
