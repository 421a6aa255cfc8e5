package bundlecmd

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/imagecheck"
	"ringo/config/settings"
	"ringo/config/strict"
	"ringo/ctl/cli"
	"ringo/ctl/localfile"
	"ringo/ctl/workstation"
	"ringo/internal/limits"
)

func New() *cobra.Command {
	var o makeOptions
	create := &cobra.Command{Use: "make DIR|ringo.yaml -o FILE", Short: "make a bundle from ringo.yaml and the files that it names", Args: cli.Exactly(1), RunE: untilInterrupt(o.run)}
	cli.OutputFileFlag(create, &o.output, "the bundle to write")
	create.Flags().StringVar(&o.files, "files", "", "the folder of the files (default: that of ringo.yaml)")
	create.Flags().StringVar(&o.keys, "keys", "", "the folder of the keys; none: the bundle has no keys (default: that of --config)")
	return cli.Group("bundle", "make and check bundles, which hold the settings and files that a node boots with", create,
		&cobra.Command{Use: "check FILE", Short: "validate a bundle, and show the resources that it needs", Args: cli.Exactly(1), RunE: untilInterrupt(bundleCheck)},
		&cobra.Command{Use: "list FILE", Short: "list the VMs, networks, pools, SANs and files of a bundle", Args: cli.Exactly(1), RunE: untilInterrupt(bundleList)})
}

// untilInterrupt lets Ctrl-C end a command that may block on a pipe. The
// command's output is buffered until it ends.
func untilInterrupt(run func(cmd *cobra.Command, file string, out io.Writer) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		text, err := cli.Interruptible(cmd.Context(), func() ([]byte, error) {
			var out bytes.Buffer
			err := run(cmd, args[0], &out)
			return out.Bytes(), err
		})
		_, unwritten := cmd.OutOrStdout().Write(text)
		return cmp.Or(err, unwritten)
	}
}

// makeOptions are the flags of bundle make.
type makeOptions struct{ output, files, keys string }

// defaultNodeName is the name of a node whose ringo.yaml has no node.name.
const defaultNodeName = "ringo"

// unnamedNodeNote tells the user of a node that they did not ask for. The key folder must record that node, because
// its certificate could not be revoked otherwise, and because a rotation must not leave a running node behind.
const unnamedNodeNote = "note: ringo.yaml has no node.name, so the bundle has keys for a node named %s, and each key rotation waits for that node.\n" +
	"If no machine will boot it, run ringoctl key revoke %[1]s, and make such bundles with --keys none.\n"

// run writes the bundle whole or not at all.
func (o *makeOptions) run(cmd *cobra.Command, config string, out io.Writer) error {
	if o.output == "" {
		return fmt.Errorf("%w: -o FILE is missing", cli.ErrUsage)
	}
	if workstation.IsFolder(config) {
		config = filepath.Join(config, bundle.ConfigName)
	}
	text, err := limits.ReadFile(config, limits.TextFile)
	if bundle.IsArchive(text) || err != nil && bundle.IsArchive(localfile.Head(config)) {
		return fmt.Errorf("%s is a bundle already; ringoctl bundle list shows what is in it", config)
	}
	if err != nil {
		return err
	}
	own, err := nodeKeys(cmd, o.keys)
	if err != nil {
		return err
	}
	in := inputs{folder: cmp.Or(o.files, filepath.Dir(config)), used: []string{config}}
	updates, err := in.microcode()
	if err != nil {
		return err
	}
	var archive bytes.Buffer
	if err := bundle.Make(&archive, text, in.read, append(own, updates...)...); err != nil {
		return fmt.Errorf("%s:\n%w", config, err)
	}
	b, err := bundle.Parse(archive.Bytes())
	if err == nil {
		err = checkFiles(b)
	}
	if err != nil {
		return fmt.Errorf("%s:\n%w", config, err)
	}
	if err := in.checkOutput(o.output); err != nil {
		return err
	}
	mode := fs.FileMode(0o644)
	if len(own) > 0 {
		mode = 0o600
	}
	if err := workstation.WriteFile(o.output, archive.Bytes(), mode); err != nil {
		return err
	}
	printNotes(out, b)
	if len(own) > 0 && b.Node.Name == defaultNodeName && settings.LineOf(text, "node.name") == 0 {
		fmt.Fprintf(out, unnamedNodeNote, defaultNodeName)
	}
	fmt.Fprintf(out, "%s: %d bytes\n", o.output, archive.Len())
	return nil
}

