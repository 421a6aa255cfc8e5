package nodesim

import (
	"net/http"
	"time"

	"ringo/api/v1"
)

// The actions on snapshots.
const (
	takeSnapshot = 1 + iota
	revertSnapshot
	deleteSnapshot
)

// snapshots knows what the snapshots of a guest's VM hold.
type snapshots struct {
	guest *guest
	busy  chan struct{}      // held during an action
	taken map[string]content // busy guards it
}

func newSnapshots(g *guest) *snapshots {
	return &snapshots{guest: g, busy: make(chan struct{}, 1), taken: map[string]content{}}
}

// alone makes an action that is left out if another is under way.
func (s *snapshots) alone(action func()) func() {
	return func() {
		select {
		case s.busy <- struct{}{}:
			defer func() { <-s.busy }()
			action()
		default:
		}
	}
}

// act asks a machine to take, revert to or delete a snapshot.
func (s *snapshots) act(kind int, at *machine, name string) (err error) {
	g := s.guest
	w, path := g.w, g.path()+"/snapshots"
	switch then, ok := s.taken[name]; {
	case kind == takeSnapshot:
		g.rest(func(c *content) {
			if err = w.ask(at, http.MethodPost, path, v1.NewSnapshot{Name: name}); err == nil {
				s.taken[name] = *c
			}
		})
	case kind == revertSnapshot && ok:
		g.rest(func(c *content) {
			*c, err = then, w.ask(at, http.MethodPost, path+"/"+name+"/revert", nil)
			if err != nil {
				*c = content{}
				time.Sleep(2 * askTime) // the task may go on
			}
		})
	case kind == deleteSnapshot:
		delete(s.taken, name)
		err = w.ask(at, http.MethodDelete, path+"/"+name, nil)
	}
	return err
}
