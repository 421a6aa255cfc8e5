package bundle

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/internal/lazyregexp"
	"ringo/storage/share"
	_ "time/tzdata" // a node has no files with time zones, and Windows has others
)

// Limits of backup targets and jobs.
const (
	MaxBackupTargets = 16
	MaxBackupJobs    = 64
	MinBackupEvery   = 5 * time.Minute
	// DefaultVerifyWithin applies to a job that does not set VerifyWithin.
	DefaultVerifyWithin = 28 * day
	maxBackupTime       = 3650 * day
	day                 = 24 * time.Hour
)

// DefaultRecoveryKey names the secret that holds a target's recovery key,
// unless the target names another secret.
const DefaultRecoveryKey = "recovery-key"

// BackupTarget is a place for backups on an S3 or SFTP server, or on a NAS.
type BackupTarget struct {
	Name    string
	URL     string
	Secret  string // the name of the secret with the credentials
	Key     string // the name of the secret with the recovery key
	Region  string // S3
	HostKey string // SFTP: the server's public key or its fingerprint
	CA      string // S3: certificates in PEM format; "": the public CAs
	Proxy   string
	Lock    time.Duration // S3: how long nobody can delete a backup; 0: no object lock
}

// BackupJob backs up VMs on a schedule.
type BackupJob struct {
	Name   string
	Target string
	// The job backs up the VMs that are listed in VMs or have one of Tags, or
	// all VMs if both are empty. It leaves out the VMs that have one of
	// ExceptTags.
	VMs, Tags, ExceptTags []string
	SkipDisks             []SkippedDisk
	SkipNamed             []NamedDisk // the entries of skip-disks that give a disk by name, not by number
	Settings              bool        // it backs up the settings too

	// It runs on Days at each of At, or else every Every.
	At    []time.Duration // on the clock of Zone, in ascending order
	Days  []time.Weekday  // none: all
	Every time.Duration
	Zone  *time.Location

	Keep      BackupRetention
	Rate      uint64        // bytes per second and node; 0: no limit
	WarnAfter time.Duration // how long a backup may be overdue before that is a problem

	// VerifyWithin is the period in which all data of the job's backups is read
	// back once. 0 means DefaultVerifyWithin. NoVerify turns verification off.
	VerifyWithin time.Duration
	NoVerify     bool
	TestEvery    time.Duration // how often a restored copy of each VM is booted; 0: never
	TestPool     string        // the pool for the restored copies; "": the pools that the backup names

	Notes     string // the template of its backups' notes; see NotesFor
	Summary   BackupSummary
	SummaryTo []string // the receivers of the summary; none: all whose severity allows it
}

// SkippedDisk is a disk that a backup job leaves out.
type SkippedDisk struct {
	VM   string
	Disk int // counted from 0
}

// NamedDisk identifies a VM's disk by its Disk.Name.
type NamedDisk struct{ VM, Name string }

// BackupRetention says how many backups of a VM stay. All do if it is zero.
type BackupRetention struct{ Last, Daily, Weekly, Monthly, Yearly int }

// Selects reports whether a job backs up a VM.
func (j *BackupJob) Selects(vm string, tags []string) bool {
	has := func(tag string) bool { return slices.Contains(tags, tag) }
	return slices.Contains(j.VMs, vm) ||
		(len(j.VMs)+len(j.Tags) == 0 || slices.ContainsFunc(j.Tags, has)) && !slices.ContainsFunc(j.ExceptTags, has)
}

// BackupTarget returns the target of a name, or nil.
func (b *Bundle) BackupTarget(name string) *BackupTarget {
	if i := slices.IndexFunc(b.BackupTargets, func(t BackupTarget) bool { return t.Name == name }); i >= 0 {
		return &b.BackupTargets[i]
	}
	return nil
}

