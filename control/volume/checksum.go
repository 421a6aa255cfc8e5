package volume

import (
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"hash"
	"io"
	"strings"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
)

var checksumAlgorithms = map[string]func() hash.Hash{"sha1": sha1.New, "sha256": sha256.New, "sha512": sha512.New}

// checkedReader withholds the end of a file whose checksum is wrong, so that no volume is made of it.
type checkedReader struct {
	r    io.Reader
	hash hash.Hash
	want string
	left uint64
	err  error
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
	return &checkedReader{r: r, hash: checksumAlgorithms[name](), want: want, left: file.Size}, nil
}

func (c *checkedReader) Read(p []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	n, err := c.r.Read(p)
	c.hash.Write(p[:n])
	c.left -= uint64(n)
	if c.left == 0 && n > 0 {
		if got := hex.EncodeToString(c.hash.Sum(nil)); !strings.EqualFold(got, c.want) {
			c.err = errcode.Invalid.New("the file does not have the expected checksum, but "+got, "check that the checksum is of this file and version; if so, download or copy it again")
			return 0, c.err
		}
	}
	return n, err
}
