package peer

import (
	"encoding/json"
	"fmt"
	"regexp"
)

// JobsFile is where the RAM disk has the list of jobs, in JSON.
const JobsFile = "jobs.json"

// OptionsFile has the options of the modules kvm-amd and kvm-intel, if the RAM disk has it.
const OptionsFile = "kvm.options"

// NetworkModules lists the modules for a bridge with vhost-net, each after its
// dependencies.
var NetworkModules = []string{"llc", "stp", "bridge", "tun", "tap", "vhost_iotlb", "vhost", "vhost_net"}

// Job is a VM to run.
type Job struct {
	Name string
	// Args holds QEMU's arguments, in addition to the ones that all VMs get.
	Args []string
	// Command is a program with its arguments that runs on the console in the place of such a VM.
	Command []string `json:",omitempty"`
	// Pinned is the number of vCPUs, each of which gets a CPU of its own after the first. From this job on,
	// KVM puts a halted vCPU to sleep at once.
	Pinned int `json:",omitempty"`
	// Until is a regular expression for the guest's console. When it comes, the VM
	// is measured and ended. A guest without one ends by itself.
	Until string
	// Detached leaves the VM running beside the later jobs.
	Detached bool `json:",omitempty"`
	// Sampled prints the machine's counters at each mark of a guest of package
	// apps.
	Sampled bool `json:",omitempty"`
	// Paging has the guest's pages evicted to the machine's NVMe disk, or to zswap before it.
	Paging *Paging `json:",omitempty"`
	// Servers is how many such VMs to start at most, each with a NIC, for Grow. KSM, zswap and swap are on.
	Servers int `json:",omitempty"`
}

// Paging names the lines that a guest prints: while it has no pages yet, when they are to be evicted,
// and before and after it touches them. It rests for a while after each.
type Paging struct {
	Zswap                           bool
	Empty, Filled, Touches, Touched string
}

// Paged is the work of a phase, by the kernel's counters: pages to or from the wanted tier and
// the other one, and the ticks in which the CPU was not idle.
type Paged struct{ Pages, Elsewhere, Ticks uint64 }

// Result tells how a job went.
type Result struct {
	Job string
	// Problem says why there is nothing else, or is empty.
	Problem string
	// Exits are the VM's exits since its start, Memory is what its QEMU has in
	// use beside the guest's RAM, in bytes. Both are 0 for a guest that ended by
	// itself.
	Exits, Memory uint64
	// Out and In are the eviction and the touches of a job with Paging.
	Out, In Paged `json:",omitzero"`
	Crowd   Crowd `json:",omitzero"` // of a job with Servers
}

// Done is the last line.
const Done = "ringo-peer-done"

var resultLine = regexp.MustCompile(`ringo-peer (\{[^\r\n]*\})`)

// String is the line that tells the result.
func (r Result) String() string {
	text, err := json.Marshal(r)
	if err != nil { // text and numbers only
		panic(err)
	}
	return "ringo-peer " + string(text)
}

// Part is what the console has of one job.
type Part struct {
	Result
	Console []byte
}

// Parts cuts a console into what belongs to each job, by its name.
func Parts(console []byte) (map[string]Part, error) {
	parts := map[string]Part{}
	from := 0
	for _, m := range resultLine.FindAllSubmatchIndex(console, -1) {
		var r Result
		if err := json.Unmarshal(console[m[2]:m[3]], &r); err != nil {
			return nil, fmt.Errorf("%q: %w", console[m[0]:m[1]], err)
		}
		parts[r.Job] = Part{r, console[from:m[0]]}
		from = m[1]
	}
	return parts, nil
}
