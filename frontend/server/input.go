package server

import (
	"ringo/api/errcode"
)

// Change is the input of a conditional change. Embedded inputs are exported because huma sees only
// such fields.
type Change struct {
	IfMatch string `header:"If-Match" doc:"the expected version of the object, in double quotes; or * for any"`
}

// check is the version.Precondition of If-Match.
func (c *Change) check(current string) error {
	switch c.IfMatch {
	case "*", `"` + current + `"`:
		return nil
	case "":
		return errcode.NoVersion.New("the header If-Match is missing, which says what version is to be changed",
			`send If-Match: "`+current+`", or * for whatever it is now`)
	}
	return errcode.Stale.New("it has changed since it was read: by another user or window, or by itself", "look at it again")
}

// Named is the input of operations on one thing.
type Named struct {
	Name string `path:"name" maxLength:"63"`
}

// namedBody is the input of an operation on a named object that has a body.
type namedBody[T any] struct {
	Named
	Body T
}

// namedChange is the input of a conditional change of a named object.
type namedChange[T any] struct {
	Named
	Change
	Body T
}

// entryName is the input of an operation on an alert receiver or a directory.
type entryName struct {
	Name string `path:"name"`
}

type entryBody[T any] struct {
	Name string `path:"name"`
	Body T
}

type identified struct {
	ID string `path:"id" maxLength:"32"`
}
