package client

import (
	"context"
	"net/url"

	v1 "ringo/api/v1"
)

// History returns the past load of the node in a range, such as v1.RangeYear. It includes one VM, unless vm is "". With
// id:ID for vm, the node also answers for a VM that has left it. Nodes up to release 0.4 have neither that, nor a
// month or a year.
func (n Node) History(ctx context.Context, rangeName, vm string) (v1.History, error) {
	q := url.Values{"vms": {"false"}}
	if vm != "" {
		q = url.Values{"vm": {vm}}
	}
	switch rangeName {
	case v1.RangeHours:
	case v1.RangeWeek:
		q.Set("week", "true")
	default:
		q.Set("range", rangeName)
	}
	return Get[v1.History](ctx, n.c, "/v1/history?"+q.Encode())
}
