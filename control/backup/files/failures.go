package files

import (
	"slices"
	"sync"

	"ringo/control/fault"
)

// maxFailures is how many failed downloads a node remembers.
const maxFailures = 64

// failures says why each user's last download from a source has failed. A browser does not tell that to the page. It is
// kept apart from the helpers, since the end of one is a common reason.
type failures struct {
	mu  sync.Mutex
	all []failure // the newest comes last
}

type failure struct{ user, source, why string }

// set records the outcome of a download so far.
func (f *failures) set(user string, s *source, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if i := f.index(user, s); i >= 0 {
		f.all = slices.Delete(f.all, i, i+1)
	}
	if err != nil {
		f.all = append(f.all, failure{user, s.key, fault.Summary(err)})
		f.all = f.all[max(0, len(f.all)-maxFailures):]
	}
}

// get returns the reason, or "".
func (f *failures) get(user string, s *source) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if i := f.index(user, s); i >= 0 {
		return f.all[i].why
	}
	return ""
}

func (f *failures) index(user string, s *source) int {
	return slices.IndexFunc(f.all, func(x failure) bool { return x.user == user && x.source == s.key })
}
