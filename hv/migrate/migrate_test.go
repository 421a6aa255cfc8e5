package migrate

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
)

func TestMove(t *testing.T) {
	from, p := &guest{runs: true}, &place{vm: &copied{}}
	target := &Destination{Host: p}
	frozenAt := time.Duration(0)
	err, there := move(t.Context(), target, from, -1, Options{Downtime: time.Minute, ReportDowntime: func(d time.Duration) { frozenAt = d }})
	require.NoError(t, err)
	require.Positive(t, frozenAt)
	require.NoError(t, there)
	require.Equal(t, from.pages, p.vm.pages, "the last round is there")
	require.Equal(t, "state", string(p.vm.state))
	require.True(t, p.vm.runs)
	require.False(t, p.vm.canceled)
	require.Equal(t, []bool{true}, p.ended)
	require.True(t, ask(t, target))
}

// TestAHecticGuest writes as fast as the line carries, until it has less time.
func TestAHecticGuest(t *testing.T) {
	from, p := &guest{runs: true, hectic: true}, &place{vm: &copied{}}
	err, there := move(t.Context(), &Destination{Host: p}, from, -1, Options{Downtime: 10 * time.Millisecond})
	require.NoError(t, err)
	require.NoError(t, there)
	require.EqualValues(t, 12, from.speed)
}

// TestShorterRounds: a guest whose rounds get shorter is not frozen as soon as one fits.
func TestShorterRounds(t *testing.T) {
	for _, c := range []struct {
		took []time.Duration
		want int // rounds before the freeze
	}{
		{[]time.Duration{1000, 90, 40, 20, 10, 4, 1}, 6},
		{[]time.Duration{1000, 90, 80, 70}, 3},
		{[]time.Duration{1000, 3}, 2},
		{[]time.Duration{1000, 300, 200, 90, 90}, 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			from := &timed{runs: true, took: c.took}
			err, _ := moveFrom(t.Context(), &Destination{Host: &place{vm: &copied{}}}, from, -1, Options{BeforeFreeze: func(Target) error {
				require.Equal(t, c.want, from.rounds)
				return nil
			}})
			require.NoError(t, err)
		})
	}
}

// timed is a guest whose rounds take so many milliseconds.
type timed struct {
	guest
	took []time.Duration
}

func (g *timed) CopyContext(ctx context.Context, to hv.Content) (uint64, error) {
	if g.rounds < len(g.took) {
		time.Sleep(g.took[g.rounds] * time.Millisecond)
	}
	return g.guest.CopyContext(ctx, to)
}

// TestTheLineBreaks after each byte: exactly one side goes on.
func TestTheLineBreaks(t *testing.T) {
	unknown := 0
	for after := 0; ; after++ {
		from, p := &guest{runs: true}, &place{vm: &copied{}}
		target := &Destination{Host: p}
		err, _ := move(t.Context(), target, from, after, Options{Downtime: time.Minute})
		moved := err == nil
		if errors.Is(err, ErrInDoubt) {
			unknown++
			moved = ask(t, target)
		}
		require.Equal(t, moved, p.vm.runs, "after %d bytes: %v", after, err)
		require.Equal(t, !moved && len(p.ended) > 0, p.vm.canceled)
		if err == nil {
			require.Greater(t, after, 100)
			break
		}
	}
	require.Positive(t, unknown)
}

// TestAskedTooEarly: who was told that the VM does not run here can rely on it.
func TestAskedTooEarly(t *testing.T) {
	from, p := &guest{runs: true}, &place{vm: &copied{}}
	target := &Destination{Host: p}
	require.False(t, ask(t, target))
	err, there := move(t.Context(), target, from, -1, Options{Downtime: time.Minute})
	require.ErrorContains(t, err, "keeps it")
	require.ErrorContains(t, there, "keeps it")
	require.False(t, ask(t, target))
	require.False(t, p.vm.runs)
	require.True(t, p.vm.canceled)
}

