package locate

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"strconv"
	"sync"
	"time"

	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/revision"
	"ringo/internal/locked"
)

// keepLists is how long a node keeps the lists of the others after their last use.
const keepLists = time.Minute

// Lists exchanges the lists of VMs between nodes. Open pages ask for the whole cluster every few seconds, and little but
// the load changes in between. So a node keeps the others' lists, and fetches what has changed. The zero value is ready for
// use by any goroutine.
type Lists struct {
	mu     sync.Mutex // guards what follows
	own    *revision.Tracker[v1.VM]
	others map[string]keptList // by node
	expiry *time.Timer
}

// keptList is one revision of another node's list. It is never changed.
type keptList struct {
	revision string
	vms      map[string]*v1.VM // by key
}

// keyOf tells the VMs of one node apart. An HA VM and a local one may have the same name.
func keyOf(v *v1.VM) string {
	if v.Protected {
		return v.Name
	}
	return v.Name + "/" + strconv.FormatBool(v.Incoming)
}

func sameApartFromLoad(before, now *v1.VM) bool {
	other := *now
	other.Uptime, other.Usual, other.Load = before.Uptime, before.Usual, before.Load
	return reflect.DeepEqual(before, &other)
}

// Changes answers another node. all is this node's VMs.
func (l *Lists) Changes(all []v1.VM, since string) v1.VMChanges {
	locked.Do(&l.mu, func() {
		if l.own == nil {
			l.own = revision.New(keyOf, sameApartFromLoad)
		}
	})
	c := l.own.Compare(all, since)
	answer := v1.VMChanges{Revision: c.Revision, VMs: make([]v1.VMChange, len(all))}
	for i := range all {
		v := &all[i]
		answer.VMs[i] = v1.VMChange{Key: keyOf(v), Uptime: v.Uptime, Usual: v.Usual, Load: v.Load}
		if c.Changed[i] {
			answer.VMs[i].VM = v
		}
	}
	return answer
}

// Fetch returns the VMs of another node. api must be that of an administrator, since the lists are shared. The caller must
// not change what the VMs point to.
func (l *Lists) Fetch(ctx context.Context, api peers.API, node string) ([]v1.VM, error) {
	before := l.kept(node)
	answer, err := api.VMChanges(ctx, before.revision)
	if err != nil && v1.CodeOf(err).Status() == http.StatusNotFound { // release 0.4 or earlier
		return api.VMs().List(ctx)
	}
	if err != nil {
		return nil, err
	}
	now := keptList{answer.Revision, make(map[string]*v1.VM, len(answer.VMs))}
	all := make([]v1.VM, len(answer.VMs))
	for i, c := range answer.VMs {
		v := c.VM
		if v == nil {
			v = before.vms[c.Key]
		}
		if v == nil {
			l.keep(node, keptList{})
			return nil, errors.New("its list of VMs refers to one that it has not described")
		}
		now.vms[c.Key], all[i] = v, *v
		all[i].Uptime, all[i].Usual, all[i].Load = c.Uptime, c.Usual, c.Load
	}
	l.keep(node, now)
	return all, nil
}

func (l *Lists) kept(node string) keptList {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.others[node]
}

func (l *Lists) keep(node string, list keptList) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.others == nil {
		l.others = map[string]keptList{}
	}
	l.others[node] = list
	if l.expiry == nil {
		l.expiry = time.AfterFunc(keepLists, l.forget)
	} else {
		l.expiry.Reset(keepLists)
	}
}

func (l *Lists) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.others = nil
}
