// Package snapshot takes snapshots of VMs, reverts to them, takes them on a schedule, clones VMs and templates, and
// opens them for backups. A snapshot consists of volumes of pools;
// docs/internals/storage.md has their names and format.
package snapshot
