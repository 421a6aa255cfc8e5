package backupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/extract"
	"ringo/internal/plural"
)

const sourceHelp = "VM stands for its newest backup. A path is /etc as a Linux guest sees it, C:/Users, or NAME:/etc in the file system\n" +
	"of that name. Linux reads the disks in a helper VM on the node, which ends after ten idle minutes."

// fileOptions are the flags that say whose files are read.
type fileOptions struct {
	target string
	disks  []int
}

func (o *fileOptions) addFlags(c *cobra.Command) *cobra.Command {
	c.Flags().StringVar(&o.target, "target", "", "the backup target (default: any that has a backup of the VM)")
	c.Flags().IntSliceVar(&o.disks, "disk", nil, "only these disks, by their numbers from 0")
	return c
}

// withSource calls f with the source that an argument names. That is first of all a backup of the VM which has the name
// now, since its owner may read it too. A VM that is gone, or whose node is lost, has its backups only on a target.
func (o *fileOptions) withSource(cmd *cobra.Command, c *client.Client, name string, f func(client.Files) error) error {
	if vm, snapshot, ok := strings.Cut(name, "@"); ok {
		if vm == "" || snapshot == "" || o.target != "" {
			return fmt.Errorf("%w: a snapshot is VM@SNAPSHOT, and does not go with --target", cli.ErrUsage)
		}
		return f(c.Files(v1.FileSource{VM: vm, Snapshot: snapshot, Disks: o.disks}))
	}
	ofVM := v1.FileSource{Target: o.target, Disks: o.disks}
	var exact bool
	if ofVM.VM, _, exact = strings.Cut(name, "/"); exact {
		ofVM.Backup = name
	}
	err := f(c.Files(ofVM))
	if code := v1.CodeOf(err); code != errcode.NoVM && code != errcode.NotFound && code != errcode.PeerFailed {
		return err
	}
	target := o.target
	if target == "" {
		all, _ := c.Backups().Targets(cmd.Context()) // who may not list them may not read them
		if len(all) > 1 {
			return fmt.Errorf("%w; for the backups of a VM that is gone, name their target with --target", err)
		} else if len(all) == 0 {
			return err
		}
		target = all[0].Name
	}
	onTarget := f(c.Files(v1.FileSource{Target: target, Backup: name, Disks: o.disks}))
	if v1.CodeOf(onTarget) == errcode.Forbidden {
		return err
	}
	return onTarget
}

// open starts the helper, and returns the files of one certain backup or snapshot with its file systems.
func (o *fileOptions) open(cmd *cobra.Command, c *client.Client, name string) (files client.Files, top v1.FileListing, err error) {
	noted := make(chan struct{})
	slow := time.AfterFunc(time.Second, func() {
		defer close(noted)
		cli.Note(cmd, name)("waiting for the helper VM that reads the disks")
	})
	err = o.withSource(cmd, c, name, func(f client.Files) (err error) {
		top, err = f.List(cmd.Context(), "", "")
		files = f.Of(top)
		return err
	})
	if !slow.Stop() {
		<-noted
	}
	if err == nil && top.Backup != "" && top.Backup != name {
		cli.Note(cmd, name)("reading the backup %s", top.Backup)
	}
	return files, top, err
}

var windowsPath = regexp.MustCompile(`^[A-Za-z]:\\`)

