package core

import (
	"fmt"
	"testing"

	"ringo/cluster/core/state"
)

// BenchmarkCapacity has 64 nodes with 8,000 dynamic VMs. In the tight case Choose runs for each node.
func BenchmarkCapacity(b *testing.B) {
	for name, memory := range map[string]uint64{"roomy": 250 << 30, "tight": 128 << 30} {
		s := &state.State{Members: map[string]*state.Member{}, VMs: map[string]*state.VM{}}
		for i := range 8000 {
			node, vm := fmt.Sprint("node", i%64), fmt.Sprint("vm", i)
			s.Members[node] = &state.Member{Name: node, Boot: 1, Memory: memory, CPUs: 64, Overcommit: state.Overcommit{Swap: 1 << 40}}
			s.VMs[vm] = &state.VM{Name: vm, On: true, Owner: node, Memory: 4 << 30, MemoryMin: 1 << 30, CPUs: 1}
		}
		up := func(string) bool { return true }
		b.Run(name+"/copy", func(b *testing.B) {
			for b.Loop() {
				CapacityOf(s, up, nil)
			}
		})
		b.Run(name+"/check", func(b *testing.B) {
			for c := CapacityOf(s, up, nil); b.Loop(); {
				if short := c.Shortfalls(); len(short) > 0 {
					b.Fatal(short)
				}
			}
		})
	}
}
