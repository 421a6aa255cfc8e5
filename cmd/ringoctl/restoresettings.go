package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ringo/internal/backup"
)

// writeSettings makes a folder with the files of a backup of settings, and prints the commands that apply them.
func writeSettings(out io.Writer, s *backup.Settings, dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return fmt.Errorf("--into: %w", err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	say := func(format string, args ...any) { fmt.Fprintln(out, printable(fmt.Sprintf(format, args...))) }
	write := func(name, text string) string {
		if err == nil {
			err = root.WriteFile(name, []byte(text), 0o600)
		}
		return filepath.Join(dir, name)
	}
	say("# Nothing was sent to a node. Run those of these commands that you need.")
	for _, what := range s.Omitted {
		say("# not in the backup: %s", what)
	}
	nodes := slices.Sorted(maps.Keys(s.Nodes))
	for _, node := range nodes {
		say("ringoctl --node %s apply -f %s", node, write("node-"+node+".yaml", s.Nodes[node]))
	}
	if s.Users != nil {
		defer say("ringoctl user import %s", write("users.json", string(s.Users)+"\n")) // last, when the cluster passes them on
	}
	c := s.Cluster
	if c == nil {
		return err
	}
	say("ringoctl cluster create %s", c.Name)
	say("# on each other node: ringoctl node join ADDRESS")
	if s.Shared != "" {
		say("ringoctl cluster apply -f %s", write("cluster.yaml", s.Shared))
	}
	if c.QuorumDisk != "" {
		say("ringoctl cluster quorum-disk %s", c.QuorumDisk)
	}
	if c.PreferredSite != "" {
		say("ringoctl cluster prefer-site %s", c.PreferredSite)
	}
	for _, p := range s.Pools {
		say("# for a pool whose LUNs still have its data, take ringoctl pool adopt instead")
		say("ringoctl pool create %s %s --copies %d", p.Name, strings.Join(p.LUNs, " "), p.Copies)
	}
	for _, v := range c.VMs {
		say("# for a VM with a backup, take ringoctl backup restore instead")
		say("ringoctl vm create -f %s", write("vm-"+v.Name+".yaml", v.Text))
		flags := fmt.Sprintf(" --priority %d", v.Protection.Priority)
		if v.Protection.Apart != "" {
			flags += fmt.Sprintf(" --anti-affinity %q", v.Protection.Apart)
		}
		if v.Protection.Site != "" {
			flags += " --site " + v.Protection.Site
		}
		say("ringoctl vm protect %s%s", v.Name, flags)
	}
	if c.Failover > 0 {
		say("ringoctl cluster set --failover %d", c.Failover)
	}
	return err
}
