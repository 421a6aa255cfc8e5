package backup

import (
	"os"

	"golang.org/x/sys/windows"
)

func tryLock(f *os.File, exclusive bool) (got bool, err error) {
	how := uint32(windows.LOCKFILE_FAIL_IMMEDIATELY)
	if exclusive {
		how |= windows.LOCKFILE_EXCLUSIVE_LOCK
	}
	if err = windows.LockFileEx(windows.Handle(f.Fd()), how, 0, 1, 0, new(windows.Overlapped)); err == windows.ERROR_LOCK_VIOLATION {
		return false, nil
	}
	return err == nil, err
}
