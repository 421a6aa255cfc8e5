package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"ringo/api/v1"
	"ringo/hv/cpuid"
)

// writeProcessors prints the cluster's CPU baseline, and which nodes lack features that others
// have.
func writeProcessors(out io.Writer, x *v1.Cluster) {
	if p := x.Processor; p != nil {
		fmt.Fprintf(out, "\nVMs of the cluster see: %s\n", oneLine(describeProcessor(p)))
	} else if silent := silentNodes(x.Members); len(silent) > 0 {
		fmt.Fprintf(out, "\n%s\n", tooOld(silent))
	}
	for i := range x.Members {
		if m := &x.Members[i]; len(m.Lacks) > 0 {
			fmt.Fprintf(out, "The processor of %s lacks what all others have: %s\n", m.Name, words(m.Lacks))
		}
	}
}

// writeArrival prints how a new member's CPU affects the cluster's baseline.
func writeArrival(out io.Writer, x *v1.Cluster) {
	if silent := silentNodes(x.Members); len(silent) > 0 {
		fmt.Fprintln(out, tooOld(silent))
	}
	for i := range x.Members {
		if m := &x.Members[i]; m.Name == x.Self && len(m.Lacks) > 0 {
			fmt.Fprintf(out, "Its processor lacks what the others have: %s. VMs of the cluster do not see that any more from their next start on.\n", words(m.Lacks))
		}
	}
	var stay []string
	for i := range x.VMs {
		if v := &x.VMs[i]; slices.Contains(v.Barred, x.Self) {
			stay = append(stay, v.Name)
		}
	}
	if len(stay) > 0 {
		fmt.Fprintf(out, "These run on with what they have seen, and cannot go to %s before they are stopped and started: %s\n", x.Self, words(stay))
	}
}

func words(list []string) string { return oneLine(strings.Join(list, ", ")) }

// silentNodes returns the nodes that have not reported their CPU features.
func silentNodes(members []v1.Member) (names []string) {
	for i := range members {
		if m := &members[i]; m.Processor == nil && !m.Witness {
			names = append(names, m.Name)
		}
	}
	return names
}

func tooOld(nodes []string) string {
	return "VMs of the cluster see the processor of their node, and can only go where it is the same, until these nodes are updated and say what theirs have: " + words(nodes)
}

// describeProcessor names the highest level that a CPU supports, and its further features.
func describeProcessor(p *v1.Processor) string {
	text, rest := fmt.Sprintf("%s, %d address bits", p.Vendor, p.AddressBits), p.Features
	for _, name := range []string{"x86-64-v3", "x86-64-v2"} {
		level, _ := cpuid.Level(name)
		has := func(f string) bool { return slices.Contains(p.Features, f) }
		if !slices.ContainsFunc(level.Features, func(f string) bool { return !has(f) }) {
			text += ", " + name
			rest = slices.DeleteFunc(slices.Clone(rest), func(f string) bool { return slices.Contains(level.Features, f) })
			break
		}
	}
	if len(rest) > 0 {
		text += ", " + strings.Join(rest, " ")
	}
	return text
}
