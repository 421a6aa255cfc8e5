package journal

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"ringo/cluster/core"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

var update = flag.Bool("update", false, "write the golden file of the current version")

type written struct {
	at   uint64
	data []byte
}

func entry(index uint64, text string) *raftpb.Entry {
	return &raftpb.Entry{Term: new(uint64(3)), Index: new(index), Type: raftpb.EntryNormal.Enum(), Data: []byte(text)}
}

// life is what a node writes from its arrival on.
func life() []*core.Write {
	hard := func(term, vote, commit uint64) *raftpb.HardState {
		return &raftpb.HardState{Term: new(term), Vote: new(vote), Commit: new(commit)}
	}
	snapshot := func(index uint64, text string) *raftpb.Snapshot {
		return &raftpb.Snapshot{Data: []byte(text), Metadata: &raftpb.SnapshotMetadata{Index: new(index), Term: new(uint64(2)), ConfState: &raftpb.ConfState{
			Voters: []uint64{1, 2, 300}, Learners: []uint64{4}, VotersOutgoing: []uint64{1, 2}, LearnersNext: []uint64{5}, AutoLeave: new(true),
		}}}
	}
	return []*core.Write{
		{ID: 3, Forget: true},
		{ID: 3, Hard: hard(2, 1, 0)},
		{ID: 3, Snapshot: snapshot(7, "state"), Replace: true, Hard: hard(3, 1, 7)},
		{ID: 3, Entries: []*raftpb.Entry{entry(8, "a"), entry(9, ""), entry(10, strings.Repeat("long", 3000))}},
		{ID: 3, Entries: []*raftpb.Entry{entry(9, "another end")}, Hard: hard(4, 2, 8)},
		{ID: 3, Snapshot: snapshot(8, "later state")},
		{ID: 3, Generation: 1, Skip: 9, Hard: hard(5, 3, 9)},
	}
}

// text shows a state so that two can be compared.
func text(s *core.Stored) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d %d %d %v %v\n", s.ID, s.Generation, s.Skip, s.Hard, s.Snapshot)
	for _, e := range s.Entries {
		fmt.Fprintf(&b, "%d %d %v %x\n", e.GetTerm(), e.GetIndex(), e.GetType(), e.GetData())
	}
	return strings.ReplaceAll(b.String(), "  ", " ") // their String has random blanks
}

func open(t *testing.T, data []byte) *Journal {
	t.Helper()
	j, err := Open(ram.NewBytes(data, false))
	require.NoError(t, err)
	return j
}

func TestAppend(t *testing.T) {
	data := bytes.Repeat([]byte{0xEE}, MinSize)
	_, err := Open(ram.NewBytes(data, false))
	require.ErrorIs(t, err, ErrNone)
	j, err := Create(ram.NewBytes(data, false))
	require.NoError(t, err)
	var want core.Stored
	for round := range 200 { // both halves are used several times
		for _, w := range life() {
			require.NoError(t, j.Append(w))
			want.Apply(w)
		}
		require.Equal(t, text(&want), text(j.Stored()))
		require.Equal(t, text(&want), text(open(t, data).Stored()))
		if round%3 == 0 {
			j = open(t, data)
		}
	}
	require.Greater(t, j.generation, uint64(5))
	require.NoError(t, j.Append(life()...), "several at once")
	require.Equal(t, text(&want), text(open(t, data).Stored()))
}

// TestCuts cuts the power after every byte of every write. What was safe is there, and
// what was not is there as a whole or not at all.
func TestCuts(t *testing.T) {
	data := make([]byte, MinSize)
	_, err := create(ram.NewBytes(data, false), 1)
	require.NoError(t, err)
	// Let it turn to the other half in the middle.
	j := open(t, data)
	for j.at+5*blockSize < j.halfSize() {
		require.NoError(t, j.Append(&core.Write{ID: 1}))
	}
	var writes []written
	disk := &faulty.Injector{Disk: ram.NewBytes(bytes.Clone(data), false), Before: func(r *block.Request) error {
		if r.Op == block.Write {
			writes = append(writes, written{r.Offset, bytes.Join(r.Pieces, nil)})
		}
		return nil
	}}
	j, err = Open(disk)
	require.NoError(t, err)
	now := bytes.Clone(data)
	turned, cuts := j.generation, 0
	for _, w := range life() {
		before := text(j.Stored())
		writes = nil
		require.NoError(t, j.Append(w))
		after := text(j.Stored())
		for _, write := range writes {
			place := now[write.at : write.at+uint64(len(write.data))]
			old := bytes.Clone(place)
			for n := range write.data {
				place[n] = write.data[n]
				if write.data[n] == old[n] {
					continue // the same disk as before
				}
				cuts++
				got, err := Open(ram.NewBytes(now, true))
				if errors.Is(err, block.ErrReadOnly) { // it wants to mark the newer half
					got, err = Open(ram.NewBytes(bytes.Clone(now), false))
				}
				if err != nil {
					t.Fatalf("cut after byte %d: %v", n, err)
				}
				if s := text(got.Stored()); s != before && s != after {
					t.Fatalf("cut after byte %d: %s", n, s)
				}
			}
		}
		require.Equal(t, after, text(open(t, bytes.Clone(now)).Stored()))
	}
	require.Greater(t, j.generation, turned)
	require.Greater(t, cuts, 10_000)
}

