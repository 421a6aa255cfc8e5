package server

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"ringo/api/v1"
	"ringo/cluster/migrate"
	"ringo/node/migration"
)

// watchTime is how often another node is asked how far it is with a move.
const watchTime = 200 * time.Millisecond

// silentTime is how long it may not answer until nobody waits for it any more.
const silentTime = 30 * time.Second

// send moves a running VM of the cluster from any node to any other, or only looks what is in
// the way. progress may be nil. When ctx ends it is canceled.
func (s *Server) send(ctx context.Context, who *identity, vm, from, to string, check bool, progress func(done, total uint64)) error {
	if from == s.cfg.Keys.Name {
		v, err := s.cfg.Node.VMs.Find(vm)
		if err != nil {
			return err
		}
		return s.move(ctx, v, s.lineTo(to, who), "", migration.Options{To: to, Check: check, Options: migrate.Options{Progress: progress}})
	}
	var t v1.Task
	if err := s.peers.ask(ctx, who, from, http.MethodPost, "/v1/vms/"+url.PathEscape(vm)+"/move", v1.Move{To: to, Check: check}, &t); err != nil {
		return err
	}
	path := "/v1/tasks/" + t.ID
	for heard := time.Now(); ; {
		if over, err := t.End(); over {
			return err
		}
		if progress != nil {
			progress(t.Done, t.Total)
		}
		select {
		case <-time.After(watchTime):
		case <-ctx.Done():
			last, end := context.WithTimeout(context.WithoutCancel(ctx), peerTime)
			defer end()
			_ = s.peers.ask(last, who, from, http.MethodDelete, path, nil, nil) // else it moves all the same
			return ctx.Err()
		}
		now := v1.Task{}
		err := s.peers.ask(ctx, who, from, http.MethodGet, path, nil, &now)
		switch no := (*v1.Error)(nil); {
		case err == nil:
			t, heard = now, time.Now()
		case errors.As(err, &no) && no.Status == http.StatusNotFound, time.Since(heard) > silentTime:
			return err // the node was restarted, or is lost
		}
	}
}
