package backup

import (
	"context"
	"fmt"
	"os"
	"time"
)

// lockTime is between two tries for a lock.
const lockTime = 100 * time.Millisecond

// lock takes a lock of the operating system on a file, which ends with its process at the latest. It calls
// waiting once if it has to wait.
func lock(ctx context.Context, name string, exclusive bool, waiting func()) (unlock func(), err error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil && !exclusive { // on a read-only medium
		if reading, again := os.Open(name); again == nil {
			f, err = reading, nil
		}
	}
	if err != nil {
		return nil, err
	}
	for first := true; ; first = false {
		got, err := tryLock(f, exclusive)
		if got {
			return func() { _ = f.Close() }, nil
		}
		if err == nil {
			if first && waiting != nil {
				waiting()
			}
			select {
			case <-time.After(lockTime):
				continue
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		_ = f.Close()
		return nil, fmt.Errorf("lock %s: %w", name, err)
	}
}
