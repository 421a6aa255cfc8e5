package backupcmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringo/control/backup"
	"ringo/control/vm/vmexport"
	"ringo/ctl/cli"
	"ringo/ctl/command/vmcmd"
	"ringo/ctl/transfer"
	"ringo/internal/shell"
)

const imageRaw, imageQcow2 = "raw", "qcow2"

// imageWriter takes the data of a disk in ascending order.
type imageWriter interface {
	Write(at, zeroes uint64, data []byte) error
	Finish() error
}

// rawImage is a sparse file.
type rawImage struct {
	file *os.File
	size uint64
}

func (r rawImage) Write(at, zeroes uint64, data []byte) error {
	_, err := r.file.WriteAt(data, int64(at+zeroes))
	return err
}

func (r rawImage) Finish() error { return r.file.Truncate(int64(r.size)) }

// writeImages makes a folder with the disks and the definition of a VM. After a failure there is none.
func writeImages(cmd *cobra.Command, l transfer.Location, b *backup.Backup, dir, format string) (err error) {
	if err := makeInto(dir); err != nil {
		return err
	}
	var names []string
	defer func() {
		if err != nil {
			for _, name := range append(names, dir) {
				_ = os.Remove(name)
			}
		}
	}()
	// A file gets its name when it is whole, so that not even a killed command leaves a short image.
	write := func(name string, fill func(*os.File) error) error {
		name = filepath.Join(dir, name)
		f, err := os.OpenFile(name+".tmp", os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
		if err != nil {
			return err
		}
		if err = cmp.Or(fill(f), f.Sync(), f.Close()); err != nil {
			return errors.Join(err, os.Remove(f.Name()))
		}
		names = append(names, name)
		return os.Rename(f.Name(), name)
	}
	for i := range b.VM.Disks {
		d := &b.VM.Disks[i]
		err := write(fmt.Sprintf("disk%d.%s", d.Number, format), func(f *os.File) error {
			var image imageWriter = rawImage{f, d.Size}
			if format == imageQcow2 {
				image = vmexport.NewQcow2(f, d.Size)
			}
			return copyImage(cmd, image, l.Reader(cmd.Context(), b, d), d)
		})
		if err != nil {
			return fmt.Errorf("disk %d: %w", d.Number, err)
		}
	}
	err = write("vm.yaml", func(f *os.File) error {
		_, err := f.WriteString(b.VM.Definition)
		return err
	})
	if err != nil {
		return err
	}
	fmt.Fprintln(cmd.OutOrStdout(), strings.Join(names, "\n"))
	for _, what := range b.VM.Omitted {
		cli.Note(cmd, b.Name)("not in the backup: %s", what)
	}
	if len(b.VM.NVRAM) > 0 {
		cli.Note(cmd, b.Name)("its UEFI variables and its TPM come back only with a restore to a node")
	}
	return nil
}

// copyImage leaves out what is zeroes.
func copyImage(cmd *cobra.Command, to imageWriter, from transfer.DiskReader, d *backup.Disk) error {
	p := cli.NewProgress(cmd.ErrOrStderr(), cli.OneLine(d.Source))
	defer p.End()
	buffer, zeroes := make([]byte, 256<<10), make([]byte, 256<<10)
	for at, length := from.NextData(0); length > 0; at, length = from.NextData(at) {
		for end := min(at+length, d.Size); at < end; {
			data := buffer[:min(uint64(len(buffer)), end-at)]
			if n, err := from.ReadAt(data, int64(at)); n < len(data) {
				return cmp.Or(err, io.ErrUnexpectedEOF)
			}
			if !bytes.Equal(data, zeroes[:len(data)]) {
				if err := to.Write(at, 0, data); err != nil {
					return err
				}
			}
			at += uint64(len(data))
			p.Show(at, d.Size)
			if cmd.Context().Err() != nil {
				return cmd.Context().Err()
			}
		}
	}
	return to.Finish()
}

// makeInto makes the folder of --into, unless that is there and empty.
func makeInto(dir string) error {
	switch files, err := os.ReadDir(dir); {
	case err == nil && len(files) > 0:
		return fmt.Errorf("--into: %s is not empty", dir)
	case err == nil:
		return nil
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return fmt.Errorf("--into: %w", err)
	}
	return nil
}

// WriteSettings makes a folder with the files of a backup of settings, and prints the commands that apply them.
func WriteSettings(out io.Writer, s *backup.Settings, dir string) error {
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
		create := slices.Concat([]string{"pool", "create", p.Name}, p.LUNs, []string{"--copies", strconv.Itoa(p.Copies)})
		if p.Encrypted {
			say("# add --unlock METHOD, or only the new recovery key unlocks it")
			create = append(create, "--encrypt")
		}
		command(create...)
		if i := p.Integrity; i.Checksums != nil && i.ScrubDays != nil {
			command("pool", "set", p.Name, "--checksums", map[bool]string{true: "on", false: "off"}[*i.Checksums], "--scrub-days", strconv.Itoa(*i.ScrubDays))
		}
	}
	for _, v := range c.VMs {
		say("# for a VM with a backup, take ringoctl backup restore instead")
		command("vm", "create", "-f", write("vm-"+v.Name+".yaml", v.Text))
		command(append([]string{"vm", "protect", v.Name}, vmcmd.ProtectWords(v.Protection)...)...)
	}
	if c.AutoBalance {
		command("cluster", "set", "--balance", "auto")
	}
	if c.Failover > 0 {
		command("cluster", "set", "--failover", strconv.Itoa(c.Failover))
	}
	return err
}