// TestTheTargetIsRestarted: it was told what it has taken, and answers for no other node.
func TestTheTargetIsRestarted(t *testing.T) {
	p := &place{}
	target := &Destination{Host: p}
	target.MarkActivated("one")
	require.True(t, ask(t, target))
	serve := func(f func(io.ReadWriter) error) error {
		a, b := pair(-1)
		go func() { _ = target.Serve(b) }()
		return f(a)
	}
	require.ErrorContains(t, serve(func(c io.ReadWriter) error {
		_, err := Ask(c, "two", Target{Name: "there"})
		return err
	}), "this is node here, and the question is for there")
	require.NoError(t, serve(func(c io.ReadWriter) error { return Forget(c, "one", "here") }))
	require.Equal(t, []string{"one"}, p.forgot)
	require.False(t, ask(t, target))
}

func TestAStatelessTargetAnswersOnlyForWhatItHasSeen(t *testing.T) {
	p := &place{vm: &copied{}, stateless: true}
	target := &Destination{Host: p}
	a, b := pair(-1)
	go func() { _ = target.Serve(b) }()
	_, err := Ask(a, "one", Target{Name: "here"})
	require.ErrorIs(t, err, ErrForgotten)

	err, _ = move(t.Context(), target, &guest{runs: true}, -1, Options{Downtime: time.Minute, BeforeFreeze: func(to Target) error {
		require.True(t, to.Stateless)
		require.False(t, ask(t, target), "it is still receiving")
		return nil
	}})
	require.ErrorContains(t, err, "keeps it")
	require.False(t, ask(t, target))
	require.Empty(t, target.active)
}

// TestNothingIsForgottenTooEarly: however long a source is off, it is told where its VM runs.
func TestNothingIsForgottenTooEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target := &Destination{Host: &place{}}
		target.MarkActivated("one")
		time.Sleep(100 * refusalExpiry)
		for _, id := range []string{"another", "one", "a third"} {
			runs, err := target.resolve(id)
			require.NoError(t, err)
			require.Equal(t, id == "one", runs)
			time.Sleep(2 * refusalExpiry)
		}
		require.Len(t, target.outcomes, 2)
	})
}

// TestLimit: what is sent while the VM runs keeps to the limit, the last round does not.
func TestLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, p := &guest{runs: true}, &place{vm: &copied{}}
		begun, froze := time.Now(), time.Duration(0)
		err, _ := move(t.Context(), &Destination{Host: p}, from, -1, Options{Downtime: time.Nanosecond, Limit: 2, BeforeFreeze: func(Target) error {
			froze = time.Since(begun)
			return nil
		}})
		require.NoError(t, err)
		require.Equal(t, 8500*time.Millisecond, froze, "two rounds of 9 bytes; nobody waits after the last one")
		require.Equal(t, froze, time.Since(begun))
	})
}

// TestALimitedMoveIsCanceled while it waits.
func TestALimitedMoveIsCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		err, _ := move(ctx, &Destination{Host: &place{vm: &copied{}}}, &guest{runs: true}, -1, Options{Limit: 1})
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
}

// TestNobodyKnows: a target that could not note what it has done says neither yes nor no.
func TestNobodyKnows(t *testing.T) {
	from, p := &guest{runs: true}, &place{vm: &copied{wrong: ErrUnrecorded}}
	target := &Destination{Host: p}
	err, there := move(t.Context(), target, from, -1, Options{Downtime: time.Minute})
	require.ErrorIs(t, err, ErrInDoubt)
	require.ErrorIs(t, there, ErrUnrecorded)
	a, b := pair(-1)
	go func() { _ = target.Serve(b) }()
	_, err = Ask(a, "one", Target{Name: "here"})
	require.ErrorContains(t, err, "must be restarted")
	require.Empty(t, p.ended)
	require.True(t, p.vm.canceled)
}

