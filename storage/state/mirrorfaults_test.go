package state

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// A copy that passes for empty is overwritten.
func TestACopyIsEmptyOnlyIfItsTextIsLost(t *testing.T) {
	const second = MinSize / 2
	later := (&slot{version: version + 1, generation: 1}).encode()
	for name, c := range map[string]struct {
		change func(image []byte)
		read   error
		want   error
	}{
		"both texts are damaged": {change: func(b []byte) {
			b[unit]++
			b[second+unit]++
		}},
		"all sectors are bad": {read: block.ErrMedium},
		"the disk is gone":    {read: block.ErrGone, want: block.ErrGone},
		"damage beside a later version": {change: func(b []byte) {
			b[unit]++
			copy(b[second:], later)
		}, want: ErrVersion},
	} {
		image := make([]byte, MinSize)
		saveOn(t, "old", ram.NewBytes(image, false))
		saveOn(t, "new", ram.NewBytes(image, false))
		if c.change != nil {
			c.change(image)
		}
		d := &faulty.Injector{Disk: ram.NewBytes(image, false)}
		d.Fail(c.read)
		got, err := OpenCopy(d)
		require.ErrorIs(t, err, c.want, name)
		require.True(t, err != nil || len(got.Text()) == 0, name)
	}
	_, err := OpenCopy(ram.NewBytes(make([]byte, MinSize/2), false))
	require.ErrorIs(t, err, ErrTooMuch)
}

func TestACopyWithBadSectorsInBothTextsIsEmpty(t *testing.T) {
	d := blankDisk()
	saveOn(t, "text", d)
	text, _ := newestOn(t, &faulty.Injector{Disk: d, Before: func(r *block.Request) error {
		return map[bool]error{true: block.ErrMedium}[r.Offset%(MinSize/2) == unit]
	}})
	require.Empty(t, text)
}

// The power has failed when one disk had a save.
func TestOnOneBranchTheLaterSaveWins(t *testing.T) {
	image, b := make([]byte, MinSize), blankDisk()
	a := ram.NewBytes(image, false)
	saveOn(t, "old", a, b)
	old := bytes.Clone(image)
	saveOn(t, "new", a, b)
	copy(image, old)
	copies := copiesOn(t, a, b)
	require.True(t, copies[1].Supersedes(copies[0]))
	require.False(t, copies[0].Supersedes(copies[1]))
	require.NoError(t, NewMirror(copies, 2).Repair())
	text, _ := newestOn(t, a)
	require.Equal(t, "new", text)
}

func TestAnyFailedRequestFailsASave(t *testing.T) {
	for n := 1; ; n++ {
		left := -1
		m := NewMirror(copiesOn(t, &faulty.Injector{Disk: blankDisk(), Before: func(*block.Request) error {
			left--
			return map[bool]error{true: block.ErrGone}[left == 0]
		}}), 1)
		left = n
		err := m.Save([]byte("text"))
		require.Equal(t, left <= 0, err != nil, "request %d", n)
		if err == nil {
			return
		}
	}
}

func TestMirrorWithoutDisksTakesNoChange(t *testing.T) {
	copies := copiesOn(t, blankDisk())
	m := NewMirror(copies, 1)
	require.NoError(t, m.Save([]byte("text")))
	require.NoError(t, m.WriteCache([]byte("cache")))
	copies[0].Leave()
	require.Nil(t, m.ReadCache())
	require.ErrorIs(t, m.ReadSpare(make([]byte, unit), 0), ErrNoCopy)
	require.ErrorIs(t, m.WriteCache(nil), ErrNoCopy)
	require.ErrorIs(t, m.Save(nil), ErrNoCopy)
}

func TestJoinSucceedsOnlyIfTheDiskHasTheText(t *testing.T) {
	m, lost := NewMirror(nil, 2), 0
	require.NoError(t, m.Save([]byte("text")))
	for range 2 { // as the first disk, and beside one
		d := &faulty.Injector{Disk: blankDisk()}
		c := copiesOn(t, d)[0]
		d.Fail(block.ErrGone)
		require.ErrorIs(t, m.Join(c), block.ErrGone)
		d.Fail(nil)
		c = copiesOn(t, d)[0]
		c.Lost = func(error) { lost++ }
		require.NoError(t, m.Join(c))
		text, _ := newestOn(t, d)
		require.Equal(t, "text", text)
	}
	require.Zero(t, lost)
}

func TestTheLastDiskIsNeverGivenUpForBeingSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken, slow := &faulty.Injector{Disk: blankDisk()}, &faulty.Injector{Disk: blankDisk()}
		m := NewMirror(copiesOn(t, broken, slow), 2)
		broken.Fail(block.ErrGone)
		slow.Hold(faulty.All)
		time.AfterFunc(2*stragglerTime, slow.Release)
		require.NoError(t, m.Save([]byte("text")))
		text, _ := newestOn(t, slow)
		require.Equal(t, "text", text)
	})
}

// slowFlushes is a disk whose flush takes a time.
type slowFlushes struct {
	block.Disk
	takes time.Duration
}

