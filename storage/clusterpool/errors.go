package clusterpool

import (
	"errors"
	"fmt"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// ErrUnavailable says that a volume cannot be opened now, and may be later: the cluster has no
// quorum, or no current leg is reachable.
var ErrUnavailable = errcode.Fallback(errcode.Unavailable.Suggest("not available now", remedy.ShowPool))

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

// rename gives an error of the private pool the names that users know.
//
// It is an exception to the rule that no code edits an error's text. The private pool stores every volume as mainName,
// and package pool quotes the stored name in its errors. To avoid the edit, each of these errors would have to look up
// a second name.
func (o *owned) rename(err error) error {
	if err == nil {
		return nil
	}
	names := strings.NewReplacer(`"`+mainName+`"`, `"`+o.legs.name+`"`, `"`+mainName+`@`, `"`+o.legs.name+`@`)
	return reworded{err, names.Replace(err.Error())}
}

// reworded is an error with another text.
type reworded struct {
	cause error
	text  string
}

func (r reworded) Error() string { return r.text }
func (r reworded) Unwrap() error { return r.cause }
