package archtest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// maxTracked bounds a file that git tracks, in bytes. History keeps a file for ever,
// and a larger one is usually a build's output.
const maxTracked = 1 << 20

// LargeTracked gives the files of the checkout in dir that git tracks, or that are
// staged, and that are larger than 1 MiB.
func LargeTracked(dir string) ([]string, error) {
	out, err := exec.Command("git", "-C", dir, "ls-files", "-z").Output()
	if err != nil {
		return nil, fmt.Errorf("git ls-files in %s: %w", dir, err)
	}
	var wrong []string
	for name := range strings.FieldsFuncSeq(string(out), func(r rune) bool { return r == 0 }) {
		info, err := os.Lstat(filepath.Join(dir, name))
		switch {
		case errors.Is(err, fs.ErrNotExist): // deleted, and not staged yet
		case err != nil:
			return nil, err
		case info.Size() > maxTracked:
			wrong = append(wrong, fmt.Sprintf("%s is tracked and has %d bytes; the limit is 1 MiB", name, info.Size()))
		}
	}
	return wrong, nil
}
