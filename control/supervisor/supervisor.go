package supervisor

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"ringo/api/errcode/remedy"
	"ringo/internal/panics"
	"ringo/internal/wait"
	"ringo/node/health"
	"ringo/node/log"
)

const (
	restartDelay = time.Second
	// A part stays off after maxPanics within panicWindow, since another start would fail again.
	maxPanics   = 3
	panicWindow = 10 * time.Minute
)

// Part is a loop of management.
type Part struct {
	// Name says what the part does, as the object of a sentence.
	Name string
	// Run works until its context ends, or until there is nothing to do. It is called again after a panic. So it takes
	// its state from the stores, and ends the goroutines that it has started.
	Run func(context.Context)
	// Vital parts start at once, whatever Supervisor.RestUntil says.
	Vital bool
}

// Supervisor remembers the panics of each part. Any goroutine may use it.
type Supervisor struct {
	Log *log.Source
	// RestUntil is when the parts start, if that is in the future.
	RestUntil time.Time

	mu     sync.Mutex
	recent map[string][]time.Time // the panics of each part, up to panicWindow before its last one
}

// Run runs the parts until ctx ends, and waits for them.
func (s *Supervisor) Run(ctx context.Context, parts []Part) {
	var running panics.Group
	for _, p := range parts {
		running.Go(func() { s.keep(ctx, p) })
	}
	running.Wait()
}

func (s *Supervisor) keep(ctx context.Context, p Part) {
	if rest := time.Until(s.RestUntil); rest > 0 && !p.Vital && !wait.Sleep(ctx, rest) {
		return
	}
	for !s.isOff(p.Name) && panics.Try(func() { p.Run(ctx) }) != nil {
		s.notePanic(p.Name)
		if s.isOff(p.Name) {
			s.Log.Logf(log.LevelError, "%s", offProblem(p.Name).Text)
			return
		}
		s.Log.Logf(log.LevelWarn, "Ringo restarts %s", p.Name)
		if !wait.Sleep(ctx, restartDelay) {
			return
		}
	}
}

func (s *Supervisor) notePanic(part string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.recent == nil {
		s.recent = map[string][]time.Time{}
	}
	old := func(t time.Time) bool { return time.Since(t) > panicWindow }
	s.recent[part] = append(slices.DeleteFunc(s.recent[part], old), time.Now())
}

func (s *Supervisor) isOff(part string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.recent[part]) >= maxPanics
}

// Problems names the parts that stay off.
func (s *Supervisor) Problems() (all []health.Problem) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().Before(s.RestUntil) {
		all = append(all, health.Criticalf(health.InternalError, "management", "after repeated internal errors, backups, replication and the other "+
			"work in the background rest until %s UTC", s.RestUntil.UTC().Format(time.TimeOnly)))
	}
	for _, part := range slices.Sorted(maps.Keys(s.recent)) {
		if len(s.recent[part]) >= maxPanics {
			all = append(all, offProblem(part))
		}
	}
	return all
}

func offProblem(part string) health.Problem {
	p := health.Criticalf(health.InternalError, "part "+part, "Ringo has turned %s off, after %d internal errors within %.0f minutes",
		part, maxPanics, panicWindow.Minutes())
	return p.Suggest(remedy.RestartNode)
}
