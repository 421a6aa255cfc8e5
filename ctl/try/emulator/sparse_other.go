//go:build !windows

package emulator

import "os"

// sparse lets a file take space only where it is written, as all do here.
func sparse(*os.File) error { return nil }
