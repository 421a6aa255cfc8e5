package unlock

import (
	"context"
	"errors"
	"time"

	"ringo/internal/wait"
	"ringo/storage/catalog"
)

const (
	// A binding that works is checked every checkInterval, and a new or failed one every recheckInterval.
	checkInterval   = 24 * time.Hour
	recheckInterval = 10 * time.Minute
	// secondTry is the pause before a failure is confirmed, so that a server's restart raises no alert.
	secondTry = time.Minute
)

// ErrRotated says that a binding still works, with a key that its server may delete at any time.
var ErrRotated = errors.New("it no longer advertises the key to which the pool was bound")

// bindingCheck is the last check of a Tang method.
type bindingCheck struct {
	at  time.Time
	err error
}

// BindingError returns why a Tang method has failed its last check, or nil.
func (r *Keyring) BindingError(methodID string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.bindings[methodID].err
}

// watchBindings checks the Tang methods of the unlocked pools until ctx ends. Nothing else would use them before all
// nodes have been off.
func (r *Keyring) watchBindings(ctx context.Context) {
	var last map[string]bindingCheck
	for wait.Sleep(ctx, recheckInterval) {
		s, _ := r.env.Log.State()
		next := map[string]bindingCheck{}
		for _, p := range s.Pools {
			if r.Key(p.KeyID()) == nil {
				continue
			}
			for _, m := range p.Encryption.Methods {
				if m.Kind == catalog.Tang {
					next[m.ID] = r.renewCheck(ctx, p, &m, last[m.ID])
				}
			}
		}
		r.mu.Lock()
		r.bindings, last = next, next
		r.mu.Unlock()
	}
}

// renewCheck checks a binding if that is due.
func (r *Keyring) renewCheck(ctx context.Context, p *catalog.Pool, m *catalog.UnlockMethod, last bindingCheck) bindingCheck {
	if last.err == nil && time.Since(last.at) < checkInterval {
		return last
	}
	err := r.tryBinding(ctx, m, p.KeyID())
	if err != nil && last.err == nil && wait.Sleep(ctx, secondTry) {
		err = r.tryBinding(ctx, m, p.KeyID())
	}
	if ctx.Err() != nil {
		return last
	}
	if err != nil && last.err == nil {
		r.env.Warnf("pool %s: the Tang server %s fails its check: %v", p.Name, m.URL, err)
	}
	return bindingCheck{time.Now(), err}
}

func (r *Keyring) tryBinding(ctx context.Context, m *catalog.UnlockMethod, keyID string) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	s, err := r.server(m.URL)
	if err == nil {
		_, err = r.recover(ctx, m, keyID)
	}
	advertised := false
	if err == nil {
		advertised, err = s.Advertises(ctx, m.Binding)
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return errSilent
	case err == nil && !advertised:
		return ErrRotated
	}
	return err
}
