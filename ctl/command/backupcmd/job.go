package backupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/internal/vmid"
	"ringo/internal/wait"
)

// statusInterval is how often the status of a requested backup is polled.
const statusInterval = 250 * time.Millisecond

var jobs = cli.TableOf((*client.Client).Backups, client.Backups.Jobs, []any{"NAME", "TARGET", "VMS", "SCHEDULE", "KEEPS", "CHECKS", "SUMMARY", "NOTES"},
	func(j *v1.BackupJob) []any {
		return []any{j.Name, j.Target, jobSelection(j), jobSchedule(j), jobRetention(j), jobChecks(j), jobSummary(j), j.Notes}
	})

func backupJobCommands() *cobra.Command {
	return jobs.Group("job", "manage the schedules by which the nodes back up", "list the jobs", append(putJobCommands(),
		cli.DeleteOf((*client.Client).Backups, client.Backups.DeleteJob, "delete a job; its backups stay", "The job $1 is deleted, and makes no more backups."))...)
}

func putJobCommands() []*cobra.Command {
	var j v1.BackupJob
	var noSettings bool
	c := &cobra.Command{
		Use: "create NAME --target TARGET", Args: cli.Exactly(1),
		Short: "define a job on all nodes",
		Long:  "Without --vm and --tag a job takes all VMs, also later ones. Without a --keep flag all backups stay.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if j.Target == "" || (len(j.At) == 0) == (j.Every == "") {
				return fmt.Errorf("%w: a job needs --target, and either --at or --every", cli.ErrUsage)
			}
			j.Name = args[0]
			if noSettings {
				j.Settings = new(false)
			}
			err := cli.Applied(cmd)(c.Backups().PutJob(cmd.Context(), j.Name, j))
			if err == nil && cmd.Name() == "create" && jobRetention(&j) == keepsAll {
				cli.Note(cmd, j.Name)("keeps all its backups; to keep 7 daily and 4 weekly ones, as the page proposes: "+
					"ringoctl backup job set %s --keep-daily 7 --keep-weekly 4", j.Name)
			}
			return err
		}),
	}
	f := c.Flags()
	f.StringVar(&j.Target, "target", "", "the backup target")
	f.StringSliceVar(&j.VMs, "vm", nil, "take these VMs")
	f.StringSliceVar(&j.Tags, "tag", nil, "take the VMs that have one of these tags")
	f.StringSliceVar(&j.ExceptTags, "except-tag", nil, "leave out the VMs that have one of these tags")
	f.StringSliceVar(&j.SkipDisks, "skip-disk", nil, skipDiskHelp)
	f.BoolVar(&noSettings, "no-settings", false, "do not back up the settings")
	f.StringSliceVar(&j.At, "at", nil, "the times of day, as HH:MM")
	f.StringSliceVar(&j.Days, "days", nil, "the days for --at, from mon to sun (default: all)")
	f.StringVar(&j.Every, "every", "", "run at this interval, such as 4h")
	f.StringVar(&j.Zone, "zone", "", "the time zone, such as Europe/Berlin (default: UTC)")
	f.IntVar(&j.KeepLast, "keep-last", 0, "keep this many of the newest backups of each VM")
	f.IntVar(&j.KeepDaily, "keep-daily", 0, "keep the newest backup of this many days")
	f.IntVar(&j.KeepWeekly, "keep-weekly", 0, "the same for weeks")
	f.IntVar(&j.KeepMonthly, "keep-monthly", 0, "the same for months")
	f.IntVar(&j.KeepYearly, "keep-yearly", 0, "the same for years")
	f.Var((*cli.SizeFlag)(&j.Rate), "rate", "the bytes a second that each node sends at most, such as 50M")
	f.StringVar(&j.WarnAfter, "warn-after", "", "how long a backup may be overdue before that is a problem (default: 12h)")
	f.StringVar(&j.VerifyWithin, "verify-within", "", "the time in which all data is read back, a share at each run; or never (default: 28d)")
	f.StringVar(&j.TestEvery, "test-every", "", "restore and boot a copy of each VM at this interval, such as 7d")
	f.StringVar(&j.TestPool, "test-pool", "", "the pool for those copies")
	f.StringVar(&j.Notes, "notes", "", "the notes of each backup, in which {{vm}}, {{tags}}, {{job}}, {{node}} and {{cluster}} stand for their values")
	f.StringVar(&j.Summary, "summary", "", "after which runs the receivers of alerts get a summary: always, on-failure or never (default: never)")
	f.StringSliceVar(&j.SummaryTo, "summary-to", nil, "the receivers that get the summary (default: all with the severity warning)")
	return jobs.CreateAndSet(c, func(_ *cobra.Command, _ *client.Client, old *v1.BackupJob) error {
		named := j.VMs
		for _, skipped := range j.SkipDisks {
			vm, _, _ := strings.Cut(skipped, ":")
			named = append(named, vm)
		}
		endsSummary := f.Changed("summary") && j.Summary == "never"
		j, noSettings = *old, old.Settings != nil && !*old.Settings
		j.Settings = nil
		if endsSummary {
			j.SummaryTo = nil
		}
		// A VM that a flag names is the one that has the name now. The others stay what they are.
		for _, name := range named {
			delete(j.VMIDs, name)
		}
		if f.Changed("every") {
			j.At, j.Days = nil, nil
		} else if f.Changed("at") {
			j.Every = ""
		}
		return nil
	})
}

