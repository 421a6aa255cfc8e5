package v1

// WaitingForMemory is the value of VM.Waiting for a dynamic VM that was stalled
// for most of the last second.
const WaitingForMemory = "waiting for memory"

// DynamicMemory describes the memory of a running dynamic VM, or the sum over a
// node's dynamic VMs. Sizes are bytes.
type DynamicMemory struct {
	Size   uint64 `json:"size" doc:"the guest's RAM, with what is hot-added"`
	Demand uint64 `json:"demand" doc:"what the guest needs, with its buffer"`
	Target uint64 `json:"target" doc:"what the balancer grants it when RAM is short"`
	Active uint64 `json:"active" doc:"the guest's working set"`

	Assigned   uint64 `json:"assigned" doc:"pages in the node's RAM"`
	Ballooned  uint64 `json:"ballooned" doc:"pages that the guest has given to the balloon"`
	Compressed uint64 `json:"compressed" doc:"pages in the compressed store, before compression"`
	Shared     uint64 `json:"shared" doc:"deduplicated pages, which compressed does not count"`
	Swapped    uint64 `json:"swapped" doc:"pages in swap"`
	Stored     uint64 `json:"stored" doc:"the RAM that the compressed pages take"`

	Reserved    uint64 `json:"reserved" doc:"RAM that is never reclaimed"`
	SwapBacking uint64 `json:"swap-backing" doc:"swap that is set aside"`
	Unbacked    uint64 `json:"unbacked" doc:"admitted with neither RAM nor swap"`

	Evicted   uint64  `json:"evicted" doc:"bytes that have left RAM since the start"`
	Refaulted uint64  `json:"refaulted" doc:"bytes that were fetched back since the start"`
	Stalled   float64 `json:"stalled" doc:"seconds for which accesses have waited since the start"`
	Waiting   bool    `json:"waiting,omitempty" doc:"a VM is waiting for memory"`
}

// Overcommit is a node's capacity for dynamic VMs beyond their reservations, in bytes. They share the
// free memory.
type Overcommit struct {
	Lent          uint64 `json:"lent" doc:"the part of the free memory that dynamic VMs and their compressed pages use"`
	Wanted        uint64 `json:"wanted" doc:"the memory that dynamic VMs demand; they slow down if it exceeds the free memory"`
	Swap          uint64 `json:"swap" doc:"size of node.swap; 0 unless it is open"`
	UnbackedLimit uint64 `json:"unbacked-limit" doc:"node.memory-unbacked"`
}

// DynamicSeries is the history of DynamicMemory, in bytes.
type DynamicSeries struct {
	Size       []float32 `json:"size"`
	Demand     []float32 `json:"demand"`
	Assigned   []float32 `json:"assigned"`
	Ballooned  []float32 `json:"ballooned"`
	Compressed []float32 `json:"compressed"`
	Shared     []float32 `json:"shared"`
	Swapped    []float32 `json:"swapped"`
}
