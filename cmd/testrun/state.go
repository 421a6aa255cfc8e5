package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

const stateFolder = "build/testrun"

// lockState keeps a second run out of the checkout: both would build and boot the same files.
func lockState(root string) (unlock func(), err error) {
	dir := filepath.Join(root, stateFolder)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(fmt.Errorf("another run uses this checkout: %w", err), f.Close())
	}
	return func() {
		_ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN) // a child that is being started has the descriptor too
		_ = f.Close()
	}, nil
}

// hashTree identifies what decides the tests' results: the files that git tracks or does not ignore, the
// version of Go, and the variables by which tests are told what to run.
func hashTree(root string) (string, error) {
	git := exec.Command("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	git.Dir, git.SysProcAttr = root, &syscall.SysProcAttr{Setpgid: true} // Ctrl-C is not for it
	listed, err := git.Output()
	if err != nil {
		return "", fmt.Errorf("git ls-files: %w", err)
	}
	sum := sha256.New()
	variables := slices.DeleteFunc(environment(), func(v string) bool { return !strings.HasPrefix(v, "RINGO_") })
	fmt.Fprintf(sum, "%s %q\n", runtime.Version(), slices.Sorted(slices.Values(variables)))
	for _, name := range slices.Compact(slices.Sorted(strings.SplitSeq(string(listed), "\x00"))) {
		if err := hashFile(sum, root, name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:8]), nil
}

func hashFile(sum io.Writer, root, name string) error {
	path := filepath.Join(root, name)
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	var content []byte
	switch {
	case info.Mode().IsRegular():
		content, err = os.ReadFile(path)
	case info.Mode()&fs.ModeSymlink != 0:
		var target string
		target, err = os.Readlink(path)
		content = []byte(target)
	default:
		return nil
	}
	if err == nil {
		fmt.Fprintf(sum, "%q %v %x\n", name, info.Mode()&(fs.ModeSymlink|0o100), sha256.Sum256(content))
	}
	return err
}

// record is a line of a part's journal.
type record struct {
	// Missing are the make targets that had failed. Tests may then skip, or use a file of an older
	// source, so the record counts only while the same are missing.
	Missing string `json:",omitempty"`

	Passed   string        `json:",omitempty"` // a package, or a package and a test
	Skipped  string        `json:",omitempty"` // a test and its reason
	Amount   uint64        `json:",omitempty"` // of a batch that has passed
	Complete bool          `json:",omitempty"`
	Spent    time.Duration `json:",omitempty"` // in a turn
	Starved  bool          `json:",omitempty"` // that turn ended before any progress
}

// progress is the sum of a part's records.
type progress struct {
	passed, skipped []string
	amount          uint64
	complete        bool
	spent           time.Duration
	starved         time.Duration // the longest turn since the last progress
}

func sumUp(records []record, missing string) (p progress) {
	for _, r := range records {
		p.spent += r.Spent
		if r.Starved {
			p.starved = max(p.starved, r.Spent)
		} else if r.Spent > 0 {
			p.starved = 0
		}
		if r.Missing != "" && r.Missing != missing {
			continue
		}
		if r.Passed != "" {
			p.passed = append(p.passed, r.Passed)
		}
		if r.Skipped != "" && !slices.Contains(p.skipped, r.Skipped) {
			p.skipped = append(p.skipped, r.Skipped)
		}
		p.amount, p.complete = p.amount+r.Amount, p.complete || r.Complete
	}
	return p
}

// readJournal leaves out lines that were not written whole.
func readJournal(name string) (all []record, err error) {
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range bytes.Lines(text) {
		var r record
		if json.Unmarshal(line, &r) == nil {
			all = append(all, r)
		}
	}
	return all, err
}

// appendJournal writes the newline first, which ends a torn line before it.
func appendJournal(name string, r record) error {
	line, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "\n%s", line)
	return errors.Join(err, f.Close())
}
