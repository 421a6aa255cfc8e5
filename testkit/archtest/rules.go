package archtest

import (
	"fmt"
	"slices"
	"strings"
)

// layers are the top-level folders, from the top down, as docs/internals/architecture.md draws them.
// A package imports from its own folder and from lower rows only.
var layers = [][]string{
	{"cmd"}, {"qemu-tests"}, {"ctl"}, {"frontend"}, {"control"}, {"cluster"}, {"node"}, {"config"}, {"api"},
	{"svm", "vmx"}, {"hv"}, {"machine"}, {"devices", "drivers", "boot"}, {"storage", "network"},
	{"vcpu"}, {"nucleus"}, {"memory", "snapshot"}, {"testkit"}, {"x86", "internal"},
}

// errorCodes lies below all rows, although it is in api, so that any error can be declared with its code.
// Moving it would change the public types that contain a code.
const errorCodes = "api/errcode"

// layerOf returns a package's top-level folder and its row in layers, or -1.
func layerOf(pkg string) (folder string, row int) {
	if within(pkg, errorCodes) {
		return errorCodes, len(layers)
	}
	folder, _, _ = strings.Cut(pkg, "/")
	return folder, slices.IndexFunc(layers, func(row []string) bool { return slices.Contains(row, folder) })
}

// within says whether a package is the folder or below it.
func within(pkg, folder string) bool {
	return pkg == folder || strings.HasPrefix(pkg, folder+"/")
}

// nucleusUsers are all that may import it. The rest of the project
// builds and runs on plain Linux.
var nucleusUsers = []string{"cmd/ringo", "vmx", "svm", "drivers", "boot/entry", "nucleus", "qemu-tests/image", "qemu-tests/pathimage"}

// nucleusUses is all that the nucleus may import beside the standard
// library. Its paths begin with the module or a host.
var nucleusUses = []string{
	Module + "/memory", Module + "/x86", Module + "/x86/posted", Module + "/x86/emulator", Module + "/x86/microcode", Module + "/x86/cper", Module + "/x86/nested", Module + "/nucleus", Module + "/nucleus/reg",
	"gvisor.dev/gvisor/pkg/abi/linux",
}

// contracts are all that devices and drivers may import of storage and network.
var contracts = []string{"storage/block", "storage/burst", "network/ether", "network/packet", "network/offload"}

// Check gives every import of the graph that the architecture forbids.
func Check(graph []Package) []string {
	standard := map[string]bool{"C": true, "unsafe": true}
	for _, p := range graph {
		standard[p.ImportPath] = standard[p.ImportPath] || p.Standard
	}
	var wrong []string
	for _, p := range graph {
		from, ok := local(p.ImportPath)
		if !ok {
			continue
		}
		if _, row := layerOf(from); row < 0 {
			wrong = append(wrong, fmt.Sprintf("%s is in no layer; give it one in archtest and docs/internals/architecture.md", from))
			continue
		}
		for _, imported := range p.Imports {
			if why := forbidden(from, imported, standard[imported]); why != "" {
				wrong = append(wrong, fmt.Sprintf("%s imports %s: %s", from, imported, why))
			}
		}
	}
	return wrong
}

// forbidden returns why a package must not import another; "" if it may.
func forbidden(from, imported string, standard bool) string {
	if within(from, "nucleus") && !standard && !slices.Contains(nucleusUses, imported) {
		return "the nucleus imports only " + strings.Join(nucleusUses, ", ")
	}
	to, ok := local(imported)
	if !ok {
		return ""
	}
	return forbiddenLocal(from, to)
}

// forbiddenLocal judges an import between two packages of the project.
func forbiddenLocal(from, to string) string {
	a, fromRow := layerOf(from)
	b, toRow := layerOf(to)
	inside := func(folder string) bool { return within(from, folder) }
	switch {
	case toRow < 0:
		return "it is in no layer"
	case b == "nucleus" && !slices.ContainsFunc(nucleusUsers, inside):
		return "only " + strings.Join(nucleusUsers, ", ") + " may import the nucleus"
	case a == b:
		return ""
	case fromRow == toRow:
		return fmt.Sprintf("%s and %s are siblings", a, b)
	case fromRow > toRow:
		return fmt.Sprintf("%s is above %s", b, a)
	case (a == "devices" || a == "drivers") && (b == "storage" || b == "network") && !slices.Contains(contracts, to):
		return a + " may import only " + strings.Join(contracts, ", ") + " of these"
	}
	return ""
}
