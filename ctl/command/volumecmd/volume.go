package volumecmd

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/frontend/facts"
)

func New() *cobra.Command {
	change := func(use, about string, n int, f func(*cobra.Command, *client.Client, []string) error) *cobra.Command {
		return &cobra.Command{Use: use, Short: about, Args: cli.Exactly(n), RunE: cli.OnNode(f)}
	}
	var format imageFormat
	group := cli.Complete(cli.Group("volume", "create, upload, download and delete volumes",
		cli.TableOf((*client.Client).Volumes, client.Volumes.ListCluster, []any{"VOLUME", "SIZE", "TAKES", "IN USE", "USED BY", "COPIES", "KIND", "NODE"}, func(v *v1.Volume) []any {
			return []any{v.Name, cli.Size(v.Size), cli.Size(v.Used), cli.YesNo(v.InUse), strings.Join(v.UsedBy.List(), ","), facts.Copies(v), facts.Kind(v), v.Node}
		}).List("list", "list the volumes of the whole cluster; with --on, those that one node reaches"),
		createVolumeCommand(), cloneVolumeCommand(), setCommand(),
		change("show POOL/NAME", "show a volume with its copies, snapshots and linked clones", 1, showVolume),
		change("copies POOL/NAME N", "set how many copies a volume of a local or cluster pool has", 2, setCopies),
		cli.AddYesFlag(change("template POOL/NAME", "make a volume of a local or cluster pool a template for linked clones, for good", 1, makeTemplate)),
		change("rename POOL/NAME NEW", "rename a volume with its snapshots; the stopped VMs that name it follow", 2, renameVolume),
		salvageCommand(),
		cli.AddYesFlag(change("resize POOL/NAME SIZE", "change a volume's size; a shrink is final, except in a plain pool", 2, resizeVolume)),
		cli.AddYesFlag(change("delete POOL/NAME", "delete a volume, which goes to the trash", 1, deleteVolume)),
		trashCommand(), restoreCommand(),
		format.flag(change("import POOL/NAME FILE", "import a raw or qcow2 image from the node's bundle as a volume", 2, func(cmd *cobra.Command, c *client.Client, args []string) error {
			t, err := c.Volumes().Import(cmd.Context(), v1.Import{Volume: args[0], File: args[1], Format: format.asked()})
			if err != nil {
				return err
			}
			p := cli.NewProgress(cmd.ErrOrStderr(), args[0])
			defer p.End()
			return c.Wait(cmd.Context(), t.ID, p.Show)
		})),
		uploadCommand(), fetchCommand(), nbdCommand(),
		change("download POOL/NAME FILE", "write a volume's content into a file on this PC", 2, download),
	), cli.Names{"import FILE": cli.Listed("/v1/files"), "FROM": cli.Volumes, "PROGRAM": nil, "POOL/NAME|ID": cli.Listed("/v1/trash")})
	for _, cmd := range group.Commands() {
		requirePoolInName(cmd)
	}
	return group
}

// requirePoolInName has a command refuse a first argument POOL/NAME that lacks its pool. Such a name would make the
// path of another route, or of none.
func requirePoolInName(cmd *cobra.Command) {
	if words := strings.Fields(cmd.Use); len(words) < 2 || words[1] != "POOL/NAME" {
		return
	}
	cmd.Args = cobra.MatchAll(cmd.Args, func(_ *cobra.Command, args []string) error {
		if !strings.Contains(args[0], "/") {
			return fmt.Errorf("%w: %q is no volume; give POOL/NAME", cli.ErrUsage, args[0])
		}
		return nil
	})
}

func renameVolume(cmd *cobra.Command, c *client.Client, args []string) error {
	r, err := c.Volumes().Rename(cmd.Context(), args[0], client.Any, args[1])
	if err != nil {
		return cli.Explain(err, func(v1.Problem) string { return "NEW" })
	}
	for _, note := range r.Notes {
		cli.Note(cmd, r.Name)("%s", note)
	}
	return cli.Say(cmd, "%s: is %s now", args[0], r.Name)
}

func resizeVolume(cmd *cobra.Command, c *client.Client, args []string) error {
	n, err := bundle.ParseSize(args[1])
	if err != nil {
		return fmt.Errorf("%w: %w", cli.ErrUsage, err)
	}
	if n == 0 {
		return fmt.Errorf("%w: SIZE must be above 0; volume delete removes a volume", cli.ErrUsage)
	}
	v, err := c.Volumes().Get(cmd.Context(), args[0])
	if err == nil && n < v.Size {
		err = confirmLoss(cmd, c, &v, fmt.Sprintf("All behind its first %s will be cut off.", cli.Size(n)), afterShrink(&v))
	}
	if err != nil {
		return err
	}
	return c.Volumes().Resize(cmd.Context(), args[0], v.Version, n)
}

func deleteVolume(cmd *cobra.Command, c *client.Client, args []string) error {
	v, err := c.Volumes().Get(cmd.Context(), args[0])
	if err == nil && (!v.InUse || v.Restoring) { // the node refuses one that is in use, unless by its restore
		err = confirmLoss(cmd, c, &v, "It will be deleted.", restorable)
	}
	if err != nil {
		return err
	}
	return c.Volumes().Delete(cmd.Context(), args[0], v.Version)
}

