package clusterpool

import (
	"errors"
	"fmt"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// ErrUnavailable says that a volume cannot be opened now, and may be later: the cluster has no
// quorum, or no current leg is reachable.
var ErrUnavailable = errors.New("not available now")

func inUse(v *catalog.Volume) error {
	if v == nil {
		return pool.ErrAbsent
	}
	return fmt.Errorf("%w: %s, by %s", pool.ErrInUse, v.FullName(), v.User())
}

// translate gives the errors of the catalog the identities that callers of a pool know.
func translate(err error) error {
	for _, pair := range [][2]error{
		{catalog.ErrNotFound, pool.ErrAbsent}, {catalog.ErrExists, pool.ErrExists}, {catalog.ErrInUse, pool.ErrInUse}, {catalog.ErrNoSpace, block.ErrNoSpace},
	} {
		if errors.Is(err, pair[0]) {
			return alias{err, pair[1]}
		}
	}
	return err
}

// alias is an error that also counts as another.
type alias struct {
	error
	also error
}

func (a alias) Unwrap() []error { return []error{a.error, a.also} }
