package member

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core"
)

const (
	// probeEvery is between two rounds of probes for a LUN without a path, and bounds one.
	probeEvery = 3 * time.Second
	// probedPeers is how many members are asked in a round.
	probedPeers = 3
	// confirmTime is how long other members must reach a LUN that this node does not before
	// its VM fails over. It is longer than the initiator takes to reconnect, so that the
	// return of an array that was down for all is not taken for this node's fault.
	confirmTime = 10 * time.Second
	// answerGap is the longest pause between their answers in that time: one round may be lost.
	answerGap = 2*probeEvery + time.Second
)

// pathWatch fails a VM over whose node has lost all paths to a LUN that another member still
// reaches. If none does, the VM stays and its requests wait.
type pathWatch struct {
	mu   sync.Mutex         // protects down and its outages
	down map[string]*outage // by the name of the LUN
}

// outage is the time in which a LUN of a VM has no path.
type outage struct {
	asked       time.Time
	first, last time.Time // when members answered that they reach it
	peer        string    // the member that answered last
	evicting    bool
}

// watchPaths looks at the LUNs every second.
func (s *session) watchPaths(sessionCtx context.Context) {
	for {
		select {
		case <-time.After(time.Second):
			s.checkPaths()
		case <-sessionCtx.Done():
			return
		}
	}
}

func (s *session) checkPaths() {
	w, down := &s.paths, map[string]*outage{}
	luns := s.m.c.Node.SAN.List()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, lun := range luns {
		if epoch, _ := s.host.lease(lun.Key); epoch == 0 || lun.Usable > 0 {
			continue
		}
		o := w.down[lun.Name]
		if o == nil {
			o = &outage{}
		}
		down[lun.Name] = o
		switch {
		case o.evicting:
		case o.last.Sub(o.first) >= confirmTime:
			o.evicting = true
			why := fmt.Errorf("it has no path to LUN %s, and node %s has one", lun.Name, o.peer)
			s.work.Go(func() {
				s.host.evict(lun.Key, why)
				w.mu.Lock()
				defer w.mu.Unlock()
				*o = outage{}
			})
		case time.Since(o.asked) >= probeEvery:
			o.asked = time.Now()
			s.work.Go(func() { s.probe(lun.Name, lun.Key) })
		}
	}
	w.down = down
}

// probe asks some of the members that could run a VM whether they reach its LUN. While HA is suspended
// it asks none, so the VM stays.
func (s *session) probe(lun, key string) {
	peers, _ := agent.Read(s.agent, func(view agent.View) (peers []string) {
		v := view.VMs[key]
		if v == nil || view.Suspension.Left > 0 {
			return peers
		}
		peers = slices.DeleteFunc(core.NodesWithRoom(view.State, v), func(name string) bool { return name == s.m.Self() })
		return peers
	})
	rand.Shuffle(len(peers), func(i, j int) { peers[i], peers[j] = peers[j], peers[i] })
	for _, name := range peers[:min(len(peers), probedPeers)] {
		s.links.Send(&core.Message{To: name, Probe: &core.Probe{LUN: lun}})
	}
}

// handleProbe handles another member's probe, or its answer to one.
func (s *session) handleProbe(sessionCtx context.Context, from string, p *core.Probe) {
	if !p.Reached {
		go func() {
			ctx, cancel := context.WithTimeout(sessionCtx, probeEvery)
			defer cancel()
			if s.m.c.Node.SAN.Reaches(ctx, p.LUN) {
				s.links.Send(&core.Message{To: from, Probe: &core.Probe{LUN: p.LUN, Reached: true}})
			}
		}()
		return
	}
	w := &s.paths
	w.mu.Lock()
	defer w.mu.Unlock()
	if o := w.down[p.LUN]; o != nil {
		now := time.Now()
		if now.Sub(o.last) > answerGap { // the array has been down again since
			o.first = now
		}
		o.last, o.peer = now, from
	}
}
