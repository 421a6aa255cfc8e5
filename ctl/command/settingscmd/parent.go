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

// onChosenNode is cli.OnNode for a command whose own --on, the parent of a network, may hide the global --on NODE.
func onChosenNode(f cli.NodeFunc) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if given, _ := cmd.Flags().GetStringSlice("on"); len(given) > 0 {
			for _, step := range []cli.NodeFunc{takeNode, checkParent} { // the second one is forwarded
				if err := cli.OnNode(step)(cmd, nil); err != nil {
					return err
				}
			}
		}
		return cli.OnNode(f)(cmd, args)
	}
}

// takeNode moves the name of a node from the command's --on to the global one. Given twice, it is also the network's.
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

// checkParent refuses a value of --on that names no network either, since it may be a mistyped node.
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

// dropUplinks makes a network that is put on another one lose its own uplinks and bond.
func dropUplinks(cmd *cobra.Command) {
	if parent, _ := cmd.Flags().GetStringSlice("on"); len(parent) > 0 {
		for _, name := range []string{"uplink", "bond", "lacp-rate", "bond-hash"} {
			cmd.Flags().Lookup(name).Changed = true // without a value, that removes its key
		}
	}
}
