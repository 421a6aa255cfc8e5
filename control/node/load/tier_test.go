package load

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/memory/budget"
)

const day = 24 * time.Hour

var midnight = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func testMeter() *Meter { return newMeter(func() *budget.Account { return budget.Fixed(0) }) }

// keep adds the same loads to both tiers every hour, and returns the time after that.
func keep(m *Meter, from time.Time, d time.Duration, vms map[string]v1.Load) time.Time {
	for at := from; at.Before(from.Add(d)); at = at.Add(time.Hour) {
		l := v1.Loads{Time: at.Add(time.Hour - time.Millisecond), VMs: vms}
		m.month.add(l, time.Hour)
		m.year.add(l, time.Hour)
	}
	return from.Add(d)
}

func busy(cpu float64) map[string]v1.Load { return map[string]v1.Load{"a": {CPU: cpu}} }

func rangeOf(t *testing.T, m *Meter, name string) (h v1.History) {
	var text bytes.Buffer
	require.NoError(t, m.WriteHistory(&text, name, Selection{Name: everyVM}))
	require.NoError(t, json.Unmarshal(text.Bytes(), &h))
	return h
}

func TestTiersHaveTheMeansOfTheirSlots(t *testing.T) {
	m := testMeter()
	require.Empty(t, rangeOf(t, m, v1.RangeYear).Node.CPU)
	now := keep(m, midnight.Add(18*time.Hour), 6*time.Hour, busy(80)) // the node is installed in the evening
	now = keep(m, now, 6*time.Hour, busy(80))
	now = keep(m, now, 18*time.Hour, nil)        // the VM is off
	keep(m, now.Add(day), 2*time.Hour, busy(50)) // and then the node
	year := rangeOf(t, m, v1.RangeYear)
	require.InDeltaSlice(t, []float32{80, 20, 0, 50}, year.VMs["a"].CPU, 0.1)
	require.Equal(t, day.Seconds(), year.Step)
	require.InDeltaSlice(t, []float32{80, 80, 80, 40, 0}, rangeOf(t, m, v1.RangeMonth).VMs["a"].CPU[:5], 0.1)
}

func TestLatencyIsTheMeanOfAllRequests(t *testing.T) {
	m := testMeter()
	now := keep(m, midnight, time.Hour, map[string]v1.Load{"a": {IOPS: 300, Latency: 0.001}})
	now = keep(m, now, time.Hour, map[string]v1.Load{"a": {IOPS: 100, Latency: 0.005}})
	keep(m, now, 22*time.Hour, nil)
	require.InEpsilon(t, 0.002, rangeOf(t, m, v1.RangeYear).VMs["a"].Latency[0], 0.002)
}

func TestATierForgetsWhatIsOlderThanItsRange(t *testing.T) {
	m := testMeter()
	now := keep(m, midnight, 2*day, map[string]v1.Load{"a": {CPU: 9}, "gone": {CPU: 1}})
	keep(m, now.Add(365*day-leapPatience), leapPatience+day, busy(7))
	h := rangeOf(t, m, v1.RangeYear)
	require.InDeltaSlice(t, append(make([]float32, 365), 7), h.VMs["a"].CPU, 0.01)
	require.NotContains(t, h.VMs, "gone")
	require.EqualValues(t, 2*tierTrackBytes, m.year.heap.Used())
}

func TestAClockThatIsBehindErasesNothing(t *testing.T) {
	m := testMeter()
	now := keep(m, midnight, day, busy(10))
	now = keep(m, now, day, busy(20))
	keep(m, midnight.Add(-9000*day), time.Hour, busy(99)) // a boot without a battery
	keep(m, now, day, busy(30))
	require.InDeltaSlice(t, []float32{10, 20, 30}, rangeOf(t, m, v1.RangeYear).VMs["a"].CPU, 0.1)

	now = keep(m, midnight.Add(-500*day), day, nil) // it was the earlier clock that was wrong
	keep(m, now, day, busy(40))
	require.InDeltaSlice(t, []float32{10, 20, 30, 40}, rangeOf(t, m, v1.RangeYear).VMs["a"].CPU, 0.1)
}

func TestAClockThatIsAheadErasesNothing(t *testing.T) {
	m := testMeter()
	now := keep(m, midnight, day, busy(10))
	keep(m, midnight.Add(9000*day), time.Hour, busy(99)) // until a time server corrects it
	keep(m, now, day, busy(20))
	require.InDeltaSlice(t, []float32{10, 20}, rangeOf(t, m, v1.RangeYear).VMs["a"].CPU, 0.1)
}

