package archtest

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// MaxHAQuestions is how many lines may ask whether a VM is an HA VM, outside the stores, placement and leases.
const MaxHAQuestions = 30

var haQuestion = regexp.MustCompile(`\.IsHA\(|\.Protected\b`)

// mayAskForHA has the files and folders whose job is the difference between HA VMs and local VMs.
var mayAskForHA = []string{
	// The two stores, and the transfer of a VM between them.
	"cluster/", "control/vm/ha/", "control/vm/vms/lookup.go", "node/vm/keeper.go", "node/vm/editor.go", "node/vm/plan.go",
	"node/vm/identity.go", "node/vm/transfer.go",
	// Placement: on which node a VM is, may be, or goes.
	"control/cluster/", "control/vm/locate/", "control/vm/migrations/", "control/vm/power/ha.go", "control/vm/vms/placement.go",
	"node/migration/", "node/vm/capacity.go", "node/vm/havisit.go",
	"ctl/command/vmcmd/locate.go", "ctl/command/vmcmd/inventory.go", "cmd/terraform-provider-ringo/vm_find.go",
	// Leases, and what else keeps a VM from running twice.
	"node/vm/ha.go", "node/vm/twins.go", "node/vm/departing.go", "node/vm/kept.go",
}

// knowsVMs has the folders in which the field Protected is a VM's.
var knowsVMs = []string{"node/", "control/", "frontend/", "ctl/", "cmd/"}

// HAQuestions returns the other lines that ask whether a VM is an HA VM. Tests and the packages that support them are exempt.
func (t Tree) HAQuestions() (lines []string) {
	for _, name := range t.names() {
		under := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		isTest := strings.HasSuffix(name, "_test.go") || strings.HasSuffix(path.Dir(name), "test")
		if path.Ext(name) != ".go" || isTest || !slices.ContainsFunc(knowsVMs, under) || slices.ContainsFunc(mayAskForHA, under) {
			continue
		}
		for i, line := range strings.Split(string(t[name]), "\n") {
			if haQuestion.MatchString(line) {
				lines = append(lines, fmt.Sprintf("%s:%d", name, i+1))
			}
		}
	}
	return lines
}
