package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/advice"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/ctl/cli"
	"ringo/ctl/transfer"
	"ringo/internal/plural"
	"ringo/internal/shell"
)

const kindFull = "full"

// backupSummary is a row of backup list.
type backupSummary struct {
	ID       string    `json:"id"`
	VM       string    `json:"vm"`
	VMID     string    `json:"vm-id,omitempty"`
	Made     time.Time `json:"made"`
	Origin   string    `json:"origin"`
	Kind     string    `json:"kind"`
	Disks    int       `json:"disks"`
	Size     uint64    `json:"size"`
	Received uint64    `json:"received"`
	Stored   uint64    `json:"stored"`
	Omitted  []string  `json:"omitted,omitempty"`
	Kept     bool      `json:"kept,omitempty"`
	Damage   string    `json:"damage,omitempty"`
	Notes    string    `json:"notes,omitempty"`
}

func summarize(b *backup.Backup) backupSummary {
	s := backupSummary{ID: b.ID, Made: b.Made, Origin: b.Origin, Kind: kindFull, Disks: len(b.Disks()), Kept: b.Kept, Damage: b.Damage, Notes: b.Notes}
	s.VM, s.VMID = b.VMName(), b.Subject().ID
	if b.VM == nil {
		s.Kind, s.Omitted = "settings", b.Settings.Omitted
		return s
	}
	s.Omitted = b.VM.Omitted
	for _, d := range b.VM.Disks {
		s.Size, s.Received, s.Stored = s.Size+d.Size, s.Received+d.Received, s.Stored+d.Stored
		if d.Incremental {
			s.Kind = "incremental"
		}
	}
	if b.IsPartial() {
		s.Kind = "partial"
	}
	return s
}

// lastColumnIf drops the last column of a table unless it is wanted.
func lastColumnIf(wanted bool, row func(...any)) func(...any) {
	if wanted {
		return row
	}
	return func(cells ...any) { row(cells[:len(cells)-1]...) }
}

func (s backupSummary) marks() string { return backupMarks(s.ID, s.VM, s.Kept, s.Damage) }

// backupMarks returns the text that marks a backup in a list: as filed under another name than its VM had, as kept, or
// as damaged.
func backupMarks(id, vm string, kept bool, damage string) string {
	var marks []string
	if vm != "" && vm != path.Dir(id) {
		marks = append(marks, "of "+vm)
	}
	if kept {
		marks = append(marks, "kept")
	}
	if damage != "" {
		marks = append(marks, "damaged: "+strings.TrimPrefix(damage, "damaged: "))
	}
	return strings.Join(marks, "; ")
}

// chosenBackups lists the backups of some names or IDs, or all, and the partial ones last. unreadable has an
// error for each bad manifest among them.
func chosenBackups(ctx context.Context, l transfer.Location, chosen []string, withPartial bool) (all []*backup.Backup, unreadable, err error) {
	all, bad, err := l.List(ctx, transfer.NamesOf(chosen), withPartial)
	if err != nil {
		return nil, nil, err
	}
	named := map[string]map[string]bool{} // the IDs that each name stands for, and their directories
	for _, c := range chosen {
		named[c] = map[string]bool{c: true}
		for _, b := range backup.Named(all, c) {
			named[c][b.ID] = true
			named[c][path.Dir(b.ID)] = true
		}
	}
	unmatched := slices.Clone(chosen)
	left := func(ids ...string) bool {
		matches := func(c string) bool { return slices.ContainsFunc(ids, func(id string) bool { return named[c][id] }) }
		unmatched = slices.DeleteFunc(unmatched, matches)
		return len(chosen) > 0 && !slices.ContainsFunc(chosen, matches)
	}
	all = slices.DeleteFunc(all, func(b *backup.Backup) bool { return left(b.ID) })
	for _, u := range bad {
		if !left(u.ID, path.Dir(u.ID)) {
			unreadable = errors.Join(unreadable, fmt.Errorf("backup %s: %s", u.ID, advice.Text(u.Err))) // each line has its own advice
		}
	}
	if len(unmatched) > 0 {
		return nil, nil, fmt.Errorf("%w: %q", backup.ErrNotFound, unmatched[0])
	}
	return all, unreadable, nil
}

func backupListCommand() *cobra.Command {
	return inBackups(&cobra.Command{Use: "list FOLDER|URL [VM...]", Args: folderAnd, Short: "list the backups in a folder or on a target"},
		toRead, func(cmd *cobra.Command, l transfer.Location, chosen []string) error {
			all, unreadable, err := chosenBackups(cmd.Context(), l, chosen, true)
			if err != nil {
				return err
			}
			rows := []backupSummary{}
			for _, b := range all {
				rows = append(rows, summarize(b))
			}
			return errors.Join(unreadable, cli.Show(cmd, rows, func(row func(...any)) {
				hasNotes := slices.ContainsFunc(rows, func(s backupSummary) bool { return s.Notes != "" })
				row = lastColumnIf(hasNotes || slices.ContainsFunc(rows, func(s backupSummary) bool { return s.marks() != "" }), row)
				row = lastColumnIf(hasNotes, row)
				row("ID", "MADE", "FROM", "KIND", "DISKS", "SIZE", "RECEIVED", "ADDED", "LACKS", "MARKS", "NOTES")
				for _, s := range rows {
					row(s.ID, s.Made.Local().Format(time.DateTime), s.Origin, s.Kind, s.Disks, cli.Size(s.Size), cli.Size(s.Received), cli.Size(s.Stored), strings.Join(s.Omitted, "; "), s.marks(), s.Notes)
				}
			}))
		})
}

