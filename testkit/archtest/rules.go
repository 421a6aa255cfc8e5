package archtest

import (
	"fmt"
	"slices"
	"strings"
)

// layer is a folder with all below it, unless that has a row of its own. A
// package imports from its own layer and from layers of lower levels only.
type layer struct {
	path  string
	level int
}

// layers is the picture of docs/internals/architecture.md, from the top down.
var layers = []layer{
	{"cmd", 15}, {"qemu-tests", 14}, {"internal", 14}, {"ctl/transfer", 14},
	{"api", 13}, {"control", 12}, {"cluster", 11}, {"node", 10}, {"config", 9}, {"api/keys", 9}, {"control/backup", 9},
	{"cluster/agent", 8}, {"hv/migrate", 8}, {"api/bundle", 8}, {"api/v1", 8},
	{"cluster/core", 7}, {"hv", 7}, {"vmx", 7}, {"svm", 7}, {"hv/hvtest", 7},
	{"machine", 6},
	{"devices", 5}, {"boot", 5}, {"storage", 5}, {"network", 5}, {"drivers", 5},
	{"vcpu", 4}, {"snapshot", 4}, {"storage/iscsi", 4}, {"storage/nvmetcp", 4}, {"network/offload", 4},
	{"nucleus", 3}, {"memory/ept", 3}, {"memory/npt", 3}, {"network/packet", 3},
	{"memory", 2}, {"x86/insn", 2}, {"x86/asm", 2}, {"x86/posted", 2}, {"x86/emulator", 2}, {"x86/microcode", 2}, {"x86/cper", 2}, {"storage/block", 2}, {"storage/catalog", 2}, {"network/ether", 2},
	{"x86", 1}, {"nucleus/reg", 1}, {"testkit/tier", 1}, {"testkit/targettest", 1}, {"internal/oplock", 1}, {"internal/inplace", 1}, {"internal/cork", 1}, {"internal/wait", 1}, {"internal/limits", 1}, {"internal/jsonscan", 2}, {"internal/yamltext", 2}, {"internal/shell", 1}, {"testkit/alloctest", 1}, {"memory/budget", 1}, {"memory/backing", 1},
}

// layerOf finds the layer with the longest path that holds the package.
func layerOf(pkg string) (layer, bool) {
	var best layer
	for _, r := range layers {
		if within(pkg, r.path) && len(r.path) > len(best.path) {
			best = r
		}
	}
	return best, best.path != ""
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
	Module + "/memory", Module + "/x86", Module + "/x86/posted", Module + "/x86/emulator", Module + "/x86/microcode", Module + "/x86/cper", Module + "/nucleus", Module + "/nucleus/reg",
	"gvisor.dev/gvisor/pkg/abi/linux",
}

// leaves import nothing of the project but what is named here.
var leaves = map[string][]string{
	"x86":           {},
	"x86/asm":       {"x86"},
	"x86/insn":      {"x86"},
	"x86/posted":    {},
	"x86/microcode": {},
	"x86/cper":      {},
	"x86/emulator":  {},
	"nucleus/reg":   {},
	"memory":        {"x86", "internal/oplock"},
	"snapshot":      {},
	"api/bundle":    {"internal/limits", "internal/yamltext"},
	"api/v1":        {},

	"cluster/core":    {"storage/catalog", "memory/backing"},
	"storage/block":   {},
	"storage/catalog": {},
	"storage/iscsi":   {"internal/inplace", "testkit/targettest", "storage/block"},
	"storage/nvmetcp": {"internal/inplace", "internal/oplock", "storage/block"},
	"network/ether":   {},
}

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
		if _, ok := layerOf(from); !ok {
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

// forbidden says why a package must not import another; "" if it may.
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
	a, _ := layerOf(from)
	b, ok := layerOf(to)
	if !ok {
		return "it is in no layer"
	}
	if allowed, leaf := leaves[a.path]; leaf && a != b && !slices.Contains(allowed, b.path) {
		return fmt.Sprintf("%s may import only %q of the project", a.path, allowed)
	}
	inside := func(folder string) bool { return within(from, folder) }
	switch {
	case within(to, "nucleus") && !slices.ContainsFunc(nucleusUsers, inside):
		return "only " + strings.Join(nucleusUsers, ", ") + " may import the nucleus"
	case a == b:
		return ""
	case a.level == b.level:
		return fmt.Sprintf("%s and %s are siblings", a.path, b.path)
	case a.level < b.level:
		return fmt.Sprintf("%s is above %s", b.path, a.path)
	}
	return ""
}
