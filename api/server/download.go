package server

import (
	"io"
	"net/http"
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
	defer d.Close()
	w.Header().Set("ETag", `"`+v.Version+`"`)
	w.Header().Set("Vary", "Accept")
	if namesSparse(r.Header.Values("Accept")) {
		if err := sendSparse(w, r, d, v.Version); err != nil {
			fail(w, r, err)
		}
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", `attachment; filename="`+r.PathValue("volume")+`.img"`)
	http.ServeContent(w, r, "", time.Time{}, io.NewSectionReader(block.Reader(d), 0, int64(d.Info().Size)))
}
