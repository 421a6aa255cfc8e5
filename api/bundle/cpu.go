package bundle

import (
	"fmt"
	"strconv"
	"strings"
)

// MaxHostCPUs is the most processors that a node uses.
const MaxHostCPUs = 512

// CPUPins lists CPUs of a node, as numbers and ranges with commas, such as 2,4-7. The order counts, and a CPU may be
// named twice. The CPUs that run VMs are numbered from 0.
type CPUPins string

// PinsOf returns the shortest text for a list of CPUs.
func PinsOf(cpus []int) CPUPins {
	var parts []string
	for len(cpus) > 0 {
		run := 1
		for run < len(cpus) && cpus[run] == cpus[0]+run {
			run++
		}
		part := strconv.Itoa(cpus[0])
		if run > 1 {
			part += "-" + strconv.Itoa(cpus[run-1])
		}
		parts = append(parts, part)
		cpus = cpus[run:]
	}
	return CPUPins(strings.Join(parts, ","))
}

// CPUs returns the list. It is nil if the text is empty or malformed.
func (p CPUPins) CPUs() (all []int) {
	for part := range strings.SplitSeq(string(p), ",") {
		first, last, ok := parseCPURange(part)
		if !ok || len(all) > MaxHostCPUs {
			return nil
		}
		for cpu := first; cpu <= last; cpu++ {
			all = append(all, cpu)
		}
	}
	return all
}

// Needs returns how many CPUs a node must have for the pins; 0 without pins.
func (p CPUPins) Needs() (count int) {
	for _, cpu := range p.CPUs() {
		count = max(count, cpu+1)
	}
	return count
}

func parseCPURange(text string) (first, last int, ok bool) {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, badFirst := strconv.Atoi(strings.TrimSpace(from))
	last, badLast := strconv.Atoi(strings.TrimSpace(to))
	return first, last, badFirst == nil && badLast == nil && first >= 0 && first <= last && last < MaxHostCPUs
}

// cpuPins reads a list of CPUs and ranges.
func (f field) cpuPins() CPUPins {
	what := fmt.Sprintf("a CPU from 0 to %d, or a range such as 4-7", MaxHostCPUs-1)
	if f.absent() {
		f.text(what)
		return ""
	}
	var all []int
	for _, e := range f.words(MaxVCPUs) {
		text, ok := e.scalar(what)
		if !ok {
			return ""
		}
		first, last, ok := parseCPURange(text)
		if !ok {
			e.problem(ErrValue, "found %s, expected %s", quote(text), what)
			return ""
		}
		for cpu := first; cpu <= last; cpu++ {
			all = append(all, cpu)
		}
	}
	return PinsOf(all)
}

// PossibleVCPUs returns the most vCPUs that the VM can have without a restart.
func (v *VM) PossibleVCPUs() int { return max(v.VCPUs, v.VCPUsMax) }

// PinOfEachVCPU returns the node's CPU for each possible vCPU; nil without cpu-pins.
func (v *VM) PinOfEachVCPU() (pins []int) {
	cpus := v.CPUPins.CPUs()
	if len(cpus) == 0 {
		return nil
	}
	for i := range v.PossibleVCPUs() {
		pins = append(pins, cpus[i%len(cpus)])
	}
	return pins
}

// PinnedReservation returns the part of cpu-reservation that falls on each CPU of cpu-pins, in percent, rounded up.
func (v *VM) PinnedReservation() map[int]int {
	pins := v.PinOfEachVCPU()
	if len(pins) == 0 || v.CPUReservation == 0 {
		return nil
	}
	parts := map[int]int{}
	for _, cpu := range pins[:v.VCPUs] {
		parts[cpu] += v.CPUReservation
	}
	for cpu, sum := range parts {
		parts[cpu] = (sum + v.VCPUs - 1) / v.VCPUs
	}
	return parts
}

// checkCPUs refuses a topology, a reservation or pins that the VM's vCPUs cannot have.
func (v *VM) checkCPUs(complain func(key string, err error, format string, args ...any)) {
	if v.VCPUs == 0 { // that has been reported
		return
	}
	if n := v.CoresPerSocket; n != 0 && v.VCPUs%n != 0 && (v.VCPUsMax == 0 || v.VCPUsMax%n != 0) {
		whole := fmt.Sprintf("vcpus, which is %d", v.VCPUs)
		if v.VCPUsMax != 0 {
			whole += fmt.Sprintf(", or of vcpus-max, which is %d", v.VCPUsMax)
		}
		complain("cores-per-socket", ErrValue, "found %d, expected a divisor of %s", n, whole)
	}
	if n := len(v.CPUPins.CPUs()); n > v.PossibleVCPUs() {
		complain("cpu-pins", ErrTooMuch, "it names %d CPUs, and each vCPU gets one; this VM has at most %d", n, v.PossibleVCPUs())
	}
	switch {
	case v.CPUReservation > 100*v.VCPUs:
		complain("cpu-reservation", ErrValue, "found %d, expected at most 100 for each vCPU, which is %d", v.CPUReservation, 100*v.VCPUs)
		return
	case v.CPUCap != 0 && v.CPUReservation > v.CPUCap:
		complain("cpu-reservation", ErrValue, "found %d, expected at most cpu-cap, which is %d", v.CPUReservation, v.CPUCap)
	}
	parts := v.PinnedReservation()
	for _, cpu := range v.CPUPins.CPUs() {
		if parts[cpu] > 100 {
			complain("cpu-reservation", ErrValue, "with cpu-pins, %d %% of it fall on CPU %d, which has 100 %%", parts[cpu], cpu)
			return
		}
	}
}
