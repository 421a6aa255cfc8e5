package v1

// RestoreBackup is the body of POST /v1/backup-restores.
type RestoreBackup struct {
	File        string            `json:"file" maxLength:"255" doc:"the manifest's name in its folder, such as backups/web/20260301T020000Z.json"`
	Manifest    string            `json:"manifest" doc:"the manifest's content"`
	Name        string            `json:"name" maxLength:"63" doc:"name of the new VM"`
	Pool        string            `json:"pool,omitempty" maxLength:"63" doc:"pool for all disks. Default: each disk's original pool, or the node's only one"`
	Networks    map[string]string `json:"networks,omitempty" doc:"maps network names in the backup to networks of the node; the empty name matches all others"`
	NewIdentity bool              `json:"new-identity,omitempty" doc:"give the VM a new ID, a new UUID and new MAC addresses. It also gets these if another VM has the old ones"`
	Protect     bool              `json:"protect,omitempty" doc:"make it an HA VM, with the backup's protection if it has one"`
}

// WantedFiles are the files of a backup folder that a restore needs next.
type WantedFiles struct {
	Turn  uint64   `json:"turn" doc:"identifies the request that uploads the files"`
	Files []string `json:"files" doc:"file names in the backup folder; empty when the task has ended"`
}
