// Package workstation reads and writes ringoctl's files on the administrator's PC: keys, contexts,
// bundles and the data folder.
package workstation
