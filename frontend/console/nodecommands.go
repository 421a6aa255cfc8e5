package console

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"ringo/api/bundle"
	"ringo/node"
)

// logLines is how many lines "log" shows by default.
const logLines = 100

// nodeCommands are the commands about the node.
var nodeCommands = []command{
	{name: "stats", args: vmName, help: "counts exits, time and I/O of all VMs, or of one in detail", run: stats},
	{name: "log", args: []arg{{"LINES", argOther}}, help: "shows the newest LINES of the node's log (100)", run: showLog},
	{name: "report", args: []arg{{"log", argOther}}, help: "describes the machine, to send when something does not work; log adds the log", run: showReport},
	{name: "logout", help: "lets the next user log in, if the console asks for a login", run: logOut},
	{name: "poweroff", help: "shuts the VMs down, then turns the machine off",
		note: shutdownNote, run: shutDown((*node.Node).PowerOff)},
	{name: "node restart", help: "shuts the VMs down, then restarts the machine", note: shutdownNote, run: shutDown((*node.Node).Restart)},
	{name: "node live-restart", help: "restarts Ringo under the running VMs", run: restartLive},
}

var shutdownNote = fmt.Sprintf("each VM has its shutdown-timeout, by default %s; Ctrl-C gives up\n", bundle.DefaultShutdownTimeout)

// showLog is "log".
func showLog(_ context.Context, k *Console, args []string) (result, error) {
	lines := logLines
	if len(args) > 0 {
		n, err := strconv.ParseUint(args[0], 10, 24)
		if err != nil {
			return result{}, errUsage
		}
		lines = int(n)
	}
	entries := k.cfg.Node.Log.Since(0)
	if len(entries) == 0 {
		return result{text: "the log is empty\n"}, nil
	}
	var text strings.Builder
	for _, e := range entries[max(0, len(entries)-lines):] {
		text.WriteString(logLine(&e, "2006-01-02 15:04:05.000"))
	}
	return result{text: text.String()}, nil
}

// showReport is "report".
func showReport(_ context.Context, k *Console, args []string) (result, error) {
	if len(args) > 0 && args[0] != "log" {
		return result{}, errUsage
	}
	return result{text: k.cfg.Node.Report(len(args) > 0)}, nil
}

// logOut is "logout".
func logOut(_ context.Context, k *Console, _ []string) (result, error) {
	if !k.cfg.leave {
		return result{}, errors.New("this console asks for no login; node.console.login in ringo.yaml changes that")
	}
	return result{over: true}, nil
}

// restartLive is "node live-restart". It returns only if that has failed.
func restartLive(ctx context.Context, k *Console, _ []string) (result, error) {
	return result{}, k.cfg.Node.RestartLive(ctx)
}

// shutDown returns the handler of "poweroff" or "node restart". The handler
// returns only if the machine stays on.
func shutDown(end func(*node.Node, context.Context) error) func(context.Context, *Console, []string) (result, error) {
	return func(ctx context.Context, k *Console, _ []string) (result, error) {
		err := end(k.cfg.Node, ctx)
		if errors.Is(err, context.Canceled) {
			return result{}, errors.New("interrupted; the machine stays on, and so do the VMs that are not off yet")
		}
		return result{}, err
	}
}
