// Package bundlecmd implements ringoctl bundle and file.
package bundlecmd