// TestDamage breaks each unit that was safe: the journal says so, or has lost nothing.
func TestDamage(t *testing.T) {
	data := make([]byte, MinSize)
	j, err := Create(ram.NewBytes(data, false))
	require.NoError(t, err)
	for _, w := range life() {
		require.NoError(t, j.Append(w))
	}
	last := j.start(j.generation) + j.at - blockSize
	want := text(j.Stored())
	for at := uint64(0); at < last; at += blockSize {
		broken := bytes.Clone(data)
		broken[at+44] ^= 1
		got, err := Open(ram.NewBytes(broken, false))
		if err == nil {
			require.Equal(t, want, text(got.Stored()), "unit %d", at/blockSize)
		} else if at > blockSize {
			require.ErrorIs(t, err, ErrDamaged)
		}
	}
}

func TestFull(t *testing.T) {
	_, err := Create(ram.NewBytes(make([]byte, MinSize-blockSize), false))
	require.ErrorIs(t, err, ErrFull)
	j, err := Create(ram.NewBytes(make([]byte, MinSize), false))
	require.NoError(t, err)
	big := &core.Write{ID: 1, Entries: []*raftpb.Entry{entry(1, strings.Repeat("x", MinSize))}}
	require.ErrorIs(t, j.Append(big), ErrFull)
	require.Empty(t, j.Stored().Entries, "it is unchanged")
	compacted := &core.Write{ID: 1, Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: new(uint64(1))}}}
	require.NoError(t, j.Append(big, compacted), "a later snapshot makes room")
}

// TestGolden reads journals of all versions. Their files never change.
func TestGolden(t *testing.T) {
	name := fmt.Sprintf("testdata/v%d.journal", version)
	data := make([]byte, MinSize)
	j, err := create(ram.NewBytes(data, false), 0x1122334455667788)
	require.NoError(t, err)
	for _, w := range life() {
		require.NoError(t, j.Append(w))
	}
	packed := pack(data)
	if *update {
		require.NoError(t, os.WriteFile(name, packed, 0o644))
	}
	golden, err := os.ReadFile(name)
	require.NoError(t, err)
	require.True(t, bytes.Equal(golden, packed), "the format has changed: give it a new version")
	require.Equal(t, text(j.Stored()), text(open(t, unpack(golden)).Stored()))

	later := unpack(golden)
	for i := range uint64(marks) {
		copy(later[i*blockSize:], make([]byte, blockSize))
	}
	mark := j.record(9, 0, nil)
	mark[12] = version + 1
	seal(mark)
	copy(later, mark)
	_, err = Open(ram.NewBytes(later, false))
	require.ErrorIs(t, err, ErrVersion)
}

// FuzzContent reads anything as the content of a record.
func FuzzContent(f *testing.F) {
	for _, w := range life() {
		var e encoder
		e.write(w)
		f.Add([]byte(e))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		data := make([]byte, MinSize)
		j, err := Create(ram.NewBytes(data, false))
		if err != nil {
			t.Fatal(err)
		}
		r := j.record(j.generation, j.sequence, b)
		copy(data[j.start(j.generation)+j.at:], r)
		if j, err = Open(ram.NewBytes(data, false)); err != nil && !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
		if err == nil {
			if err := j.Append(life()[0]); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// TestReadError: callers make a new journal after ErrNone and ErrDamaged, so a read error
// must be neither.
func TestReadError(t *testing.T) {
	data := make([]byte, 4*MinSize)
	j, err := Create(ram.NewBytes(data, false))
	require.NoError(t, err)
	require.NoError(t, j.Append(life()...))
	for fails := range 3 { // the marks and both halves
		n := -1
		d := faulty.New(data, faulty.Options{Fail: func(*block.Request) error {
			n++
			if n == fails {
				return block.ErrMedium
			}
			return nil
		}})
		_, err := Open(d)
		require.ErrorIs(t, err, block.ErrMedium)
		require.NotErrorIs(t, err, ErrNone)
		require.NotErrorIs(t, err, ErrDamaged)
		require.Zero(t, d.Changes())
	}
}
