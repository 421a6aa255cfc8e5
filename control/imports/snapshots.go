package imports

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/imports/vmsource"
	"ringo/control/imports/vsphere"
	"ringo/control/outbound"
	"ringo/control/replicated"
	"ringo/control/secrets"
	"ringo/control/user/users"
	"ringo/internal/limits"
	"ringo/internal/locked"
	"ringo/internal/wait"
	"ringo/node/health"
)

const (
	// removalTime limits one attempt to remove an import's snapshots. The server continues a removal that has
	// begun.
	removalTime = 10 * time.Minute
	// sweepInterval is the time between two such attempts.
	sweepInterval = time.Minute
)

// Snapshots ensures that the vSphere snapshots of warm imports are eventually removed. It is safe for concurrent
// use.
type Snapshots struct {
	Self    string // the node's name
	Records replicated.Table
	Secrets *secrets.Manager
	Dial    outbound.Dialer

	mu     sync.Mutex
	active map[string]bool    // the IDs of the records whose task is running
	failed map[string]failure // the last failed removal of each other record, by ID
}

// record notes that a VM on vSphere may have snapshots from an import. The server's password is not in the record,
// but in a secret.
type record struct {
	ID     string     `json:"id"`
	Node   string     `json:"node"`
	Server v1.VSphere `json:"server"`
	VM     string     `json:"vm"` // its ID on the server
	Path   string     `json:"path"`
}

type failure struct {
	err      error
	password string // the password used in the failed attempt
}

func (r *record) prefix() string { return vmsource.SnapshotPrefix + r.ID + "-" }
func (r *record) secret() string { return "import-" + r.ID }

// begin stores the record and the password for a new import. It must be called before the first snapshot is taken.
func (s *Snapshots) begin(ctx context.Context, u users.User, server v1.VSphere, e vsphere.Entry) (*record, error) {
	r := &record{ID: strings.ToLower(rand.Text()[:8]), Node: s.Self, Server: server, VM: e.ID(), Path: limits.Cut(e.Path, limits.QuotedText)}
	locked.Do(&s.mu, func() {
		if s.active == nil {
			s.active = map[string]bool{}
		}
		s.active[r.ID] = true
	})
	stored := *r
	stored.Server.Password = ""
	text, _ := json.Marshal(stored) // it has only strings
	_, err := s.Records.Set(ctx, r.ID, text)
	if err == nil {
		_, err = s.Secrets.Set(ctx, u, r.secret(), server.Password)
	}
	if err != nil {
		s.forget(r)
		return nil, fault.Describe("", err)
	}
	return r, nil
}

// end removes the snapshots of a finished import. If that fails, Run keeps trying.
func (s *Snapshots) end(r *record) error {
	if err := s.remove(context.Background(), r); err != nil {
		return errors.New(r.problem(err))
	}
	return nil
}

func (r *record) problem(err error) string {
	return fmt.Sprintf("the snapshots %s* of %q on %s are not removed yet: %s; the node keeps trying with the password in the secret %s, until you delete that",
		r.prefix(), r.Path, r.Server.Host, fault.Summary(err), r.secret())
}

// remove deletes a record's snapshots, and then the record. It opens a new session, because the task's own session
// may be what failed.
func (s *Snapshots) remove(ctx context.Context, r *record) error {
	ctx, cancel := context.WithTimeout(ctx, removalTime)
	defer cancel()
	session, err := connect(ctx, s.Dial, r.Server)
	if err == nil {
		defer session.Close()
		err = session.RemoveSnapshots(ctx, vsphere.EntryOf(r.VM), func(name string) bool { return strings.HasPrefix(name, r.prefix()) })
	}
	if err == nil {
		err = session.CheckConsolidated(ctx, vsphere.EntryOf(r.VM))
	}
	if err == nil {
		s.forget(r)
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.active, r.ID)
	if s.failed == nil {
		s.failed = map[string]failure{}
	}
	s.failed[r.ID] = failure{err, r.Server.Password}
	return err
}

func (s *Snapshots) forget(r *record) {
	_, _ = s.Secrets.Delete(context.Background(), r.secret()) // it may be gone
	s.Records.Delete(context.Background(), r.ID)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.active, r.ID)
	delete(s.failed, r.ID)
}

// orphans returns this node's records that no running task owns, and the last failure for each.
func (s *Snapshots) orphans() (records []*record, failures []failure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(s.Records.All())) {
		if r, ok := replicated.Decode[record](s.Records, id); ok && r.Node == s.Self && !s.active[id] {
			records, failures = append(records, &r), append(failures, s.failed[id])
		}
	}
	return records, failures
}

// Run removes the snapshots that a failure or a restart has left, until ctx ends.
func (s *Snapshots) Run(ctx context.Context) {
	for ok := true; ok; ok = wait.Sleep(ctx, sweepInterval) {
		records, failures := s.orphans()
		for i, r := range records {
			var err error
			switch r.Server.Password, err = s.Secrets.Value(r.secret()); {
			case err != nil:
				s.forget(r)
			case errors.Is(failures[i].err, vsphere.ErrLogin) && failures[i].password == r.Server.Password: // retrying the same password could lock the account
			default:
				_ = s.remove(ctx, r) // Problems reports it
			}
		}
	}
}

// Problems reports the snapshots that could not be removed.
func (s *Snapshots) Problems() (all []health.Problem) {
	records, failures := s.orphans()
	for i, r := range records {
		if _, gone := s.Secrets.Value(r.secret()); failures[i].err != nil && gone == nil {
			all = append(all, health.Warningf(health.ImportSnapshot, "import "+r.ID, "%s", r.problem(failures[i].err)))
		}
	}
	return all
}