// checkFiles validates the content of a bundle's files.
func checkFiles(b *bundle.Bundle) error {
	if problems := imagecheck.Verify(b); len(problems) > 0 {
		return problems
	}
	return checkMicrocode(b)
}

// printNotes prints the warnings about ringo.yaml.
func printNotes(out io.Writer, b *bundle.Bundle) {
	damaged := new(strict.Checker).Check(b)
	for _, p := range damaged {
		p.Line, p.Err = settings.LineOf(b.Config(), p.Key), bundle.ErrNote
	}
	if all := slices.Concat(b.Notes, damaged); len(all) > 0 {
		fmt.Fprintln(out, all)
	}
}

func bundleCheck(_ *cobra.Command, name string, out io.Writer) error {
	b, err := workstation.ReadBundle(name)
	if err != nil {
		return err
	}
	if err := checkFiles(b); err != nil {
		return fmt.Errorf("%s:\n%w", name, err)
	}
	printNotes(out, b)
	fmt.Fprintf(out, "%s: sound; node %s, %d VMs, %s of memory for those that start by themselves\n",
		name, b.Node.Name, len(b.VMs), bundle.FormatSize(b.MemoryNeeded()))
	return nil
}

func bundleList(_ *cobra.Command, name string, out io.Writer) error {
	b, err := workstation.ReadBundle(name)
	if err != nil {
		return err
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "VM\tMACHINE\tMEMORY\tVCPUS\tSTART\tKERNEL\tINITRD")
	for _, v := range b.VMs {
		start := "no"
		if v.StartsWithNode() {
			start = strconv.Itoa(v.StartOrder)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s\t%s\t%s\n", v.Name, v.Machine,
			bundle.FormatSize(v.Memory), v.VCPUs, start, cli.OneLine(cmp.Or(v.Kernel, "-")), cli.OneLine(cmp.Or(v.Initrd, "-")))
	}
	listParts(w, b)
	fmt.Fprintln(w, "\nFILE\tBYTES")
	for _, f := range b.Files() {
		fmt.Fprintf(w, "%s\t%d\n", cli.OneLine(f.Name), len(f.Data))
	}
	return w.Flush()
}

// listParts prints a table for each other part that a bundle has. It shows no secrets.
func listParts(w io.Writer, b *bundle.Bundle) {
	head := ""
	row := func(table string, cells ...string) {
		if head != table {
			head = table
			fmt.Fprintln(w, "\n"+table)
		}
		for i := range cells {
			cells[i] = cmp.Or(cli.OneLine(cells[i]), "-")
		}
		fmt.Fprintln(w, strings.Join(cells, "\t"))
	}
	for _, n := range b.Networks {
		addresses := cli.Commas(n.Own.Addresses)
		if n.Own.DHCP {
			addresses = strings.TrimPrefix(addresses+",dhcp", ",")
		}
		if n.Own.SLAAC {
			addresses = strings.TrimPrefix(addresses+",slaac", ",")
		}
		row("NETWORK\tUPLINKS\tADDRESS\tROLES", n.Name, cli.Commas(n.Uplinks), addresses, cli.Commas(n.Roles))
	}
	for _, p := range b.Pools {
		row("POOL\tDEVICE", p.Name, p.Device+p.ID)
	}
	for _, s := range b.SANs {
		row("SAN\tTARGET\tPORTALS", s.Name, s.Target, cli.Commas(append(bundle.FormatWWPNs(s.WWPNs), s.Portals...)))
	}
	for _, s := range b.Shares {
		row("SHARE\tURL", s.Name, s.URL)
	}
	for _, v := range b.VMs {
		if c := v.CloudInit; c != nil {
			userData := c.UserData.File
			if c.UserData.Text != "" {
				userData = bundle.ConfigName
			}
			row("CLOUD-INIT\tHOSTNAME\tADDRESS\tSSH-KEYS\tUSER-DATA", v.Name, c.Hostname, cli.Commas(c.Addresses), fmt.Sprint(len(c.SSHKeys)), userData)
		}
	}
}

func NewFile() *cobra.Command {
	return cli.Group("file", "list the bundle's files", cli.TableOf((*client.Client).Node, client.Node.Files,
		[]any{"FILE", "SIZE"}, func(f *v1.File) []any { return []any{f.Name, cli.Size(f.Size)} }).List("list", "list the files of the bundle that the node has booted with"))
}
