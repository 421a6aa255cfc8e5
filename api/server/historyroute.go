package server

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/v1"
	"ringo/node/log"
)

func (s *Server) historyRoute(r *routes) {
	op := operation(http.MethodGet, "/v1/history", "get-history", "Show the load of the last hours")
	op.Parameters = []*huma.Param{
		query("vm", "leave out all other VMs", huma.TypeString),
		query("vms", "false: leave out all VMs", huma.TypeBoolean),
	}
	op.Responses = map[string]*huma.Response{"200": {Description: http.StatusText(http.StatusOK), Content: r.json(v1.History{})}}
	for _, status := range []int{
		http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusConflict,
		http.StatusUnprocessableEntity, http.StatusInternalServerError,
	} {
		op.Responses[strconv.Itoa(status)] = &huma.Response{Description: http.StatusText(status), Content: r.json(v1.Error{})}
	}
	r.stream(v1.RoleView, op, func(w http.ResponseWriter, q *http.Request) {
		wanted, err := historyFilter(q.URL.Query())
		if err != nil {
			fail(w, q, err)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = s.meter.writeHistory(w, wanted) // the client has gone
	})
}

// historyFilter says which VMs a query asks for.
func historyFilter(q url.Values) (wanted func(vm string) bool, err error) {
	vms := true
	for key := range q {
		switch key {
		case "vm":
		case "vms":
			if vms, err = strconv.ParseBool(q.Get(key)); err != nil {
				return nil, fault(http.StatusUnprocessableEntity, fmt.Sprintf("found vms=%q, expected true or false", q.Get(key)), "")
			}
		default:
			return nil, fault(http.StatusUnprocessableEntity, "unknown query parameter "+log.Printable(key), "/v1/openapi.json describes what is expected")
		}
	}
	return func(vm string) bool { return vms && (!q.Has("vm") || slices.Contains(q["vm"], vm)) }, nil
}

// writeHistory writes a v1.History as JSON. It holds one series at a time, and no lock while it
// writes.
func (m *meter) writeHistory(w io.Writer, wanted func(vm string) bool) (err error) {
	var series v1.Series
	h := &m.history
	m.mu.Lock()
	newest, until, names := h.samples, h.until, slices.Sorted(maps.Keys(h.vms))
	h.series(&series, h.node, newest)
	m.mu.Unlock()

	encoder := json.NewEncoder(w)
	put := func(before string, value any) {
		if err == nil {
			_, err = io.WriteString(w, before)
		}
		if err == nil {
			err = encoder.Encode(value)
		}
	}
	put(`{"step":`, historyTime.Seconds())
	put(`,"until":`, until)
	put(`,"node":`, &series)
	if err == nil {
		_, err = io.WriteString(w, `,"vms":{`)
	}
	separator := ""
	for _, name := range names {
		if err != nil || !wanted(name) {
			continue
		}
		m.mu.Lock()
		h.series(&series, h.vms[name], newest)
		m.mu.Unlock()
		put(separator, name)
		put(":", &series)
		separator = ","
	}
	if err == nil {
		_, err = io.WriteString(w, "}}\n")
	}
	return err
}
