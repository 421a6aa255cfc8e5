package settingscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/settings"
	"ringo/ctl/cli"
	"ringo/internal/shell"
	"ringo/internal/wait"
)

const (
	// trialPause is between two questions about a trial, and longer than a node takes to follow its cluster.
	trialPause = 500 * time.Millisecond
	// trialTimeout bounds one such question.
	trialTimeout = 3 * time.Second
	// trialPatience is longer than a trial with its rollback.
	trialPatience = 2 * time.Minute
)

func altersNetwork(c v1.SettingsChange) bool {
	return c.Key == "networks" && c.Action != settings.Added
}

// awaitNetworks waits until the nodes have kept a change of the cluster's networks.
func awaitNetworks(cmd *cobra.Command, c *client.Client, changes []v1.NodeChange) error {
	var nodes []string
	for _, x := range changes {
		if altersNetwork(x.SettingsChange) && !slices.Contains(nodes, x.Node) {
			nodes = append(nodes, x.Node)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	return followTrials(cmd, c, nodes)
}

// followTrials waits for the trials of a network change on the given members.
// If nodes is empty, it waits for the trial of the node's own ringo.yaml.
func followTrials(cmd *cobra.Command, c *client.Client, nodes []string) error {
	config, err := cli.ClientConfig(cmd)
	if err != nil {
		return err
	}
	return (&TrialWatch{Config: config, Out: cmd.ErrOrStderr()}).Run(cmd.Context(), c, nodes)
}

// TrialWatch follows the trial of a network change. Its requests prove to the
// nodes that they are still reachable.
type TrialWatch struct {
	Config    client.Config
	Out       io.Writer
	addresses []string // at which the node of config may be next
}

// Run follows the trial until it ends. c is the client that made the change,
// and nodes are the members that the change affects.
func (w *TrialWatch) Run(ctx context.Context, c *client.Client, nodes []string) error {
	first, cancel := context.WithTimeout(ctx, trialTimeout)
	x, err := c.Settings().NetworkChange(first)
	cancel()
	if e, ok := errors.AsType[*v1.Error](err); ok && e.Status == http.StatusNotFound {
		fmt.Fprintln(w.Out, "This node's version applies changes of networks and pools at its next start, and of a SAN when a LUN is next opened.")
		return nil
	}
	if err != nil || x.State == v1.NetworksOnTrial {
		fmt.Fprintln(w.Out, "The change is on trial: it is rolled back unless the node is reached within 90 s.")
		if w.Config.Via == "" {
			w.addresses = x.Addresses
		}
		if err := w.await(ctx, w.Config.Via); err != nil {
			return err
		}
		fmt.Fprintln(w.Out, "The change is kept.")
	} else if slices.ContainsFunc(nodes, func(n string) bool { return n != w.Config.Node }) {
		wait.Sleep(ctx, trialPause)
	}
	var all []error
	for _, node := range nodes {
		if node != w.Config.Node && node != w.Config.Via {
			all = append(all, w.await(ctx, node))
		}
	}
	return errors.Join(all...)
}

// await waits for the end of the trial on a member, or with no name on the node of config.
func (w *TrialWatch) await(ctx context.Context, via string) error {
	name := cmp.Or(via, w.Config.Node)
	for end := time.Now().Add(trialPatience); ; {
		x, err := w.ask(ctx, via)
		switch {
		case err == nil && x.State == v1.NetworksKept:
			return nil
		case err == nil && x.State == v1.NetworksRolledBack:
			return fmt.Errorf("node %s has rolled the change back, for lack of %s", name, cli.OneLine(strings.Join(x.Missing, ", ")))
		case time.Now().After(end) || !wait.Sleep(ctx, trialPause):
			return errors.Join(fmt.Errorf("node %s has not said whether it keeps the change; it does if an administrator has reached it", name), err)
		}
	}
}

// ask uses a new connection, to the node's address or to one that it gets.
func (w *TrialWatch) ask(ctx context.Context, via string) (x v1.NetworkChange, err error) {
	candidates := []string{w.Config.Address}
	for _, a := range w.addresses {
		if _, port, err := net.SplitHostPort(w.Config.Address); err == nil {
			a = net.JoinHostPort(a, port)
		}
		if !slices.Contains(candidates, a) {
			candidates = append(candidates, a)
		}
	}
	for _, address := range candidates {
		config := w.Config
		config.Address, config.Via = address, via
		c := client.New(config)
		limited, cancel := context.WithTimeout(ctx, trialTimeout)
		x, err = c.Settings().NetworkChange(limited)
		cancel()
		c.Close()
		if err != nil {
			continue
		}
		if via == "" && x.State == v1.NetworksKept {
			w.addresses = nil
			if address != w.Config.Address {
				fmt.Fprintf(w.Out, "The node answers at %[2]s now; note that with: ringoctl context set %[1]s %[2]s\n", config.Node, shell.Quote(address))
				w.Config.Address = address
			}
		}
		break
	}
	return x, err
}
