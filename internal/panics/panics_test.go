package panics

import (
	"context"
	"errors"
	"net/http"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/snapshot"
)

// inManagement calls f above a frame of management.
func inManagement(f func()) func() {
	return func() { http.HandlerFunc(func(http.ResponseWriter, *http.Request) { f() }).ServeHTTP(nil, nil) }
}

// inLowerLayer calls f above a frame of a package that is not management.
func inLowerLayer(f func()) func() {
	return func() { _, _ = snapshot.NewWriter(callingWriter(f)) }
}

type callingWriter func()

func (w callingWriter) Write(p []byte) (int, error) {
	w()
	return len(p), nil
}

func fail() { panic("planted") }

// handle turns containment on for a test, and returns the reports.
func handle(t *testing.T) <-chan *Panic {
	reports := make(chan *Panic, 10)
	Handle(func(p *Panic) {
		if p.ClaimReport() {
			reports <- p
		}
	})
	t.Cleanup(func() { Handle(nil) })
	return reports
}

func TestNothingIsContainedWithoutAHandler(t *testing.T) {
	require.PanicsWithValue(t, "planted", func() { Try(inManagement(fail)) })
}

func TestTheWorstFrameDecides(t *testing.T) {
	reports := handle(t)
	p := Try(inManagement(fail))
	require.Equal(t, "planted", p.Value)
	require.Contains(t, string(p.Stack), "panics.fail")
	require.Same(t, p, <-reports)

	deep := fail
	for range 200 {
		deep = inManagement(deep)
	}
	for name, f := range map[string]func(){
		"without management":  fail,
		"above management":    inManagement(inLowerLayer(fail)),
		"in a callback":       inLowerLayer(inManagement(fail)),
		"below a deep stack":  inLowerLayer(deep),
		"through another Try": inManagement(func() { Try(inManagement(inLowerLayer(fail))) }),
	} {
		require.PanicsWithValue(t, "planted", func() { Try(f) }, name)
	}
	require.Empty(t, reports)

	// The frames below Try are not unwound.
	inLowerLayer(func() { require.NotNil(t, Try(inManagement(fail))) })()
}

func TestCatch(t *testing.T) {
	handle(t)
	require.Equal(t, errors.ErrUnsupported, Catch(func() error { return errors.ErrUnsupported }))
	require.EqualError(t, Catch(func() error {
		inManagement(fail)()
		return nil
	}), "it failed inside Ringo: planted")
}

func TestGoexitIsNoPanic(t *testing.T) {
	reports := handle(t)
	var g Group
	g.Go(inManagement(runtime.Goexit))
	g.Wait()
	require.Empty(t, reports)
}

func TestTheWaiterOfAGroupPanicsToo(t *testing.T) {
	reports := handle(t)
	finished := false
	p := Try(inManagement(func() {
		var g Group
		g.Go(inManagement(fail))
		g.Go(func() { finished = true })
		g.Wait()
		t.Error("the waiter has gone on with an incomplete result")
	}))
	require.True(t, finished)
	require.Same(t, p, <-reports)
	require.Empty(t, reports)
}

func TestALoopAndItsGoroutinesEndTogether(t *testing.T) {
	for name, loop := range map[string]func(context.Context, *Group){
		"the loop panics": func(ctx context.Context, g *Group) {
			g.Go(func() { <-ctx.Done() })
			inManagement(fail)()
		},
		"its goroutine panics": func(ctx context.Context, g *Group) {
			g.Go(func() { <-ctx.Done() })
			g.Go(inManagement(fail))
			<-ctx.Done()
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			reports := handle(t)
			p := Try(inManagement(func() { WithGroup(t.Context(), loop) }))
			require.Same(t, p, <-reports, name)
		})
	}
}

func TestAPanicIsReportedWhileItsGroupHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reports, hung := handle(t), make(chan struct{})
		defer synctest.Wait()
		defer close(hung)
		Go(inManagement(func() {
			WithGroup(t.Context(), func(_ context.Context, g *Group) {
				g.Go(func() { <-hung })
				inManagement(fail)()
			})
		}))
		require.Equal(t, "planted", (<-reports).Value)
	})
}
