package volumecmd

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// What a confirmation says about undoing a loss.
const (
	final      = "This cannot be undone."
	restorable = "ringoctl volume restore brings it back for a day, or until the pool needs the space."
)

// afterShrink says whether a shrink can be undone. Only a plain pool, whose volumes have no number of copies, puts
// the volume into the trash first.
func afterShrink(v *v1.Volume) string {
	if v.Copies > 0 {
		return final + " Take a snapshot first if you may need that part."
	}
	return restorable + "\nBut a pool at its limit of volumes, or whose journal is full of snapshots, keeps no copy: then this cannot be undone."
}

// confirmLoss tells a person at a terminal what a volume is about to lose and how that is undone, and asks.
func confirmLoss(cmd *cobra.Command, c *client.Client, v *v1.Volume, loss, undo string) error {
	if !cli.Asks(cmd) {
		return nil
	}
	out := cmd.ErrOrStderr()
	fmt.Fprintf(out, "%s has %s and takes %s. %s\n", v.Name, cli.Size(v.Size), cli.Size(v.Used), loss)
	if v.UsedBy != "" {
		fmt.Fprintf(out, "VMs that use it: %s.\n", strings.Join(v.UsedBy.List(), ", "))
	}
	if v.InUse {
		fmt.Fprintln(out, "It is in use now.")
	}
	// An older node has no trash.
	if _, err := c.Volumes().Trash(cmd.Context()); err != nil || v.Snapshot || v.Restoring {
		undo = final
	}
	fmt.Fprintln(out, undo)
	return cli.Confirm(cmd)
}

func trashCommand() *cobra.Command {
	return cli.TableOf((*client.Client).Volumes, client.Volumes.Trash,
		[]any{"VOLUME", "WAS", "SIZE", "TAKES", "KEPT UNTIL", "ID"}, func(x *v1.Trashed) []any {
			was := "deleted"
			if x.Shrunk {
				was = "shrunk"
			}
			return []any{x.Name, was, cli.Size(x.Size), cli.Size(x.Used), x.Expires.Local().Format(time.DateTime), x.ID}
		}).List("trash", "list the volumes that can be restored: deleted ones, and shrunk ones of plain pools")
}

func restoreCommand() *cobra.Command {
	return &cobra.Command{
		Use: "restore POOL/NAME|ID [POOL/NEW]", Short: "restore a deleted volume, or under a new name what a plain pool kept before a shrink",
		Args: cli.Between(1, 2), RunE: cli.OnNode(restore),
	}
}

// restore takes the newest volume of a name.
func restore(cmd *cobra.Command, c *client.Client, args []string) error {
	all, err := c.Volumes().Trash(cmd.Context())
	if err != nil {
		return err
	}
	slices.Reverse(all)
	i := slices.IndexFunc(all, func(x v1.Trashed) bool { return x.ID == args[0] || x.Name == args[0] })
	if i < 0 {
		return &v1.Error{Status: http.StatusNotFound, Asked: "restore " + args[0], Found: "the trash has no such volume", Do: "ringoctl volume trash lists what it has"}
	}
	name := all[i].Name
	if len(args) == 2 {
		name = args[1]
	}
	if err := c.Volumes().Restore(cmd.Context(), all[i].ID, name); err != nil {
		return err
	}
	return cli.Say(cmd, "%s", name)
}
