// Package volumecmd implements ringoctl volume.
package volumecmd
