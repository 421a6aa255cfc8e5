package vmcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/control/vm/vmexport"
	"ringo/ctl/cli"
	"ringo/ctl/localfile"
	"ringo/ctl/transfer"
)

// exportVMCommand writes a VM to files that other hypervisors read.
func exportVMCommand() *cobra.Command {
	var skip []string
	c := &cobra.Command{
		Use: "export NAME[@SNAPSHOT] FILE.ova|FILE.qcow2", Args: cli.Exactly(2),
		Short: "write a VM or a snapshot to this PC as an OVA appliance, or its disks as qcow2 images",
		Long: "Exports all disks at one instant, also while the VM runs. With several disks, the qcow2 images are\n" +
			"FILE-disk0.qcow2 and so on. No file is overwritten.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			name, snapshot, err := cutSnapshot(args[0])
			if err != nil {
				return err
			}
			e := &vmExport{cmd: cmd, vm: name, file: args[1], ova: strings.EqualFold(filepath.Ext(args[1]), ".ova")}
			if !e.ova && !strings.EqualFold(filepath.Ext(e.file), ".qcow2") {
				return fmt.Errorf("%w: found the file %q, expected one that ends in .ova or .qcow2", cli.ErrUsage, e.file)
			}
			skipped, err := ParseSkipped(skip, []string{name})
			if err != nil {
				return err
			}
			site, err := transfer.Survey(cmd.Context(), c)
			if err == nil {
				e.client, err = site.Locate(e.vm, cli.From(cmd).Via != "")
			}
			if err != nil {
				return err
			}
			defer e.removeTemporary()
			n := skipped[name]
			n.Snapshot = snapshot
			return e.run(n)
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
	if err := localfile.Publish(e.temporary[len(e.temporary)-len(names):], names); err != nil {
		return err
	}
	fmt.Fprintln(e.cmd.OutOrStdout(), strings.Join(names, "\n"))
	for _, note := range e.notes(&x) {
		cli.Note(e.cmd, e.vm)("%s", note)
	}
	return nil
}

func (e *vmExport) notes(x *v1.Export) (all []string) {
	if e.ova {
		return vmexport.NotesOnOVA(x)
	}
	for _, what := range x.Omitted {
		all = append(all, "not in the export: "+what)
	}
	return append(all, "not in the export: the VM's definition; an OVA has a part of it, and a backup all")
}

// names gives the files that the user gets, none of which exists.
func (e *vmExport) names(x *v1.Export) (all []string, err error) {
	if len(x.Disks) == 0 {
		return nil, fmt.Errorf("VM %s has no disk that can be exported: only volumes, LUNs and disks of the machine can", e.vm)
	}
	if err := vmexport.CheckOVA(x); err != nil && e.ova {
		return nil, fmt.Errorf("%w; export to qcow2", err)
	}
	for _, d := range x.Disks {
		all = append(all, fmt.Sprintf("%s-disk%d.qcow2", strings.TrimSuffix(e.file, filepath.Ext(e.file)), d.Number))
	}
	if e.ova || len(all) == 1 {
		all = []string{e.file}
	}
	for _, name := range all {
		if _, err := os.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
			return nil, cmp.Or(err, cli.ErrFileExists(name))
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
	p := cli.NewProgress(e.cmd.ErrOrStderr(), d.Source)
	defer p.End()
	err = e.client.Exports().Download(e.cmd.Context(), e.vm, x.ID, d, 0, false, func(at, zeroes uint64, data []byte) error {
		p.Show(at+zeroes+uint64(len(data)), d.Size)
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
		images = append(images, vmexport.File{Size: n, Write: func(w io.Writer) error {
			_, err := io.Copy(w, io.NewSectionReader(f, 0, n))
			return err
		}})
	}
	f, err := e.create()
	if err != nil {
		return err
	}
	return vmexport.WriteOVA(f, x, images)
}

// ParseSkipped parses the values of --skip-disk, VM:DISK, into export options
// for each VM. The VM's name may be left out if there is only one VM.
func ParseSkipped(flags, vms []string) (map[string]v1.NewExport, error) {
	all := map[string]v1.NewExport{}
	for _, f := range flags {
		vm, disk, named := strings.Cut(f, ":")
		if !named && len(vms) == 1 {
			vm, disk = vms[0], f
		}
		x := all[vm]
		switch n, err := strconv.ParseUint(disk, 10, 8); {
		case slices.Contains(vms, vm) && err == nil:
			x.Skip = append(x.Skip, int(n))
		case slices.Contains(vms, vm) && bundle.IsDiskName(disk) && (named || strings.Contains(disk, "/")):
			x.SkipNamed = append(x.SkipNamed, disk)
		default:
			return nil, fmt.Errorf("%w: --skip-disk: found %q, expected one of the VMs and the volume or the number of its disk, such as web:1", cli.ErrUsage, f)
		}
		all[vm] = x
	}
	return all, nil
}
