package live

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ringo/hv/cpuid"
	"ringo/memory"
	"ringo/snapshot"
)

// Records are snapshot streams. The node's record has an entry for each VM. A VM's record has its description, and then its
// frames, RAM disks, connections and state, each in as many sections as it needs.
var (
	schemaEntry       = snapshot.Schema{Name: "live-entry", Version: 1}
	schemaVM          = snapshot.Schema{Name: "live-vm", Version: 1}
	schemaFrames      = snapshot.Schema{Name: "live-frames", Version: 1}
	schemaDisk        = snapshot.Schema{Name: "live-disk", Version: 1}
	schemaConnections = snapshot.Schema{Name: "live-connections", Version: 1}
	schemaState       = snapshot.Schema{Name: "live-state", Version: 1}
)

// pieceBytes is about the most that a section has.
const pieceBytes = 256 << 10

// entry tells where the record of a VM is.
type entry struct {
	vm     string
	record link
}

// description is what a VM needs before it can take its frames.
type description struct {
	id         string // empty if it has none
	definition []byte
	cpu        *cpuid.Baseline
	nested     []string
	running    bool
	stoppedAt  uint64 // the host's TSC
	bootedAt   time.Time
	addresses  []byte
}

// recordWriter writes the sections of a record.
type recordWriter struct {
	stream *snapshot.Writer
	frames []byte // the next section of frames
}

func newRecordWriter(w io.Writer) (*recordWriter, error) {
	stream, err := snapshot.NewWriter(w)
	return &recordWriter{stream: stream}, err
}

func (w *recordWriter) section(schema snapshot.Schema, encode func(*snapshot.Encoder)) error {
	e := snapshot.NewEncoder(schema)
	encode(e)
	payload, err := e.Payload()
	if err != nil {
		return err
	}
	return w.stream.Section(&snapshot.Section{Schema: schema, Instance: schema.Name, Repeat: true, Payload: payload})
}

func (w *recordWriter) bytes(schema snapshot.Schema, p []byte) error {
	return w.section(schema, func(e *snapshot.Encoder) { e.Bytes("data", p) })
}

func (w *recordWriter) entry(x entry) error {
	return w.section(schemaEntry, func(e *snapshot.Encoder) {
		e.String("vm", x.vm)
		e.Uint64("record", uint64(x.record))
	})
}

func (w *recordWriter) description(d *description) error {
	cpu, _ := json.Marshal(d.cpu) // it has only numbers and strings
	return w.section(schemaVM, func(e *snapshot.Encoder) {
		e.String("id", d.id)
		e.Bytes("definition", d.definition)
		e.Bytes("cpu", cpu)
		e.String("nested", strings.Join(d.nested, " "))
		e.Bool("running", d.running)
		e.Uint64("stopped-at", d.stoppedAt)
		e.Int64("booted-at", d.bootedAt.UnixMilli())
		e.Bytes("addresses", d.addresses)
	})
}

// chunk adds the frames of 2 MiB: their guest address and their large frame, and if that is 0, the frames of 512 pages.
func (w *recordWriter) chunk(c *memory.ChunkFrames) error {
	w.frames = binary.LittleEndian.AppendUint64(w.frames, uint64(c.GPA))
	w.frames = binary.LittleEndian.AppendUint64(w.frames, uint64(c.Large))
	if c.Large == 0 {
		for _, h := range &c.Pages {
			w.frames = binary.LittleEndian.AppendUint64(w.frames, uint64(h))
		}
	}
	if len(w.frames) < pieceBytes {
		return nil
	}
	return w.flushFrames()
}

// flushFrames follows the last chunk.
func (w *recordWriter) flushFrames() error {
	err := w.bytes(schemaFrames, w.frames)
	w.frames = w.frames[:0]
	return err
}

// diskWriter is the relocate.Sink of a RAM disk.
type diskWriter struct {
	*recordWriter
	index int
}

func (w diskWriter) Write(at uint64, p []byte) error { return w.put(at, 0, p) }
func (w diskWriter) Zero(at, n uint64) error         { return w.put(at, n, nil) }

func (w diskWriter) put(at, zeroes uint64, data []byte) error {
	return w.section(schemaDisk, func(e *snapshot.Encoder) {
		e.Uint32("disk", uint32(w.index))
		e.Uint64("at", at)
		e.Uint64("zeroes", zeroes)
		e.Bytes("data", data)
	})
}

