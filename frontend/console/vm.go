package console

import (
	"context"
	"fmt"
	"strconv"

	v1 "ringo/api/v1"
	"ringo/hv"
	"ringo/node/vm"
)

// attachLines is how many lines of scrollback attach shows by default.
const attachLines = 100

// vmName is the argument of most commands.
var vmName = []arg{{"NAME", argVM}}

// vmCommands are the commands about VMs.
var vmCommands = []command{
	{name: "vm list", help: "lists the VMs", run: listVMs},
	{name: "vm show", args: vmName, required: 1, help: "shows a VM's definition and state", run: showVM},
	{name: "vm start", args: vmName, required: 1, help: "starts a VM", run: act(v1.ActionStart, "started")},
	{name: "vm shutdown", args: vmName, required: 1, help: "presses the power button: the guest shuts down",
		run: shutdownVM},
	{name: "vm stop", args: vmName, required: 1, help: "powers a VM off at once; the guest may lose data",
		run: act(v1.ActionStop, "turned off")},
	{name: "vm reset", args: vmName, required: 1, help: "presses the reset button; the guest may lose data",
		run: act(v1.ActionReset, "reset")},
	{name: "vm pause", args: vmName, required: 1, help: "pauses a VM", run: act(v1.ActionPause, "paused")},
	{name: "vm resume", args: vmName, required: 1, help: "lets a paused VM run on", run: act(v1.ActionResume, "resumed")},
	{name: "vm nmi", args: vmName, required: 1, help: "presses the NMI button: the vCPUs that take it get one",
		run: act(v1.ActionNMI, "the NMI button was pressed")},
	{name: "attach", args: []arg{{"NAME", argVM}, {"LINES", argOther}}, required: 1,
		help: "shows a VM's console, with up to LINES of its scrollback (100)", run: attachVM},
}

// forVM makes a command of a function on one VM.
func forVM(f func(*Console, *vm.VM) string) func(context.Context, *Console, []string) (result, error) {
	return func(_ context.Context, k *Console, args []string) (result, error) {
		v, err := k.cfg.Node.VMs.Find(args[0])
		if err != nil {
			return result{}, err
		}
		return result{text: f(k, v)}, nil
	}
}

// act makes a command of one of v1's actions.
func act(action, done string) func(context.Context, *Console, []string) (result, error) {
	return func(_ context.Context, k *Console, args []string) (result, error) {
		if err := k.cfg.Control().Act(args[0], action); err != nil {
			return result{}, err
		}
		return result{text: fmt.Sprintf("%s: %s\n", args[0], done)}, nil
	}
}

// shutdownVM requests a shutdown, and says whether the guest can have received it.
func shutdownVM(ctx context.Context, k *Console, args []string) (result, error) {
	done := "the power button was pressed"
	// This comes first, since a guest that has shut down does not listen either.
	if v, err := k.cfg.Node.VMs.Find(args[0]); err == nil && v.Status().State == hv.StateRunning && !v.Machine().Listens() {
		done = fmt.Sprintf("the guest does not listen yet; its power button is pressed again for %s", v.Definition().TimeToShutDown())
	}
	return act(v1.ActionShutdown, done)(ctx, k, args)
}

func attachVM(_ context.Context, k *Console, args []string) (result, error) {
	lines := attachLines
	if len(args) > 1 {
		n, err := strconv.ParseUint(args[1], 10, 24)
		if err != nil {
			return result{}, errUsage
		}
		lines = int(n)
	}
	v, err := k.cfg.Node.VMs.Find(args[0])
	if err != nil {
		return result{}, err
	}
	return result{attach: v, from: v.Terminal().Tail(lines)}, nil
}
