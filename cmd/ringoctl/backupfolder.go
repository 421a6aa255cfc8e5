package main

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/control/backup"
	"ringo/internal/shell"
)

const kindFull = "full"

// backupSummary is a row of backup list.
type backupSummary struct {
	ID       string    `json:"id"`
	Made     time.Time `json:"made"`
	Origin   string    `json:"origin"`
	Kind     string    `json:"kind"`
	Disks    int       `json:"disks"`
	Size     uint64    `json:"size"`
	Received uint64    `json:"received"`
	Stored   uint64    `json:"stored"`
	Omitted  []string  `json:"omitted,omitempty"`
}

func summarize(b *backup.Backup) backupSummary {
	s := backupSummary{ID: b.ID, Made: b.Made, Origin: b.Origin, Kind: kindFull, Disks: len(b.Disks())}
	if b.VM == nil {
		s.Kind, s.Omitted = "settings", b.Settings.Omitted
		return s
	}
	s.Omitted = b.VM.Omitted
	for _, d := range b.VM.Disks {
		if s.Size, s.Received, s.Stored = s.Size+d.Size, s.Received+d.Received, s.Stored+d.Stored; d.Incremental {
			s.Kind = "incremental"
		}
	}
	if b.IsPartial() {
		s.Kind = "partial"
	}
	return s
}

// chosenBackups lists the backups of some names or IDs, or all, and the partial ones last. unreadable has an
// error for each bad manifest among them.
func chosenBackups(f *backup.Folder, chosen []string, withPartial bool) (all []*backup.Backup, unreadable, err error) {
	all, bad, err := f.List()
	if err == nil && withPartial {
		var partial []*backup.Backup
		partial, err = f.Partials()
		all = append(all, partial...)
	}
	if err != nil {
		return nil, nil, err
	}
	unmatched := slices.Clone(chosen)
	left := func(b *backup.Backup) bool {
		matches := func(c string) bool { return c == b.ID || b.IsOf(c) }
		unmatched = slices.DeleteFunc(unmatched, matches)
		return len(chosen) > 0 && !slices.ContainsFunc(chosen, matches)
	}
	all = slices.DeleteFunc(all, left)
	for _, u := range bad {
		if !left(&backup.Backup{ID: u.ID, Name: path.Dir(u.ID)}) {
			unreadable = errors.Join(unreadable, fmt.Errorf("backup %s: %w", u.ID, u.Err))
		}
	}
	if len(unmatched) > 0 {
		return nil, nil, fmt.Errorf("%w: %q", backup.ErrNotFound, unmatched[0])
	}
	return all, unreadable, nil
}

// inBackups makes the function of a command that needs no node. Its first argument is the folder.
func inBackups(a func() (backup.Access, error), run func(*cobra.Command, *backup.Folder, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		access, err := a()
		if err != nil {
			return err
		}
		f, err := openBackups(cmd, args[0], access)
		if err != nil {
			return err
		}
		defer f.Close()
		return run(cmd, f, args[1:])
	}
}

func toRead() (backup.Access, error) { return backup.Read, nil }

func (r *remote) backupListCommand() *cobra.Command {
	return &cobra.Command{Use: "list FOLDER [VM...]", Args: folderAnd, Short: "list the backups in a folder",
		RunE: inBackups(toRead, func(cmd *cobra.Command, f *backup.Folder, chosen []string) error {
			all, unreadable, err := chosenBackups(f, chosen, true)
			if err != nil {
				return err
			}
			rows := []backupSummary{}
			for _, b := range all {
				rows = append(rows, summarize(b))
			}
			return errors.Join(unreadable, r.show(cmd, rows, func(row func(...any)) {
				row("ID", "MADE", "FROM", "KIND", "DISKS", "SIZE", "RECEIVED", "ADDED", "LACKS")
				for _, s := range rows {
					row(s.ID, s.Made.Local().Format(time.DateTime), s.Origin, s.Kind, s.Disks, human(s.Size), human(s.Received), human(s.Stored), strings.Join(s.Omitted, "; "))
				}
			}))
		})}
}

