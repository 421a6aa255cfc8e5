package server

import (
	"fmt"
	"io"
	"math"
	"mime"
	"net/http"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/storage/block"
	"ringo/storage/sparse"
)

// diskContent describes the two forms in which a disk image travels.
func diskContent() map[string]*huma.MediaType {
	content := binary()
	content[v1.SparseType] = &huma.MediaType{Schema: &huma.Schema{
		Type: huma.TypeString, Format: "binary",
		Description: "records: a number of zeroes in 8 bytes, the length of the data after them in 4 bytes, both big-endian and not both 0, and that data",
	}}
	return content
}

// namesSparse reports whether the values of Accept or Content-Type name the sparse stream.
func namesSparse(values []string) bool {
	for item := range strings.SplitSeq(strings.Join(values, ","), ",") {
		if kind, parameters, _ := mime.ParseMediaType(item); kind == v1.SparseType {
			quality, err := strconv.ParseFloat(parameters["q"], 64)
			return err != nil || quality > 0
		}
	}
	return false
}

// sendSparse answers a download with a sparse stream. It returns an error only before it has
// begun to.
func sendSparse(w http.ResponseWriter, r *http.Request, d block.Disk, version string) error {
	size := d.Info().Size
	offset, err := number(r, "offset", 0)
	if err != nil {
		return err
	}
	if match := r.Header.Get("If-Match"); match != "" && match != "*" && !strings.Contains(match, `"`+version+`"`) {
		return errcode.Stale.New("the volume has changed since the download began", "download it again")
	}
	if offset > size {
		return &v1.Error{Status: http.StatusRequestedRangeNotSatisfiable, Found: fmt.Sprintf("offset is %d, and the volume has %d bytes", offset, size)}
	}
	w.Header().Set("Content-Type", v1.SparseType)
	w.Header().Set(v1.VolumeSizeHeader, strconv.FormatUint(size, 10))
	if r.Method == http.MethodHead {
		return nil
	}
	if _, err := io.Copy(w, sparse.NewEncoder(block.Reader(d), offset, size, math.MaxUint64)); err != nil {
		panic(http.ErrAbortHandler) // the client must not take the stream for whole
	}
	return nil
}
