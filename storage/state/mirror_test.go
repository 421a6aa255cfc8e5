package state

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

func blankDisk() block.Disk { return ram.NewBytes(make([]byte, MinSize), false) }

func copiesOn(t *testing.T, disks ...block.Disk) (all []*Copy) {
	t.Helper()
	for _, d := range disks {
		c, err := OpenCopy(d)
		require.NoError(t, err)
		all = append(all, c)
	}
	return all
}

// saveOn starts a mirror of two with some of its disks, and saves a text.
func saveOn(t *testing.T, text string, disks ...block.Disk) {
	t.Helper()
	require.NoError(t, NewMirror(copiesOn(t, disks...), 2).Save([]byte(text)))
}

// newestOn returns the text that a start finds, and how many disks have gone on alone.
func newestOn(t *testing.T, disks ...block.Disk) (string, int) {
	t.Helper()
	c, rivals := Newest(copiesOn(t, disks...))
	return string(c.Text()), len(rivals)
}

func TestMirrorKnowsTheOutdatedDisk(t *testing.T) {
	a, b := blankDisk(), blankDisk()
	saveOn(t, "both", a, b)
	for i := range 3 * len(history{}) {
		saveOn(t, fmt.Sprint("alone ", i), b)
	}
	for _, order := range [][]block.Disk{{a, b}, {b, a}} {
		text, rivals := newestOn(t, order...)
		require.Equal(t, "alone 167", text)
		require.Zero(t, rivals)
	}
	require.NoError(t, NewMirror(copiesOn(t, a, b), 2).Repair())
	text, _ := newestOn(t, a)
	require.Equal(t, "alone 167", text)
}

func TestMirrorWritesNoDiskThatHasGoneOnAlone(t *testing.T) {
	a, b := blankDisk(), blankDisk()
	saveOn(t, "both", a, b)
	saveOn(t, "a", a)
	saveOn(t, "a again", a)
	saveOn(t, "b", b)
	text, rivals := newestOn(t, b, a)
	require.Equal(t, "a again", text)
	require.Equal(t, 1, rivals)

	m := NewMirror(copiesOn(t, b, a), 2)
	require.NoError(t, m.Save([]byte("later")))
	require.ErrorIs(t, m.Join(copiesOn(t, b)[0]), ErrDiverged)
	text, _ = newestOn(t, b)
	require.Equal(t, "b", text)
}

func TestMirrorGoesOnWithoutADisk(t *testing.T) {
	for name, fault := range map[string]func(*faulty.Injector){
		"fails": func(d *faulty.Injector) { d.Fail(block.ErrGone) },
		"hangs": func(d *faulty.Injector) { d.Hold(faulty.All) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, b := blankDisk(), blankDisk()
				broken := &faulty.Injector{Disk: b}
				defer broken.Release()
				copies, lost := copiesOn(t, a, broken), 0
				copies[1].Lost = func(error) { lost++ }
				m := NewMirror(copies, 2)
				require.NoError(t, m.Save([]byte("both")))
				fault(broken)
				require.NoError(t, m.WriteSpare([]byte(fmt.Sprintf("%4096s", "audit")), 0))
				require.NoError(t, m.Save([]byte("a")))
				require.Equal(t, 1, lost)

				require.NoError(t, m.Join(copiesOn(t, b)[0]))
				spare, alone := make([]byte, 4096), NewMirror(copiesOn(t, b), 2)
				require.NoError(t, alone.ReadSpare(spare, 0))
				require.Contains(t, string(spare), "audit")
				require.Equal(t, "a", string(alone.Text()))
			})
		})
	}
}

// A disk that is lost at run time and then used alone must not pass for the newer one.
func TestMirrorRecordsALossAtRunTime(t *testing.T) {
	for _, leaves := range []bool{false, true} {
		a, b := blankDisk(), blankDisk()
		broken := &faulty.Injector{Disk: b}
		copies := copiesOn(t, a, broken)
		m := NewMirror(copies, 2)
		require.NoError(t, m.Save([]byte("both")))
		broken.Fail(block.ErrGone)
		if leaves {
			copies[1].Leave()
		}
		require.NoError(t, m.Save([]byte("a")))
		saveOn(t, "b", b)
		_, rivals := newestOn(t, a, b)
		require.Equal(t, 1, rivals)
	}
}

func TestMirrorKeepsItsDisksIfAllFail(t *testing.T) {
	a, b := &faulty.Injector{Disk: blankDisk()}, &faulty.Injector{Disk: blankDisk()}
	m := NewMirror(copiesOn(t, a, b), 2)
	a.Fail(block.ErrGone)
	b.Fail(block.ErrGone)
	require.ErrorIs(t, m.Save([]byte("lost")), block.ErrGone)
	require.Empty(t, m.Text())
	a.Fail(nil)
	b.Fail(nil)
	require.NoError(t, m.Save([]byte("kept")))
	text, _ := newestOn(t, b)
	require.Equal(t, "kept", text)
}

// After a power cut either disk alone has the last completed save or the next. If one then goes on alone, the
// other is merely outdated.
func TestMirrorUnderPowerCuts(t *testing.T) {
	images := [2][]byte{make([]byte, MinSize), make([]byte, MinSize)}
	saveOn(t, "old", ram.NewBytes(images[0], false), ram.NewBytes(images[1], false))
	for cut := range 9 * 9 {
		a := faulty.New(images[0], faulty.Options{Seed: uint64(cut), CutAt: 1 + cut%9})
		b := faulty.New(images[1], faulty.Options{Seed: uint64(cut), CutAt: 1 + cut/9})
		copies := copiesOn(t, a, b)
		for _, c := range copies { // the machine is off before the mirror can go on
			c.Lost = func(error) {
				copies[0].Leave()
				copies[1].Leave()
			}
		}
		allowed := []string{"new"}
		if NewMirror(copies, 2).Save([]byte("new")) != nil {
			allowed = append(allowed, "old")
		}
		left, other := ram.NewBytes(a.AfterCut(), false), ram.NewBytes(b.AfterCut(), false)
		text, _ := newestOn(t, left)
		require.Contains(t, allowed, text)
		saveOn(t, "alone", left)
		text, rivals := newestOn(t, other, left)
		require.Equal(t, "alone", text)
		require.Zero(t, rivals)
	}
}

func TestCopySurvivesTheDamageOfASlot(t *testing.T) {
	for _, at := range []uint64{0, unit, MinSize / 2, MinSize/2 + unit} {
		image := make([]byte, MinSize)
		saveOn(t, "old", ram.NewBytes(image, false))
		saveOn(t, "new", ram.NewBytes(image, false))
		bad := faulty.New(image, faulty.Options{Fail: func(r *block.Request) error {
			if r.Offset == at {
				return block.ErrMedium
			}
			return nil
		}})
		image[at+1] ^= 1
		for _, d := range []block.Disk{bad, ram.NewBytes(image, false)} {
			text, _ := newestOn(t, d)
			require.Equal(t, "new", text)
		}
	}
}
