package v1

import "time"

// BackupTarget is an entry of backup-targets in ringo.yaml.
type BackupTarget struct {
	Name    string `json:"name,omitempty" doc:"in a request the path has it"`
	URL     string `json:"url" doc:"s3://HOST/BUCKET, s3+http://HOST/BUCKET, sftp://USER@HOST/PATH, nfs://HOST/EXPORT or smb://USER@HOST/SHARE"`
	Secret  string `json:"secret" doc:"the name of the secret with the credentials; empty for NFS, or SMB without a user"`
	Key     string `json:"key,omitempty" doc:"the name of the secret with the recovery key. Default: recovery-key"`
	Region  string `json:"region,omitempty"`
	HostKey string `json:"host-key,omitempty" doc:"the SFTP server's public key or fingerprint"`
	CA      string `json:"ca,omitempty" doc:"certificates in PEM format. Default: the public CAs"`
	Proxy   string `json:"proxy,omitempty" doc:"http://HOST:PORT"`
	Lock    string `json:"lock,omitempty" doc:"how long nobody can delete a backup, such as 30d"`
}

// BackupJob is an entry of backup-jobs in ringo.yaml.
type BackupJob struct {
	Name         string            `json:"name,omitempty" doc:"in a request the path has it"`
	Target       string            `json:"target"`
	VMs          []string          `json:"vms,omitempty" doc:"without vms and tags the job takes all VMs"`
	Tags         []string          `json:"tags,omitempty"`
	ExceptTags   []string          `json:"except-tags,omitempty"`
	SkipDisks    []string          `json:"skip-disks,omitempty" doc:"each as VM:VOLUME, with a LUN or a device in the place of the volume, or as VM:NUMBER, which stays bound to the disk that it first names"`
	VMIDs        map[string]string `json:"vm-ids,omitempty" doc:"the IDs of the VMs that vms and skip-disks name. In a request, a name without an ID stands for the VM that has the name now"`
	Settings     *bool             `json:"settings,omitempty" doc:"back up the settings too. Default: true"`
	At           []string          `json:"at,omitempty" doc:"times of day, as HH:MM"`
	Days         []string          `json:"days,omitempty" doc:"mon to sun. Default: all"`
	Every        string            `json:"every,omitempty" doc:"in the place of at: an interval such as 4h"`
	Zone         string            `json:"zone,omitempty" doc:"such as Europe/Berlin. Default: UTC"`
	KeepLast     int               `json:"keep-last,omitempty"`
	KeepDaily    int               `json:"keep-daily,omitempty"`
	KeepWeekly   int               `json:"keep-weekly,omitempty"`
	KeepMonthly  int               `json:"keep-monthly,omitempty"`
	KeepYearly   int               `json:"keep-yearly,omitempty"`
	Rate         uint64            `json:"rate,omitempty" doc:"bytes a second that each node sends; 0: no limit"`
	WarnAfter    string            `json:"warn-after,omitempty" doc:"how long a backup may be overdue. Default: 12h"`
	VerifyWithin string            `json:"verify-within,omitempty" doc:"the time in which all data is read back, a share at each run; or never. Default: 28d"`
	TestEvery    string            `json:"test-every,omitempty" doc:"how often a restored copy of each VM is booted, such as 7d. Default: never"`
	TestPool     string            `json:"test-pool,omitempty" doc:"the pool for those copies. Default: as in the backup"`
	Notes        string            `json:"notes,omitempty" doc:"of each backup; {{vm}}, {{tags}}, {{job}}, {{node}} and {{cluster}} stand for their values"`
	Summary      string            `json:"summary,omitempty" doc:"after which runs the receivers of alerts get a summary: always, on-failure or never. Default: never"`
	SummaryTo    []string          `json:"summary-to,omitempty" doc:"the receivers that get it. Default: all with the severity warning"`
}

// States of a VM in a backup job.
const (
	BackupOK        = "ok"
	BackupNone      = "none"      // its first backup is not due yet
	BackupDue       = "due"       // it waits for its turn
	BackupRunning   = "running"   // the VM's node has a task for it
	BackupFailed    = "failed"    // the last attempt has; it is repeated
	BackupOverdue   = "overdue"   // for longer than warn-after
	BackupDamaged   = "damaged"   // some of its backups cannot be restored
	BackupWarning   = "warning"   // its last backup has succeeded, but there is a Problem
	BackupUncovered = "uncovered" // no job backs up the VM
)

