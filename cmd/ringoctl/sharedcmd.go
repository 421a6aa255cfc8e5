package main

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/settings"
)

func (r *remote) clusterExportCommand() *cobra.Command {
	return &cobra.Command{
		Use: "export", Short: "print the networks, SANs and pools that the cluster defines for all nodes", Args: exactly(0),
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			s, err := c.Settings().Shared(cmd.Context())
			if err != nil {
				return err
			}
			for line := range strings.Lines(s.Text) {
				fmt.Fprintln(cmd.OutOrStdout(), printable(strings.TrimSuffix(line, "\n")))
			}
			return nil
		}),
	}
}

func (r *remote) clusterApplyCommand() *cobra.Command {
	var file string
	var dryRun bool
	c := &cobra.Command{Use: "apply -f FILE", Short: "replace those networks, SANs and pools, and print the changes", Args: exactly(0)}
	c.Flags().StringVarP(&file, "file", "f", "-", "as ringoctl cluster export prints it; - is the standard input")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only check the file on all nodes, and print the changes")
	c.RunE = r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		text, err := readInput(cmd, file)
		if err != nil {
			return err
		}
		done, err := c.Settings().ApplyShared(cmd.Context(), client.Any, string(text), dryRun)
		if err != nil {
			return err
		}
		return r.showChanges(cmd, done)
	})
	return c
}

func (r *remote) showChanges(cmd *cobra.Command, done v1.SharedChanges) error {
	defer warn(cmd, done.Warnings)
	return r.show(cmd, done, func(row func(...any)) {
		if len(done.Changes) == 0 {
			row("no changes")
		}
		for _, x := range done.Changes {
			what := strings.TrimSuffix(x.Key+" "+x.Name+": "+strings.Join(x.Keys, ", "), ": ")
			if x.Restart {
				what += " (from the node's next start on)"
			}
			row(x.Node, x.Action, what)
		}
	})
}

// definitionFlag is a flag that gives a key of a definition.
type definitionFlag struct {
	name, key, help string
	list            bool // it may be repeated
	perNode         bool // a value may be NODE=VALUE
}

var (
	networkFlags = []definitionFlag{
		{"uplink", "uplinks", "a NIC, or NODE=NIC; several form a bond", true, true},
		{"bond", "bond", "active-backup or lacp", false, true},
		{"mtu", "mtu", "largest packet", false, false},
		{"address", "addresses", "the node's own: dhcp, slaac, or such as NODE=10.0.0.1/24", true, true},
		{"gateway", "gateway", "for those addresses", true, true},
		{"vlan", "vlan", "of the nodes' own traffic", false, false},
		{"role", "roles", "management, migration, storage, heartbeat or guests", true, false},
	}
	sanFlags = []definitionFlag{
		{"portal", "portals", "HOST or HOST:PORT; several are paths", true, false},
		{"target", "target", "its iSCSI name, or its NQN", false, false},
		{"initiator", "initiator", "the node's name there, as NODE=NAME", false, true},
		{"site", "site", "where the array stands", false, false},
	}
)

func (r *remote) sanCommands() *cobra.Command {
	return group("san", "add and remove iSCSI and NVMe/TCP targets; ringoctl disk list shows their LUNs",
		r.defineCommand("add NAME", "add a SAN, on all nodes of the cluster", "san", sanFlags),
		r.undefineCommand("remove NAME", "remove a SAN", "san"))
}

func (r *remote) defineCommand(use, about, list string, flags []definitionFlag) *cobra.Command {
	c := &cobra.Command{Use: use, Short: about, Args: exactly(1)}
	for _, f := range flags {
		c.Flags().StringSlice(f.name, nil, f.help)
	}
	c.RunE = r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
		return r.editList(cmd, c, flags, func(t *settings.Tree, clustered bool) error {
			if had, _ := t.Get(list, args[0]); had != nil {
				return &v1.Error{Status: http.StatusConflict, Found: fmt.Sprintf("%s has %s already", list, printable(args[0]))}
			}
			text, err := definitionOf(cmd, args[0], flags, clustered)
			if err != nil {
				return err
			}
			return t.Put(list, args[0], text)
		})
	})
	return c
}

