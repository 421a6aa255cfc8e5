package recovercmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/ctl/cli"
	"ringo/internal/plural"
)

// namesInLine is how many names one line of the plan has.
const namesInLine = 12

// listing is the lines that the user reads before the question.
type listing []string

// add names all of some things, since the user has to know each loss.
func (l *listing) add(what string, names []string) {
	for some := range slices.Chunk(names, namesInLine) {
		*l = append(*l, what+": "+strings.Join(some, ", "))
	}
}

func (l listing) print(cmd *cobra.Command) {
	for _, line := range l {
		fmt.Fprintln(cmd.OutOrStdout(), cli.OneLine(line))
	}
}

// describe returns what the recovery will do and lose.
func (p *plan) describe() (lines listing) {
	var nodes, pools, lostPools, vms []string
	for _, s := range p.survivors {
		nodes = append(nodes, s.name)
	}
	for _, x := range p.pools {
		if len(x.LUNs) > 0 {
			pools = append(pools, x.name)
		} else {
			lostPools = append(lostPools, x.name)
		}
	}
	for _, v := range p.vms {
		vms = append(vms, v.Name)
	}
	lines.add("the new cluster "+p.name+" gets the nodes", nodes)
	lines.add("it adopts the pools", pools)
	if len(vms) > namesInLine {
		lines = append(lines, "it defines "+plural.Of(len(vms), "VM")+" again, stopped")
	} else {
		lines.add("it defines these VMs again, stopped", vms)
	}
	lines.add("these VMs become HA VMs, since no node has room for them", p.promoted)
	lines.add("lost: the members", p.gone)
	lines.add("lost: the pools", lostPools)
	lines.add("lost: the last current copy of the volumes", p.lostVolumes)
	lines.add("lost: the VMs", p.lostVMs)
	lines.add("lost: the strict placement rules of the VMs", p.loosened)
	return append(lines,
		"lost: the memory of the VMs that use cluster pools, and any change that only the lost members know of",
		"if the lost members still run, they are fenced from the pools on shared storage; keep them off until they have left the old cluster")
}
