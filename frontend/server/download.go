package server

import (
	"io"
	"net/http"
	"sync"
	"time"

	"ringo/storage/block"
)

// download answers GET /v1/volumes/POOL/NAME/content. The volume is in use until the
// end; a client resumes with a range, if the version is still the same.
func (s *Server) download(w http.ResponseWriter, r *http.Request) {
	full := r.PathValue("pool") + "/" + r.PathValue("volume")
	d, v, err := s.control.Volumes.Open(full)
	if err != nil {
		fail(w, r, err)
		return
	}
	body, closeVolume := &withholder{ResponseWriter: w}, sync.OnceValue(d.Close)
	defer closeVolume()
	serveVolume(body, r, d, v.Version)
	if body.last == nil {
		return
	}
	if closeVolume() != nil { // a cluster volume may have changed while it was read
		panic(http.ErrAbortHandler)
	}
	_, _ = w.Write(body.last) // else the client has left
}

func serveVolume(w http.ResponseWriter, r *http.Request, d block.Disk, version string) {
	w.Header().Set("ETag", `"`+version+`"`)
	w.Header().Set("Vary", "Accept")
	if namesSparse(r.Header.Values("Accept")) {
		if err := sendSparse(w, r, d, version); err != nil {
			fail(w, r, err)
		}
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", `attachment; filename="`+r.PathValue("volume")+`.img"`)
	http.ServeContent(w, r, "", time.Time{}, io.NewSectionReader(block.Reader(d), 0, int64(d.Info().Size)))
}

// withholder keeps the last byte of a body back, without which no client takes that for whole.
type withholder struct {
	http.ResponseWriter
	last []byte
}

// Write implements io.Writer.
func (w *withholder) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	for _, part := range [][]byte{w.last, p[:len(p)-1]} {
		if _, err := w.ResponseWriter.Write(part); err != nil {
			return 0, err
		}
	}
	w.last = append(w.last[:0], p[len(p)-1])
	return len(p), nil
}

// Unwrap is for http.ResponseController.
func (w *withholder) Unwrap() http.ResponseWriter { return w.ResponseWriter }
