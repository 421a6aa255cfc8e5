package settingscmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/config/settings"
	"ringo/ctl/cli"
)

// serviceFlags set the keys below node that a cluster can define for all of
// its nodes.
var serviceFlags = []settings.Flag{
	{Name: "ntp", Key: "node.ntp", Help: "time servers, the preferred one first", List: true},
	{Name: "syslog", Key: "node.syslog", Help: "the server that gets the log: HOST, HOST:PORT or tcp://HOST"},
	{Name: "ups", Key: "node.ups", Help: "the UPS on a NUT server, as NAME@SERVER"},
	{Name: "ups-below", Key: "node.ups.below", Help: "the battery runtime below which the shutdown begins, such as 10m"},
	{Name: "ups-scope", Key: "node.ups.scope", Help: "what shuts down: cluster or node"},
	{Name: "banner", Key: "node.banner", Help: "the text that is shown before each login; empty removes it"},
	{Name: "migration-rate", Key: "node.migration-rate", Help: "bytes a second for all migrations together, such as 500M; empty removes the limit"},
}

// nodeKey is a key below node with its new value. A nil value removes the key.
type nodeKey struct {
	path  []string
	value any
}

// AddServiceFlags gives a command the flags for the time servers, the syslog server, the UPS, the banner and the
// limit of migrations.
func AddServiceFlags(c *cobra.Command) {
	for _, f := range serviceFlags {
		if f.List {
			c.Flags().StringSlice(f.Name, nil, f.Help)
		} else {
			c.Flags().String(f.Name, "", f.Help)
		}
	}
}

// HasServiceFlags reports whether the user has given any of the flags that
// AddServiceFlags adds.
func HasServiceFlags(cmd *cobra.Command) bool {
	return slices.ContainsFunc(serviceFlags, func(f settings.Flag) bool { return cmd.Flags().Changed(f.Name) })
}

// SetSharedServices writes the values of the service flags into the cluster's
// settings.
func SetSharedServices(cmd *cobra.Command, c *client.Client) error {
	keys, err := serviceKeys(cmd)
	if err != nil {
		return err
	}
	now, err := c.Settings().Shared(cmd.Context())
	if err != nil {
		return err
	}
	s, err := readText(now, true)
	if err != nil {
		return err
	}
	return storeNodeKeys(cmd, c, s, keys)
}

func serviceKeys(cmd *cobra.Command) (keys []nodeKey, err error) {
	for _, f := range serviceFlags {
		if !cmd.Flags().Changed(f.Name) {
			continue
		}
		k := nodeKey{path: strings.Split(f.Key, ".")[1:]}
		list, _ := cmd.Flags().GetStringSlice(f.Name)
		switch text := cmd.Flag(f.Name).Value.String(); {
		case len(list) > 0:
			k.value = list
		case f.List || text == "":
		case f.Name == "ups":
			name, server, ok := strings.Cut(text, "@")
			if !ok {
				return nil, fmt.Errorf("%w: --ups: found %q, expected NAME@SERVER, such as rack@192.168.1.9", cli.ErrUsage, text)
			}
			keys, k = append(keys, nodeKey{[]string{"ups", "name"}, name}), nodeKey{[]string{"ups", "server"}, server}
		default:
			k.value = text
		}
		keys = append(keys, k)
	}
	if keys == nil {
		return nil, fmt.Errorf("%w: no flag says what to change", cli.ErrUsage)
	}
	return keys, nil
}

func setNodeKeys(cmd *cobra.Command, c *client.Client, keys []nodeKey) error {
	s, err := OwnText(cmd, c)
	if err != nil {
		return err
	}
	return storeNodeKeys(cmd, c, s, keys)
}

func storeNodeKeys(cmd *cobra.Command, c *client.Client, s *SettingsText, keys []nodeKey) error {
	for _, k := range keys {
		if err := s.SetNodeKey(k.value, k.path...); err != nil {
			return err
		}
	}
	parts := []settings.Flag{{Name: "ups", Key: "node.ups.name"}, {Name: "ups", Key: "node.ups.server"}, {Name: consoleLoginFlag, Key: "node.console.login"}}
	return StoreText(cmd, c, s, slices.Concat(serviceFlags, parts), false)
}
