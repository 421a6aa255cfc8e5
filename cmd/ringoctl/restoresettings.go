package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"ringo/control/backup"
	"ringo/internal/shell"
)

// writeSettings makes a folder with the files of a backup of settings, and prints the commands that apply them.
func writeSettings(out io.Writer, s *backup.Settings, dir string) error {
	if err := makeInto(dir); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	say := func(comment string) { fmt.Fprintln(out, comment) }
	command := func(words ...string) { fmt.Fprintln(out, "ringoctl", shell.Join(words...)) }
	write := func(name, text string) string {
		if err == nil {
			err = root.WriteFile(name, []byte(text), 0o600)
		}
		return filepath.Join(dir, name)
	}
	say("# Nothing was sent to a node. Run those of these commands that you need.")
	for _, what := range s.Omitted {
		say("# not in the backup: " + shell.Quote(what)) // zsh runs what is pasted behind a #
	}
	nodes := slices.Sorted(maps.Keys(s.Nodes))
	for _, node := range nodes {
		command("--node", node, "apply", "-f", write("node-"+node+".yaml", s.Nodes[node]))
	}
	if s.Users != nil {
		defer command("user", "import", write("users.json", string(s.Users)+"\n")) // last, when the cluster passes them on
	}
	c := s.Cluster
	if c == nil {
		return err
	}
	command("cluster", "create", c.Name)
	say("# on each other node: ringoctl node join ADDRESS")
	if s.Shared != "" {
		command("cluster", "apply", "-f", write("cluster.yaml", s.Shared))
	}
	if c.QuorumDisk != "" {
		command("cluster", "quorum-disk", c.QuorumDisk)
	}
	if c.PreferredSite != "" {
		command("cluster", "prefer-site", c.PreferredSite)
	}
	for _, p := range s.Pools {
		say("# for a pool whose LUNs still have its data, take ringoctl pool adopt instead")
		command(slices.Concat([]string{"pool", "create", p.Name}, p.LUNs, []string{"--copies", strconv.Itoa(p.Copies)})...)
	}
	for _, v := range c.VMs {
		say("# for a VM with a backup, take ringoctl backup restore instead")
		command("vm", "create", "-f", write("vm-"+v.Name+".yaml", v.Text))
		command(append([]string{"vm", "protect", v.Name}, protectWords(v.Protection)...)...)
	}
	if c.AutoBalance {
		command("cluster", "set", "--balance", "auto")
	}
	if c.Failover > 0 {
		command("cluster", "set", "--failover", strconv.Itoa(c.Failover))
	}
	return err
}