func (r *remote) undefineCommand(use, about, list string) *cobra.Command {
	return &cobra.Command{Use: use, Short: about, Args: exactly(1), RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
		return r.editList(cmd, c, nil, func(t *settings.Tree, clustered bool) error {
			if t.Delete(list, args[0]) {
				return nil
			}
			e := &v1.Error{Status: http.StatusNotFound, Found: fmt.Sprintf("%s has no %s", list, printable(args[0]))}
			if clustered {
				e.Do = "ringoctl cluster export shows what the cluster defines; ringoctl apply changes a node's own"
			}
			return e
		})
	})}
}

// definitionOf makes YAML of the flags.
func definitionOf(cmd *cobra.Command, name string, flags []definitionFlag, clustered bool) ([]byte, error) {
	common, nodes := plainMapping{}, map[string]plainMapping{}
	for _, f := range flags {
		values, _ := cmd.Flags().GetStringSlice(f.name)
		for _, v := range values {
			to := common
			if node, own, ok := strings.Cut(v, "="); ok && f.perNode {
				if !clustered {
					return nil, fmt.Errorf("%w: --%s %s: the node is in no cluster", errUsage, f.name, v)
				}
				if nodes[node] == nil {
					nodes[node] = plainMapping{}
				}
				to, v = nodes[node], own
			} else if clustered && f.name == "address" && strings.Contains(v, "/") {
				return nil, fmt.Errorf("%w: --address %s would be that of all nodes; give NODE=%[2]s", errUsage, v)
			}
			if !to.add(f, v) {
				return nil, fmt.Errorf("%w: --%s takes one value", errUsage, f.name)
			}
		}
	}
	return yaml.Dump(struct {
		Name   string                  `yaml:"name"`
		Common plainMapping            `yaml:",inline"`
		Nodes  map[string]plainMapping `yaml:"nodes,omitempty"`
	}{name, common, nodes})
}

// plainMapping has values as the user has typed them.
type plainMapping map[string]*yaml.Node

func (m plainMapping) add(f definitionFlag, text string) bool {
	v := &yaml.Node{Kind: yaml.ScalarNode, Value: text}
	switch had := m[f.key]; {
	case had == nil && f.list:
		m[f.key] = &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle, Content: []*yaml.Node{v}}
	case had == nil:
		m[f.key] = v
	case f.list:
		had.Content = append(had.Content, v)
	default:
		return false
	}
	return true
}

// editList changes the cluster's definitions, or those of a node that is in none.
func (r *remote) editList(cmd *cobra.Command, c *client.Client, flags []definitionFlag, change func(t *settings.Tree, clustered bool) error) error {
	ctx := cmd.Context()
	now, err := c.Settings().Shared(ctx)
	e, _ := errors.AsType[*v1.Error](err)
	alone := e != nil && (e.Status == http.StatusNotFound || e.Status == http.StatusNotImplemented)
	if alone {
		now, err = c.Settings().Get(ctx)
	}
	if err != nil {
		return err
	}
	t, err := settings.Read([]byte(now.Text))
	if err != nil {
		return err
	}
	if err := change(t, !alone); err != nil {
		return err
	}
	text, err := t.Text()
	if err != nil {
		return err
	}
	if alone {
		return byFlags(c.Settings().Apply(ctx, now.Version, string(text)), flags)
	}
	done, err := c.Settings().ApplyShared(ctx, now.Version, string(text), false)
	if err != nil {
		return byFlags(err, flags)
	}
	return r.showChanges(cmd, done)
}

// placeInText matches the line and the definition in a problem of a text that the user has not seen.
var placeInText = regexp.MustCompile(`(?m)^(line \d+: ((networks|san): [^:]+: )?|ringo\.yaml:\d+: ((networks|san)\[\d+\]\.?)?)`)

// byFlags makes an error name flags in the place of lines and keys.
func byFlags(err error, flags []definitionFlag) error {
	e, ok := errors.AsType[*v1.Error](err)
	if !ok || e.Status != http.StatusUnprocessableEntity {
		return err
	}
	found := placeInText.ReplaceAllString(e.Found, "")
	for _, f := range flags {
		found = regexp.MustCompile(`(?m)^`+f.key+`(\[\d+\])?:`).ReplaceAllString(found, "--"+f.name+":")
	}
	return &v1.Error{Status: e.Status, Found: found}
}
