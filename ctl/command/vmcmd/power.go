package vmcmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/internal/wait"
)

// powerFunc applies a power operation to one VM. It returns the VM's new state,
// and a message for the user.
type powerFunc func(cmd *cobra.Command, c *client.Client, name string) (v1.VM, string, error)

// tasksAtOnce is how many VMs a command waits for at a time, well below a node's limit of tasks.
const tasksAtOnce = 8

func powerCommands() []*cobra.Command {
	simple := func(action, about, done string) *cobra.Command {
		return forEachVM(action, about, 1, act(action, done))
	}
	return []*cobra.Command{
		startCommand(), shutdownCommand(), rebootCommand(), hibernateCommand(), waitCommand(),
		askFirst(notShutDown, simple(v1.ActionStop, "power VMs off at once; the guests may lose data", "turned off")),
		askFirst(notShutDown, simple(v1.ActionReset, "press the reset button; the guests may lose data", "reset")),
		simple(v1.ActionPause, "pause VMs", "paused"),
		simple(v1.ActionResume, "let paused VMs run on", "resumed"),
		simple(v1.ActionNMI, "send a non-maskable interrupt to every vCPU", "an NMI was sent to every vCPU"),
	}
}

const notShutDown = "The guest of $1 is not shut down, and loses what it has not written."

// askFirst makes a command ask for confirmation like cli.Irreversible. In
// warning, $1 stands for the list of all VM names.
func askFirst(warning string, c *cobra.Command, flags ...string) *cobra.Command {
	ask := cli.Irreversible(warning, c, flags...).PreRunE
	c.PreRunE = func(cmd *cobra.Command, names []string) error { return ask(cmd, []string{strings.Join(names, ", ")}) }
	return c
}

// forEachVM returns a command that applies do to several VMs, up to atOnce at a
// time. It starts them in the order of the arguments, and continues after a
// failure. In JSON or YAML it prints one VM as an object, and several as a
// list.
func forEachVM(word, about string, atOnce int, do powerFunc) *cobra.Command {
	return &cobra.Command{
		Use: word + " NAME...", Short: about, Args: cli.Between(1, math.MaxInt),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, names []string) error {
			vms, outcomes, errs := make([]v1.VM, len(names)), make([]string, len(names)), make([]error, len(names))
			var all sync.WaitGroup
			slots := make(chan struct{}, atOnce)
			for i, name := range names {
				slots <- struct{}{}
				all.Go(func() {
					vms[i], outcomes[i], errs[i] = do(cmd, c, name)
					<-slots
				})
			}
			all.Wait()
			done := []v1.VM{}
			for i, name := range names {
				switch {
				case errs[i] != nil && len(names) > 1:
					errs[i] = fmt.Errorf("%s: %w", name, errs[i])
				case errs[i] != nil:
					return errs[i]
				case cli.Structured(cmd):
					done = append(done, vms[i])
				default:
					errs[i] = cli.Say(cmd, "%s: %s", name, cli.OneLine(outcomes[i]))
				}
			}
			switch {
			case cli.Structured(cmd) && len(names) == 1:
				return cli.Show(cmd, done[0], nil)
			case cli.Structured(cmd):
				errs = append(errs, cli.Show(cmd, done, nil))
			}
			return errors.Join(errs...)
		}),
	}
}

func act(action, done string) powerFunc {
	return func(cmd *cobra.Command, c *client.Client, name string) (v1.VM, string, error) {
		v, err := c.VMs().Act(cmd.Context(), name, client.Any, action)
		return v, done, err
	}
}

// awaitTask returns a function that follows a VM's task. The message that it
// returns is done, followed by the task's result.
func awaitTask(cmd *cobra.Command, c *client.Client, name, done string) func(v1.Task, error) (v1.VM, string, error) {
	return func(t v1.Task, err error) (v1.VM, string, error) {
		if err == nil {
			err = cli.Follow(cmd, c, &t)
		}
		if err == nil {
			t, err = c.Tasks().Get(cmd.Context(), t.ID)
		}
		if err != nil {
			return v1.VM{}, "", err
		}
		if t.Result != "" {
			done += "; " + t.Result
		}
		v, err := c.VMs().Get(cmd.Context(), name)
		return v, done, err
	}
}

