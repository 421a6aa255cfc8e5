// Package repository keeps encrypted backups in a target.Store: format 2. Every object is written once, and
// belongs to one VM. Writers and prunes need neither locks nor clocks to share a repository.
// docs/internals/backup.md has the format and the protocol.
package repository
