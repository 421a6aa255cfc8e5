package v1

// RestoreBackup is the body of POST /v1/backup-restores.
type RestoreBackup struct {
	File        string            `json:"file" maxLength:"255" doc:"the manifest's name in its folder, such as backups/web/20260301T020000Z.json"`
	Manifest    string            `json:"manifest" doc:"its content"`
	Name        string            `json:"name" maxLength:"63" doc:"of the new VM"`
	Pool        string            `json:"pool,omitempty" maxLength:"63" doc:"for all disks; nothing: the one that each was in, or the node's only one"`
	Networks    map[string]string `json:"networks,omitempty" doc:"other networks for the NICs, by the names in the backup; the empty name stands for all others"`
	NewIdentity bool              `json:"new-identity,omitempty" doc:"give the VM a new UUID and new MAC addresses"`
	Protect     bool              `json:"protect,omitempty" doc:"make it an HA VM, with the backup's protection if it has one"`
}

// WantedFiles are the files of a backup folder that a restore needs next.
type WantedFiles struct {
	Turn  uint64   `json:"turn" doc:"for the request that brings them"`
	Files []string `json:"files" doc:"their names in the folder; none: the task has ended"`
}
