package server

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"ringo/api/v1"
	"ringo/node/log"
)

// events answers GET /v1/events.
func (s *Server) events(w http.ResponseWriter, r *http.Request) {
	last, err := number(r, "log", 0)
	if err != nil {
		fail(w, r, err)
		return
	}
	log := s.cfg.Node.Log
	entries, next := log.Since(0), uint64(0)
	if len(entries) > 0 {
		next = entries[len(entries)-1].Seq + 1
		next -= min(next, last)
	}
	if seen, err := strconv.ParseUint(r.Header.Get("Last-Event-ID"), 10, 62); err == nil {
		next = min(next, seen)
	}
	w.Header().Set("Content-Type", "text/event-stream")
	t := teller{server: s, to: w, log: next, secrets: readsSecrets(r.Context())}
	added := log.Watch()
	defer added.Close()
	beat := time.NewTicker(beatTime)
	defer beat.Stop()
	for {
		more, err := t.tell()
		if err != nil || !s.access.good(whoIs(r.Context()), time.Now()) {
			return
		}
		select {
		case <-more:
		case <-added.C:
		case <-beat.C:
			_, _ = io.WriteString(t.to, ":\n\n") // the next tell finds out whether it arrived
		case <-r.Context().Done():
			return
		}
	}
}

// teller is where one client is in the feed and in the log.
type teller struct {
	server   *Server
	to       http.ResponseWriter
	log, seq uint64
	secrets  bool // the client may read those of guests
}

// tell sends what the client has not seen.
func (t *teller) tell() (more <-chan struct{}, err error) {
	news, next, more := t.server.feed.since(t.seq)
	t.seq = next
	for _, i := range news {
		if i.public != nil && !t.secrets {
			i = i.public
		}
		if _, err := fmt.Fprintf(t.to, "event: %s\ndata: %s\n\n", i.event, i.current()); err != nil {
			return nil, err
		}
	}
	for _, e := range t.server.cfg.Node.Log.Since(t.log) {
		if err := t.entry(e); err != nil {
			return nil, err
		}
	}
	return more, http.NewResponseController(t.to).Flush()
}

// entry sends an entry of the log. Its id is what a client sends when it comes back.
func (t *teller) entry(e log.Entry) error {
	text, err := json.Marshal(entry(e))
	if err == nil {
		t.log = e.Seq + 1
		_, err = fmt.Fprintf(t.to, "id: %d\nevent: %s\ndata: %s\n\n", t.log, v1.EventLog, text)
	}
	return err
}
