package memory_test

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory"
)

func TestRecordsComeAndGoWithTheirChunks(t *testing.T) {
	const chunks = 23
	p := newPager(t, ram(0, chunks*2*mib))
	defer p.end(t)
	p.Frames.SetLimit(mib)
	random, empty := rand.New(rand.NewPCG(1, 2)), p.Overhead()
	var content [chunks]byte
	for step := range 400 {
		i := random.IntN(chunks)
		g := memory.GPA(i * 2 * mib)
		if content[i] == 0 {
			content[i] = byte(1 + step%200)
			p.put(t, g, content[i])
		} else {
			p.has(t, g, content[i])
			require.NoError(t, p.Discard(g, pageSize))
			content[i] = 0
		}
		require.EqualValues(t, p.Records.Len()*pageSize, p.Overhead()-empty)
		require.LessOrEqual(t, p.Records.Len(), int(p.Used()/pageSize)+(chunks+4)/5, "a frame for each chunk, and slabs that are used again")
	}
	require.NotZero(t, p.Records.Len())
}

func TestAFaultWaitsForItsRecords(t *testing.T) {
	for _, frames := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			p := newPager(t, ram(0, 2*mib))
			defer p.end(t)
			p.Records.SetLimit(frames)
			require.ErrorIs(t, p.Fault(0, memory.Write), memory.ErrNoFrames)
			require.Zero(t, p.Records.Len()+int(p.Used()))
			time.AfterFunc(time.Minute, func() { p.Records.SetLimit(2) })
			p.put(t, 0, 1)
			p.has(t, 0, 1)
			time.Sleep(time.Second)
		})
	}
}

func TestRecordsOutliveTheSectionsThatMayReadThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSmallPager(t)
		defer p.end(t)
		p.put(t, 0, 0)
		var section memory.Section
		p.once(memory.GapCopied, func() { section = p.Enter() })
		require.Equal(t, 1, p.evictAll(memory.DropZeros))
		go p.Reclaimer().Scan(false)
		time.Sleep(time.Millisecond)
		require.Equal(t, 1, p.Records.Len())
		p.Leave(section)
		time.Sleep(time.Millisecond)
		require.Zero(t, p.Records.Len())
	})
}
