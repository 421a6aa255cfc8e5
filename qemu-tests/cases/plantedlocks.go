package cases

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringo/api/client"
	"ringo/api/rolling"
	"ringo/api/v1"
	"ringo/internal/wait"
	qt "ringo/qemu-tests"
	"ringo/testkit/tier"
)

const (
	plantedLocksPath = "/v1/planted-locks"
	// hangTime is longer than the guest's patience with its disk and the limit of a restart after a panic.
	hangTime = 40 * time.Second
)

// The outcomes of a panic under a lock.
const (
	lockUnused     = "the node has taken none of the package's locks"
	guestContinues = "the guest continues"
	guestBoots     = "the guest boots"
	guestIsOff     = "the VM is off"
	guestStalls    = "the guest's disk or connection stands still"
	guestHangs     = "the VM or the API hangs"
)

var (
	guestFailure = regexp.MustCompile(`RINGO-CHECK \S+ FAIL .*\n`)
	guestSteps   = regexp.MustCompile(`RINGO-STEP \d+\s+RINGO-STEP \d+\s`)
	// stall matches the guest's failures that do not show a wrong state.
	stall = regexp.MustCompile(`stands still|i/o timeout`)
)

// viewPaths are what an open page asks for.
var viewPaths = []string{"/v1/node", "/v1/vms", "/v1/volumes", "/v1/pools", "/v1/networks", "/v1/alerts", "/v1/tasks", "/v1/log"}

// plantedUnderLocks has the node's own goroutines panic while they hold a lock, once for each package. So the stacks and
// the locks that stay held are real ones. With RINGO_SOAK it takes all packages with locks, and otherwise some.
func plantedUnderLocks(s qt.Case) qt.Case {
	s.Name, s.About = "live-planted-locks", "a panic under a lock is logged, hangs nothing, and lets no guest continue wrongly"
	s.Args = slices.Concat(s.Args, qt.Resettable)
	return withCensus(s, func(c *census) error {
		all, err := client.Get[[]string](c.ctx, c.node.Client, plantedLocksPath)
		if err != nil {
			return err
		}
		var broken []error // one run shows them all, since it is long
		for some := range slices.Chunk(all, tier.Pick(8, 8, 1)) {
			path := some[0]
			outcome, err := c.plantUnderLock(path)
			if err != nil {
				return errors.Join(append(broken, fmt.Errorf("%s: %w", path, err))...)
			}
			if !isAcceptable(path, outcome) {
				broken = append(broken, fmt.Errorf("%s: %s", path, outcome))
			}
		}
		if c.tried == 0 {
			return errors.New("no goroutine has panicked")
		}
		return errors.Join(append(broken, c.node.FinishGuest(c.ctx, traveler))...)
	})
}

func isAcceptable(path, outcome string) bool {
	switch outcome {
	case lockUnused, guestContinues:
		return true
	case guestHangs:
		return false
	}
	return !mustBeHarmless(path)
}

// plantUnderLock leaves a node whose guest runs.
func (c *census) plantUnderLock(path string) (outcome string, _ error) {
	if err := c.awaitWork(c.ctx); err != nil {
		return "", err
	}
	began, route := time.Now(), plantedLocksPath+"?package="+path
	if err := c.node.Do(c.ctx, http.MethodPost, route, "", nil, nil); err != nil {
		return "", err
	}
	c.stir()
	if c.disarm(route) {
		return lockUnused, nil
	}
	outcome, err := c.observe(began)
	if err != nil {
		return "", err
	}
	if outcome != guestHangs && !c.answersViews() {
		outcome = guestHangs
	}
	c.note(path, outcome == guestContinues, outcome)
	if outcome != guestHangs {
		if err := c.checkReported(path); err != nil {
			return "", err
		}
	}
	if outcome == guestContinues || outcome == guestBoots {
		return outcome, nil
	}
	return outcome, c.resetAndBoot()
}

