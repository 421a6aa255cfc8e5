// Package repository keeps encrypted backups in a target.Store: format 2. Every object is written once, and
// belongs to one VM. Writers and prunes need neither locks nor clocks to share a repository; only holds lapse by a clock.
// docs/internals/backup.md has the format and the protocol; this is an outline.
//
// # Objects
//
// The label holds the data key, encrypted for the recovery key. Packs hold the encrypted chunks of disks, and the
// pages that index them. A run is one attempt at a backup, and each pack belongs to the run that wrote it.
//
// The other objects of a VM are called documents. A manifest describes a backup, and a marker beside it commits
// it. A checkpoint is the manifest of a run in progress. Further marks say that a backup is kept or damaged. A
// hold keeps a backup from pruning while a node reads it (hold.go).
//
// # Backups beside prunes
//
// Each side announces its intent before it looks at the other's, so at least one of them notices a conflict.
//
// A backup saves a checkpoint first. Only then does it list the packs, and it reuses none that a prune has
// condemned. It commits only if all the packs that it needs are usable.
//
// A prune deletes the manifests of expired backups, and publishes the list of condemned packs, which no manifest
// or checkpoint needs. It then lists the documents again, and spares the packs that a new one needs. Only after
// that does it delete packs.
//
// An interruption on either side leaves at worst unused objects, or a manifest without a marker. The next prune
// deletes the unused objects. It commits such a manifest if its packs are usable, and deletes it if one is
// missing.
package repository
