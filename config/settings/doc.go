// Package settings edits a ringo.yaml in place: one definition is added, replaced or removed, and
// the rest of the text stays, comments included.
//
// It also does three-way merges. A node boots with the ringo.yaml of its bundle and keeps its local
// changes; with the next bundle, each definition is taken from the side that changed it, and from
// the node if both did.
//
// Edit changes one key of a definition, and Rewrite gives a generated definition the user's spelling.
// Diff compares two texts, and Redact hides values in one. An Index changes one definition of a long list.
//
// The package knows lists of named definitions, and nothing of their keys: package bundle validates
// the result.
package settings
