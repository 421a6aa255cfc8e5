package main

import (
	"fmt"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/node"
	"ringo/nucleus"
	"ringo/x86/microcode"
)

// runningMicrocode is what the API and the banner say of it.
func runningMicrocode() *v1.Microcode {
	m := nucleus.MicrocodeState()
	return &v1.Microcode{Revision: fmt.Sprintf("0x%x", m.Revision), Note: m.Note}
}

// checkMicrocode names the bundle's files that the nucleus could not use. It has chosen
// before anything could be said.
func checkMicrocode(n *node.Node, b *bundle.Bundle) {
	for _, f := range b.Files() {
		if !microcode.IsFile(f.Name) {
			continue
		}
		if err := microcode.Check(f.Data); err != nil {
			n.Log.Warnf("%s: %v; the processor got nothing of it from there on", f.Name, err)
		}
	}
}
