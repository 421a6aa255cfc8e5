package guestagent

import (
	"context"
	"errors"
	"time"

	"ringo/api/v1"
)

const (
	// ProcessHeapBytes is what Process allocates at worst, with the encoding of its result.
	ProcessHeapBytes = 14 * v1.MaxGuestOutput
	// slowTimeout is for commands that start a program, or move much data.
	slowTimeout = 30 * time.Second
	// maxOutputText is the base64 of a little more than v1.MaxGuestOutput, so that a cut shows.
	maxOutputText = (v1.MaxGuestOutput/3 + 1) * 4
)

// SetPassword sets the password of one of the guest's users.
func (c *Client) SetPassword(ctx context.Context, user, password string) error {
	return c.converse(ctx, func(call caller) error {
		return call("guest-set-user-password", map[string]any{"username": user, "password": []byte(password), "crypted": false}, nil, slowTimeout)
	})
}

// Start starts a program, and returns its process ID.
func (c *Client) Start(ctx context.Context, command []string, input []byte) (int64, error) {
	arguments := struct {
		Path    string   `json:"path"`
		Args    []string `json:"arg,omitempty"`
		Input   []byte   `json:"input-data,omitempty"`
		Capture bool     `json:"capture-output"`
	}{command[0], command[1:], input, true}
	var started struct{ PID uint32 }
	err := c.converse(ctx, func(call caller) error { return call("guest-exec", arguments, &started, slowTimeout) })
	if err == nil && started.PID == 0 {
		err = ErrReply
	}
	return int64(started.PID), err
}

// Process returns the state of a program of Start. The agent forgets it once it has reported its end.
func (c *Client) Process(ctx context.Context, pid int64) (v1.GuestProcess, error) {
	var s struct {
		Exited           bool
		ExitCode, Signal int64
		Out              []byte `json:"out-data"`
		Err              []byte `json:"err-data"`
		OutCut           bool   `json:"out-truncated"`
		ErrCut           bool   `json:"err-truncated"`
	}
	err := c.converseWithin(ctx, replyLimits{line: 2*maxOutputText + 1<<10, text: maxOutputText}, func(call caller) error {
		return call("guest-exec-status", map[string]int64{"pid": pid}, &s, slowTimeout)
	})
	if errors.Is(err, ErrRefused) && c.MayBeFrozen() { // a frozen agent refuses all but the thaw
		err = ErrFrozen
	}
	const most = v1.MaxGuestOutput
	return v1.GuestProcess{
		PID: pid, Exited: s.Exited, ExitCode: s.ExitCode, Signal: s.Signal, Stdout: s.Out[:min(len(s.Out), most)], Stderr: s.Err[:min(len(s.Err), most)],
		Truncated: s.OutCut || s.ErrCut || max(len(s.Out), len(s.Err)) > most,
	}, err
}
