package v1

// OwnLoad is what a node uses for itself, beside its VMs.
type OwnLoad struct {
	CPU          float64 `json:"cpu" doc:"percent of one CPU that Ringo uses beyond what is charged to VMs"`
	Memory       uint64  `json:"memory" doc:"bytes of RAM that Ringo uses beyond the RAM of guests"`
	DriverCPU    float64 `json:"driver-cpu,omitempty" doc:"percent of one CPU that the driver VMs use"`
	DriverMemory uint64  `json:"driver-memory,omitempty" doc:"bytes of RAM that the driver VMs use"`
}

// OwnSeries is the history of OwnLoad.
type OwnSeries struct {
	CPU          []float32 `json:"cpu" doc:"percent of one CPU"`
	Memory       []float32 `json:"memory" doc:"bytes"`
	DriverCPU    []float32 `json:"driver-cpu" doc:"percent of one CPU"`
	DriverMemory []float32 `json:"driver-memory" doc:"bytes"`
}

// CPUReserve is the CPU time that a node can guarantee to VMs, in percent of one CPU.
type CPUReserve struct {
	Total    int `json:"total" doc:"percent of one CPU that all VMs together can reserve"`
	Reserved int `json:"reserved" doc:"the sum of cpu-reservation over the VMs that are on"`
}

// The periods of a History, as values of the parameter range of GET /v1/history.
const (
	RangeHours = "hours" // two hours
	RangeWeek  = "week"
	RangeMonth = "month"
	RangeYear  = "year"
)
