package download

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
)

// opaqueEncodings are the compressions that nothing recognizes by their content, so they would pass for a raw disk.
var opaqueEncodings = []string{"br", "deflate", "compress", "x-compress", "dcb", "dcz"}

// awsChunk matches the line that begins a body in the encoding aws-chunked.
var awsChunk = lazyregexp.New(`^[0-9a-fA-F]{1,16}(;chunk-signature=[^\r\n]*)?\r\n`)

// checkEncoding refuses an answer whose body is not the file. Content-Encoding alone does not tell: servers announce a
// compressed file as an encoding, and object stores repeat whatever the upload had.
func checkEncoding(a *http.Response, verified bool) error {
	all := strings.Join(a.Header.Values("Content-Encoding"), ",")
	for name := range strings.SplitSeq(strings.ToLower(all), ",") {
		name = strings.TrimSpace(name)
		if !verified && (slices.Contains(opaqueEncodings, name) || name == "aws-chunked" && awsChunk.MatchString(peek(a))) {
			return fmt.Errorf("the server sends the file in the encoding %s; if it only says so, give a checksum", limits.Quote(name))
		}
	}
	return nil
}

// peek returns the beginning of a body, and leaves it to be read.
func peek(a *http.Response) string {
	r := bufio.NewReader(a.Body)
	head, _ := r.Peek(256) // a later read meets the error again
	a.Body = struct {
		io.Reader
		io.Closer
	}{r, a.Body}
	return string(head)
}
