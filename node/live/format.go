package live

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"ringo/memory"
	"ringo/snapshot"
)

// Records are snapshot streams. The node's record has its own state, its settings, and an entry for each VM. A VM's record
// has its description, and then its frames, RAM disks, connections and state. Each takes as many sections as it needs.
var (
	schemaNode        = snapshot.Schema{Name: "live-node", Version: 1}
	schemaSettings    = snapshot.Schema{Name: "live-settings", Version: 1}
	schemaEntry       = snapshot.Schema{Name: "live-entry", Version: 1}
	schemaVM          = snapshot.Schema{Name: "live-vm", Version: 1}
	schemaFrames      = snapshot.Schema{Name: "live-frames", Version: 1}
	schemaDisk        = snapshot.Schema{Name: "live-disk", Version: 1}
	schemaConnections = snapshot.Schema{Name: "live-connections", Version: 1}
	schemaState       = snapshot.Schema{Name: "live-state", Version: 1}
)

// pieceBytes is about the most that a section has.
const pieceBytes = 256 << 10

// recordWriter writes the sections of a record.
type recordWriter struct {
	stream *snapshot.Writer
	frames []byte // the next section of frames
	// framesEncoder is reused, since a large guest has hundreds of such sections.
	framesEncoder *snapshot.Encoder
}

func newRecordWriter(w io.Writer) (*recordWriter, error) {
	stream, err := snapshot.NewWriter(w)
	return &recordWriter{stream: stream, framesEncoder: snapshot.NewEncoder(schemaFrames)}, err
}

func (w *recordWriter) section(schema snapshot.Schema, encode func(*snapshot.Encoder)) error {
	e := snapshot.NewEncoder(schema)
	encode(e)
	return w.write(schema, e)
}

func (w *recordWriter) write(schema snapshot.Schema, e *snapshot.Encoder) error {
	payload, err := e.Payload()
	if err != nil {
		return err
	}
	return w.stream.Section(&snapshot.Section{Schema: schema, Instance: schema.Name, Repeat: true, Payload: payload})
}

func (w *recordWriter) bytes(schema snapshot.Schema, p []byte) error {
	return w.section(schema, func(e *snapshot.Encoder) { e.Bytes("data", p) })
}

// chunk adds the frames of 2 MiB: their guest address and their large frame, and if that is 0, the frames of 512 pages.
func (w *recordWriter) chunk(c *memory.ChunkFrames) error {
	w.frames = binary.LittleEndian.AppendUint64(w.frames, uint64(c.GPA))
	w.frames = binary.LittleEndian.AppendUint64(w.frames, uint64(c.Large))
	if c.Large == 0 {
		w.frames = append(w.frames, bytesOfPages(&c.Pages)...)
	}
	if len(w.frames) < pieceBytes {
		return nil
	}
	return w.flushFrames()
}

// flushFrames follows the last chunk.
func (w *recordWriter) flushFrames() error {
	w.framesEncoder.Reset()
	w.framesEncoder.Bytes("data", w.frames)
	w.frames = w.frames[:0]
	return w.write(schemaFrames, w.framesEncoder)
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

func (w *recordWriter) pieces(schema snapshot.Schema, p []byte) error {
	for piece := range slices.Chunk(p, pieceBytes) {
		if err := w.bytes(schema, piece); err != nil {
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
	pages := bytesOfPages(&c.Pages)
	errCut := fmt.Errorf("%w: a list of frames is cut short", snapshot.ErrCorrupt)
	for len(data) > 0 {
		if len(data) < 16 {
			return errCut
		}
		c.GPA = memory.GPA(binary.LittleEndian.Uint64(data))
		c.Large = memory.HPA(binary.LittleEndian.Uint64(data[8:]))
		data = data[16:]
		if c.Large == 0 {
			if len(data) < len(pages) {
				return errCut
			}
			data = data[copy(pages, data):]
		}
		if err := to.chunk(&c); err != nil {
			return err
		}
	}
	return nil
}