// guestPath takes a path of Windows with its backslashes.
func guestPath(typed string) (string, error) {
	if windowsPath.MatchString(typed) {
		return strings.ReplaceAll(typed, `\`, "/"), nil
	}
	if !strings.HasPrefix(typed, "/") && !strings.Contains(typed, ":") {
		return "", fmt.Errorf("%w: found the path %q, expected one such as /etc, C:/Users or disk0p1:/etc", cli.ErrUsage, typed)
	}
	return typed, nil
}

func backupFilesCommand() *cobra.Command {
	var o fileOptions
	var end bool
	c := o.addFlags(&cobra.Command{
		Use: "files VM|ID|VM@SNAPSHOT [PATH]", Args: cli.Between(1, 2),
		Short: "list the file systems of a backup or a snapshot, or a folder in them", Long: sourceHelp,
	})
	c.Flags().BoolVar(&end, "close", false, "end the helper VM now")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		switch {
		case end && len(args) > 1:
			return fmt.Errorf("%w: --close takes no path", cli.ErrUsage)
		case end:
			return o.withSource(cmd, c, args[0], func(f client.Files) error { return f.Close(cmd.Context()) })
		case len(args) > 1:
			return o.listFolder(cmd, c, args[0], args[1])
		}
		_, top, err := o.open(cmd, c, args[0])
		if err != nil {
			return err
		}
		return showFileSystems(cmd, top)
	})
	return c
}

func showFileSystems(cmd *cobra.Command, top v1.FileListing) error {
	cli.Warn(cmd, top.Warnings)
	return cli.Show(cmd, top, func(row func(...any)) {
		row("NAME", "TYPE", "LABEL", "SIZE", "MOUNTED ON", "PROBLEM")
		for _, f := range top.FileSystems {
			row(f.Name, f.Type, f.Label, cli.Size(f.Size), f.MountPoint, cmp.Or(f.Problem, f.Warning))
		}
	})
}

func (o *fileOptions) listFolder(cmd *cobra.Command, c *client.Client, source, typed string) error {
	path, err := guestPath(typed)
	if err != nil {
		return err
	}
	files, _, err := o.open(cmd, c, source)
	if err != nil {
		return err
	}
	l, err := files.List(cmd.Context(), path, "")
	for err == nil && l.Next != "" {
		var page v1.FileListing
		page, err = files.List(cmd.Context(), path, l.Next)
		l.Entries, l.Next = append(l.Entries, page.Entries...), page.Next
	}
	if err != nil {
		return err
	}
	entries := l.Entries
	if l.File != nil && l.File.Kind != "folder" {
		entries = []v1.FileEntry{*l.File}
	}
	cli.Warn(cmd, l.Warnings)
	return cli.Show(cmd, l, func(row func(...any)) {
		row("MODE", "OWNER", "SIZE", "MODIFIED", "NAME", "PROBLEM")
		for _, e := range entries {
			size := ""
			if e.Kind == "file" {
				size = cli.Size(e.Size)
			}
			row(modeOf(e), fmt.Sprintf("%d:%d", e.UID, e.GID), size, cli.LocalTime(e.Modified), shownName(e), e.Problem)
		}
	})
}

func modeOf(e v1.FileEntry) string {
	kind := cmp.Or(map[string]string{"folder": "d", "link": "l", "special": "?"}[e.Kind], "-")
	return kind + fs.FileMode(e.Mode).Perm().String()[1:]
}

func shownName(e v1.FileEntry) string {
	switch e.Kind {
	case "folder":
		return e.Name + "/"
	case "link":
		return e.Name + " -> " + e.Target
	}
	return e.Name
}

func backupGetCommand() *cobra.Command {
	var o fileOptions
	var into string
	c := o.addFlags(&cobra.Command{
		Use: "get VM|ID|VM@SNAPSHOT PATH", Args: cli.Exactly(2), Short: "copy a file or a folder of a backup or a snapshot to this PC",
		Long: "Nothing is overwritten. A file that cannot be read is named, and fails the command after the others are copied.\n" + sourceHelp,
	})
	c.Flags().StringVar(&into, "into", ".", "the folder that gets the file or the folder")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		path, err := guestPath(args[1])
		if err != nil {
			return err
		}
		files, _, err := o.open(cmd, c, args[0])
		if err != nil {
			return err
		}
		return getFiles(cmd, files, path, into)
	})
	return c
}

func getFiles(cmd *cobra.Command, files client.Files, path, into string) error {
	about, err := files.List(cmd.Context(), path, "")
	if err != nil {
		return err
	}
	cli.Warn(cmd, about.Warnings)
	stream, err := files.Open(cmd.Context(), path, v1.FileFormatStream)
	if err != nil {
		return err
	}
	defer stream.Close()
	p := cli.NewProgress(cmd.ErrOrStderr(), path)
	done, err := extract.Into(into, stream, extract.Options{
		Progress: p.Count,
		Missed:   func(path, why string) { cli.Note(cmd, path)("not copied: %s", why) },
	})
	p.End()
	if err != nil {
		return err
	}
	if done.Special > 0 {
		cli.Note(cmd, path)("left out as devices, pipes or sockets: %d", done.Special)
	}
	if cli.Structured(cmd) {
		err = cli.Show(cmd, done, nil)
	} else {
		err = cli.Say(cmd, "%s: %s, %s", cli.OneLine(done.Path), plural.Of(int(done.Files), "file"), cli.Size(done.Bytes))
	}
	if done.Missed > 0 {
		err = errors.Join(err, fmt.Errorf("%s could not be copied", plural.Of(int(done.Missed), "file")))
	}
	return err
}
