package console

import (
	"slices"
	"strings"

	"ringo/api/v1"
	"ringo/internal/vmid"
)

// byConsole is how the audit log names this way in.
const byConsole = "console"

// reading are the last words of the commands that change nothing. All others are audited.
var reading = []string{"help", "list", "show", "neighbours", "trash", "stats", "log", "report"}

// vmOf returns the VM that a command is about, if it is about one.
func (k *Console) vmOf(c *command, args []string) vmid.Ref {
	if len(args) == 0 || len(c.args) == 0 || c.args[0].kind != argVM {
		return vmid.Ref{}
	}
	identity, _ := k.cfg.Node.VMs.Identity(args[0]) // the command reports a missing VM
	return vmid.Ref{ID: identity.ID(), Name: args[0]}
}

// audit records a command that has ended. vm is what its name meant when it began.
func (k *Console) audit(c *command, args []string, vm vmid.Ref, err error) {
	if slices.Contains(reading, c.name[strings.LastIndex(c.name, " ")+1:]) {
		return
	}
	e := v1.AuditEntry{User: k.cfg.user, By: byConsole, Action: c.name, Result: v1.AuditDone}
	e.VM, e.VMID = vm.Name, string(vm.ID)
	if len(args) > 0 {
		e.Object, e.Detail = args[0], strings.Join(args[1:], " ")
	}
	if err != nil {
		e.Result, e.Error = v1.AuditFailed, err.Error()
	}
	k.cfg.Node.Audit.Record(e)
}

// auditLogin records an attempt to log in. A refused name may be a password, and is left out.
func (g *Gate) auditLogin(user string, refusal error) {
	e := v1.AuditEntry{User: user, By: byConsole, Action: "login", Result: v1.AuditDone}
	if refusal != nil {
		e.User, e.Result, e.Error = "", v1.AuditRefused, refusal.Error()
	}
	g.Node.Audit.Record(e)
}
