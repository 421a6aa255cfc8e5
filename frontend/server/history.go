package server

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/node/log"
)

func (s *Server) historyRoute(r *routes) {
	op := filtered(operation(http.MethodGet, "/v1/history", "get-history", "Show the load of the last two hours, or of the last week"))
	op.Parameters = []*huma.Param{
		query("vm", "leave out all other VMs", huma.TypeString),
		query("week", "true: a week, in means of 15 minutes", huma.TypeBoolean),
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
		wanted, week, err := historyFilter(q.URL.Query())
		if err != nil {
			fail(w, q, err)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		s.control.Load.ForgetReplaced()
		seen := s.seenVMs(userOf(q.Context()))
		_ = s.control.Load.WriteHistory(w, week, func(vm string) bool { return wanted(vm) && seen(vm) }) // the client has gone
	})
}

// historyFilter returns which VMs and which period a query asks for.
func historyFilter(q url.Values) (wanted func(vm string) bool, week bool, err error) {
	vms := true
	for key := range q {
		switch flag := map[string]*bool{"vms": &vms, "week": &week}[key]; {
		case key == "vm":
		case flag != nil:
			if *flag, err = strconv.ParseBool(q.Get(key)); err != nil {
				return nil, false, errcode.Invalid.New(fmt.Sprintf("found %s=%q, expected true or false", key, q.Get(key)), "")
			}
		default:
			return nil, false, errcode.UnknownField.New("unknown query parameter "+log.Printable(key), "/v1/openapi.json describes what is expected")
		}
	}
	return func(vm string) bool { return vms && (!q.Has("vm") || slices.Contains(q["vm"], vm)) }, week, nil
}