// withShutdownFlags adds the flags that set o.
func withShutdownFlags(c *cobra.Command, o *v1.GuestShutdown) *cobra.Command {
	timeout := c.Flags().Duration("timeout", 0, "how long the guest has to shut down (default: its shutdown-timeout)")
	c.Flags().BoolVar(&o.Force, "force", false, "power it off after the timeout, instead of failing")
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("timeout") && (*timeout < time.Second || *timeout > bundle.MaxShutdownTimeout) {
			return fmt.Errorf("%w: --timeout: found %s, expected 1s to %s", cli.ErrUsage, *timeout, bundle.MaxShutdownTimeout)
		}
		o.Timeout = int(math.Ceil(timeout.Seconds()))
		return run(cmd, args)
	}
	return askFirst("If the guest of $1 does not shut down in time, it loses what it has not written.", c, "force")
}

func startCommand() *cobra.Command {
	var from string
	c := forEachVM(v1.ActionStart, "start VMs, or resume hibernated ones", 1, func(cmd *cobra.Command, c *client.Client, name string) (v1.VM, string, error) {
		if from == "" {
			return start(cmd.Context(), c, name)
		}
		v, err := c.VMs().Boot(cmd.Context(), name, client.Any, from)
		return v, "started from " + from, err
	})
	c.Flags().StringVar(&from, "boot", "", "for this start only: cdrom, disk, network, or the setup of UEFI")
	return c
}

// How long, and how often, start looks at an HA VM that its node has yet to start.
const (
	startPatience = 10 * time.Second
	startPoll     = 100 * time.Millisecond
)

// start says "started" only of a VM that has started. The request for an HA VM ends as soon as that has a node.
func start(ctx context.Context, c *client.Client, name string) (v1.VM, string, error) {
	toWait := "; to wait for it: ringoctl vm wait " + name + " --for running"
	v, err := c.VMs().Act(ctx, name, client.Any, v1.ActionStart)
	if err != nil {
		return v, "", err
	}
	if v.Hibernated { // an HA VM, whose node has yet to read its memory
		return v, "is resuming" + toWait, nil
	}
	isStarting := func() bool { return v.Status.State == v1.StatusStarting || v.Status.State == v1.StatusUnknown }
	for end := time.Now().Add(startPatience); isStarting() && time.Now().Before(end) && wait.Sleep(ctx, startPoll); {
		if now, err := c.VMs().Get(ctx, name); err == nil {
			v = now
		}
	}
	switch {
	case isStarting():
		return v, "is starting" + toWait, nil
	case v.Status.State == v1.StatusStartFailed:
		return v, "", fmt.Errorf("the VM %s does not start: %s", name, v.Status.Reason)
	case v.Status.State == v1.StatusWaiting:
		return v, "is waiting: " + v.Status.Reason, nil
	}
	return v, "started", nil
}

func shutdownCommand() *cobra.Command {
	var o v1.GuestShutdown
	var untilOff bool
	c := forEachVM(v1.ActionShutdown, "ask guests to shut down, by their agent or the power button", tasksAtOnce,
		func(cmd *cobra.Command, c *client.Client, name string) (v1.VM, string, error) {
			if untilOff || o != (v1.GuestShutdown{}) {
				return awaitTask(cmd, c, name, "is off")(c.VMs().ShutDown(cmd.Context(), name, client.Any, o))
			}
			v, done, err := act(v1.ActionShutdown, "the power button was pressed")(cmd, c, name)
			if v.Definition.Agent {
				done = "the guest was asked to shut down"
			}
			return v, done, err
		})
	c.Flags().BoolVar(&untilOff, "wait", false, "wait until the VM is off, and fail if the guest ignores it; --timeout and --force imply this")
	return withShutdownFlags(c, &o)
}

func rebootCommand() *cobra.Command {
	var o v1.GuestShutdown
	return withShutdownFlags(forEachVM("reboot", "shut guests down, and start them again with their pending changes", tasksAtOnce,
		func(cmd *cobra.Command, c *client.Client, name string) (v1.VM, string, error) {
			return awaitTask(cmd, c, name, "rebooted")(c.VMs().Reboot(cmd.Context(), name, client.Any, o))
		}), &o)
}

func hibernateCommand() *cobra.Command {
	var discard bool
	c := forEachVM("hibernate", "save the memory of VMs to a pool and power them off; their next start resumes them", 1,
		func(cmd *cobra.Command, c *client.Client, name string) (v1.VM, string, error) {
			if !discard {
				return awaitTask(cmd, c, name, "hibernated")(c.VMs().Hibernate(cmd.Context(), name, client.Any))
			}
			if err := c.VMs().DiscardSavedState(cmd.Context(), name, client.Any); err != nil {
				return v1.VM{}, "", err
			}
			v, err := c.VMs().Get(cmd.Context(), name)
			return v, "its saved state was discarded", err
		})
	c.Flags().BoolVar(&discard, "discard", false, "give up the saved memory, so that the next start is a boot as after a power cut")
	return askFirst(notShutDown, c, "discard")
}
