package peers

import (
	"context"
	"net/http"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/internal/release"
)

// Level returns the node's level. For a release that has no levels, it returns the level of that release.
func (a API) Level(ctx context.Context) (release.Level, error) {
	n, err := a.Node().Get(ctx)
	if err != nil {
		return 0, err
	}
	return levelOf(n, func(path string) error { return a.Do(ctx, http.MethodGet, path, "", nil, nil) })
}

// levelOf returns a node's level. Releases up to 0.3 report none, so levelOf identifies them by the routes that
// they have.
func levelOf(n v1.Node, get func(path string) error) (release.Level, error) {
	if n.Level != "" {
		l := release.Level01
		for l < release.Newest && l.String() != n.Level { // an unknown level counts as the newest
			l++
		}
		return l, nil
	}
	if err := get("/v1/backup-jobs"); v1.CodeOf(err) != errcode.NoRoute {
		return release.Level03, err
	}
	if err := get("/v1/cluster/settings"); v1.CodeOf(err) != errcode.NoRoute {
		return release.Level02, err
	}
	return release.Level01, nil
}
