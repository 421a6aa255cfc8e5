package load

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/memory/budget"
)

// sampleOf has the same load for some VMs.
func sampleOf(cpu float64, vms ...string) v1.Loads {
	l := v1.Loads{Node: v1.Load{CPU: cpu}, VMs: map[string]v1.Load{}}
	for _, name := range vms {
		l.VMs[name] = v1.Load{CPU: cpu, Memory: 1 << 40, Read: 2, Written: 3, Received: 4, Sent: 5}
	}
	return l
}

// watchedBuffer calls a function before each write.
type watchedBuffer struct {
	b      bytes.Buffer
	before func(p []byte)
}

func (w *watchedBuffer) Write(p []byte) (int, error) {
	w.before(p)
	return w.b.Write(p)
}

func everyVM(string) bool { return true }

func historyOf(t *testing.T, m *Meter, wanted func(string) bool, before func([]byte)) (h v1.History) {
	w := &watchedBuffer{before: before}
	require.NoError(t, m.WriteHistory(w, v1.RangeHours, Selection{Name: wanted}))
	require.NoError(t, json.Unmarshal(w.b.Bytes(), &h))
	return h
}

func TestHistoryOfSomeVMs(t *testing.T) {
	var m Meter
	none := []float32{}
	require.Equal(t, v1.History{Step: 10, VMs: map[string]v1.Series{}, Node: v1.Series{
		CPU: none, Memory: none, Read: none, Written: none, Received: none, Sent: none,
	}}, historyOf(t, &m, everyVM, func([]byte) {}))

	m.history.add(sampleOf(1, "a"))
	m.history.add(sampleOf(2, "a", "b"))
	for names, vms := range map[string]int{"a b": 2, "b": 1, "c": 0} {
		h := historyOf(t, &m, func(vm string) bool { return strings.Contains(names, vm) }, func([]byte) {})
		require.Len(t, h.VMs, vms, names)
		require.Equal(t, []float32{1, 2}, h.Node.CPU)
		if vms > 0 {
			require.Equal(t, v1.Series{
				CPU: []float32{0, 2}, Memory: []float32{0, 1 << 40}, Read: []float32{0, 2},
				Written: []float32{0, 3}, Received: []float32{0, 4}, Sent: []float32{0, 5}, IOPS: []float32{0, 0}, Latency: []float32{0, 0},
			}, h.VMs["b"])
		}
	}
}

// TestHistoryIsStreamed one series at a time, and all of them end with the same sample.
func TestHistoryIsStreamed(t *testing.T) {
	var m Meter
	sample := func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.history.add(sampleOf(float64(m.history.samples+1), "a", "b"))
	}
	for range historySize + 5 {
		sample()
	}
	h := historyOf(t, &m, everyVM, func(p []byte) {
		require.LessOrEqual(t, bytes.Count(p, []byte(`"cpu"`)), 1)
		sample()
	})
	require.EqualValues(t, 6, h.Node.CPU[0])
	for _, name := range []string{"a", "b"} {
		require.Equal(t, h.Node.CPU[20:], h.VMs[name].CPU[20:])
		require.Zero(t, h.VMs[name].CPU[0], "the ring has dropped it")
	}
}

func TestMemoryOfTheHistoryIsBounded(t *testing.T) {
	class := cap(append([]byte(nil), make([]byte, reflect.TypeFor[track]().Size())...))
	require.Less(t, class, historyBytesPerVM)
	m := Meter{history: history{heap: budget.Fixed(0)}}
	for round := range 3 {
		names := []string{"stays"}
		for i := range maxHistories / 2 {
			names = append(names, fmt.Sprint(round, "-", i))
		}
		m.history.add(sampleOf(1, names...))
		for _, name := range names {
			require.NotNil(t, m.history.vms[name])
		}
	}
	require.EqualValues(t, maxHistories*historyBytesPerVM, m.history.heap.Used())
}