func backupVerifyCommand() *cobra.Command {
	return inBackups(&cobra.Command{Use: "verify FOLDER|URL [VM|ID...]", Args: folderAnd, Short: "read backups whole, and compare them with their checksums"},
		toRead, func(cmd *cobra.Command, l transfer.Location, chosen []string) error {
			all, failed, err := chosenBackups(cmd.Context(), l, chosen, false)
			if err != nil {
				return err
			}
			err = l.Verify(cmd.Context(), all, func(b *backup.Backup, damage error) {
				if damage != nil {
					failed = errors.Join(failed, fmt.Errorf("backup %s: %w", b.ID, damage))
				} else {
					fmt.Fprintf(cmd.OutOrStdout(), "%s: good\n", cli.OneLine(b.ID))
				}
			})
			if err != nil {
				return err
			}
			if failed != nil {
				return fmt.Errorf("%w\nthe next backup of each such VM reads the affected data again", failed)
			}
			return nil
		})
}

// pruneOptions are the flags of backup prune.
type pruneOptions struct {
	keep             backup.Retention
	delete           []string
	dryRun, withJobs bool
}

func backupPruneCommand() *cobra.Command {
	var o pruneOptions
	c := &cobra.Command{
		Use: "prune FOLDER|URL [VM...]", Args: folderAnd,
		Short: "remove old backups, and free the space that no other one needs",
		Long: "A backup stays if any of the --keep flags keeps it. Each counts only the days, weeks, months or years\n" +
			"in which the VM has a backup. Any backup can be removed without harm to later ones.\n" +
			"The backups of the nodes' jobs stay, unless --with-jobs is given: each job prunes its own.",
	}
	c.Flags().IntVar(&o.keep.Last, "keep-last", 0, "keep this many of the newest backups of each VM")
	c.Flags().IntVar(&o.keep.Daily, "keep-daily", 0, "keep the newest backup of this many days")
	c.Flags().IntVar(&o.keep.Weekly, "keep-weekly", 0, "the same for weeks")
	c.Flags().IntVar(&o.keep.Monthly, "keep-monthly", 0, "the same for months")
	c.Flags().IntVar(&o.keep.Yearly, "keep-yearly", 0, "the same for years")
	c.Flags().StringArrayVar(&o.delete, "delete", nil, "remove the backup with this ID, instead of going by --keep flags")
	c.Flags().BoolVar(&o.withJobs, "with-jobs", false, "apply the --keep flags to the backups of the nodes' jobs too")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "only print what would be removed")
	return inBackups(cli.Irreversible("This removes backups for good; --dry-run lists them.", c), o.access, o.run)
}

func (o *pruneOptions) access() (backup.Access, error) {
	switch k := o.keep; {
	case min(k.Last, k.Daily, k.Weekly, k.Monthly, k.Yearly) < 0:
		return 0, fmt.Errorf("%w: a --keep flag is negative", cli.ErrUsage)
	case (k == backup.Retention{}) == (len(o.delete) == 0):
		return 0, fmt.Errorf("%w: say either what stays, such as with --keep-last 3, or what goes, with --delete ID", cli.ErrUsage)
	case o.dryRun:
		return backup.Read, nil
	}
	return backup.Remove, nil
}

func (o *pruneOptions) run(cmd *cobra.Command, l transfer.Location, vms []string) error {
	ids := slices.Compact(slices.Sorted(slices.Values(o.delete)))
	all, _, err := chosenBackups(cmd.Context(), l, append(vms, ids...), true) // Prune reports unreadable ones
	if err != nil {
		return err
	}
	for _, b := range all {
		if len(ids) == 0 && b.IsPartial() {
			cli.Note(cmd, b.ID)("it stays for the VM's next backup to complete; --delete %s removes it", shell.Quote(b.ID))
		}
	}
	ofJobs := slices.DeleteFunc(slices.Clone(all), func(b *backup.Backup) bool { return b.Job == "" || b.IsPartial() })
	if len(ids) == 0 && !o.withJobs && len(ofJobs) > 0 {
		cli.Note(cmd, plural.Of(len(ofJobs), "backup"))("made by the nodes' jobs, and left to these; --with-jobs includes them")
	}

	result, err := l.Prune(cmd.Context(), all, repository.PruneOptions{Keep: o.keep, Zone: time.Local, AnyJob: o.withJobs, Delete: ids, DryRun: o.dryRun})
	for _, damage := range result.Damaged {
		cli.Note(cmd, "warning")("%v; it takes the place of no good backup", damage)
	}
	for _, id := range result.Locked {
		if len(ids) > 0 {
			err = errors.Join(err, fmt.Errorf("backup %s is locked", id))
		} else {
			cli.Note(cmd, id)("it stays until its lock ends")
		}
	}
	for _, id := range result.Held {
		if len(ids) > 0 {
			err = errors.Join(err, repository.HeldError(id))
		} else {
			cli.Note(cmd, id)("it stays while a node reads it")
		}
	}
	verb := "removed"
	if o.dryRun {
		verb = "would be removed"
	}
	for _, id := range result.Removed {
		fmt.Fprintf(cmd.OutOrStdout(), "%s: %s\n", cli.OneLine(id), verb)
	}
	if err == nil && !o.dryRun {
		fmt.Fprintf(cmd.OutOrStdout(), "%s freed\n", cli.Size(result.Freed))
	}
	return err
}
