package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/keys"
	"ringo/ctl/workstation"
)

// exportFolder makes a folder for the --config of another PC: write puts the keys there, and the nodes are
// those that this PC knows.
func (r *remote) exportFolder(cmd *cobra.Command, dir string, write func(*keys.Folder) error) error {
	_, err := r.synced(cmd, func(f *keys.Folder) error {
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
		if name, address, ok := strings.Cut(r.node, "="); ok {
			exported.Nodes[name], exported.Current = address, name
		}
		if len(exported.Nodes) == 0 {
			warn(cmd, []string{"this PC knows no node, so the folder's user has to name one with: ringoctl context set NAME ADDRESS"})
		}
		return exported.Save(dir)
	})
	return err
}