var backupTargetKeys = []key[BackupTarget]{
	// Unique in the bundle. Required.
	{"name", func(f field, t *BackupTarget) { t.Name = f.word(63) }},
	// `s3://HOST[:PORT]/BUCKET[/PREFIX]`, the same with `s3+http` for no TLS, `sftp://USER@HOST[:PORT]/PATH`, or since 0.4 a URL as in `shares`. Required.
	{"url", func(f field, t *BackupTarget) { t.URL = f.targetURL() }},
	// The secret with `ACCESS-KEY:SECRET-KEY` for S3, a password or a private key for SFTP, or the password of an SMB user.
	{"secret", func(f field, t *BackupTarget) { t.Secret = f.secretName() }},
	// The secret with the recovery key. Default: `recovery-key`.
	{"key", func(f field, t *BackupTarget) { t.Key = f.secretName() }},
	// The region; S3 only. Default: the server's.
	{"region", func(f field, t *BackupTarget) { t.Region = f.word(63) }},
	// SFTP only: the server's public key, or its fingerprint. Without it the node does not log in.
	{"host-key", func(f field, t *BackupTarget) {
		t.HostKey, _ = f.scalar("the server's public key, or its fingerprint SHA256:...")
	}},
	// The CAs of the server; S3 only. Default: the public CAs.
	{"ca", func(f field, t *BackupTarget) { t.CA = f.certificates() }},
	// A proxy that takes `CONNECT`; not for NFS.
	{"proxy", func(f field, t *BackupTarget) { t.Proxy = f.proxy() }},
	// S3 only: how long nobody can delete a backup. The bucket needs Object Lock.
	{"lock", func(f field, t *BackupTarget) { t.Lock = f.days(day, maxBackupTime) }},
}

var backupJobKeys = []key[BackupJob]{
	// Unique in the bundle; required in a cluster's settings. Default: the
	// target's name.
	{"name", func(f field, j *BackupJob) { j.Name = f.word(63) }},
	// One of `backup-targets`. Required.
	{"target", func(f field, j *BackupJob) { j.Target = f.word(63) }},
	// VMs to back up, whatever their tags.
	{"vms", func(f field, j *BackupJob) { j.VMs = f.names(MaxVMs) }},
	// Back up the VMs that have one of these tags.
	{"tags", func(f field, j *BackupJob) { j.Tags = f.names(MaxTags) }},
	// Leave out the VMs that have one of these tags.
	{"except-tags", func(f field, j *BackupJob) { j.ExceptTags = f.names(MaxTags) }},
	// Disks to leave out, by volume, LUN, device or number. Numbers count from
	// 0. A number stays bound to the disk that first had it.
	{"skip-disks", func(f field, j *BackupJob) { j.SkipDisks, j.SkipNamed = f.skippedDisks() }},
	// Back up the settings too. Default: `true`.
	{"settings", func(f field, j *BackupJob) { j.Settings = f.boolean() }},
	// The times of day at which the job runs. Required without `every`.
	{"at", func(f field, j *BackupJob) { j.At = f.timesOfDay() }},
	// The days for `at`. Default: all.
	{"days", func(f field, j *BackupJob) { j.Days = f.weekdays() }},
	// The interval, counted from midnight.
	{"every", func(f field, j *BackupJob) { j.Every = f.days(MinBackupEvery, day) }},
	// The time zone of schedule and retention. Default: `UTC`.
	{"zone", func(f field, j *BackupJob) { j.Zone = f.zone() }},
	// How many of a VM's newest backups are kept. If all five `keep-` keys are
	// 0, every backup is kept. Default: 0.
	{"keep-last", func(f field, j *BackupJob) { j.Keep.Last = f.integer(0, 1000) }},
	// The number of days for which the day's last backup is kept. Default: 0.
	{"keep-daily", func(f field, j *BackupJob) { j.Keep.Daily = f.integer(0, 1000) }},
	// The same for weeks. Default: 0.
	{"keep-weekly", func(f field, j *BackupJob) { j.Keep.Weekly = f.integer(0, 1000) }},
	// The same for months. Default: 0.
	{"keep-monthly", func(f field, j *BackupJob) { j.Keep.Monthly = f.integer(0, 1000) }},
	// The same for years. Default: 0.
	{"keep-yearly", func(f field, j *BackupJob) { j.Keep.Yearly = f.integer(0, 1000) }},
	// The bytes per second that each node sends. Default: no limit.
	{"rate", func(f field, j *BackupJob) { j.Rate = f.size(64<<10, MaxMemory, 1) }},
	// How long a backup may be overdue before the node reports a problem.
	// Default: `12h`.
	{"warn-after", func(f field, j *BackupJob) { j.WarnAfter = f.days(time.Minute, maxBackupTime) }},
	// The period in which all data of the job's backups is read back, or
	// `never`. Default: `28d`.
	{"verify-within", func(f field, j *BackupJob) {
		if j.NoVerify = strings.EqualFold(f.node.Value, "never"); !j.NoVerify {
			j.VerifyWithin = f.days(MinBackupEvery, 365*day)
		}
	}},
	// How often the job restores and boots a copy of each VM. Default: never.
	{"test-every", func(f field, j *BackupJob) { j.TestEvery = f.days(time.Hour, 365*day) }},
	// The pool for the copies of `test-every`. Default: as in the backup.
	{"test-pool", func(f field, j *BackupJob) { j.TestPool = f.word(63) }},
	// The notes of each backup. `{{vm}}`, `{{tags}}`, `{{job}}`, `{{node}}` and
	// `{{cluster}}` stand for their values.
	{"notes", func(f field, j *BackupJob) { j.Notes = f.notesTemplate() }},
	// After which runs the receivers of alerts get a summary. Default: `never`.
	{"summary", func(f field, j *BackupJob) { j.Summary = f.backupSummary() }},
	// The receivers that get the summary. Default: all with the severity `warning`.
	{"summary-to", func(f field, j *BackupJob) { j.SummaryTo = f.names(MaxReceivers) }},
}

