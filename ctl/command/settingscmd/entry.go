package settingscmd

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/settings"
	"ringo/ctl/cli"
	"ringo/internal/limits"
)

// DefinitionFlag is a flag that gives a key of a definition.
type DefinitionFlag struct {
	name, key, help string
	list            bool // it may be repeated
	perNode         bool // a value may be NODE=VALUE
}

var (
	NetworkFlags = []DefinitionFlag{
		{"uplink", "uplinks", "a NIC, or NODE=NIC; several form a bond", true, true},
		{"on", "on", "the network whose uplinks it shares; a node's name forwards the request to that node", false, false},
		{"bond", "bond", "active-backup, lacp or static", false, true},
		{"lacp-rate", "lacp-rate", "slow or fast", false, true},
		{"bond-hash", "bond-hash", "layer2, layer2+3 or layer3+4", false, true},
		{"mtu", "mtu", "largest packet", false, false},
		{"address", "addresses", "the node's own: dhcp, slaac, or such as NODE=10.0.0.1/24", true, true},
		{"gateway", "gateway", "for those addresses", true, true},
		{"route", "routes", "a static route, as SUBNET=ROUTER or NODE=SUBNET=ROUTER", true, true},
		{"dns", "dns", "the node's name servers", true, true},
		{"vlan", "vlan", "the network's VLAN; with both addresses and uplinks, only that of the nodes' own traffic", false, false},
		{"allowed-source", "allowed-sources", "an address or subnet that may connect to the page and the API", true, false},
		{"role", "roles", "management, migration, storage, heartbeat or guests", true, false},
	}
	SanFlags = []DefinitionFlag{
		{"portal", "portals", "HOST or HOST:PORT; several are paths", true, false},
		{"wwpn", "wwpns", "the ports of a Fibre Channel or SAS array, in the place of portals and target", true, false},
		{"target", "target", "its iSCSI name, or its NQN", false, false},
		{"initiator", "initiator", "the node's name there, as NODE=NAME", false, true},
		{"sessions", "sessions", "iSCSI sessions for each LUN and portal, 1 to 4", false, false},
		{"digests", "digests", "false for a target without CRC32C digests, such as tgt by default", false, false},
		{"site", "site", "where the array stands", false, false},
		{"user", "user", "the CHAP name of the nodes", false, false},
		{"secret-file", "secret", "a file with their CHAP secret; - is the standard input", false, false},
		{"target-user", "target-user", "the CHAP name of the target", false, false},
		{"target-secret-file", "target-secret", "a file with its CHAP secret", false, false},
	}
	DeviceFlags = []DefinitionFlag{{name: "device", key: "device"}}
)

func entryCommand(use, about string, flags []DefinitionFlag) *cobra.Command {
	c := &cobra.Command{Use: use, Short: about, Args: cli.Exactly(1)}
	for _, f := range flags {
		c.Flags().StringSlice(f.name, nil, f.help)
	}
	return c
}

func CreateEntry(use, about, list string, flags []DefinitionFlag) *cobra.Command {
	c := entryCommand(use, about, flags)
	c.RunE = onChosenNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		s, err := sharedText(cmd, c)
		if err == nil && s == nil {
			s, err = OwnText(cmd, c)
		}
		if err != nil {
			return err
		}
		if s.Has(list, args[0]) {
			return &v1.Error{Status: http.StatusConflict, Found: fmt.Sprintf("%s has %s already", list, args[0])}
		}
		text, err := definitionOf(cmd, args[0], flags, s.shared)
		if err == nil {
			err = s.Put(list, args[0], text)
		}
		if err != nil {
			return err
		}
		return StoreText(cmd, c, s, flags, false)
	})
	return c
}

func SetEntry(about, list string, flags []DefinitionFlag) *cobra.Command {
	c := entryCommand("set NAME [flags]", about, flags)
	c.Long = "Changes the cluster's definition, on all nodes, or else the node's own. A flag replaces all values\n" +
		"of its key, and an empty one removes the key."
	c.RunE = onChosenNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if !slices.ContainsFunc(flags, func(f DefinitionFlag) bool { return cmd.Flags().Changed(f.name) }) {
			return fmt.Errorf("%w: no flag says what to change", cli.ErrUsage)
		}
		s, err := textWith(cmd, c, list, args[0])
		if err != nil {
			return err
		}
		update := s.Update
		if s.shared {
			update = settings.Shared{Tree: s.Tree}.Update
		}
		dropUplinks(cmd)
		text, err := definitionOf(cmd, args[0], flags, s.shared)
		if err == nil {
			err = update(list, args[0], text)
		}
		if err != nil {
			return err
		}
		return StoreText(cmd, c, s, flags, true)
	})
	return c
}

func DeleteEntry(use, about, list string) *cobra.Command {
	return &cobra.Command{Use: use, Short: about, Args: cli.Exactly(1), RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		s, err := textWith(cmd, c, list, args[0])
		if err != nil {
			return err
		}
		s.Delete(list, args[0])
		return StoreText(cmd, c, s, nil, true)
	})}
}

