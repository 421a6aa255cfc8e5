package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/internal/limits"
)

// savedUsers returns the users and tokens for a backup; nil for a node that has only those of its bundle.
// The secrets come from the key folder, after an exchange with the nodes.
func (r *remote) savedUsers(cmd *cobra.Command, c *client.Client, secrets bool) (json.RawMessage, error) {
	saved, err := c.Access().Saved(cmd.Context())
	if lacksRoute(err) && !secrets {
		return nil, nil
	}
	if err != nil && !lacksRoute(err) {
		return nil, err
	}
	if secrets {
		_, err := r.synced(cmd, func(f *keys.Folder) error {
			saved = f.Save(saved.Tokens)
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("--with-secrets needs the key folder: %w", err)
		}
	}
	return json.Marshal(saved)
}

func (r *remote) importUsersCommand() *cobra.Command {
	return &cobra.Command{
		Use: "import FILE", Short: "bring back the users and revocations of a backup of the settings; later changes stay", Args: exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			text, err := readInput(cmd, args[0], limits.KeysFile)
			if err != nil {
				return err
			}
			var saved keys.Saved
			if json.Unmarshal(text, &saved) != nil || len(saved.Users) == 0 {
				return fmt.Errorf("%s is not the users.json that ringoctl backup restore writes", args[0])
			}
			return r.importUsers(cmd, saved)
		},
	}
}

// importUsers changes the key folder and the nodes. Only these keep the records of tokens.
func (r *remote) importUsers(cmd *cobra.Command, saved keys.Saved) error {
	var folder *keys.Folder
	var locked []string
	warned, err := r.synced(cmd, func(f *keys.Folder) (err error) {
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
	s, err := r.newUserSync(folder)
	if err != nil {
		return err
	}
	defer s.close()
	warned = warned || len(s.nodes) == 0
	for _, name := range slices.Sorted(maps.Keys(s.nodes)) {
		answer, err := s.nodes[name].Access().Exchange(cmd.Context(), keys.Directory{Tokens: saved.Tokens})
		warned = warned || err != nil || len(answer.Warnings) > 0
	}
	if warned {
		return errors.New("not all nodes have stored the users and the revocations; repeat this when they answer")
	}
	return nil
}
