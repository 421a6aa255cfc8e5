package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/ctl/workstation"
)

// Context holds the global flags: which node to talk to, and how to print.
type Context struct {
	Folder string // of the keys
	Node   string // NAME or NAME=ADDRESS
	Via    string // the member of the cluster that answers (--on)
	Output string
	Dial   client.Dialer // nil for this computer's network; a simulation sets it

	waiting *waitingLine // nil without a terminal
}

type contextKey struct{}

// From returns the Context of a running command.
func From(cmd *cobra.Command) *Context { return cmd.Context().Value(contextKey{}).(*Context) }

// KeyFolder returns the folder that holds the keys and the contexts.
func KeyFolder(cmd *cobra.Command) (string, error) {
	if given := cmp.Or(From(cmd).Folder, os.Getenv("RINGO_CONFIG")); given != "" {
		return given, nil
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("where the keys are is not known, name their folder by --config: %w", err)
	}
	return filepath.Join(dir, "ringo"), nil
}

// OpenKeys opens the key folder.
func OpenKeys(cmd *cobra.Command) (*keys.Folder, error) {
	dir, err := KeyFolder(cmd)
	if err != nil {
		return nil, err
	}
	folder, err := keys.Open(dir)
	if errors.Is(err, keys.ErrNone) {
		if _, notExported := keys.ReadCredentials(dir); notExported == nil {
			return nil, fmt.Errorf("%w of the CA in %s, only those of a user; this needs the key folder", keys.ErrNone, dir)
		}
	}
	return folder, err
}

// Contexts returns the nodes that this PC knows, and the folder in which they are saved.
func Contexts(cmd *cobra.Command) (c *workstation.Contexts, dir string, err error) {
	if dir, err = KeyFolder(cmd); err == nil {
		c, err = workstation.ReadContexts(dir)
	}
	return c, dir, err
}

// AddressOf returns the address of the context called name. If there is no such
// context, it returns name itself.
func AddressOf(cmd *cobra.Command, name string) string {
	if c, _, err := Contexts(cmd); err == nil {
		return cmp.Or(c.Nodes[name], name)
	}
	return name
}

// Addresses maps node names to addresses, for all contexts and for --node
// NAME=ADDRESS.
func Addresses(cmd *cobra.Command) (map[string]string, error) {
	c, _, err := Contexts(cmd)
	if err != nil {
		return nil, err
	}
	all := map[string]string{}
	maps.Copy(all, c.Nodes)
	if name, address, ok := strings.Cut(From(cmd).Node, "="); ok {
		all[name] = address
	}
	return all, nil
}

// choose finds the name and the address of the node to talk to.
func choose(cmd *cobra.Command) (name, address string, err error) {
	if name, address, ok := strings.Cut(From(cmd).Node, "="); ok {
		return name, address, nil
	}
	c, _, err := Contexts(cmd)
	if err != nil {
		return "", "", err
	}
	if name = cmp.Or(From(cmd).Node, c.Current); c.Nodes[name] != "" {
		return name, c.Nodes[name], nil
	}
	if len(c.Nodes) == 0 {
		return "", "", errors.New("no node is known; adopt a new one with ringoctl node adopt, or name an installed one with: ringoctl context set NAME ADDRESS")
	}
	return "", "", fmt.Errorf("found the node %q, there are %s; name another with: ringoctl context set NAME ADDRESS", name, strings.Join(slices.Sorted(maps.Keys(c.Nodes)), ", "))
}

// ClientConfig says how to reach the chosen node.
func ClientConfig(cmd *cobra.Command) (none client.Config, err error) {
	dir, err := KeyFolder(cmd)
	if err != nil {
		return none, err
	}
	name, address, err := choose(cmd)
	if err != nil {
		return none, err
	}
	c, err := client.Keys(dir)
	if errors.Is(err, fs.ErrNotExist) { // the user has no certificate, and logs in
		if c.Rotated, err = keys.ReadTrust(dir); err == nil {
			c.Authority = c.Rotated.Authorities[0]
		}
	}
	if errors.Is(err, keys.ErrNone) {
		return none, fmt.Errorf("%w; then make the node's bundle anew, so that it has its own", err)
	}
	if err != nil {
		return none, err
	}
	c.Address = address
	c.Node = name
	c.Token = os.Getenv("RINGO_TOKEN")
	c.Via = From(cmd).Via
	c.Dial = From(cmd).Dial
	if c.Token == "" {
		c.Token, err = workstation.Session(dir, name)
	}
	return c, err
}

// Connect makes a client for the chosen node.
func Connect(cmd *cobra.Command) (*client.Client, error) {
	c, err := ClientConfig(cmd)
	if err != nil {
		return nil, err
	}
	return client.New(c), nil
}

// NodeFunc is the body of a command that talks to a node.
type NodeFunc = func(cmd *cobra.Command, c *client.Client, args []string) error

// OnNode turns f into a cobra RunE that connects to the chosen node. Afterwards
// it warns if an answer was stale or incomplete.
func OnNode(f NodeFunc) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c, err := Connect(cmd)
		if err != nil {
			return err
		}
		defer c.Close()
		err = f(cmd, c, args)
		if c.Stale() {
			Warn(cmd, []string{"the node has no quorum, so what it says of the cluster may be outdated"})
		}
		if missing := c.Missing(); missing != "" {
			Warn(cmd, []string{"the list is partial, since these do not answer: " + missing})
		}
		return suggestOtherNodes(cmd, err)
	}
}

// suggestOtherNodes adds the other contexts to the error of a default node that is unreachable.
func suggestOtherNodes(cmd *cobra.Command, err error) error {
	failed, ok := errors.AsType[*url.Error](err)
	if !ok || From(cmd).Node != "" || errors.Is(err, context.Canceled) {
		return err
	}
	c, _, unreadable := Contexts(cmd)
	if unreadable != nil || len(c.Nodes) < 2 || !strings.Contains(failed.URL, c.Nodes[c.Current]) {
		return err
	}
	delete(c.Nodes, c.Current)
	return fmt.Errorf("%w\n%s is unreachable; choose another node with --node or ringoctl context use: %s",
		err, c.Current, strings.Join(slices.Sorted(maps.Keys(c.Nodes)), ", "))
}
