package clusterpool

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/mirror"
	"ringo/storage/clusterpool/route"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// answeringLog has one state, and lets a function answer proposals.
type answeringLog struct {
	fixedLog
	answer func() error
}

func (l answeringLog) Propose(context.Context, *catalog.Change) error { return l.answer() }

// ownedWithoutLegs returns a volume without checksums whose manager does not run.
func ownedWithoutLegs(t *testing.T, answer func(*catalog.Volume) error) (*owned, *catalog.Volume) {
	s, v := catalog.New(), &catalog.Volume{ID: 5, Pool: "p", Owner: "a", Length: 4}
	s.Pools["p"], s.Volumes[v.ID] = &catalog.Pool{Slab: 1 << 20}, v
	m := &Manager{env: Env{Node: "a", Log: answeringLog{fixedLog{state: s}, func() error { return answer(v) }}}, life: t.Context()}
	return &owned{manager: m, legs: &legSet{manager: m, id: v.ID, pool: *s.Pools["p"], mirror: mirror.New(mirror.Config{}), life: t.Context()}}, v
}

func TestAScrubEndsWhenItsVolumeIsTaken(t *testing.T) {
	o, _ := ownedWithoutLegs(t, func(v *catalog.Volume) error {
		v.Owner = "b"
		return nil
	})
	require.NoError(t, o.addChecksums())
	require.False(t, o.legs.mirror.HasChecksums())
	require.ErrorIs(t, o.addChecksums(), route.ErrRevoked)
	require.ErrorIs(t, (&scrubber{owned: o}).report(false), route.ErrRevoked)
}

func TestAScrubFailsWithItsUpdates(t *testing.T) {
	o, _ := ownedWithoutLegs(t, func(*catalog.Volume) error { return catalog.ErrStale })
	require.ErrorIs(t, o.addChecksums(), catalog.ErrStale)
	require.ErrorIs(t, (&scrubber{owned: o}).report(false), catalog.ErrStale)
}

func TestAScrubWaitsUntilTheCopiesAreEqual(t *testing.T) {
	o, v := ownedWithoutLegs(t, nil)
	v.Unequal = true
	require.False(t, o.manager.needsScrub(o.manager.State(), v))
}

func TestALayoutIsUsedOnlyOnceTheHeadersNameIt(t *testing.T) {
	o, v := ownedWithoutLegs(t, nil)
	o.legs.stamper.set = o.legs
	o.legs.setLayout(v)
	v.Checksums.Salt, v.Owner = 1, "b"
	require.ErrorIs(t, o.followLayout(v), route.ErrRevoked)
	require.False(t, o.legs.layout.Load().Checksums)
}

// A write that is lost from the disk's cache would no longer match its checksum.
func TestChecksumsBeginOnlyWhenEarlierWritesAreStable(t *testing.T) {
	o, v := ownedWithoutLegs(t, nil)
	v.Checksums.Salt, o.space.labelled = 1, v.Length
	o.legs.setLayout(v)
	data := &faulty.Injector{Disk: ram.NewBytes(make([]byte, 4096), false)}
	data.Fail(block.ErrGone)
	o.legs.mirror = mirror.New(mirror.Config{Sector: 512, Region: 1 << 20, BitmapBytes: 4096})
	o.legs.mirror.Attach(&mirror.Leg{Data: data, Bitmap: data.Disk}, true)
	require.ErrorIs(t, o.addChecksums(), block.ErrGone)
	require.False(t, o.legs.mirror.HasChecksums())
}
