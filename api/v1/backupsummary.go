package v1

// BackupUnfinished is the state of a VM that had not had its turn, or was still being backed up, when its run was summed
// up.
const BackupUnfinished = "unfinished"

// BackupSummary is the outcome of one run of a backup job, on all its nodes.
type BackupSummary struct {
	Job        string         `json:"job"`
	Target     string         `json:"target"`
	Requested  bool           `json:"requested,omitempty" doc:"a user has asked for the run"`
	Succeeded  int            `json:"succeeded" doc:"backups; the settings count as one"`
	Failed     int            `json:"failed" doc:"they are tried again"`
	Unfinished int            `json:"unfinished"`
	Stored     uint64         `json:"stored" doc:"the bytes that the run has added to the target"`
	VMs        []BackupResult `json:"vms,omitempty" doc:"at most 40, those with problems first"`
}

// BackupResult is one VM in a BackupSummary.
type BackupResult struct {
	VM      string `json:"vm" doc:"_settings for the settings"`
	Node    string `json:"node"`
	State   string `json:"state" enum:"ok,warning,unfinished,failed"`
	Backup  string `json:"backup,omitempty" doc:"its ID"`
	Seconds int    `json:"seconds,omitempty" doc:"how long the backup has taken"`
	Stored  uint64 `json:"stored,omitempty" doc:"bytes"`
	Problem string `json:"problem,omitempty"`
}

// BackupNotes is the body of PUT /v1/backup-targets/NAME/backups/VM/TIME/notes.
type BackupNotes struct {
	Notes string `json:"notes" maxLength:"1024" doc:"empty: none"`
}
