package cpuclaim

import (
	"fmt"
	"slices"

	"ringo/internal/plural"
)

// reservablePercent is the part of a node's CPUs that VMs can reserve. The scheduler gives an eighth of a busy CPU to
// background work, and up to a twentieth to starved guests.
const reservablePercent = 80

// Reservable returns how much all VMs of a node with so many CPUs can reserve, in percent of one CPU.
func Reservable(cpus int) int { return reservablePercent * cpus }

// Claim is what one VM needs of a node's CPUs, or the sum for several. It is never modified, so copies share OnCPU.
type Claim struct {
	// Percent is the reservation, in percent of one CPU.
	Percent int `json:"percent,omitempty"`
	// OnCPU has the part of it that is pinned to each CPU. It ends with the highest CPU that has a pin, also if
	// nothing is reserved there.
	OnCPU []int `json:"onCPU,omitempty"`
}

// Of returns the claim of a VM whose pins need so many CPUs. pinned has the parts of its reservation by CPU.
func Of(percent, needs int, pinned map[int]int) Claim {
	c := Claim{Percent: percent}
	for cpu := range needs {
		c.OnCPU = append(c.OnCPU, pinned[cpu])
	}
	return c
}

// IsZero reports whether the claim fits on every node.
func (c Claim) IsZero() bool { return c.Percent == 0 && len(c.OnCPU) == 0 }

// Equal reports whether two claims are the same.
func (c Claim) Equal(o Claim) bool { return c.Percent == o.Percent && slices.Equal(c.OnCPU, o.OnCPU) }

// IsWithin reports whether the claim fits wherever o does.
func (c Claim) IsWithin(o Claim) bool {
	more := c.Minus(o)
	return more.Percent == 0 && c.HasPinsOn(len(o.OnCPU)) && !slices.ContainsFunc(more.OnCPU, func(part int) bool { return part > 0 })
}

// Plus returns the sum of two claims.
func (c Claim) Plus(o Claim) Claim { return c.add(o, 1) }

// Minus takes a claim from a sum.
func (c Claim) Minus(o Claim) Claim { return c.add(o, -1) }

func (c Claim) add(o Claim, sign int) Claim {
	c.Percent = max(c.Percent+sign*o.Percent, 0)
	if len(o.OnCPU) == 0 {
		return c
	}
	sum := make([]int, max(len(c.OnCPU), len(o.OnCPU)))
	copy(sum, c.OnCPU)
	for cpu, part := range o.OnCPU {
		sum[cpu] = max(sum[cpu]+sign*part, 0)
	}
	c.OnCPU = sum
	return c
}

// HasPinsOn reports whether a node with so many CPUs has all that the claim is pinned to.
func (c Claim) HasPinsOn(cpus int) bool { return len(c.OnCPU) <= cpus }

// Fits reports whether a node with so many CPUs can keep the claim beside those that it has taken.
func (c Claim) Fits(cpus int, taken Claim) bool {
	return c.HasPinsOn(cpus) && c.Percent <= left(cpus, taken) && c.crowdedCPU(taken) < 0
}

func left(cpus int, taken Claim) int { return max(Reservable(cpus)-taken.Percent, 0) }

// crowdedCPU returns the first CPU that cannot keep its part of the claim, or -1.
func (c Claim) crowdedCPU(taken Claim) int {
	for cpu, part := range c.OnCPU {
		if part > 0 && cpu < len(taken.OnCPU) && part+taken.OnCPU[cpu] > 100 {
			return cpu
		}
	}
	return -1
}

// Lack explains why Fits is false: key is the VM's setting, and why follows the word "it". Both are "" if the claim
// fits. node is how the sentence names the node.
func (c Claim) Lack(node string, cpus int, taken Claim) (key, why string) {
	if !c.HasPinsOn(cpus) {
		return "cpu-pins", fmt.Sprintf("is pinned to CPU %d, and %s has %s for VMs, counted from 0", len(c.OnCPU)-1, node, plural.Of(cpus, "CPU"))
	}
	if free := left(cpus, taken); c.Percent > free {
		return "cpu-reservation", fmt.Sprintf("reserves %d %% of one CPU, and %s has %d %% of %d %% left to reserve", c.Percent, node, free, Reservable(cpus))
	}
	if cpu := c.crowdedCPU(taken); cpu >= 0 {
		return "cpu-pins", fmt.Sprintf("reserves %d %% of CPU %d, and on %s other pinned VMs reserve %d %% of it", c.OnCPU[cpu], cpu, node, taken.OnCPU[cpu])
	}
	return "", ""
}
