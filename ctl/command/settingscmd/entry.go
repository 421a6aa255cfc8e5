package settingscmd

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/settings"
	"ringo/ctl/cli"
	"ringo/internal/limits"
)

func entryCommand(use, about string, flags []settings.Flag) *cobra.Command {
	c := &cobra.Command{Use: use, Short: about, Args: cli.Exactly(1)}
	for _, f := range flags {
		c.Flags().StringSlice(f.Name, nil, f.Help)
	}
	return c
}

func CreateEntry(use, about, list string, flags []settings.Flag) *cobra.Command {
	c := entryCommand(use, about, flags)
	c.RunE = onChosenNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		shared, err := sharedText(cmd, c)
		if err != nil {
			return err
		}
		own, err := OwnText(cmd, c)
		if err != nil {
			return err
		}
		s := cmp.Or(shared, own)
		if s.Has(list, args[0]) {
			return &v1.Error{Status: http.StatusConflict, Found: fmt.Sprintf("%s has %s already", list, args[0])}
		}
		replaces := own.Has(list, args[0])
		text, err := definitionOf(cmd, args[0], flags, s.shared)
		if err == nil {
			err = s.Put(list, args[0], text)
		}
		if err == nil {
			err = StoreText(cmd, c, s, flags, false)
		}
		if err == nil && replaces {
			// This is no error, since it is how the nodes' own entries become one of the cluster.
			cli.Warn(cmd, []string{fmt.Sprintf("the node had its own %s, which the cluster's definition replaces: "+
				"keys that you left out may have their defaults now", args[0])})
		}
		return err
	})
	return c
}

func SetEntry(about, list string, flags []settings.Flag) *cobra.Command {
	return SetEntryAfter(about, list, flags, func(*cobra.Command, *SettingsText, string) error { return nil })
}

// SetEntryAfter is SetEntry with a first step, which sees the present text and may set flags.
func SetEntryAfter(about, list string, flags []settings.Flag, prepare func(cmd *cobra.Command, s *SettingsText, name string) error) *cobra.Command {
	c := entryCommand("set NAME [flags]", about, flags)
	c.Long = "Changes the cluster's definition, on all nodes, or else the node's own. A flag replaces all values\n" +
		"of its key, and an empty one removes the key."
	c.RunE = onChosenNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		given := false
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { given = given || f.Changed })
		if !given {
			return fmt.Errorf("%w: no flag says what to change", cli.ErrUsage)
		}
		s, err := textWith(cmd, c, list, args[0])
		if err == nil {
			err = prepare(cmd, s, args[0])
		}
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
		return storeEntry(cmd, c, s, flags, args[0])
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
		return storeEntry(cmd, c, s, nil, args[0])
	})}
}

// storeEntry stores the edit of an existing entry. If the entry is one member's
// own, it tells the user that the other members do not get the change.
func storeEntry(cmd *cobra.Command, c *client.Client, s *SettingsText, flags []settings.Flag, name string) error {
	err := StoreText(cmd, c, s, flags, true)
	if err == nil && s.member {
		fmt.Fprintf(cmd.ErrOrStderr(), "Only one node has changed, since the cluster does not define %s. --on NODE changes another one.\n", name)
	}
	return err
}

// definitionOf makes YAML of the flags.
func definitionOf(cmd *cobra.Command, name string, flags []settings.Flag, clustered bool) ([]byte, error) {
	common, nodes := settings.Values{}, map[string]settings.Values{}
	for _, f := range flags {
		values, _ := cmd.Flags().GetStringSlice(f.Name)
		if len(values) == 0 && cmd.Flags().Changed(f.Name) {
			values = []string{""}
		}
		for _, v := range values {
			to := common
			if node, own, ok := f.CutNode(v); ok {
				if !clustered {
					return nil, fmt.Errorf("%w: --%s %s: NODE= is for what a cluster defines; --on NODE chooses whose own definition changes", cli.ErrUsage, f.Name, v)
				}
				if nodes[node] == nil {
					nodes[node] = settings.Values{}
				}
				to, v = nodes[node], own
			} else if clustered && f.Name == "address" && strings.Contains(v, "/") {
				return nil, fmt.Errorf("%w: --address %s would be that of all nodes; give NODE=%[2]s", cli.ErrUsage, v)
			}
			if strings.HasSuffix(f.Name, "-file") && v != "" {
				text, err := cli.ReadInput(cmd, v, limits.TextFile)
				if v = strings.TrimRight(strings.TrimPrefix(string(text), "\uFEFF"), "\r\n"); err == nil && v == "" {
					err = errors.New("the file is empty")
				}
				if err != nil {
					return nil, fmt.Errorf("--%s: %w", f.Name, err)
				}
			}
			if !to.Add(f, v) {
				return nil, fmt.Errorf("%w: --%s takes one value", cli.ErrUsage, f.Name)
			}
		}
	}
	return common.Definition(name, nodes)
}

// SettingsText is a node's ringo.yaml, or the settings that its cluster defines
// for all nodes.
type SettingsText struct {
	*settings.Tree
	version string
	shared  bool
	member  bool // the node is in a cluster, but this is its own text
}

func (s *SettingsText) Has(list, name string) bool {
	text, _ := s.Get(list, name)
	return text != nil
}

func readText(now v1.Settings, shared bool) (*SettingsText, error) {
	t, err := settings.Read([]byte(now.Text))
	return &SettingsText{Tree: t, version: now.Version, shared: shared}, err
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
		member := s != nil
		if s, err = OwnText(cmd, c); err == nil {
			s.member = member
		}
	}
	if err == nil && !s.Has(list, name) {
		err = &v1.Error{Status: http.StatusNotFound, Found: fmt.Sprintf("%s has no %s", list, name)}
	}
	return s, err
}

// StoreText applies an edited text. existing is true if the edit changes an
// entry that already existed.
func StoreText(cmd *cobra.Command, c *client.Client, s *SettingsText, flags []settings.Flag, existing bool) error {
	ctx := cmd.Context()
	text, err := s.Text()
	if err != nil {
		return err
	}
	if !s.shared {
		if err := applyOwn(cmd, c, s.version, text); err != nil || !existing {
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

// applyOwn replaces a node's ringo.yaml, and prints the node's warning.
func applyOwn(cmd *cobra.Command, c *client.Client, version string, text []byte) error {
	done, err := c.Settings().Replace(cmd.Context(), version, string(text))
	if done.Warning != "" {
		cli.Warn(cmd, []string{done.Warning})
	}
	return err
}

// byFlags makes an error name flags in the place of lines and keys.
func byFlags(err error, flags []settings.Flag) error {
	e, ok := errors.AsType[*v1.Error](err)
	if !ok || e.Status != http.StatusUnprocessableEntity {
		return err
	}
	return &v1.Error{Status: e.Status, Found: settings.ByFlags(e.Found, flags)}
}