// download writes a volume to a file, and leaves no partial file behind.
func download(cmd *cobra.Command, c *client.Client, args []string) (err error) {
	f, err := os.OpenFile(args[1], os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() {
		closed := f.Close()
		if err == nil {
			err = closed
		}
		if err != nil {
			os.Remove(args[1])
		}
	}()
	p := cli.NewProgress(cmd.ErrOrStderr(), args[0])
	defer p.End()
	return c.DownloadFile(cmd.Context(), args[0], f, p.Show)
}

func createVolumeCommand() *cobra.Command {
	var n v1.NewVolume
	create := &cobra.Command{Use: "create POOL/NAME SIZE", Short: "create an empty volume; it takes space as it is written", Args: cli.Exactly(2)}
	create.Flags().IntVar(&n.Copies, "copies", 0, "copies in a local or cluster pool: 1 to 3 (default: the pool's)")
	create.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
		if n.Size, err = bundle.ParseSize(args[1]); err != nil {
			return fmt.Errorf("%w: %w", cli.ErrUsage, err)
		}
		if err := CheckCopiesFlag(cmd, n.Copies); err != nil {
			return err
		}
		n.Name = args[0]
		return c.Volumes().CreateWith(cmd.Context(), n)
	})
	return create
}

// mostCopies is the most copies that a volume can have.
const mostCopies = 3

// CheckCopiesFlag refuses --copies outside its range. In a request, 0 would mean that the
// flag was not given.
func CheckCopiesFlag(cmd *cobra.Command, copies int) error {
	if cmd.Flags().Changed("copies") && (copies < 1 || copies > mostCopies) {
		return fmt.Errorf("%w: --copies: want 1 to %d, not %d", cli.ErrUsage, mostCopies, copies)
	}
	return nil
}

func cloneVolumeCommand() *cobra.Command {
	var to v1.VolumeClone
	clone := &cobra.Command{Use: "clone FROM TO", Short: "copy a volume, or make a linked clone of a template", Args: cli.Exactly(2)}
	clone.Flags().BoolVar(&to.Full, "full", false, "copy the data of a template too; a clone in another pool is always full")
	cli.AddDecryptFlag(clone, &to.Decrypt)
	clone.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		to.Name = args[1]
		return cli.Await(cmd, c)(c.Volumes().Clone(cmd.Context(), args[0], to))
	})
	return clone
}

func setCommand() *cobra.Command {
	set := cli.AddYesFlag(&cobra.Command{Use: "set POOL/NAME", Short: "change a volume's size or its number of copies", Args: cli.Exactly(1)})
	size, copies := set.Flags().String("size", "", "its size, as for volume resize"), set.Flags().String("copies", "", "its copies in a local or cluster pool: 1 to 3")
	set.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
		if *size == "" && *copies == "" {
			return fmt.Errorf("%w: give --size or --copies", cli.ErrUsage)
		}
		if *size != "" {
			err = resizeVolume(cmd, c, append(args, *size))
		}
		if *copies != "" && err == nil {
			err = setCopies(cmd, c, append(args, *copies))
		}
		return err
	})
	return set
}

func salvageCommand() *cobra.Command {
	salvage := &cobra.Command{Use: "salvage FROM TO", Short: "make a new volume from a stale copy, when the current copies are lost", Args: cli.Exactly(2)}
	unverified := salvage.Flags().Bool("unverified", false, "take a current copy instead, also where it fails its checksums")
	salvage.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if *unverified {
			return cli.Await(cmd, c)(c.Volumes().SalvageUnverified(cmd.Context(), args[0], args[1]))
		}
		return cli.Await(cmd, c)(c.Volumes().Salvage(cmd.Context(), args[0], args[1]))
	})
	return salvage
}

func setCopies(cmd *cobra.Command, c *client.Client, args []string) error {
	n, err := strconv.Atoi(args[1])
	if err != nil {
		return fmt.Errorf("%w: %q is not a number of copies", cli.ErrUsage, args[1])
	}
	return c.Volumes().SetCopies(cmd.Context(), args[0], client.Any, n)
}

func makeTemplate(cmd *cobra.Command, c *client.Client, args []string) error {
	v, err := c.Volumes().Get(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	if v.Copies > 0 && !v.InUse && !v.Template && cli.Asks(cmd) { // the node refuses others, or has nothing to do
		fmt.Fprintf(cmd.ErrOrStderr(), "%s will be read-only. This cannot be undone.\n", v.Name)
		if v.UsedBy != "" {
			fmt.Fprintf(cmd.ErrOrStderr(), "VMs that use it, and cannot start if they write to it: %s.\n", cli.OneLine(strings.Join(v.UsedBy.List(), ", ")))
		}
		if err := cli.Confirm(cmd); err != nil {
			return err
		}
	}
	return c.Volumes().MakeTemplate(cmd.Context(), args[0], v.Version)
}

func showVolume(cmd *cobra.Command, c *client.Client, args []string) error {
	v, err := c.Volumes().Details(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	return cli.Show(cmd, v, func(row func(...any)) { cli.FactRows(row).Volume(&v) })
}
