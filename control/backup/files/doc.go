// Package files lists and downloads the files in backups and snapshots. A helper VM (node/filevm) reads them.
// docs/internals/file-restore.md has the design.
//
// Requests carry no session. Each names its source, and is authorized by itself. The first one starts a helper for that
// source, which later ones share, and which ends after ten idle minutes.
//
// A helper's answers are hostile input. Only what internal/fileproto has checked is passed on, and the node writes each
// archive itself.
package files
