package server

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"time"

	"ringo/api/v1"
	"ringo/control/event"
	"ringo/control/node/host"
	"ringo/frontend/server/auth"
	"ringo/frontend/server/quota"
	"ringo/node/log"
)

// noLimit is the default of most-loads.
const noLimit = math.MaxUint64

// events answers GET /v1/events.
func (s *Server) events(w http.ResponseWriter, r *http.Request) {
	last, err := number(r, "log", 0)
	if err != nil {
		fail(w, r, err)
		return
	}
	mostLoads, err := number(r, "most-loads", noLimit)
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
	leaveBackground(r)
	w.Header().Set("Content-Type", "text/event-stream")
	st := eventStream{server: s, request: r, to: w, log: next, mostLoads: mostLoads, secrets: readsSecrets(r.Context()), audit: readsAudit(r.Context())}
	if u := userOf(r.Context()); len(u.Tags) > 0 {
		st.filter = &eventFilter{user: u, sent: map[string]bool{}, tagsOf: s.control.Locator.TagsOfTask, server: s}
	}
	added := log.Watch()
	defer added.Close()
	beat := time.NewTicker(beatTime)
	defer beat.Stop()
	for {
		more, err := st.flush()
		if err != nil || !s.auth.Valid(auth.From(r.Context()), time.Now()) {
			return
		}
		select {
		case <-more:
		case <-added.C:
		case <-beat.C:
			_, _ = io.WriteString(st.to, ":\n\n") // the next flush finds out whether it arrived
		case <-r.Context().Done():
			return
		}
	}
}

// eventStream is one client's position in the feed and in the log.
type eventStream struct {
	server   *Server
	request  *http.Request
	to       http.ResponseWriter
	log, seq uint64
	secrets  bool         // the client may read the secrets of guests
	audit    bool         // and the audit log
	filter   *eventFilter // nil unless its role is limited to some VMs

	mostLoads uint64 // VMs in a load event
}

// flush sends what the client has not seen.
func (st *eventStream) flush() (more <-chan struct{}, err error) {
	events, next, more := st.server.control.Events.Since(st.seq)
	st.seq = next
	for _, i := range events {
		if !st.secrets {
			i = i.Redacted()
		}
		if err := st.event(i); err != nil {
			return nil, err
		}
	}
	if st.filter != nil { // the log is about all VMs
		return more, http.NewResponseController(st.to).Flush()
	}
	for _, e := range st.server.cfg.Node.Log.Since(st.log) {
		if e.Audit && !st.audit {
			st.log = e.Seq + 1
		} else if err := st.entry(e); err != nil {
			return nil, err
		}
	}
	return more, http.NewResponseController(st.to).Flush()
}

// event sends an event. A long one, such as a VM with its user data, is copied within a share.
func (st *eventStream) event(e *event.Event) error {
	if e.Size() > unsharedBytes {
		share, err := st.server.acquire(st.request, quota.Large, uint64(4*e.Size()))
		if err != nil {
			return err
		}
		defer share.Release()
		share.AwaitClient(uint64(4*e.Size()), disconnect(st.request))
	}
	name, data := e.Name, e.Data()
	if st.filter != nil {
		if name, data = st.filter.apply(name, data); name == "" {
			return nil
		}
	} else if name == v1.EventLoad && st.mostLoads != noLimit { // a role with a filter may not ask /v1/loads for the rest
		data = limitLoads(data, st.mostLoads)
	}
	_, err := fmt.Fprintf(st.to, "event: %s\ndata: %s\n\n", name, data)
	return err
}

// limitLoads takes the VMs out of a load event that has too many.
func limitLoads(data []byte, most uint64) []byte {
	l := decoded[v1.Loads](data)
	if uint64(len(l.VMs)) <= most {
		return data
	}
	clear(l.VMs)
	l.Partial = true
	return encoded(l)
}

// entry sends a log entry. A client resumes from its id after a reconnect.
func (st *eventStream) entry(e log.Entry) error {
	text, err := json.Marshal(host.DescribeEntry(e))
	if err == nil {
		st.log = e.Seq + 1
		_, err = fmt.Fprintf(st.to, "id: %d\nevent: %s\ndata: %s\n\n", st.log, v1.EventLog, text)
	}
	return err
}
