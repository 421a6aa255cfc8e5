package usercmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/workstation"
	"ringo/internal/limits"
)

const (
	// ReachTime is how long a node may take to report its users. spreadTime is
	// how long it may take to accept a change and pass it on.
	ReachTime  = 5 * time.Second
	spreadTime = 20 * time.Second
)

// UserSync synchronises the users in the key folder with the users on the nodes
// that this PC knows.
type UserSync struct {
	folder   *keys.Folder
	nodes    map[string]*client.Client // that have answered so far
	warnings []string
}

// NewUserSync prepares the exchange with all contexts, and with the node of --node NAME=ADDRESS.
func NewUserSync(cmd *cobra.Command, f *keys.Folder) (*UserSync, error) {
	addresses, err := cli.Addresses(cmd)
	if err != nil {
		return nil, err
	}
	s := &UserSync{folder: f, nodes: map[string]*client.Client{}}
	for name, address := range addresses {
		s.nodes[name] = client.New(client.Config{Address: address, Node: name, Authority: f.Authority(), Rotated: &keys.Credentials{Trust: f.Trust()}, Token: f.SystemToken()})
	}
	return s, nil
}

func (s *UserSync) Close() {
	for _, c := range s.nodes {
		c.Close()
	}
}

// Pull merges the changes made on the nodes into the folder. A node that fails
// is not asked again.
func (s *UserSync) Pull(ctx context.Context) error {
	names := slices.Sorted(maps.Keys(s.nodes))
	answers, errs := make([]keys.Exchange, len(names)), make([]error, len(names))
	ctx, cancel := context.WithTimeout(ctx, ReachTime)
	defer cancel()
	var all sync.WaitGroup
	for i, name := range names {
		all.Go(func() { answers[i], errs[i] = s.nodes[name].Access().Exchange(ctx, keys.Directory{}) })
	}
	all.Wait()
	for i, name := range names {
		if errs[i] != nil {
			s.dropNode(name, errs[i])
		} else if err := s.folder.Merge(answers[i].Changes); err != nil {
			return err
		}
	}
	return nil
}

// push gives the folder's users to one node after the other. The first of a cluster tells the rest.
func (s *UserSync) push(ctx context.Context) {
	for _, name := range slices.Sorted(maps.Keys(s.nodes)) {
		ctx, cancel := context.WithTimeout(ctx, spreadTime)
		answer, err := s.nodes[name].Access().Exchange(ctx, s.folder.Changes())
		cancel()
		s.warnings = append(s.warnings, answer.Warnings...)
		if err != nil {
			s.dropNode(name, err)
		}
	}
}

func (s *UserSync) dropNode(name string, err error) {
	s.nodes[name].Close()
	delete(s.nodes, name)
	if _, refused := errors.AsType[*v1.Error](err); refused {
		s.warnings = append(s.warnings, keys.Refusal(name))
		return
	}
	s.warnings = append(s.warnings, fmt.Sprintf("node %s does not answer; it learns of changes from its cluster, by ringoctl user sync, or by a new bundle: %v", name, err))
}

// exportFolder creates a folder that another PC can use as its --config. write
// puts the keys there, and exportFolder adds this PC's contexts.
func exportFolder(cmd *cobra.Command, dir string, write func(*keys.Folder) error) error {
	_, err := withUserSync(cmd, func(f *keys.Folder) error {
		own, _ := os.Stat(f.Path)
		if other, err := os.Stat(dir); err == nil && os.SameFile(own, other) {
			return fmt.Errorf("%s is the folder of this PC's own keys; choose another", dir)
		}
		known, err := workstation.ReadContexts(f.Path)
		if err != nil {
			return err
		}
		exported, err := workstation.ReadContexts(dir)
		if err != nil {
			return err
		}
		if err := write(f); err != nil {
			return err
		}
		maps.Copy(exported.Nodes, known.Nodes)
		exported.Current = cmp.Or(exported.Current, known.Current)
		if name, address, ok := strings.Cut(cli.From(cmd).Node, "="); ok {
			exported.Nodes[name], exported.Current = address, name
		}
		if len(exported.Nodes) == 0 {
			cli.Warn(cmd, []string{"this PC knows no node, so the folder's user has to name one with: ringoctl context set NAME ADDRESS"})
		}
		return exported.Save(dir)
	})
	return err
}

// SavedUsers returns the users and tokens for a backup. It returns nil for an
// old node that knows only the users in its bundle. The secrets come from the
// key folder, after it has been synchronised with the nodes.
func SavedUsers(cmd *cobra.Command, c *client.Client, secrets bool) (json.RawMessage, error) {
	saved, err := c.Access().Saved(cmd.Context())
	if cli.LacksRoute(err) && !secrets {
		return nil, nil
	}
	if err != nil && !cli.LacksRoute(err) {
		return nil, err
	}
	if secrets {
		_, err := withUserSync(cmd, func(f *keys.Folder) error {
			withSecrets := f.Save(saved.Tokens)
			saved.Users, saved.Secrets = withSecrets.Users, withSecrets.Secrets
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("--with-secrets needs the key folder: %w", err)
		}
	}
	return json.Marshal(saved)
}

func importUsersCommand() *cobra.Command {
	return &cobra.Command{
		Use: "import FILE", Short: "bring back the users and revocations of a backup of the settings; later changes stay", Args: cli.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			text, err := cli.ReadInput(cmd, args[0], limits.KeysFile)
			if err != nil {
				return err
			}
			var saved keys.Saved
			if json.Unmarshal(text, &saved) != nil || len(saved.Users) == 0 {
				return fmt.Errorf("%s is not the users.json that ringoctl backup restore writes", args[0])
			}
			return importUsers(cmd, saved)
		},
	}
}

// importUsers changes the key folder and the nodes. Only these keep groups, roles and the records of tokens.
func importUsers(cmd *cobra.Command, saved keys.Saved) error {
	var folder *keys.Folder
	var locked []string
	warned, err := withUserSync(cmd, func(f *keys.Folder) (err error) {
		folder = f
		locked, err = f.Restore(saved)
		return err
	})
	if err != nil {
		return err
	}
	for _, name := range locked {
		fmt.Fprintf(cmd.OutOrStdout(), "%s: cannot log in by password yet; run: ringoctl user password %[1]s\n", name)
	}
	s, err := NewUserSync(cmd, folder)
	if err != nil {
		return err
	}
	defer s.Close()
	warned = warned || len(s.nodes) == 0
	for _, name := range slices.Sorted(maps.Keys(s.nodes)) {
		answer, err := s.nodes[name].Access().Exchange(cmd.Context(), saved.OfNodes())
		warned = warned || err != nil || len(answer.Warnings) > 0
	}
	if warned {
		return errors.New("not all nodes have stored the users and the revocations; repeat this when they answer")
	}
	return nil
}