func (f field) backupTargets() (all []BackupTarget) {
	for _, e := range f.entries(MaxBackupTargets) {
		t := BackupTarget{Key: DefaultRecoveryKey}
		lines := mapping(e, backupTargetKeys, &t)
		if lines == nil {
			continue
		}
		a, notShare := share.ParseURL(t.URL)
		e.require(lines, "every backup target needs it", "name", "url")
		if notShare != nil && t.URL != "" || a.User != "" {
			e.require(lines, "the server needs credentials", "secret")
		}
		switch {
		case a.Scheme == share.NFS:
			e.refuse(lines, "an NFS target does not have it", "secret", "region", "host-key", "ca", "proxy", "lock")
		case a.Scheme == share.SMB:
			e.refuse(lines, "an SMB target does not have it", "region", "host-key", "ca", "lock")
			if a.User == "" {
				e.refuse(lines, "the URL names no user; write smb://USER@HOST/SHARE", "secret")
			}
		case strings.HasPrefix(t.URL, "sftp:"):
			e.refuse(lines, "an SFTP target does not have it", "region", "ca", "lock")
		case t.URL != "":
			e.refuse(lines, "only an SFTP target has it", "host-key")
		}
		if t.Secret == t.Key {
			e.refuse(lines, "it names the recovery key, which no server may get", "secret")
		}
		for _, o := range all {
			if o.Name == t.Name {
				e.refuse(lines, "another backup target has this name", "name")
			} else if strings.TrimRight(o.URL, "/") == strings.TrimRight(t.URL, "/") && t.URL != "" {
				e.refuse(lines, "the backup target "+o.Name+" has it too", "url")
			}
		}
		all = append(all, t)
	}
	return all
}

