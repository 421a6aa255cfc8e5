package v1

// States of FaultTolerance.
const (
	FTProtected   = "protected"   // a secondary can take over
	FTSyncing     = "syncing"     // the secondary is receiving the memory, and cannot take over yet
	FTUnprotected = "unprotected" // the loss of its node would restart the VM
)

// FaultTolerance describes how a running fault-tolerant VM is protected.
type FaultTolerance struct {
	State     string `json:"state" enum:"protected,syncing,unprotected" doc:"only a protected VM survives its node without a restart"`
	Secondary string `json:"secondary,omitempty" doc:"the node that receives the checkpoints"`
	MovingTo  string `json:"moving-to,omitempty" doc:"the node that is about to replace the secondary"`
	Reason    string `json:"reason,omitempty" doc:"why it is unprotected"`

	CheckpointRate float64 `json:"checkpoint-rate" doc:"recent checkpoints a second"`
	Traffic        float64 `json:"traffic" doc:"recent bytes a second to the secondary"`
	AddedLatency   float64 `json:"added-latency" doc:"seconds for which output is held; a recent mean"`
	Pause          float64 `json:"pause" doc:"seconds for which a checkpoint stops the vCPUs; a recent mean"`
	Checkpoints    uint64  `json:"checkpoints" doc:"checkpoints that this secondary has acknowledged"`
	Bytes          uint64  `json:"bytes" doc:"their total size"`
}
