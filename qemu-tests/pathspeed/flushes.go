package pathspeed

import (
	"fmt"
	"time"

	"ringo/testkit/writeloads"
)

// CountFlushes prints a row for each of the write loads: the flushes and writes with FUA that one disk gets for
// a million writes. take returns how many it has got since the last call. Marks expire within the pause.
func CountFlushes(v writeloads.Volume, pause time.Duration, take func() (uint64, error)) error {
	if err := writeloads.Fill(v); err != nil {
		return fmt.Errorf("filling the volume: %w", err)
	}
	for _, l := range writeloads.All {
		time.Sleep(pause)
		if _, err := take(); err != nil {
			return err
		}
		if err := l.Run(v); err != nil {
			return fmt.Errorf("%s: %w", l.Name, err)
		}
		count, err := take()
		if err != nil {
			return err
		}
		PrintRow(l.Name, count*1e6, l.Writes())
	}
	return nil
}
