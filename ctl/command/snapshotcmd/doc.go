// Package snapshotcmd implements ringoctl snapshot.
package snapshotcmd
