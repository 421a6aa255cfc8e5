package console

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"ringo/control/node/load"
	"ringo/frontend/facts"
	"ringo/node"
	"ringo/node/vm"
)

// roundedSize formats an amount that is counted in pages, and so is seldom whole MiB.
func roundedSize(n uint64) string {
	if n < 1<<20 {
		return size(n)
	}
	return size((n + 1<<19) &^ (1<<20 - 1))
}

// memoryFacts writes rows of a table.
func memoryFacts(w io.Writer) facts.Writer {
	return facts.Writer{Row: func(label, text string) { fmt.Fprintf(w, "%s\t%s\n", label, text) }, Size: roundedSize}
}

// nodeMemory describes a node's dynamic memory, if it has any, with a line for each dynamic VM.
func nodeMemory(n *node.Node, vms []*vm.VM) string {
	memory, sum := load.NodeMemory(n)
	text := table(func(w *tabwriter.Writer) { memoryFacts(w).Overcommit(memory, sum) })
	if sum != nil {
		text += table(func(w *tabwriter.Writer) {
			fmt.Fprintf(w, "NAME\t%s\n", strings.Join(facts.MemoryColumns(), "\t"))
			for _, v := range vms {
				if d := load.DynamicMemory(v); d != nil {
					fmt.Fprintf(w, "%s\t%s\n", v.Name(), strings.Join(facts.MemoryCells(d, roundedSize), "\t"))
				}
			}
		})
	}
	for _, warning := range load.Warnings(n) {
		text += "warning: " + warning + "\n"
	}
	return text
}