// definitionOf makes YAML of the flags.
func definitionOf(cmd *cobra.Command, name string, flags []DefinitionFlag, clustered bool) ([]byte, error) {
	common, nodes := plainMapping{}, map[string]plainMapping{}
	for _, f := range flags {
		values, _ := cmd.Flags().GetStringSlice(f.name)
		if len(values) == 0 && cmd.Flags().Changed(f.name) {
			values = []string{""}
		}
		for _, v := range values {
			to := common
			if node, own, ok := f.cutNode(v); ok {
				if !clustered {
					return nil, fmt.Errorf("%w: --%s %s: NODE= is for what a cluster defines; --on NODE chooses whose own definition changes", cli.ErrUsage, f.name, v)
				}
				if nodes[node] == nil {
					nodes[node] = plainMapping{}
				}
				to, v = nodes[node], own
			} else if clustered && f.name == "address" && strings.Contains(v, "/") {
				return nil, fmt.Errorf("%w: --address %s would be that of all nodes; give NODE=%[2]s", cli.ErrUsage, v)
			}
			if strings.HasSuffix(f.name, "-file") && v != "" {
				text, err := cli.ReadInput(cmd, v, limits.TextFile)
				if v = strings.TrimRight(strings.TrimPrefix(string(text), "\uFEFF"), "\r\n"); err == nil && v == "" {
					err = errors.New("the file is empty")
				}
				if err != nil {
					return nil, fmt.Errorf("--%s: %w", f.name, err)
				}
			}
			if !to.add(f, v) {
				return nil, fmt.Errorf("%w: --%s takes one value", cli.ErrUsage, f.name)
			}
		}
	}
	return yaml.Dump(struct {
		Name   string                  `yaml:"name"`
		Common plainMapping            `yaml:",inline"`
		Nodes  map[string]plainMapping `yaml:"nodes,omitempty"`
	}{name, common, nodes})
}

// cutNode splits NODE=VALUE.
func (f DefinitionFlag) cutNode(text string) (node, value string, ok bool) {
	node, value, ok = strings.Cut(text, "=")
	if f.key == "routes" { // a route has an equals sign of its own
		ok = ok && !strings.Contains(node, "/") && (value == "" || strings.ContainsAny(value, "=/"))
	}
	return node, value, ok && f.perNode
}

// plainMapping has values as the user has typed them.
type plainMapping map[string]*yaml.Node

func (m plainMapping) add(f DefinitionFlag, text string) bool {
	v := &yaml.Node{Kind: yaml.ScalarNode, Value: text}
	if strings.HasSuffix(f.name, "-file") {
		v.Tag = "!!str"
	}
	switch had := m[f.key]; {
	case had == nil && text == "":
		m[f.key] = &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", Value: "null"}
	case had == nil && f.list:
		m[f.key] = &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle, Content: []*yaml.Node{v}}
	case had == nil:
		m[f.key] = v
	case f.list && had.Kind == yaml.SequenceNode:
		had.Content = append(had.Content, v)
	default:
		return false
	}
	return true
}

// SettingsText is a node's ringo.yaml, or what its cluster defines for all nodes.
type SettingsText struct {
	*settings.Tree
	version string
	shared  bool
}

func (s *SettingsText) Has(list, name string) bool {
	text, _ := s.Get(list, name)
	return text != nil
}

func readText(now v1.Settings, shared bool) (*SettingsText, error) {
	t, err := settings.Read([]byte(now.Text))
	return &SettingsText{t, now.Version, shared}, err
}

func OwnText(cmd *cobra.Command, c *client.Client) (*SettingsText, error) {
	now, err := c.Settings().Get(cmd.Context())
	if err != nil {
		return nil, err
	}
	return readText(now, false)
}

// sharedText is nil if the node is in no cluster, or knows no such text.
func sharedText(cmd *cobra.Command, c *client.Client) (*SettingsText, error) {
	now, err := c.Settings().Shared(cmd.Context())
	if e, ok := errors.AsType[*v1.Error](err); ok && (e.Status == http.StatusNotFound || e.Status == http.StatusNotImplemented) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return readText(now, true)
}

// textWith returns the text that defines an entry: the cluster's, else the node's.
func textWith(cmd *cobra.Command, c *client.Client, list, name string) (*SettingsText, error) {
	s, err := sharedText(cmd, c)
	if err == nil && (s == nil || !s.Has(list, name)) {
		s, err = OwnText(cmd, c)
	}
	if err == nil && !s.Has(list, name) {
		err = &v1.Error{Status: http.StatusNotFound, Found: fmt.Sprintf("%s has no %s", list, name)}
	}
	return s, err
}

// StoreText applies an edited text. existing says that the edit is of an entry that was there.
func StoreText(cmd *cobra.Command, c *client.Client, s *SettingsText, flags []DefinitionFlag, existing bool) error {
	ctx := cmd.Context()
	text, err := s.Text()
	if err != nil {
		return err
	}
	if !s.shared {
		if err := c.Settings().Apply(ctx, s.version, string(text)); err != nil || !existing {
			return byFlags(err, flags)
		}
		return followTrials(cmd, c, nil)
	}
	done, err := c.Settings().ApplyShared(ctx, s.version, string(text), false)
	if err != nil {
		return byFlags(err, flags)
	}
	if err := showChanges(cmd, done); err != nil {
		return err
	}
	return awaitNetworks(cmd, c, done.Changes)
}

// placeInText matches the line and the definition in a problem of a text that the user has not seen.
var placeInText = regexp.MustCompile(`(?m)^(line \d+: ((networks|san): [^:]+: )?|ringo\.yaml:\d+: ((networks|san|pools)\[\d+\]\.?)?)`)

// byFlags makes an error name flags in the place of lines and keys.
func byFlags(err error, flags []DefinitionFlag) error {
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