func jobSelection(j *v1.BackupJob) string {
	chosen := slices.Clone(j.VMs)
	for _, tag := range j.Tags {
		chosen = append(chosen, "tag "+tag)
	}
	text := cmp.Or(strings.Join(chosen, ", "), "all")
	if len(j.ExceptTags) > 0 {
		text += " except tag " + strings.Join(j.ExceptTags, ", ")
	}
	return text
}

func jobSchedule(j *v1.BackupJob) string {
	if j.Every != "" {
		return "every " + j.Every
	}
	return fmt.Sprintf("%s %s %s", cmp.Or(strings.Join(j.Days, ","), "daily"), strings.Join(j.At, ","), j.Zone)
}

// keepsAll is the retention of a job that deletes no backup.
const keepsAll = "all"

func jobRetention(j *v1.BackupJob) string {
	var parts []string
	for i, n := range []int{j.KeepLast, j.KeepDaily, j.KeepWeekly, j.KeepMonthly, j.KeepYearly} {
		if n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", []string{"last", "daily", "weekly", "monthly", "yearly"}[i]))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), keepsAll)
}

func jobChecks(j *v1.BackupJob) string {
	var parts []string
	if j.VerifyWithin != "never" {
		parts = append(parts, "verifies within "+cmp.Or(j.VerifyWithin, "28d"))
	}
	if j.TestEvery != "" {
		parts = append(parts, "tests every "+j.TestEvery)
	}
	return cmp.Or(strings.Join(parts, ", "), "none")
}

func jobSummary(j *v1.BackupJob) string {
	if len(j.SummaryTo) > 0 {
		return j.Summary + " to " + strings.Join(j.SummaryTo, ", ")
	}
	return j.Summary
}

func backupStatusCommand() *cobra.Command {
	return &cobra.Command{
		Use: "status [VM...]", Short: "show each VM's last good backup by each job, and the VMs that no job takes",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, vms []string) error {
			all, err := c.Backups().Coverage(cmd.Context())
			if e, ok := errors.AsType[*v1.Error](err); ok && (e.Status == http.StatusBadRequest || e.Status == http.StatusUnprocessableEntity) {
				cli.Note(cmd, "warning")("the node runs an earlier version, which does not list the VMs that no job takes")
				all, err = c.Backups().Status(cmd.Context())
			}
			if err != nil {
				return err
			}
			cluster, _ := c.Cluster().Get(cmd.Context()) // it is empty outside a cluster
			for _, m := range cluster.Members {
				if m.Problem != "" && !m.Witness {
					cli.Note(cmd, "warning")("the node %s does not answer, so its local VMs that no job takes are missing", m.Name)
				}
			}
			for _, vm := range vms {
				if !slices.ContainsFunc(all, func(s v1.BackupStatus) bool { return s.VM == vm && s.State != v1.BackupUncovered }) {
					err = errors.Join(err, fmt.Errorf("no job backs up %q", vm))
				}
			}
			all = slices.DeleteFunc(all, func(s v1.BackupStatus) bool { return len(vms) > 0 && !slices.Contains(vms, s.VM) })
			return errors.Join(err, cli.Show(cmd, all, func(row func(...any)) {
				row("VM", "JOB", "STATE", "LAST", "NEXT", "NODE", "ERROR", "VERIFIED", "TESTED")
				for _, s := range all {
					row(s.VM, s.Job, s.State, cli.LocalTime(s.Made), cli.LocalTime(s.Next), s.Node, cmp.Or(s.Error, s.Problem), verifiedText(&s), cli.LocalTime(s.Tested))
				}
			}))
		}),
	}
}