func (f field) backupJobs(b *Bundle) (all []BackupJob) {
	for _, e := range f.entries(MaxBackupJobs) {
		j := BackupJob{Zone: time.UTC, Settings: true, WarnAfter: 12 * time.Hour}
		lines := mapping(e, backupJobKeys, &j)
		if lines == nil {
			continue
		}
		e.require(lines, "every backup job needs it", "target")
		if lines["every"] == 0 {
			e.require(lines, `say when the job runs, such as with at: "02:00" or every: 4h`, "at")
		} else {
			e.refuse(lines, "a job has either at or every", "at", "days")
		}
		if lines["test-every"] == 0 {
			e.refuse(lines, "it has no effect without test-every", "test-pool")
		}
		if lines["name"] == 0 {
			j.Name, lines["name"] = j.Target, e.node.Line
		}
		e.checkSummary(b, &j, lines)
		if slices.ContainsFunc(all, func(o BackupJob) bool { return o.Name == j.Name }) {
			e.refuse(lines, "another backup job has the name "+j.Name, "name")
		}
		f.d.later = append(f.d.later, func() {
			if j.Target != "" && b.BackupTarget(j.Target) == nil {
				e.refuse(lines, "the job "+j.Name+" needs the backup target "+j.Target+", which is not defined", "target")
			}
		})
		all = append(all, j)
	}
	return all
}

// targetURL does not quote what it refuses, which may have a password.
func (f field) targetURL() string {
	const what = "s3://HOST/BUCKET, s3+http://HOST/BUCKET, sftp://USER@HOST/PATH, nfs://HOST/EXPORT or smb://USER@HOST/SHARE"
	s, ok := f.scalar(what)
	if !ok {
		return ""
	}
	u, err := url.Parse(s)
	if err == nil && (u.Scheme == share.NFS || u.Scheme == share.SMB) {
		return f.shareURL()
	}
	if err != nil || u.Hostname() == "" || strings.Trim(u.Path, "/") == "" || u.RawQuery+u.Fragment != "" ||
		!slices.Contains([]string{"s3", "s3+http", "sftp"}, u.Scheme) || u.Scheme == "sftp" && u.User.Username() == "" {
		f.problem(ErrValue, "expected %s", what)
		return ""
	}
	if _, password := u.User.Password(); password || u.Scheme != "sftp" && u.User != nil {
		f.problem(ErrValue, "credentials do not belong into the URL; set them with ringoctl secret set, and name that secret")
		return ""
	}
	return u.String()
}

func (f field) skippedDisks() (numbered []SkippedDisk, named []NamedDisk) {
	const what = "a VM and the volume or the number of its disk, such as db:main/scratch or db:1"
	for _, e := range f.words(MaxVMs) {
		s, ok := e.scalar(what)
		if !ok {
			continue
		}
		vm, disk, _ := strings.Cut(s, ":")
		switch n, err := strconv.Atoi(disk); {
		case IsName(vm) && err == nil && n >= 0 && n < MaxAllDisks:
			numbered = append(numbered, SkippedDisk{vm, n})
		case IsName(vm) && IsDiskName(disk):
			named = append(named, NamedDisk{vm, disk})
		default:
			e.problem(ErrValue, "found %s, expected %s", quote(s), what)
		}
	}
	return numbered, named
}

var diskName = lazyregexp.New(`^([A-Za-z]|[0-9][\w.-]*/)[\w./:@-]{0,190}$`)

// IsDiskName reports whether s can be the Name of a disk. A plain number
// cannot.
func IsDiskName(s string) bool { return diskName.MatchString(s) }

func (f field) timesOfDay() (all []time.Duration) {
	const what = "a time of day from 00:00 to 23:59"
	before := len(f.d.problems)
	for _, e := range f.words(48) {
		if s, ok := e.scalar(what); ok {
			t, err := time.Parse("15:04", s)
			if err != nil {
				e.problem(ErrValue, "found %s, expected %s", quote(s), what)
			}
			all = append(all, time.Duration(t.Hour())*time.Hour+time.Duration(t.Minute())*time.Minute)
		}
	}
	if len(all) == 0 && len(f.d.problems) == before {
		f.problem(ErrValue, "expected %s", what)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (f field) weekdays() (all []time.Weekday) {
	names := []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}
	for _, e := range f.words(len(names)) {
		all = append(all, time.Weekday(slices.Index(names, choice(e, names...))))
	}
	return all
}

func (f field) zone() *time.Location {
	const what = "a time zone such as Europe/Berlin or UTC"
	s, ok := f.scalar(what)
	if !ok {
		return time.UTC
	}
	zone, err := time.LoadLocation(s)
	if err != nil || s == "" || s == "Local" {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return time.UTC
	}
	return zone
}
