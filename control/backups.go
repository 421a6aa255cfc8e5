package control

import (
	"ringo/control/backup/target"
	"ringo/control/backupjob"
)

// addBackups makes the parts for the backups that the node runs itself.
func (x *Control) addBackups(e *env, c Config) {
	x.BackupTargets = &BackupTargets{env: e, secrets: x.Secrets, definitions: x.Definitions, dial: c.Dial, openStore: c.OpenTarget}
	if c.OpenTarget == nil {
		x.BackupTargets.openStore = target.Open
	}
	x.Secrets.needs = append(x.Secrets.needs, x.BackupTargets.needing)
	x.Restores.targets = x.BackupTargets
	x.BackupTests = &BackupTests{env: e, restores: x.Restores, copies: x.Tables.Table("backup-test")}
	x.BackupDisks = &BackupDisks{env: e, targets: x.BackupTargets, settings: x.Settings}
	e.node.Backends.SetBackupOpener(x.BackupDisks.open)
	scheduler := backupjob.New(backupjob.Config{Node: e.keys.Name, Host: backupHost{e, x}, Tables: x.Tables, Tasks: e.local.Tasks, Log: e.local.Log})
	x.BackupJobs = &BackupJobs{env: e, Scheduler: scheduler, definitions: x.Definitions, overview: x.Overview, tests: x.BackupTests}
	x.VMs.backups, x.Host.backups, x.BackupTargets.jobs = scheduler, scheduler, scheduler
}