// BackupStatus says how far a job is with a VM.
type BackupStatus struct {
	Job       string    `json:"job"`
	Target    string    `json:"target"`
	VM        string    `json:"vm" doc:"_settings for the settings"`
	VMID      string    `json:"vm-id,omitempty"`
	Node      string    `json:"node" doc:"the node that backs it up"`
	State     string    `json:"state" enum:"ok,none,due,running,failed,overdue,damaged,warning,uncovered"`
	Requested bool      `json:"requested,omitempty" doc:"a user has asked for a backup, which has not ended yet"`
	Last      string    `json:"last,omitempty" doc:"the ID of the last good backup"`
	Made      time.Time `json:"made,omitzero" doc:"when that began"`
	Next      time.Time `json:"next" doc:"when the next one is or was due; the year 1 for an uncovered VM"`
	Error     string    `json:"error,omitempty" doc:"why the last attempt has failed"`
	Problem   string    `json:"problem,omitempty" doc:"what else is wrong: damage, a failed verification, test or prune, or a disk that cannot be skipped"`

	Damaged         int       `json:"damaged,omitempty" doc:"how many of its backups cannot be restored"`
	LastDamaged     bool      `json:"last-damaged,omitempty" doc:"the last backup is one of them"`
	Verified        time.Time `json:"verified,omitzero" doc:"when data of its backups was last read back"`
	VerifiedPercent int       `json:"verified-percent,omitempty" doc:"how much of the current pass over all data was done then"`
	AllVerified     time.Time `json:"all-verified,omitzero" doc:"when the last pass has ended"`
	Tested          time.Time `json:"tested,omitzero" doc:"when a restored copy has last passed its test"`
}

// BackupRun is the body of POST /v1/backup-jobs/NAME/runs.
type BackupRun struct {
	VMs   []string `json:"vms,omitempty" doc:"Default: all of the job"`
	Notes string   `json:"notes,omitempty" maxLength:"1024" doc:"of these backups. Default: the job's"`
}

// BackupsRequested is the answer to a BackupRun.
type BackupsRequested struct {
	VMs     []string          `json:"vms" doc:"those that will be backed up, with _settings"`
	VMIDs   map[string]string `json:"vm-ids,omitempty" doc:"their IDs"`
	Missing []string          `json:"missing,omitempty" doc:"VMs that the job names, and that do not exist"`
}

// RecoveryKey opens the backups on a target.
type RecoveryKey struct {
	Text string `json:"text" doc:"an identity of the age tool"`
}

// BackedUp is a VM of which a target has backups, or _settings.
type BackedUp struct {
	Name    string    `json:"name"`
	Backups int       `json:"backups" doc:"the number of complete ones"`
	Damaged int       `json:"damaged,omitempty" doc:"how many of them are marked as damaged"`
	Newest  string    `json:"newest,omitempty" doc:"the ID of the newest"`
	Made    time.Time `json:"made,omitzero" doc:"when that was made"`
	Renamed Names     `json:"renamed,omitempty" doc:"later names of VMs whose backups are filed under this name"`
}

// Backup describes a backup on a target.
type Backup struct {
	ID      string       `json:"id" doc:"NAME/TIME"`
	VM      string       `json:"vm,omitempty" doc:"the VM's name at the time. A renamed VM's backups stay filed under the name in id"`
	VMID    string       `json:"vm-id,omitempty" doc:"the VM's ID; absent if the backup is older than IDs, and no VM is known to claim it"`
	Target  string       `json:"target,omitempty" doc:"in the list of a VM: where it is"`
	Origin  string       `json:"origin" doc:"the cluster or node that has made it"`
	Made    time.Time    `json:"made"`
	Disks   []BackupDisk `json:"disks"`
	Omitted []string     `json:"omitted,omitempty" doc:"what the VM uses and the backup lacks"`
	Error   string       `json:"error,omitempty" doc:"why it cannot be read; then it has only its ID"`
	Damage  string       `json:"damage,omitempty" doc:"why it cannot be restored, as a prune or a verification has found"`
	Kept    bool         `json:"kept,omitempty" doc:"it is exempt from pruning and deletion"`
	Notes   string       `json:"notes,omitempty"`
}

