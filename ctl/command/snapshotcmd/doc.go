// Package snapshotcmd has ringoctl snapshot.
package snapshotcmd
