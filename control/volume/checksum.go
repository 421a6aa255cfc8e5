package volume

import (
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"strings"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/internal/lazyregexp"
)

var checksumAlgorithms = map[string]func() hash.Hash{"sha1": sha1.New, "sha256": sha256.New, "sha512": sha512.New}

// checksumForms match a checksum in lower case. The first group is the size of its hash in bits, and may be empty. The
// second has the digits.
var checksumForms = []*lazyregexp.Regexp{
	lazyregexp.New(`^(?:sha(256|512): *|\\)?([0-9a-f]+)(?:[ \t].*)?$`), // alone, or before a name as sha256sum prints it
	lazyregexp.New(`^\\?sha(?:2-)?(256|512) ?\(.*\) ?= ?([0-9a-f]+)$`), // as the BSDs, Fedora and OpenSSL print it
}

// parseChecksum converts a SHA-256 or SHA-512 that a user has pasted to the form of an upload. An empty one stays empty.
func parseChecksum(text string) (checksum string, valid bool) {
	text = strings.ToLower(strings.TrimSpace(text))
	for _, form := range checksumForms {
		if groups := form.FindStringSubmatch(text); groups != nil {
			bits := fmt.Sprint(4 * len(groups[2]))
			return "sha" + bits + ":" + groups[2], bits == groups[1] || groups[1] == "" && (bits == "256" || bits == "512")
		}
	}
	return "", text == ""
}

// checkedReader withholds the end of a file whose checksum is wrong, so that no volume is made of it.
type checkedReader struct {
	r          io.Reader
	hash       hash.Hash
	want       string
	size, done uint64 // size is 0 if only the end of r tells it
	err        error
}

// withChecksum returns r itself if the file has no checksum.
func withChecksum(r io.Reader, file v1.NewUpload) (io.Reader, error) {
	if file.Checksum == "" {
		return r, nil
	}
	name, want, _ := strings.Cut(file.Checksum, ":")
	if checksumAlgorithms[name] == nil {
		return nil, errcode.Invalid.New("the checksum begins with none of sha1:, sha256: and sha512:", "")
	}
	return &checkedReader{r: r, hash: checksumAlgorithms[name](), want: want, size: file.Size}, nil
}

func (c *checkedReader) Read(p []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	n, err := c.r.Read(p)
	c.hash.Write(p[:n])
	c.done += uint64(n)
	if n > 0 && c.done == c.size || c.size == 0 && err == io.EOF {
		if got := hex.EncodeToString(c.hash.Sum(nil)); !strings.EqualFold(got, c.want) {
			c.err = errcode.Invalid.New("the file does not have the expected checksum, but "+got, "check that the checksum is of this file and version; if so, download or copy it again")
			return 0, c.err
		}
	}
	return n, err
}
