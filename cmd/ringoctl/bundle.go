package main

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"text/tabwriter"

	"ringo/api/bundle"
	"ringo/config/imagecheck"
	"ringo/config/settings"
	"ringo/config/strict"
	"ringo/ctl/workstation"
	"ringo/internal/limits"
)

// bundleMake makes a bundle. It writes the file whole or not at all. The
// files are beside ringo.yaml, or in the folder that -files names.
func bundleMake(args []string, out io.Writer) error {
	flags := flag.NewFlagSet("bundle make", flag.ContinueOnError)
	output := flags.String("o", "", "file to write")
	folder := flags.String("files", "", "folder of the files")
	secrets := flags.String("keys", "", "folder of the keys; none: the bundle has no keys")
	rest, err := arguments(flags, args, 1)
	if err != nil {
		return err
	}
	if *output == "" {
		return fmt.Errorf("%w: -o FILE is missing", errUsage)
	}
	config := rest[0]
	if workstation.IsFolder(config) {
		config = filepath.Join(config, bundle.ConfigName)
	}
	text, err := limits.ReadFile(config, limits.TextFile)
	if bundle.IsArchive(text) || err != nil && bundle.IsArchive(headOf(config)) {
		return fmt.Errorf("%s is a bundle already; ringoctl bundle list shows what is in it", config)
	}
	if err != nil {
		return err
	}
	if *folder == "" {
		*folder = filepath.Dir(config)
	}
	own, err := nodeKeys(*secrets)
	if err != nil {
		return err
	}
	in := inputs{folder: *folder, used: []string{config}}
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
	if err := in.checkOutput(*output); err != nil {
		return err
	}
	mode := fs.FileMode(0o644)
	if len(own) > 0 {
		mode = 0o600
	}
	if err := workstation.WriteFile(*output, archive.Bytes(), mode); err != nil {
		return err
	}
	printNotes(out, b)
	fmt.Fprintf(out, "%s: %d bytes\n", *output, archive.Len())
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

// readBundle parses the one bundle that the arguments name.
func readBundle(name string, args []string) (string, *bundle.Bundle, error) {
	rest, err := arguments(flag.NewFlagSet(name, flag.ContinueOnError), args, 1)
	if err != nil {
		return "", nil, err
	}
	b, err := workstation.ReadBundle(rest[0])
	return rest[0], b, err
}

func bundleCheck(args []string, out io.Writer) error {
	name, b, err := readBundle("bundle check", args)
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

func bundleList(args []string, out io.Writer) error {
	_, b, err := readBundle("bundle list", args)
	if err != nil {
		return err
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "VM\tMACHINE\tMEMORY\tVCPUS\tSTART\tKERNEL\tINITRD")
	for _, v := range b.VMs {
		start := "no"
		if v.Autostart {
			start = strconv.Itoa(v.StartOrder)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s\t%s\t%s\n", v.Name, v.Machine,
			bundle.FormatSize(v.Memory), v.VCPUs, start, oneLine(cmp.Or(v.Kernel, "-")), oneLine(cmp.Or(v.Initrd, "-")))
	}
	listParts(w, b)
	fmt.Fprintln(w, "\nFILE\tBYTES")
	for _, f := range b.Files() {
		fmt.Fprintf(w, "%s\t%d\n", oneLine(f.Name), len(f.Data))
	}
	return w.Flush()
}