// TestLast: the source notes where the VM may run from the moment at which it could, and
// keeps it if it cannot.
func TestLast(t *testing.T) {
	from, p := &guest{runs: true}, &place{vm: &copied{}}
	err, _ := move(t.Context(), &Destination{Host: p}, from, -1, Options{Downtime: time.Minute, BeforeFreeze: func(to Target) error {
		require.True(t, from.runs)
		return errors.New("no disk to note " + to.Name)
	}})
	require.ErrorContains(t, err, "no disk to note here")
	require.True(t, from.runs)
	require.False(t, p.vm.runs)
}

func TestRefusals(t *testing.T) {
	for name, c := range map[string]*struct {
		place  place
		source guest
		o      Options
		want   string
	}{
		"obstacles":          {place: place{vm: &copied{}, obstacles: []string{"no network lan", "too little memory"}}, want: "no network lan; too little memory"},
		"it does not freeze": {place: place{vm: &copied{}}, source: guest{wrong: errors.New("stuck")}, o: Options{Downtime: time.Minute}, want: "stuck"},
		"it does not go on":  {place: place{vm: &copied{wrong: errors.New("disk is gone")}}, o: Options{Downtime: time.Minute}, want: "disk is gone"},
		"it writes too much": {place: place{vm: &copied{}}, source: guest{busy: true}, o: Options{Downtime: time.Nanosecond}, want: "faster than the link"},
	} {
		t.Run(name, func(t *testing.T) {
			c.source.runs = true
			target := &Destination{Host: &c.place}
			err, _ := move(t.Context(), target, &c.source, -1, c.o)
			require.ErrorContains(t, err, c.want)
			require.NotErrorIs(t, err, ErrInDoubt)
			require.False(t, ask(t, target))
			require.False(t, c.place.vm.runs)
		})
	}
}

func TestCheck(t *testing.T) {
	for _, obstacles := range [][]string{nil, {"no"}} {
		p := &place{obstacles: obstacles}
		a, b := pair(-1)
		go func() { _ = (&Destination{Host: p}).Serve(b) }()
		err := Check(a, Hello{ID: "x"})
		if obstacles == nil {
			require.NoError(t, err)
		} else {
			require.Equal(t, PrecheckError(obstacles), err)
		}
	}
}

// TestVersion: a node of another version is refused by name.
func TestVersion(t *testing.T) {
	a, b := pair(-1)
	go func() { _ = (&Destination{Host: &place{}}).Serve(b) }()
	l := newStream(a)
	require.NoError(t, l.sendJSON(kindHello, Hello{Version: Version + 1}))
	_, err := l.expectOK()
	require.ErrorContains(t, err, "update the older one")
}

func FuzzTarget(f *testing.F) {
	var good bytes.Buffer
	l := newStream(&good)
	_ = l.sendJSON(kindHello, Hello{Version: Version, ID: "x"})
	_, _ = (&guest{}).CopyContext(context.Background(), l)
	_ = l.sendNow(kindState, []byte("state"))
	_ = l.sendNow(kindGo, []byte{1})
	f.Add(good.Bytes())
	f.Fuzz(func(t *testing.T, p []byte) {
		vm := &copied{}
		_ = (&Destination{Host: &place{vm: vm}}).Serve(struct {
			io.Reader
			io.Writer
		}{bytes.NewReader(p), io.Discard})
		require.False(t, vm.runs && vm.canceled)
	})
}

// TestSharedImagesNeedTheTargetsWord: an earlier version does not know the field, and would
// read the image's tables too early.
func TestSharedImagesNeedTheTargetsWord(t *testing.T) {
	require.ErrorContains(t, checkWithEarlierVersion(Hello{SharedImages: true}), "update that node first")
}

func TestAnEarlierVersionWouldLoseTheFirewall(t *testing.T) {
	require.ErrorContains(t, checkWithEarlierVersion(Hello{Firewall: []string{"web"}}), "the firewall group web; update that node first")
}

func checkWithEarlierVersion(h Hello) error {
	here, there := net.Pipe()
	defer here.Close()
	go func() {
		l := newStream(there)
		if _, _, err := l.receive(nil); err == nil {
			_ = l.sendJSON(kindAnswer, answer{Node: "old"})
		}
	}()
	return Check(here, h)
}