// BackupDisk is a disk in a backup.
type BackupDisk struct {
	Number int    `json:"number" doc:"in the VM's definition, from 0"`
	Source string `json:"source"`
	Size   uint64 `json:"size" doc:"bytes"`
	Stored uint64 `json:"stored" doc:"the bytes that this backup has added to the target"`
}

// TargetRestore is the body of POST /v1/backup-targets/NAME/restores.
type TargetRestore struct {
	Backup      string            `json:"backup" maxLength:"127" doc:"an ID, or the name of a VM for its newest backup"`
	Name        string            `json:"name,omitempty" maxLength:"63" doc:"of the new VM. Default: the name in the backup; with replace, the present name of the backup's VM"`
	Pool        string            `json:"pool,omitempty" maxLength:"63" doc:"pool for all disks. Default: each disk's original pool, or the node's only one"`
	Networks    map[string]string `json:"networks,omitempty" doc:"maps network names in the backup to networks of the node; the empty name matches all others"`
	NewIdentity *bool             `json:"new-identity,omitempty" doc:"give the VM a new ID, a new UUID and new MAC addresses. Default: if it gets another name, or another VM has the old ones; never if a VM is replaced by its own backup"`
	Local       bool              `json:"local,omitempty" doc:"make an HA VM a local one"`
	Replace     bool              `json:"replace,omitempty" doc:"replace the stopped VM of that name; those of its volumes that the backup replaces go to the trash"`
	Disks       []int             `json:"disks,omitempty" maxItems:"64" doc:"restore only these disks, by their numbers in the backup, as new volumes. With replace they take the place of that VM's disks, which otherwise stays as it is"`
	KeepTags    bool              `json:"keep-tags,omitempty" doc:"with replace: the VM keeps its present tags"`
	Live        bool              `json:"live,omitempty" doc:"start the VM at once. The task ends then, and another fetches the rest of its disks"`
	// DiscardTPM need not be set to restore an earlier state of the VM's own
	// TPM.
	DiscardTPM bool `json:"discard-tpm,omitempty" doc:"with replace: discard that VM's TPM permanently if the backup has another or none; without this such a VM is refused"`
}

// RestoreInPlace is the body of POST /v1/vms/NAME/restore.
type RestoreInPlace struct {
	Backup string `json:"backup,omitempty" maxLength:"127" doc:"its ID. Default: the newest"`
	Target string `json:"target,omitempty" maxLength:"63" doc:"Default: any that has it"`
}

// RestorePlan describes what a TargetRestore would do.
type RestorePlan struct {
	Text    string   `json:"text,omitempty" doc:"the VM's definition afterwards, as in ringo.yaml; absent if only volumes are made"`
	Volumes []string `json:"volumes" doc:"the new volumes"`
	Notes   []string `json:"notes,omitempty"`
}

// BackupVerification is the body of POST /v1/backup-targets/NAME/verifications.
type BackupVerification struct {
	Backup string `json:"backup" maxLength:"127" doc:"an ID, or the name of a VM for all its backups"`
}

// BackupPatch is the body of PATCH /v1/backup-targets/NAME/backups/VM/TIME.
type BackupPatch struct {
	Kept bool `json:"kept" doc:"exempt the backup from pruning and deletion"`
}

// BackupTest is the body of POST /v1/backup-targets/NAME/tests.
type BackupTest struct {
	Backup  string `json:"backup" maxLength:"127" doc:"an ID, or the name of a VM for its newest backup"`
	Pool    string `json:"pool,omitempty" maxLength:"63" doc:"pool for the copy's disks"`
	Seconds int    `json:"seconds,omitempty" minimum:"0" maximum:"86400" doc:"how long the guest agent may take to answer; default 300. A guest without one must run for so long; default 60"`
	Keep    bool   `json:"keep,omitempty" doc:"leave the copy running"`
}

// AttachBackup is the body of POST /v1/vms/NAME/backup-disks.
type AttachBackup struct {
	Target string `json:"target" maxLength:"63"`
	Backup string `json:"backup" maxLength:"127" doc:"an ID, or the name of a VM for its newest backup"`
	Disks  []int  `json:"disks,omitempty" maxItems:"16" doc:"their numbers in the backup. Default: all"`
}
