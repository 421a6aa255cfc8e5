package settingscmd

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// onChosenNode wraps cli.OnNode for a command that has its own --on, which
// names a network's parent. That flag hides the global --on NODE, so its value
// may be either a network or a node.
func onChosenNode(f cli.NodeFunc) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if given, _ := cmd.Flags().GetStringSlice("on"); len(given) > 0 {
			for _, step := range []cli.NodeFunc{takeNode, checkParent} { // checkParent asks the node that takeNode has chosen
				if err := cli.OnNode(step)(cmd, nil); err != nil {
					return err
				}
			}
		}
		return cli.OnNode(f)(cmd, args)
	}
}

// takeNode moves a value that names a node from the command's --on to the
// global --on. If the name is given twice, it also names the parent network.
func takeNode(cmd *cobra.Command, c *client.Client, _ []string) error {
	config, err := cli.ClientConfig(cmd)
	if err != nil {
		return err
	}
	nodes := []string{config.Node}
	cluster, err := c.Cluster().Get(cmd.Context())
	if e, ok := errors.AsType[*v1.Error](err); err != nil && !(ok && (e.Status == http.StatusNotFound || e.Status == http.StatusNotImplemented)) {
		return err
	}
	for _, m := range cluster.Members {
		nodes = append(nodes, m.Name)
	}
	flag := cmd.Flags().Lookup("on")
	values := flag.Value.(pflag.SliceValue)
	var networks []string
	for _, name := range values.GetSlice() {
		if x := cli.From(cmd); name != x.Via && slices.ContainsFunc(nodes, func(n string) bool { return strings.EqualFold(n, name) }) {
			x.Via = name
		} else {
			networks = append(networks, name)
		}
	}
	flag.Changed = len(networks) > 0
	return values.Replace(networks)
}

// checkParent refuses a value of --on that names neither a node nor a network.
// It may be a mistyped node name.
func checkParent(cmd *cobra.Command, c *client.Client, _ []string) error {
	names, _ := cmd.Flags().GetStringSlice("on")
	if len(names) == 0 {
		return nil
	}
	all, err := c.Node().Networks(cmd.Context())
	for _, name := range names {
		if err == nil && !slices.ContainsFunc(all, func(n v1.Network) bool { return n.Name == name }) {
			return &v1.Error{Status: http.StatusNotFound, Found: fmt.Sprintf("--on: there is neither a network nor a node %q", name), Do: "ringoctl net list and ringoctl cluster show list them"}
		}
	}
	return err
}

// dropUplinks removes a network's own uplinks and bond settings when --on puts
// it on another network.
func dropUplinks(cmd *cobra.Command) {
	parent, _ := cmd.Flags().GetStringSlice("parent")
	on, _ := cmd.Flags().GetStringSlice("on")
	if len(parent)+len(on) > 0 {
		for _, name := range []string{"uplink", "bond", "lacp-rate", "bond-hash"} {
			cmd.Flags().Lookup(name).Changed = true // a changed flag without a value removes its key
		}
	}
}
