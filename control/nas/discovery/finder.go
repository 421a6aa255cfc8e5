package discovery

import (
	"ringo/internal/limits"
	"ringo/memory/budget"
	"ringo/node/log"
	"ringo/node/storage/san"
	"ringo/node/storage/shares"
)

// heapBytes is the host memory that one discovery reserves.
const heapBytes = 8 << 20

// Finder discovers shares and SAN targets. It is safe for concurrent use.
type Finder struct {
	NAS  *shares.Manager
	SAN  *san.Manager
	Heap *budget.Account
}

// sanitize truncates a string from a server, and makes it printable.
func sanitize(s string) string { return log.Printable(limits.Cut(s, 256)) }
