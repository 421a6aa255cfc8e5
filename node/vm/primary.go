package vm

import "time"

// CheckpointStats describe the stream from a fault-tolerant VM to one secondary.
type CheckpointStats struct {
	Node               string
	Copied, Total      uint64        // bytes of the pre-copy
	Checkpoints, Bytes uint64        // totals
	Rate, Traffic      float64       // checkpoints and bytes per second, recently
	Latency, Pause     time.Duration // recent means
}

// Checkpoints has an entry for each secondary to which the VM is sending, the oldest first.
func (v *VM) Checkpoints() []CheckpointStats {
	if f := v.checkpoints.Load(); f != nil {
		return (*f)()
	}
	return nil
}