// answersViews reports whether the node still answers all that an open page asks.
func (c *census) answersViews() bool {
	ctx, cancel := context.WithTimeout(c.ctx, hangTime)
	defer cancel()
	for _, path := range viewPaths {
		get := func(ctx context.Context) (any, error) { return nil, c.node.Do(ctx, http.MethodGet, path, "", nil, nil) }
		for {
			if _, err := rolling.Within(ctx, 2*askTime, get); err == nil {
				break
			}
			if !wait.Sleep(ctx, 100*time.Millisecond) {
				return false
			}
		}
	}
	return true
}

// checkReported fails if a panic has left no trace in the log.
func (c *census) checkReported(path string) error {
	ctx, cancel := context.WithTimeout(c.ctx, hangTime)
	defer cancel()
	return c.awaitReport(ctx, path)
}

// stir does what an open page and a monitor do. Any of the requests may fail by the panic.
func (c *census) stir() {
	time.Sleep(200 * time.Millisecond) // until it is armed
	ctx, cancel := context.WithTimeout(c.ctx, 2*askTime)
	defer cancel()
	for _, path := range viewPaths {
		_ = c.node.Do(ctx, http.MethodGet, path, "", nil, nil)
	}
	_, _ = c.node.Heap(ctx, c.node.Scraper())
	_, _ = c.output(ctx, 1, regexp.MustCompile(`\n`))
	time.Sleep(time.Second) // for the node's own loops
}

// disarm reports whether no goroutine has panicked. A node that does not answer has.
func (c *census) disarm(route string) (unused bool) {
	for end := time.Now().Add(hangTime); time.Now().Before(end) && wait.Sleep(c.ctx, 50*time.Millisecond); {
		_, err := rolling.Within(c.ctx, askTime, func(ctx context.Context) (any, error) {
			return nil, c.node.Do(ctx, http.MethodDelete, route, "", nil, &unused)
		})
		if err == nil {
			break
		}
	}
	return unused
}

// observe returns what has become of the guest. It fails if the guest has seen a wrong state.
func (c *census) observe(panicked time.Time) (outcome string, _ error) {
	ctx, cancel := context.WithTimeout(c.ctx, hangTime)
	defer cancel()
	for wait.Sleep(ctx, 100*time.Millisecond) {
		_, stepErr := c.output(ctx, 0, guestSteps)
		vm, err := rolling.Within(ctx, askTime, func(ctx context.Context) (v1.VM, error) { return c.node.VMs().Get(ctx, traveler) })
		switch {
		case err != nil:
		case stepErr == nil && vm.Uptime > time.Since(panicked).Seconds():
			return guestContinues, nil
		case stepErr == nil:
			return guestBoots, nil
		case vm.State == v1.StateStopped || vm.State == v1.StateCrashed:
			return c.readLastWords(ctx)
		}
	}
	return guestHangs, c.ctx.Err()
}

func (c *census) readLastWords(ctx context.Context) (outcome string, _ error) {
	switch failure, _ := c.output(ctx, 20, guestFailure); {
	case failure == "":
		return guestIsOff, nil
	case stall.MatchString(failure):
		return guestStalls, nil
	default:
		return "", fmt.Errorf("the guest has continued wrongly: %s", strings.TrimSpace(failure))
	}
}

// output looks for a match in the guest's last lines, and in what it prints within a few seconds.
func (c *census) output(ctx context.Context, lines int, want *regexp.Regexp) (string, error) {
	return rolling.Within(ctx, 2*askTime, func(ctx context.Context) (string, error) {
		return c.node.MatchOutput(ctx, traveler, lines, want)
	})
}

// resetAndBoot ends a start that may have a lock held for good.
func (c *census) resetAndBoot() error {
	if err := c.node.Reset(); err != nil {
		return err
	}
	if err := c.node.AwaitAPI(c.ctx); err != nil {
		return err
	}
	return c.node.Power(c.ctx, traveler, "start")
}