func backupVerifyCommand() *cobra.Command {
	return &cobra.Command{Use: "verify FOLDER [VM|ID...]", Args: folderAnd, Short: "read backups whole, and compare them with their checksums",
		RunE: inBackups(toRead, func(cmd *cobra.Command, f *backup.Folder, chosen []string) error {
			all, failed, err := chosenBackups(f, chosen, false)
			if err != nil {
				return err
			}
			v := f.Verifier()
			for _, b := range all {
				switch err := v.Verify(cmd.Context(), b); {
				case cmd.Context().Err() != nil:
					return cmd.Context().Err()
				case err != nil:
					failed = errors.Join(failed, fmt.Errorf("backup %s: %w", b.ID, err))
				default:
					fmt.Fprintf(cmd.OutOrStdout(), "%s: good\n", oneLine(b.ID))
				}
			}
			if failed != nil {
				return fmt.Errorf("%w\nthe next backup of each such VM reads all again, and replaces the chunks whose data the VM still has", failed)
			}
			return nil
		})}
}

// pruneOptions are the flags of backup prune.
type pruneOptions struct {
	keep   backup.Retention
	delete []string
	dryRun bool
}

func backupPruneCommand() *cobra.Command {
	var o pruneOptions
	c := &cobra.Command{
		Use: "prune FOLDER [VM...]", Args: folderAnd, RunE: inBackups(o.access, o.run),
		Short: "remove old backups, and free the space that no other one needs",
		Long: "A backup stays if any of the --keep flags keeps it. Each counts only the days, weeks, months or years\n" +
			"in which the VM has a backup. Any backup can be removed without harm to later ones.",
		Example: "  ringoctl backup prune /mnt/backup --keep-daily 7 --keep-weekly 4 --keep-monthly 12",
	}
	c.Flags().IntVar(&o.keep.Last, "keep-last", 0, "keep this many of the newest backups of each VM")
	c.Flags().IntVar(&o.keep.Daily, "keep-daily", 0, "keep the newest backup of this many days")
	c.Flags().IntVar(&o.keep.Weekly, "keep-weekly", 0, "the same for weeks")
	c.Flags().IntVar(&o.keep.Monthly, "keep-monthly", 0, "the same for months")
	c.Flags().IntVar(&o.keep.Yearly, "keep-yearly", 0, "the same for years")
	c.Flags().StringArrayVar(&o.delete, "delete", nil, "remove the backup with this ID, instead of going by --keep flags")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "only print what would be removed")
	return c
}

func (o *pruneOptions) access() (backup.Access, error) {
	switch k := o.keep; {
	case min(k.Last, k.Daily, k.Weekly, k.Monthly, k.Yearly) < 0:
		return 0, fmt.Errorf("%w: a --keep flag is negative", errUsage)
	case (k == backup.Retention{}) == (len(o.delete) == 0):
		return 0, fmt.Errorf("%w: say either what stays, such as with --keep-last 3, or what goes, with --delete ID", errUsage)
	case o.dryRun:
		return backup.Read, nil
	}
	return backup.Remove, nil
}

func (o *pruneOptions) run(cmd *cobra.Command, f *backup.Folder, vms []string) error {
	ids := slices.Compact(slices.Sorted(slices.Values(o.delete)))
	all, _, err := chosenBackups(f, append(vms, ids...), true) // Prune reports unreadable ones
	if err != nil {
		return err
	}
	if len(ids) == 0 {
		if ids, err = o.expired(cmd, f, all); err != nil {
			return err
		}
	}
	freed, verb := uint64(0), "would be removed"
	if !o.dryRun {
		if freed, err = f.Prune(cmd.Context(), ids); err != nil {
			return err
		}
		verb = "removed"
		defer fmt.Fprintf(cmd.OutOrStdout(), "%s freed\n", human(freed))
	}
	for _, id := range ids {
		fmt.Fprintf(cmd.OutOrStdout(), "%s: %s\n", oneLine(id), verb)
	}
	return nil
}

// expired returns the IDs that the --keep flags do not keep, and notes what stays although it cannot be restored.
func (o *pruneOptions) expired(cmd *cobra.Command, f *backup.Folder, all []*backup.Backup) (ids []string, err error) {
	for _, b := range all {
		if b.IsPartial() {
			note(cmd, b.ID)("it stays for the VM's next backup to complete; --delete %s removes it", shell.Quote(b.ID))
		}
	}
	expired, damaged, err := f.Expired(cmd.Context(), o.keep, slices.DeleteFunc(all, (*backup.Backup).IsPartial), time.Local)
	for _, err := range damaged {
		note(cmd, "warning")("%v; it takes the place of no good backup", err)
	}
	for _, b := range expired {
		ids = append(ids, b.ID)
	}
	return ids, err
}
