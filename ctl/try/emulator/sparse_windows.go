package emulator

import (
	"os"

	"golang.org/x/sys/windows"
)

// sparse lets a file take space only where it is written, which NTFS does if asked.
func sparse(f *os.File) error {
	var n uint32
	return windows.DeviceIoControl(windows.Handle(f.Fd()), windows.FSCTL_SET_SPARSE, nil, 0, nil, 0, &n, nil)
}
