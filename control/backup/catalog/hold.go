package catalog

import (
	"context"
	"crypto/rand"
	"time"

	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/fault"
	"ringo/internal/panics"
	"ringo/internal/wait"
	"ringo/node/log"
)

const (
	// ReaderTerm is the term of the hold of a reader that does not continue after a restart of its node.
	ReaderTerm = 4 * time.Hour
	// renewalsPerTerm leaves most of a term for outages of the target, and for differences between clocks.
	renewalsPerTerm = 4
	// renewalRetry is the pause after a renewal that has failed.
	renewalRetry = time.Minute
	// holdTimeout bounds an attempt to place a hold.
	holdTimeout = 20 * time.Second
	// releaseTimeout is short, because a VM that stops waits for the release. A hold that stays lapses by itself.
	releaseTimeout = 3 * time.Second
)

// A Hold keeps a backup from pruning and deletion by any node, and renews itself. If its node dies, it lapses at the
// end of its term.
type Hold struct {
	// Backup is the backup that is held.
	Backup *backup.Backup

	targets *Manager
	target  string
	id      string
	holder  repository.Holder
	term    time.Duration
	stop    context.CancelFunc
	renewer panics.Group
}

// Hold holds the backup with an ID on the named target, until Release.
func (s *Manager) Hold(ctx context.Context, target, id string) (*Hold, error) {
	return s.HoldAs(ctx, target, id, rand.Text(), "an attached disk or the reading of files", ReaderTerm)
}

// HoldAs is for a holder that continues after a restart of its node. It takes over the earlier hold of that holder.
// purpose tells whoever tries to delete the backup why it is held.
func (s *Manager) HoldAs(ctx context.Context, target, id, holder, purpose string, term time.Duration) (_ *Hold, err error) {
	purpose += " on the node " + s.Cluster.Self
	if s.Cluster.Joined() {
		purpose += " of the cluster " + s.Cluster.Origin()
	}
	h := &Hold{targets: s, target: target, id: id, holder: repository.Holder{Name: holder, Purpose: purpose}, term: term}
	if h.Backup, err = h.place(ctx); err != nil {
		return nil, err
	}
	var life context.Context
	life, h.stop = context.WithCancel(context.Background())
	h.renewer.Go(func() { h.renew(life) })
	return h, nil
}

// place connects anew each time, since the target's settings may change during a long hold.
func (h *Hold) place(ctx context.Context) (*backup.Backup, error) {
	ctx, cancel := context.WithTimeout(ctx, holdTimeout)
	defer cancel()
	t, err := h.targets.Open(ctx, h.target, repository.Open)
	if err != nil {
		return nil, err
	}
	defer t.Close()
	return t.Hold(ctx, h.id, h.holder, h.term)
}

func (h *Hold) renew(life context.Context) {
	failing := false
	for pause := h.term / renewalsPerTerm; wait.Sleep(life, pause); {
		_, err := h.place(life)
		if err != nil && !failing && life.Err() == nil {
			h.warn("cannot be renewed", err)
		}
		failing = err != nil
		pause = h.term / renewalsPerTerm
		if failing {
			pause = renewalRetry
		}
	}
}

// Abandon ends the renewals. The backup stays held until the term ends, or until the same holder continues.
func (h *Hold) Abandon() {
	h.stop()
	h.renewer.Wait()
}

// Release ends the hold.
func (h *Hold) Release() {
	h.Abandon()
	h.remove()
}

// ReleaseAs ends a hold that the holder has placed before a restart of its node.
func (s *Manager) ReleaseAs(target, id, holder string) {
	h := &Hold{targets: s, target: target, id: id, holder: repository.Holder{Name: holder}}
	h.remove()
}

func (h *Hold) remove() {
	ctx, cancel := context.WithTimeout(context.Background(), releaseTimeout)
	defer cancel()
	t, err := h.targets.Open(ctx, h.target, repository.Open)
	if err == nil {
		err = t.Release(ctx, h.id, h.holder.Name)
		t.Close()
	}
	if err != nil {
		h.warn("stays until it lapses", err)
	}
}

func (h *Hold) warn(what string, err error) {
	h.targets.Log.Logf(log.LevelWarn, "the hold on backup %s of the target %s %s: %s", h.id, h.target, what, fault.Summary(err))
}
