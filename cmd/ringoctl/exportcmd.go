package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/transfer"
	"ringo/ctl/vmexport"
)

// exportVMCommand writes a VM to files that other hypervisors read.
func (r *remote) exportVMCommand() *cobra.Command {
	var skip []string
	c := &cobra.Command{
		Use: "export NAME FILE.ova|FILE.qcow2", Args: exactly(2), ValidArgsFunction: r.vmNames(),
		Short: "write a VM to this PC as an OVA appliance, or its disks as qcow2 images",
		Long: "Exports all disks at one instant, also while the VM runs. With several disks, the qcow2 images are\n" +
			"FILE-disk0.qcow2 and so on. No file is overwritten.",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			e := &vmExport{cmd: cmd, vm: args[0], file: args[1], ova: strings.EqualFold(filepath.Ext(args[1]), ".ova")}
			if !e.ova && !strings.EqualFold(filepath.Ext(e.file), ".qcow2") {
				return fmt.Errorf("%w: found the file %q, expected one that ends in .ova or .qcow2", errUsage, e.file)
			}
			skipped, err := parseSkipped(skip, args[:1])
			if err != nil {
				return err
			}
			site, err := transfer.Survey(cmd.Context(), c)
			if err == nil {
				e.client, err = site.Locate(e.vm, r.via != "")
			}
			if err != nil {
				return err
			}
			defer e.removeTemporary()
			return e.run(skipped[e.vm])
		}),
	}
	c.Flags().StringArrayVar(&skip, "skip-disk", nil, "leave out a disk, by its volume or its number from 0")
	return c
}

// vmExport is one run of vm export. Files get their names when all are whole.
type vmExport struct {
	cmd       *cobra.Command
	client    *client.Client
	vm, file  string
	ova       bool
	temporary []*os.File
}

func (e *vmExport) run(skip v1.NewExport) error {
	ctx := e.cmd.Context()
	x, err := transfer.Open(ctx, e.client, e.vm, skip)
	if err != nil {
		return err
	}
	names, err := e.names(&x)
	for i := 0; i < len(x.Disks) && err == nil; i++ {
		err = e.download(&x, x.Disks[i])
	}
	if err = cmp.Or(err, transfer.Close(ctx, e.client, e.vm, &x)); err == nil && e.ova {
		err = e.pack(&x)
	}
	if err != nil {
		return err
	}
	if err := publishFiles(e.temporary[len(e.temporary)-len(names):], names); err != nil {
		return err
	}
	fmt.Fprintln(e.cmd.OutOrStdout(), strings.Join(names, "\n"))
	for _, what := range x.Omitted {
		note(e.cmd, e.vm)("not in the export: %s", what)
	}
	if !e.ova {
		note(e.cmd, e.vm)("not in the export: the VM's definition; an OVA has a part of it, and a backup all")
	} else if keys := settingsNotInOVA(&x); keys != "" {
		note(e.cmd, e.vm)("not in the export: %s", keys)
	}
	if e.ova && x.Definition.Firmware == "" {
		note(e.cmd, e.vm)("the node loads its kernel; elsewhere it boots only if its first disk has a boot loader for BIOS")
	}
	return nil
}

// publishFiles closes temporary files and gives them their names: all or none, and none that exists.
func publishFiles(temporary []*os.File, names []string) (err error) {
	for _, f := range temporary {
		if err := cmp.Or(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	for i, name := range names {
		var claim *os.File // not every file system has hard links, or a rename that keeps its target
		if claim, err = os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600); errors.Is(err, fs.ErrExist) {
			return errFileExists(name)
		} else if err != nil {
			return err
		}
		defer func() {
			if err != nil {
				_ = os.Remove(name)
			}
		}()
		if err = cmp.Or(claim.Close(), os.Rename(temporary[i].Name(), name)); err != nil {
			return err
		}
	}
	return nil
}

func errFileExists(name string) error { return fmt.Errorf("there is a file %s already", name) }

// names gives the files that the user gets, none of which exists.
func (e *vmExport) names(x *v1.Export) (all []string, err error) {
	if len(x.Disks) == 0 {
		return nil, fmt.Errorf("VM %s has no disk that can be exported: only volumes, LUNs and disks of the machine can", e.vm)
	}
	for _, d := range x.Disks {
		if e.ova && (d.Size > vmexport.MaxVMDK || d.Sector != 512) {
			return nil, fmt.Errorf("disk %d has %s in sectors of %d bytes, and an OVA takes at most 2T in sectors of 512; export to qcow2", d.Number, size(d.Size), d.Sector)
		}
		all = append(all, fmt.Sprintf("%s-disk%d.qcow2", strings.TrimSuffix(e.file, filepath.Ext(e.file)), d.Number))
	}
	if e.ova || len(all) == 1 {
		all = []string{e.file}
	}
	for _, name := range all {
		if _, err := os.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
			return nil, cmp.Or(err, errFileExists(name))
		}
	}
	return all, nil
}

func (e *vmExport) create() (*os.File, error) {
	f, err := os.CreateTemp(filepath.Dir(e.file), filepath.Base(e.file)+".*.tmp")
	if err == nil {
		e.temporary = append(e.temporary, f)
	}
	return f, err
}

func (e *vmExport) removeTemporary() {
	for _, f := range e.temporary { // some were closed and renamed
		_ = f.Close()
		_ = os.Remove(f.Name())
	}
}

func (e *vmExport) download(x *v1.Export, d v1.ExportDisk) error {
	f, err := e.create()
	if err != nil {
		return err
	}
	image := vmexport.NewQcow2(f, d.Size)
	if e.ova {
		image = vmexport.NewVMDK(f, d.Size)
	}
	p := newProgress(e.cmd.ErrOrStderr(), d.Source)
	defer p.end()
	err = e.client.Exports().Download(e.cmd.Context(), e.vm, x.ID, d, 0, false, func(at, zeroes uint64, data []byte) error {
		p.show(at+zeroes+uint64(len(data)), d.Size)
		return image.Write(at, zeroes, data)
	})
	if err != nil {
		return err
	}
	return image.Finish()
}

// pack makes the appliance of the images.
func (e *vmExport) pack(x *v1.Export) error {
	var images []vmexport.File
	for _, f := range e.temporary {
		n, err := f.Seek(0, io.SeekEnd)
		if err != nil {
			return err
		}
		images = append(images, vmexport.File{ReaderAt: f, Size: n})
	}
	f, err := e.create()
	if err != nil {
		return err
	}
	return vmexport.WriteOVA(f, x, images)
}
