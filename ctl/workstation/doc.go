// Package workstation reads and writes ringoctl's files on the administrator's PC: keys, contexts,
// bundles and the data folder.
//
// Imports allowed: api/bundle, api/keys, api/v1, internal/limits, internal/shell.
package workstation
