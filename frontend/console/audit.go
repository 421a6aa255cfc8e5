package console

import (
	"slices"
	"strings"

	"ringo/api/v1"
)

// byConsole is how the audit log names this way in.
const byConsole = "console"

// reading are the last words of the commands that change nothing. All others are audited.
var reading = []string{"help", "list", "show", "neighbours", "trash", "stats", "log", "report"}

// audit records a command that has ended.
func (k *Console) audit(c *command, args []string, err error) {
	if slices.Contains(reading, c.name[strings.LastIndex(c.name, " ")+1:]) {
		return
	}
	e := v1.AuditEntry{User: k.cfg.user, By: byConsole, Action: c.name, Result: v1.AuditDone}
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