// verifiedText says when the backups were last read back, and how far the
// verification has come.
func verifiedText(s *v1.BackupStatus) string {
	if s.Verified.IsZero() {
		return ""
	}
	return fmt.Sprintf("%s (%d %%)", cli.LocalTime(s.Verified), s.VerifiedPercent)
}

func backupRunCommand() *cobra.Command {
	var noWait bool
	var notes string
	c := &cobra.Command{
		Use: "run JOB [VM...]", Args: cli.Between(1, 1<<16), Short: "have a job back up its VMs now, or some of them",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := checkNotesFlag(notes); err != nil {
				return err
			}
			queued, err := c.Backups().RunWith(cmd.Context(), args[0], v1.BackupRun{VMs: args[1:], Notes: notes})
			if err != nil {
				return err
			}
			var missing error
			for _, vm := range queued.Missing {
				missing = errors.Join(missing, fmt.Errorf("%s was not backed up: the VM that the job names does not exist; change that with: ringoctl backup job set %s --vm", cli.OneLine(vm), args[0]))
			}
			if noWait {
				return missing
			}
			return errors.Join(missing, awaitBackups(cmd, c, args[0], queued))
		}),
	}
	c.Flags().StringVar(&notes, "notes", "", "the notes of these backups (default: the job's)")
	c.Flags().BoolVar(&noWait, "no-wait", false, "do not wait; ringoctl backup status shows the outcome")
	return c
}

// awaitBackups prints the outcome of each VM of a job once it is no longer requested.
func awaitBackups(cmd *cobra.Command, c *client.Client, job string, queued v1.BackupsRequested) (failed error) {
	vms := queued.VMs
	for len(vms) > 0 {
		all, err := c.Backups().Status(cmd.Context())
		if err != nil {
			return errors.Join(failed, err)
		}
		vms = slices.DeleteFunc(vms, func(vm string) bool {
			wanted := vmid.Ref{ID: vmid.ID(queued.VMIDs[vm]), Name: vm}
			isWanted := func(s v1.BackupStatus) bool {
				return s.Job == job && wanted.Is(vmid.Ref{ID: vmid.ID(s.VMID), Name: s.VM})
			}
			switch i := slices.IndexFunc(all, isWanted); {
			case i < 0:
				failed = errors.Join(failed, fmt.Errorf("%s is no longer in the job", cli.OneLine(vm)))
			case all[i].Requested:
				return false
			case all[i].Error != "" || all[i].Last == "":
				failed = errors.Join(failed, fmt.Errorf("%s was not backed up: %s", cli.OneLine(vm), cli.OneLine(all[i].Error)))
			case all[i].LastDamaged:
				failed = errors.Join(failed, errors.New(cli.OneLine(all[i].Problem)))
			default:
				fmt.Fprintln(cmd.OutOrStdout(), cli.OneLine(all[i].Last))
				if all[i].Problem != "" {
					cli.Note(cmd, "warning")("%s", all[i].Problem)
				}
			}
			return true
		})
		if len(vms) > 0 && !wait.Sleep(cmd.Context(), statusInterval) {
			return errors.Join(failed, errors.New("the backups go on; ringoctl backup status shows them"))
		}
	}
	return failed
}
