// Package backup keeps backups of VMs in a folder on the administrator's PC: disks as compressed chunks
// that are named by their checksums, and one manifest for each backup. Files are only ever added under
// new names, and a manifest is written when all that it names is stable, so no interruption harms an
// earlier backup. docs/internals/backup.md has the format.
//
// A node uses only Archive, which streams a folder as a tar file, Remote, which reads one that a browser
// has, and Plan.
package backup
