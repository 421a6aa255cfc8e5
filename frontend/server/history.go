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
	"ringo/control/node/load"
	"ringo/internal/vmid"
	"ringo/node/log"
)

func (s *Server) historyRoute(r *routes) {
	op := filtered(operation(http.MethodGet, "/v1/history", "get-history", "Show the load of the last two hours, week, month or year"))
	op.Parameters = []*huma.Param{
		query("vm", "leave out all other VMs. With id:ID the answer has that key, also if the VM has left the node", huma.TypeString),
		query("range", "hours: two, in samples of 10 seconds; week: in means of 15 minutes; month: of 4 hours; year: of days in UTC. Default: hours", huma.TypeString),
		query("week", "true: the same as range=week", huma.TypeBoolean),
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
		wanted, rangeName, err := historyFilter(q.URL.Query())
		if err != nil {
			fail(w, q, err)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		s.control.Load.ForgetReplaced()
		u := userOf(q.Context())
		seen := s.seenVMs(u)
		selection := load.Selection{Name: func(vm string) bool { return wanted(vm) && seen(vm) }}
		for _, vm := range q.URL.Query()["vm"] {
			if _, isID := vmid.Selected(vm); isID && wanted(vm) && u.Sees(s.control.VMs.Tags(vm)) {
				selection.IDs = append(selection.IDs, vm)
			}
		}
		_ = s.control.Load.WriteHistory(w, rangeName, selection) // the client has gone
	})
}

var historyRanges = []string{v1.RangeHours, v1.RangeWeek, v1.RangeMonth, v1.RangeYear}

// historyFilter returns which VMs and which range a query asks for.
func historyFilter(q url.Values) (wanted func(vm string) bool, rangeName string, err error) {
	vms, week := true, false
	for key := range q {
		switch flag := map[string]*bool{"vms": &vms, "week": &week}[key]; {
		case key == "vm", key == "range":
		case flag != nil:
			if *flag, err = strconv.ParseBool(q.Get(key)); err != nil {
				return nil, "", errcode.Invalid.New(fmt.Sprintf("found %s=%q, expected true or false", key, q.Get(key)), "")
			}
		default:
			return nil, "", errcode.UnknownField.New("unknown query parameter "+log.Printable(key), "/v1/openapi.json describes what is expected")
		}
	}
	switch rangeName = q.Get("range"); {
	case week && (rangeName == "" || rangeName == v1.RangeWeek):
		rangeName = v1.RangeWeek
	case week:
		return nil, "", errcode.Invalid.New("found week=true and another range, expected one of them", "")
	case rangeName == "":
		rangeName = v1.RangeHours
	case !slices.Contains(historyRanges, rangeName):
		return nil, "", errcode.Invalid.New(fmt.Sprintf("found range=%.40q, expected hours, week, month or year", rangeName), "")
	}
	return func(vm string) bool { return vms && (!q.Has("vm") || slices.Contains(q["vm"], vm)) }, rangeName, nil
}
