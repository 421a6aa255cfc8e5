package guestagent

import (
	"context"
	"time"
)

// TrimTimeout is how long the agent may take to trim all file systems. It serves nothing else meanwhile.
const TrimTimeout = 30 * time.Minute

// Trimmed is the result for one file system.
type Trimmed struct {
	Path  string
	Bytes uint64 // that the guest has discarded; 0 if it does not say, as on Windows
	Error string // why it was not trimmed
}

// Trim has the guest discard the free blocks of its file systems.
func (c *Client) Trim(ctx context.Context) (all []Trimmed, err error) {
	var answer struct {
		Paths [MaxFileSystems]struct{ Path, Trimmed, Error span } // encoding/json skips what an array has no room for
	}
	err = c.converse(ctx, func(call caller) error { return call("guest-fstrim", nil, &answer, TrimTimeout) })
	if err != nil {
		return nil, err
	}
	for _, x := range &answer.Paths {
		if x.Path != nil {
			all = append(all, Trimmed{Path: x.Path.label(), Bytes: x.Trimmed.number(), Error: x.Error.label()})
		}
	}
	return all, nil
}