func TestPrecisionOfGauges(t *testing.T) {
	require.Zero(t, newGauge(0).value())
	for x := 0x1p-12; x < 0x1p51; x *= 1.01 {
		require.InEpsilon(t, x, float64(newGauge(x).value()), 0.0005)
	}
	require.EqualValues(t, math.MaxUint16, newGauge(math.MaxUint64))
}

func TestOnlyDynamicVMsHaveAHistoryOfPages(t *testing.T) {
	class := cap(append([]byte(nil), make([]byte, reflect.TypeFor[[historySize]dynamicPoint]().Size())...))
	require.Equal(t, historyBytesPerDynamicVM, class)
	m := Meter{history: history{heap: budget.Fixed(0)}}
	l := sampleOf(1, "fixed")
	l.VMs["dynamic"] = v1.Load{Dynamic: &v1.DynamicMemory{Size: 1, Demand: 2, Assigned: 3, Ballooned: 4, Compressed: 5, Shared: 6, Swapped: 7}}
	for range historySize {
		m.history.add(l)
	}
	m.history.add(sampleOf(1, "fixed")) // it is off
	require.EqualValues(t, 2*historyBytesPerVM+historyBytesPerDynamicVM, m.history.heap.Used())
	h := historyOf(t, &m, everyVM, func([]byte) {})
	require.Nil(t, h.VMs["fixed"].Dynamic)
	d := h.VMs["dynamic"].Dynamic
	for i, list := range [][]float32{d.Size, d.Demand, d.Assigned, d.Ballooned, d.Compressed, d.Shared, d.Swapped} {
		require.Equal(t, []float32{float32(i + 1), 0}, list[historySize-2:])
	}
}

func TestWeekHasMeans(t *testing.T) {
	var m Meter
	for i := range 2*weekSamples + 1 {
		l := sampleOf(float64(i%2*8), "always")
		if i < weekSamples/3 {
			l.VMs["brief"] = v1.Load{CPU: 30, Dynamic: &v1.DynamicMemory{Demand: 300}}
		}
		m.record(l)
	}
	var text bytes.Buffer
	require.NoError(t, m.WriteHistory(&text, v1.RangeWeek, Selection{Name: everyVM}))
	var h v1.History
	require.NoError(t, json.Unmarshal(text.Bytes(), &h))
	require.GreaterOrEqual(t, h.Step*historySize, 7*86400.0)
	require.Equal(t, []float32{4, 4}, h.Node.CPU)
	require.Equal(t, []float32{1 << 40, 1 << 40}, h.VMs["always"].Memory)
	require.Equal(t, []float32{10, 0}, h.VMs["brief"].CPU)
	require.Equal(t, []float32{100, 0}, h.VMs["brief"].Dynamic.Demand)
}

func TestHistoryOutlastsARestart(t *testing.T) {
	var before, after Meter
	began := time.Unix(1_800_000_000, 0)
	for i := range historySize + 5 {
		l := sampleOf(float64(i%100), "a", "b")
		l.Time, l.VMs["b"] = began, v1.Load{IOPS: 64, Latency: 0.000128, Dynamic: &v1.DynamicMemory{Demand: 1 << 20}}
		before.history.add(l)
	}
	before.history.claim(map[string]identity{"a": {uuid: "first"}})
	data, whole := before.history.encode(nil, 1<<20)
	require.True(t, whole)
	after.history.decode(bytes.NewReader(data), began.Add(3*historyInterval), historyInterval)
	for i := range 3 {
		before.history.add(v1.Loads{Time: began.Add(time.Duration(i+1) * historyInterval)})
	}
	got := historyOf(t, &after, everyVM, func([]byte) {})
	require.Equal(t, historyOf(t, &before, everyVM, func([]byte) {}), got)
	require.InEpsilon(t, 0.000128, got.VMs["b"].Latency[0], 0.001)
	require.Equal(t, []string{"a"}, after.history.claim(map[string]identity{"a": {uuid: "second"}}))

	data, whole = before.history.encode(nil, 30<<10)
	require.False(t, whole)
	var partial Meter
	partial.history.decode(bytes.NewReader(data), began, historyInterval)
	require.Len(t, partial.history.vms, 1)
}