func (w *recordWriter) state(p []byte) error {
	for piece := range slices.Chunk(p, pieceBytes) {
		if err := w.bytes(schemaState, piece); err != nil {
			return err
		}
	}
	return nil
}

func (w *recordWriter) close() error { return w.stream.Close() }

// eachSection calls f with the sections of a stream, up to its end.
func eachSection(stream *snapshot.Reader, f func(*snapshot.Section) error) error {
	for {
		s, err := stream.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = f(s)
		}
		if err != nil {
			return err
		}
	}
}

// readEntries reads the node's record.
func readEntries(r io.Reader) (all []entry, err error) {
	stream, err := snapshot.NewReader(r)
	if err != nil {
		return nil, err
	}
	err = eachSection(stream, func(s *snapshot.Section) error {
		d := s.Decoder()
		all = append(all, entry{vm: d.String("vm", snapshot.MaxName), record: link(d.Uint64("record"))})
		return errors.Join(s.Require(schemaEntry), d.Done())
	})
	return all, err
}

// readDescription reads the beginning of a VM's record, and returns the stream of the rest.
func readDescription(r io.Reader) (*description, *snapshot.Reader, error) {
	stream, err := snapshot.NewReader(r)
	if err != nil {
		return nil, nil, err
	}
	s, err := stream.Next()
	if err == nil {
		err = s.Require(schemaVM)
	}
	if err != nil {
		return nil, nil, err
	}
	var x description
	d := s.Decoder()
	x.id = d.String("id", snapshot.MaxName)
	x.definition = d.Bytes("definition", snapshot.MaxPayload)
	cpu := d.Bytes("cpu", snapshot.MaxPayload)
	x.nested = strings.Fields(d.String("nested", snapshot.MaxPayload))
	x.running = d.Bool("running")
	x.stoppedAt = d.Uint64("stopped-at")
	x.bootedAt = time.UnixMilli(d.Int64("booted-at"))
	x.addresses = d.Bytes("addresses", snapshot.MaxPayload)
	if err := d.Done(); err != nil {
		return nil, nil, err
	}
	return &x, stream, json.Unmarshal(cpu, &x.cpu)
}

// content takes the rest of a VM's record.
type content interface {
	chunk(*memory.ChunkFrames) error
	Disk(i int, at uint64, p []byte) error
	ZeroDisk(i int, at, n uint64) error
	ExpectConnections([]byte) error
}

// readContent passes the rest of a VM's record on, and returns the state of its vCPUs and devices.
func readContent(stream *snapshot.Reader, to content) (state []byte, err error) {
	err = eachSection(stream, func(s *snapshot.Section) error {
		d := s.Decoder()
		if s.Schema == schemaDisk {
			return readDisk(d, to)
		}
		data := d.Bytes("data", snapshot.MaxPayload)
		if err := d.Done(); err != nil {
			return err
		}
		switch s.Schema {
		case schemaFrames:
			return readChunks(data, to)
		case schemaConnections:
			return to.ExpectConnections(data)
		}
		state = append(state, data...)
		return s.Require(schemaState)
	})
	return state, err
}

func readDisk(d *snapshot.Decoder, to content) error {
	index, at, zeroes := int(d.Uint32("disk")), d.Uint64("at"), d.Uint64("zeroes")
	data := d.Bytes("data", snapshot.MaxPayload)
	if err := d.Done(); err != nil {
		return err
	}
	if zeroes > 0 {
		return to.ZeroDisk(index, at, zeroes)
	}
	return to.Disk(index, at, data)
}

func readChunks(data []byte, to content) error {
	var c memory.ChunkFrames
	errCut := fmt.Errorf("%w: a list of frames is cut short", snapshot.ErrCorrupt)
	for len(data) > 0 {
		if len(data) < 16 {
			return errCut
		}
		c.GPA = memory.GPA(binary.LittleEndian.Uint64(data))
		c.Large = memory.HPA(binary.LittleEndian.Uint64(data[8:]))
		data = data[16:]
		if c.Large == 0 {
			if len(data) < 8*len(c.Pages) {
				return errCut
			}
			for i := range c.Pages {
				c.Pages[i] = memory.HPA(binary.LittleEndian.Uint64(data[8*i:]))
			}
			data = data[8*len(c.Pages):]
		}
		if err := to.chunk(&c); err != nil {
			return err
		}
	}
	return nil
}
