// Package volumecmd has ringoctl volume.
package volumecmd