func (d *slowFlushes) Submit(queue int, batch []*block.Request) {
	if batch[0].Op == block.Flush {
		time.Sleep(d.takes)
	}
	d.Disk.Submit(queue, batch)
}

func TestADiskIsGivenUpOnlyIfOneFlushTakesTooLong(t *testing.T) {
	for takes, wantLost := range map[time.Duration]error{stragglerTime * 3 / 4: nil, stragglerTime * 5 / 4: errSlow} {
		synctest.Test(t, func(t *testing.T) {
			slow := &slowFlushes{Disk: blankDisk()}
			copies := copiesOn(t, blankDisk(), slow)
			var lost error
			copies[1].Lost = func(err error) { lost = err }
			m := NewMirror(copies, 2)
			slow.takes = takes
			require.NoError(t, m.Save([]byte("text")))
			require.Equal(t, wantLost, lost)
			time.Sleep(time.Minute)
		})
	}
}

// writeAreas fills the first unit of the spare area and the cache.
func writeAreas(t *testing.T, m *Mirror, b byte) {
	require.NoError(t, m.WriteSpare(bytes.Repeat([]byte{b}, unit), 0))
	require.NoError(t, m.WriteCache([]byte{b}))
}

func spareOf(t *testing.T, m *Mirror) byte {
	spare := make([]byte, unit)
	require.NoError(t, m.ReadSpare(spare, 0))
	return spare[0]
}

func TestADiskThatMissedAWriteToTheSpareAreaIsNotRead(t *testing.T) {
	a, b := &faulty.Injector{Disk: blankDisk()}, blankDisk()
	m := NewMirror(copiesOn(t, a, b), 2)
	require.NoError(t, m.Save([]byte("text")))
	writeAreas(t, m, 1)
	a.Fail(block.ErrGone)
	writeAreas(t, m, 2)
	a.Fail(nil)

	m = NewMirror(copiesOn(t, a, b), 2)
	require.Equal(t, []byte{2, 2}, append(m.ReadCache(), spareOf(t, m)))
	require.NoError(t, m.Repair())
	require.EqualValues(t, 2, spareOf(t, NewMirror(copiesOn(t, a), 2)))
}

func TestTheSpareAreaIsReadFromAnyCurrentDisk(t *testing.T) {
	disks := []*faulty.Injector{{Disk: blankDisk()}, {Disk: blankDisk()}}
	m := NewMirror(copiesOn(t, disks[0], disks[1]), 2)
	require.NoError(t, m.Save([]byte("text")))
	writeAreas(t, m, 1)
	for _, d := range disks {
		d.Fail(block.ErrMedium)
		require.Equal(t, []byte{1, 1}, append(m.ReadCache(), spareOf(t, m)))
		d.Fail(nil)
	}
	disks[0].Fail(block.ErrGone)
	disks[1].Fail(block.ErrGone)
	require.ErrorIs(t, m.WriteCache(nil), block.ErrGone)
}

func TestAnOutdatedDiskAndTheSpareArea(t *testing.T) {
	for name, c := range map[string]struct {
		fails      block.Op // in the spare area
		text       int      // its length
		wantJoined bool
	}{
		"the source cannot be read": {block.Read, 1, true},
		"it cannot be written":      {block.Write, 1, false},
		"its text has the room":     {block.Flush, MinSize/2 - unit, true},
	} {
		var failing bool
		disk := func() block.Disk {
			return &faulty.Injector{Disk: blankDisk(), Before: func(r *block.Request) error {
				return map[bool]error{true: block.ErrMedium}[failing && r.Op == c.fails && r.Offset >= MinSize*7/8]
			}}
		}
		a, b := disk(), disk()
		m := NewMirror(copiesOn(t, a, b), 2)
		writeAreas(t, m, 1)
		require.NoError(t, m.Save(bytes.Repeat([]byte{1}, c.text)))
		saveOn(t, "alone", a)
		m, failing = NewMirror(copiesOn(t, a), 2), true
		require.Equal(t, c.wantJoined, m.Join(copiesOn(t, b)[0]) == nil, name)
		failing = false
		if c.text == 1 {
			require.EqualValues(t, 1, spareOf(t, NewMirror(copiesOn(t, b), 2)), name)
		}
	}
}

// A write that is not needed can only be torn.
func TestCurrentDisksGetNoNeedlessWrite(t *testing.T) {
	a, b := &faulty.Injector{Disk: blankDisk()}, blankDisk()
	saveOn(t, "text", a, b)
	m := NewMirror(copiesOn(t, a, b), 2)
	before, branch := a.Count(block.Write).Bytes, m.Branch()
	require.NoError(t, m.Repair())
	require.NoError(t, m.WriteCache(nil))
	require.EqualValues(t, unit, a.Count(block.Write).Bytes-before)
	require.NoError(t, m.Save([]byte("next")))
	require.EqualValues(t, 5*unit, a.Count(block.Write).Bytes-before)
	require.Equal(t, branch, m.Branch())
}

func TestTheSaveAfterAFailedWriteDoesNotHideItsError(t *testing.T) {
	require.ErrorIs(t, NewMirror(copiesOn(t, blankDisk()), 2).WriteSpare(make([]byte, unit), MinSize), block.ErrRange)
}
