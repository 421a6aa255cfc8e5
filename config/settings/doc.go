// Package settings changes a ringo.yaml as a person would: one definition is put
// in, replaced or taken out, and the rest of the text stays, comments included.
//
// It also joins two texts that began as one. A node boots with the ringo.yaml of
// its bundle and keeps what was changed on it; when the next bundle comes, each
// definition is taken from whoever changed it, and from the node if both did.
//
// Diff compares two texts, and Redact hides values in one.
//
// The package knows lists of definitions with names, and nothing of their keys:
// package bundle judges the result.
//
// Imports allowed: nothing of the project.
package settings
