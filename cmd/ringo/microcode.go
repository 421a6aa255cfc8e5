package main

import (
	"fmt"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/node"
	"ringo/nucleus"
	"ringo/x86/microcode"
)

// runningMicrocode describes the loaded microcode for the API and the banner.
func runningMicrocode() *v1.Microcode {
	m := nucleus.MicrocodeState()
	return &v1.Microcode{Revision: fmt.Sprintf("0x%x", m.Revision), Note: m.Note}
}

// checkMicrocode reports the bundle's microcode files that the nucleus could not use. The nucleus
// loads them before there is a log.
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
