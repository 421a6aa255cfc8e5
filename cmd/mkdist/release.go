package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"

	sources "ringo/internal/release"
)

// release is what the products of one run have in common.
type release struct {
	version string
	at      time.Time // of all files
}

// validVersion matches a version that Debian accepts, and that can appear unchanged in
// file names.
var validVersion = regexp.MustCompile(`^[0-9][0-9A-Za-z.+~]*$`)

// epoch makes current packages sort above the packages of releases up to 0.3,
// whose versions are 0.YYYYMMDD.
const epoch = "1"

// newRelease determines the version and the time of the sources. An empty
// version defaults to the release's number. Between releases, the default sorts
// below that number, and in the order of the commits' times.
func newRelease(version string) (*release, error) {
	r := &release{at: time.Now()}
	seconds := cmp.Or(os.Getenv("SOURCE_DATE_EPOCH"), git("log", "-1", "--format=%ct"))
	if seconds != "" {
		n, err := strconv.ParseInt(seconds, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("SOURCE_DATE_EPOCH: %w", err)
		}
		r.at = time.Unix(n, 0)
	}
	r.at = r.at.UTC().Truncate(time.Second)
	r.version = cmp.Or(version, sources.Number)
	if version == "" && !sources.Final {
		r.version += "~dev" + r.at.Format("20060102150405")
		if commit := git("rev-parse", "HEAD"); len(commit) >= sources.CommitLength {
			r.version += "+" + commit[:sources.CommitLength]
		}
	}
	if !validVersion.MatchString(r.version) {
		return nil, fmt.Errorf("found the version %q; it begins with a digit and has only digits, letters, '.', '+' and '~'", r.version)
	}
	return r, nil
}

// git asks about the sources; "" if they are not from git, or it has no answer.
func git(args ...string) string {
	out, err := exec.Command("git", args...).Output()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(out))
}
