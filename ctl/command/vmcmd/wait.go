package vmcmd

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/internal/wait"
)

// waitInterval is how often vm wait polls the VM.
const waitInterval = 500 * time.Millisecond

// conditions are the values of --for. Each returns what to print, or "" if the VM does not meet it.
var conditions = map[string]func(*v1.VM) string{
	"running": func(v *v1.VM) string { return textIf(v.State == v1.StateRunning, "running") },
	"stopped": func(v *v1.VM) string {
		return textIf((v.State == v1.StateStopped || v.State == v1.StateCreated) && v.RestartAt == nil, "stopped")
	},
	"address": func(v *v1.VM) string { return strings.Join(v.Addresses, " ") },
	"agent":   func(v *v1.VM) string { return textIf(v.AgentAnswers || len(v.Addresses) > 0, "its agent answers") },
}

func conditionNames() []string { return slices.Sorted(maps.Keys(conditions)) }

func textIf(met bool, text string) string {
	if met {
		return text
	}
	return ""
}

func waitCommand() *cobra.Command {
	var what string
	var timeout time.Duration
	c := forEachVM("wait", "wait until VMs run, are stopped, have an address, or their agent answers", tasksAtOnce,
		func(cmd *cobra.Command, c *client.Client, name string) (v1.VM, string, error) {
			return waitFor(cmd.Context(), c, name, what, timeout)
		})
	c.Flags().StringVar(&what, "for", "running", "running, stopped, address or agent")
	c.Flags().DurationVar(&timeout, "timeout", 5*time.Minute, "fail after this time")
	c.PreRunE = func(*cobra.Command, []string) error {
		if conditions[what] == nil {
			return fmt.Errorf("%w: --for: found %q, expected one of %s", cli.ErrUsage, what, strings.Join(conditionNames(), ", "))
		}
		return nil
	}
	return c
}

// waitFor polls a VM until it meets a condition. It keeps polling after the
// errors of a node that is busy or failing over.
func waitFor(ctx context.Context, c *client.Client, name, what string, timeout time.Duration) (v1.VM, string, error) {
	for end := time.Now().Add(timeout); ; {
		v, err := c.VMs().Get(ctx, name)
		outcome := conditions[what](&v)
		switch {
		case err != nil && (v1.CodeOf(err).Status() < http.StatusTooManyRequests || time.Now().After(end)):
			return v, "", err
		case err != nil:
		case outcome != "":
			return v, outcome, nil
		case (what == "address" || what == "agent") && !v.Latest().Agent && !v.Definition.Agent:
			return v, "", fmt.Errorf("the VM %s has no guest agent; give it one with: ringoctl vm set %[1]s agent=true", name)
		case time.Now().After(end):
			return v, "", fmt.Errorf("the VM %s is %s, and has not met --for %s in %s", name, cli.OneLine(v.State), what, timeout)
		}
		if !wait.Sleep(ctx, waitInterval) {
			return v, "", ctx.Err()
		}
	}
}
