// Package bundlecmd has ringoctl bundle and file.
package bundlecmd
