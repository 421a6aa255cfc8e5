package server

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"strings"
	"sync"

	"ringo/internal/oplock"
)

// newID names something for as long as the node is on.
func newID() string { return strings.ToLower(rand.Text()[:12]) }

// versionOf is another text whenever one of the values is another.
func versionOf(values ...any) string {
	text, err := json.Marshal(values)
	if err != nil {
		panic(err) // the values are this package's
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// Change is the input of all that changes something. It and others like it are
// exported because huma sees only such fields.
type Change struct {
	IfMatch string `header:"If-Match" doc:"the version of what is changed, in double quotes; or * for whatever it is now"`
}

// check refuses a change of something that is not any more what the client has seen.
func (c *Change) check(version string) error {
	switch c.IfMatch {
	case "*", `"` + version + `"`:
		return nil
	case "":
		return fault(http.StatusPreconditionRequired, "the header If-Match is missing, which says what version is to be changed",
			`send If-Match: "`+version+`", or * for whatever it is now`)
	}
	return fault(http.StatusPreconditionFailed, "it has changed since: it has the version "+version+", not "+c.IfMatch, "look at it again")
}

// changes has those who change the same thing come one after the other, so that a
// version still holds when the change is made.
type changes struct {
	mu   sync.Mutex
	open map[string]*turn
}

type turn struct {
	oplock.Mutex
	users int
}

// begin waits for the turn to change something, and gives the function that ends it.
func (c *changes) begin(what string) (end func()) {
	c.mu.Lock()
	if c.open == nil {
		c.open = map[string]*turn{}
	}
	t := c.open[what]
	if t == nil {
		t = &turn{}
		c.open[what] = t
	}
	t.users++
	c.mu.Unlock()
	t.Lock()
	return func() {
		t.Unlock()
		c.mu.Lock()
		defer c.mu.Unlock()
		if t.users--; t.users == 0 {
			delete(c.open, what)
		}
	}
}
