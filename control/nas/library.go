package nas

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/internal/locked"
	"ringo/node/storage/shares"
)

// libraryTime is how long List waits for the scans.
const libraryTime = 3 * time.Second

// Library lists the ISOs and disk images on the shares. It is safe for concurrent use.
type Library struct {
	Shares *shares.Manager

	mu    sync.Mutex
	scans map[bundle.Share]*scans
}

// scans holds a share's newest scan, which may still be running, and the previous one.
type scans struct{ newest, last *scan }

// List scans the shares. For a share whose scan is too slow, it returns the previous scan's result, or else what
// has been found so far.
func (l *Library) List(ctx context.Context) v1.Library {
	ctx, cancel := context.WithTimeout(ctx, libraryTime)
	defer cancel()
	x := v1.Library{Entries: []v1.ShareEntry{}}
	for _, s := range l.begin() {
		finished := await(ctx, s.newest.done)
		found, gaps := s.newest.result()
		switch {
		case finished:
		case s.last != nil:
			found, gaps = s.last.result()
			gaps = append(gaps, "it answers slowly or not at all, so this is an earlier list")
		default:
			gaps = append(gaps, "it answers slowly or not at all, and is still being read")
		}
		x.Entries = append(x.Entries, found...)
		if len(gaps) > 0 {
			x.Partial = append(x.Partial, "share "+s.newest.share+": "+strings.Join(gaps, "; "))
		}
	}
	slices.SortFunc(x.Entries, func(a, b v1.ShareEntry) int { return cmp.Compare(a.Name, b.Name) })
	return x
}

// begin starts a scan of each share in the library, unless one is running, and returns the scans.
func (l *Library) begin() (all []scans) {
	defined := l.Shares.Defined()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.scans == nil {
		l.scans = map[bundle.Share]*scans{}
	}
	maps.DeleteFunc(l.scans, func(s bundle.Share, _ *scans) bool { return !slices.Contains(defined, s) })
	for _, d := range defined {
		if d.NoLibrary {
			continue
		}
		s := cmp.Or(l.scans[d], &scans{})
		if s.newest == nil || s.newest.ended() {
			s.last, s.newest = s.newest, startScan(l.Shares, d.Name)
		}
		l.scans[d], all = s, append(all, *s)
	}
	return all
}

// ISOs returns the full names of the ISOs in the library, and the shares whose listing is incomplete.
func (l *Library) ISOs(ctx context.Context) (names, partial []string) {
	x := l.List(ctx)
	for _, e := range x.Entries {
		if e.Kind == v1.EntryISO {
			names = append(names, e.Name)
		}
	}
	for _, text := range x.Partial {
		name, _, _ := strings.Cut(text, ":")
		partial = append(partial, name)
	}
	return names, partial
}

// HasISO reports whether the library contains an ISO. It scans again only if the latest scans did not find it.
func (l *Library) HasISO(ctx context.Context, full string) bool {
	d, err := l.Shares.Find(shares.NameOf(full))
	if err != nil || d.NoLibrary {
		return false
	}
	known := locked.Get(&l.mu, func() scans { return *cmp.Or(l.scans[*d], &scans{}) })
	if known.newest.hasISO(full) || known.last.hasISO(full) {
		return true
	}
	names, _ := l.ISOs(ctx)
	return slices.Contains(names, full)
}
