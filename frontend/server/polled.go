package server

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"

	"ringo/frontend/server/auth"
)

// polledOperations are those whose answers grow with the cluster, and which the page asks for again and again. None may
// have a secret in its answer, since the length of compressed text tells about its content.
var polledOperations = []string{
	"get-node", "get-cluster", "get-loads", "get-pool", "list-volumes", "list-all-snapshots", "list-backup-status", "list-alerts",
	"list-pools", "list-networks",
}

// leastCompressed is the length in bytes below which gzip's own header eats most of the gain.
const leastCompressed = 512

// compressor is shared by all requests, because its tables take about a MiB that no request's share covers.
type compressor struct {
	mu     sync.Mutex // guards writer
	writer *gzip.Writer
}

func (c *compressor) compress(text []byte) (packed bytes.Buffer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.writer == nil {
		c.writer, _ = gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	}
	c.writer.Reset(&packed)
	_, _ = c.writer.Write(text) // a buffer takes everything
	_ = c.writer.Close()
	c.writer.Reset(nil) // so that it does not keep the answer
	return packed
}

// shrink drops the answer of a polled operation if the browser has it, and else compresses it. Other clients get it as
// it is: Go's accept gzip unasked, and between nodes CPU time is scarcer than bandwidth.
func (s *Server) shrink(b *buffer, q *http.Request, op *huma.Operation) {
	if b.status != http.StatusOK || !slices.Contains(polledOperations, op.OperationID) || !s.fromSession(q) {
		return
	}
	sum := sha256.Sum256(b.body.Bytes())
	tag := `W/"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"` // weak, as it is the same for both encodings
	b.header.Set("ETag", tag)
	switch {
	case q.Header.Get("If-None-Match") == tag:
		b.status = http.StatusNotModified
		b.body = bytes.Buffer{}
	case b.body.Len() >= leastCompressed && acceptsGzip(q):
		b.header.Set("Content-Encoding", "gzip")
		b.body = s.compressor.compress(b.body.Bytes())
	}
}

// fromSession reports whether a request has come with a session's cookie, to this node or to one that has forwarded it.
func (s *Server) fromSession(q *http.Request) bool {
	who := auth.From(q.Context())
	if !who.Forwarded {
		return who.Method == auth.BySession
	}
	origin, _ := s.proxy.OriginOf(q)
	return origin.By == auth.BySession
}

// acceptsGzip takes gzip with a weight for a refusal. Browsers give it none.
func acceptsGzip(q *http.Request) bool {
	for coding := range strings.SplitSeq(q.Header.Get("Accept-Encoding"), ",") {
		if strings.TrimSpace(coding) == "gzip" {
			return true
		}
	}
	return false
}
