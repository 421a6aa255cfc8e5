package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

// maxResident is the memory at which a test is ended, in bytes.
const maxResident = 3 << 30

// run runs one quick test in a process of its own, with one more variable in its environment. A test that
// exceeds the time limit or maxResident has failed.
func (s *suite) run(ctx context.Context, t *test, limit time.Duration, variable string) (trace, error) {
	binary, err := s.binary(ctx, t.pkg)
	if err != nil {
		return trace{}, err
	}
	temporary, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return trace{}, err
	}
	defer os.RemoveAll(temporary)
	limited, stop := context.WithTimeout(ctx, limit)
	defer stop()
	c := exec.CommandContext(limited, binary, "-test.v", "-test.failfast", "-test.short", "-test.run", t.pattern())
	var output cappedBuffer
	c.Stdout, c.WaitDelay = &output, time.Second
	c.Dir = filepath.Join(s.root, t.pkg)
	// A failed property test is neither minimized nor written into the tree.
	c.Env = append(os.Environ(), "RINGO_QUICK=1", "RINGO_SOAK=", "RAPID_NOFAILFILE=1", "RAPID_SHRINKTIME=0s", "TMPDIR="+temporary, variable)
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	began := time.Now()
	if err := c.Start(); err != nil {
		return trace{}, err
	}
	defer syscall.Kill(-c.Process.Pid, syscall.SIGKILL) // servers that it has left behind
	go watchMemory(limited, c.Process.Pid, stop)
	_ = c.Wait() // ProcessState has the result
	return trace{Passed: c.ProcessState.Success(), Took: time.Since(began), Subtests: t.subtestsIn(output.text)}, ctx.Err()
}

// cappedBuffer keeps the beginning of what a test prints: a mutant may make it print without end.
type cappedBuffer struct{ text []byte }

func (b *cappedBuffer) Write(p []byte) (int, error) {
	b.text = append(b.text, p[:min(len(p), 4<<20-len(b.text))]...)
	return len(p), nil
}

// watchMemory calls stop when a process exceeds maxResident. It does nothing on a system without /proc.
func watchMemory(ctx context.Context, pid int, stop func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(100 * time.Millisecond):
		}
		var size, resident int64
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
		if _, err := fmt.Sscan(string(text), &size, &resident); err == nil && resident*int64(os.Getpagesize()) > maxResident {
			stop()
		}
	}
}