// The cache of node.state has 4 MiB at most.
func TestTheYearOfAFullNodeIsBoundedAndStored(t *testing.T) {
	const cache = 4<<20 - 16
	require.Less(t, int(reflect.TypeFor[tierTrack]().Size()), 512)
	m := testMeter()
	l := v1.Loads{VMs: map[string]v1.Load{}}
	for i := range 2000 { // half of them come and go
		l.VMs[fmt.Sprintf("id:%032x", i)] = v1.Load{CPU: 1, Memory: 2, Read: 3, Written: 4, Received: 5, Sent: 6, IOPS: 7, Latency: 0.008}
		if len(l.VMs) == 2000-bundle.MaxVMs && l.Time.IsZero() {
			l.Time = midnight
			m.year.add(l, day)
			clear(l.VMs)
		}
	}
	for _, days := range []time.Duration{1, 2, 365, 366} { // a column is stored from its first value to its last
		l.Time = midnight.Add(days*day - time.Second)
		m.year.add(l, day)
	}
	require.Len(t, m.year.tracks, maxHistories+1)
	require.Less(t, m.year.heap.Used(), uint64(7<<20))

	data, whole := m.pack(cache, false)
	require.True(t, whole)
	require.Greater(t, len(data), bundle.MaxVMs*8*(yearSize-1))
	restarted := testMeter()
	restarted.load(data, l.Time)
	for selector := range l.VMs {
		require.Contains(t, restarted.year.tracks, selector)
	}

	data, whole = m.pack(1<<20, true)
	require.False(t, whole)
	require.LessOrEqual(t, len(data), 1<<20)
}

// filledMeter has samples in all four ranges. Those of VM b have dynamic memory.
func filledMeter() (m *Meter, until time.Time) {
	m = testMeter()
	for i := range 800 {
		until = midnight.Add(time.Duration(i) * 13 * time.Hour)
		l := sampleOf(float64(i%100), "a")
		l.Time = until
		l.VMs["b"] = v1.Load{IOPS: 64, Latency: 0.000128, Dynamic: &v1.DynamicMemory{Size: 1 << 30, Demand: uint64(i) << 20}}
		addOwn(l, v1.OwnLoad{CPU: 3, Memory: 50 << 20, DriverCPU: 1, DriverMemory: 200 << 20})
		m.history.add(l)
		m.week.add(l)
		m.month.add(l, time.Hour)
		m.year.add(l, time.Hour)
	}
	m.week.claim(map[string]identity{"a": {uuid: "first"}})
	return m, until
}

func requireAlike(t *testing.T, want, got v1.Series) {
	all := func(s *v1.Series) []*[]float32 {
		plain := lists(s)
		if s.Dynamic == nil {
			return plain[:]
		}
		dynamic := dynamicLists(s.Dynamic)
		return append(plain[:], dynamic[:]...)
	}
	require.Len(t, all(&got), len(all(&want)))
	for i, list := range all(&want) {
		peak := float32(0)
		for _, x := range *list {
			peak = max(peak, x)
		}
		require.InDeltaSlice(t, *list, *all(&got)[i], float64(peak)/100, "figure %d", i)
	}
}

func golden(t *testing.T, name string) []byte {
	f, err := os.Open("testdata/" + name)
	require.NoError(t, err)
	defer f.Close()
	r, err := gzip.NewReader(f)
	require.NoError(t, err)
	data, err := io.ReadAll(r)
	require.NoError(t, err)
	return data
}

func TestStoredPlotsAreRead(t *testing.T) {
	before, until := filledMeter()
	packed, _ := before.pack(1<<20, true)
	all := []string{v1.RangeHours, v1.RangeWeek, v1.RangeMonth, v1.RangeYear}
	for _, c := range []struct {
		cache  []byte
		ranges []string
	}{{packed, all}, {golden(t, "cache-2.gz"), all}, {golden(t, "cache-1.gz"), all[:2]}} {
		after := testMeter()
		after.load(c.cache, until)
		for _, name := range c.ranges {
			want, got := rangeOf(t, before, name), rangeOf(t, after, name)
			require.True(t, want.Until.Equal(got.Until))
			require.Len(t, got.VMs, 2)
			requireAlike(t, want.Node, got.Node)
			requireAlike(t, want.VMs["a"], got.VMs["a"])
			requireAlike(t, want.VMs["b"], got.VMs["b"])
			if c.cache[0] == packedFormat {
				requireAlike(t, v1.Series{CPU: want.Own.CPU, Memory: want.Own.DriverMemory}, v1.Series{CPU: got.Own.CPU, Memory: got.Own.DriverMemory})
			}
		}
		require.Equal(t, []string{"a"}, after.week.claim(map[string]identity{"a": {uuid: "second"}}))
	}
}

func TestADayGoesOnAfterARestart(t *testing.T) {
	before, after := testMeter(), testMeter()
	now := keep(before, midnight, 6*time.Hour, busy(80))
	data, _ := before.pack(1<<20, false)
	after.load(data, now)
	keep(after, now.Add(6*time.Hour), 12*time.Hour, busy(20))
	require.InDeltaSlice(t, []float32{30}, rangeOf(t, after, v1.RangeYear).VMs["a"].CPU, 0.1)
}
