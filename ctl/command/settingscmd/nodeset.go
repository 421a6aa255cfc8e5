package settingscmd

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
)

const (
	consoleLoginFlag = "console-login"
	bootOptionsFlag  = "boot-options"
)

// NewNodeSet returns ringoctl node set.
func NewNodeSet() *cobra.Command {
	all := false
	c := &cobra.Command{
		Use: "set [flags]", Short: "set the time servers, the syslog server, the UPS, the banner, the migrations' limit, the console's login and the boot options", Args: cli.Exactly(0),
		Long: "Sets a node's own time servers, syslog server and UPS. An empty value removes the setting.\n" +
			"ringoctl cluster set defines them for all nodes, also for those that join later.\n\n" +
			"New boot options are on trial like an image: the next boot tries them, and keeps them if it is healthy.",
	}
	AddServiceFlags(c)
	c.Flags().Bool(consoleLoginFlag, false, "the consoles ask for an administrator's login")
	c.Flags().String(bootOptionsFlag, "", "all boot options of an installed node, with spaces between them, such as smt=off")
	c.Flags().BoolVar(&all, "all", false, "on all present nodes of the cluster")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		keys, err := ownKeys(cmd)
		if err != nil {
			return err
		}
		set := func(c *client.Client) error {
			if keys != nil {
				if err := setNodeKeys(cmd, c, keys); err != nil {
					return err
				}
			}
			if err := reportConsoleLogin(cmd, c); err != nil {
				return err
			}
			return setBootOptions(cmd, c)
		}
		if all {
			return onAllNodes(cmd, c, set)
		}
		return set(c)
	})
	return c
}

// ownKeys returns the keys of ringo.yaml that the flags of node set change.
func ownKeys(cmd *cobra.Command) (keys []nodeKey, err error) {
	f := cmd.Flags()
	if HasServiceFlags(cmd) || !f.Changed(consoleLoginFlag) && !f.Changed(bootOptionsFlag) {
		if keys, err = serviceKeys(cmd); err != nil {
			return nil, err
		}
	}
	if f.Changed(consoleLoginFlag) {
		login, _ := f.GetBool(consoleLoginFlag)
		keys = append(keys, nodeKey{[]string{"console", "login"}, login})
	}
	return keys, nil
}

func reportConsoleLogin(cmd *cobra.Command, c *client.Client) error {
	if !cmd.Flags().Changed(consoleLoginFlag) {
		return nil
	}
	n, err := c.Node().Get(cmd.Context())
	if err != nil {
		return err
	}
	if login, _ := cmd.Flags().GetBool(consoleLoginFlag); !login {
		return cli.Say(cmd, "%s: its consoles ask for no login", n.Name)
	}
	return cli.Say(cmd, "%s: its consoles ask for a login", n.Name)
}

func setBootOptions(cmd *cobra.Command, c *client.Client) error {
	if !cmd.Flags().Changed(bootOptionsFlag) {
		return nil
	}
	options, _ := cmd.Flags().GetString(bootOptionsFlag)
	if err := cli.NeedsUpdate(c.Node().SetBootOptions(cmd.Context(), options)); err != nil {
		return cli.Explain(err, func(v1.Problem) string { return "--" + bootOptionsFlag })
	}
	n, err := c.Node().Get(cmd.Context())
	if err != nil {
		return err
	}
	if n.NextImage == nil {
		return cli.Say(cmd, "%s: runs with these boot options already", n.Name)
	}
	return cli.Say(cmd, "%s: tries the boot options after: ringoctl node restart --on %[1]s", n.Name)
}

// onAllNodes calls set for each member, or for a single node. It continues after a failure, and its error names the nodes that have failed.
func onAllNodes(cmd *cobra.Command, c *client.Client, set func(*client.Client) error) error {
	cluster, err := c.Cluster().Get(cmd.Context())
	if e, ok := errors.AsType[*v1.Error](err); ok && (e.Status == http.StatusNotFound || e.Status == http.StatusNotImplemented) {
		return set(c) // the node is in no cluster
	}
	if err != nil {
		return err
	}
	var errs []error
	for _, m := range cluster.Members {
		if m.Witness {
			continue
		}
		if err := set(c.On(m.Name)); err != nil {
			errs = append(errs, fmt.Errorf("node %s is unchanged: %s", m.Name, cli.OneLine(err.Error())))
		}
	}
	return errors.Join(errs...)
}
