package sgproxy

import (
	"encoding/binary"
	"testing"

	"ringo/internal/scsiring"
)

// A path that drops out of the list counts as unplugged.
func TestListKeepsTheOldestPaths(t *testing.T) {
	w := &worker{paths: map[uint32]*path{}}
	for id := uint32(1); id <= 200; id++ {
		w.paths[id] = &path{ID: id}
	}
	got := make([]scsiring.PathInfo, 100)
	data := make([]byte, binary.Size(got))
	w.list(data)
	if _, err := binary.Decode(data, binary.LittleEndian, got); err != nil {
		t.Fatal(err)
	}
	for _, p := range got {
		if p.ID == 0 || p.ID > 100 {
			t.Fatalf("the list has path %d", p.ID)
		}
	}
}
