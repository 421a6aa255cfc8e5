package nvram

import (
	"bytes"
	"compress/flate"
	"fmt"
	"io"
	"sync"
	"time"

	"ringo/snapshot"
)

// VariablesSize is the size of the flash with the UEFI variables.
const VariablesSize = 0x84000

// MaxStored is the largest encoded record that a node stores, not counting its TPM. Secure Boot's
// keys take 7 KiB, and a current revocation list 20 more.
const MaxStored = 64 << 10

// MaxRecord is the size of the largest record: MaxStored, and the largest state of a TPM.
const MaxRecord = MaxStored + TPMSize + 1<<10

// Record is the content of a machine's NVRAM. A new VM has the zero Record.
type Record struct {
	// Generation is the VM generation ID; zero means that the next power-on makes one.
	Generation [16]byte
	// ClockOffset is how far the RTC is ahead of UTC, if the guest has set it.
	ClockOffset time.Duration
	ClockSet    bool
	// Variables is an image of the flash, or nil before the first start with UEFI. SecureBoot says
	// that it began as the template with enrolled keys.
	Variables  []byte
	SecureBoot bool
	// TPM is the TPM's NV memory, or nil before the first start with a TPM. It holds the TPM's seeds.
	TPM []byte
}

var schema = snapshot.Schema{Name: "nvram", Version: 1}

// Encode returns the record as it is stored. The variables and the TPM are compressed: to a few KiB,
// unless the guest has filled them.
func (r *Record) Encode() ([]byte, error) {
	payload, err := r.payload()
	if err != nil {
		return nil, err
	}
	s := sections{main: payload}
	if r.TPM != nil {
		if s.tpm, err = tpmPayload(r.TPM); err != nil {
			return nil, err
		}
	}
	return s.join()
}

// compressor serves all VMs in turn. It is twice as large as a flash, and VMs store at the same moments.
var compressor struct {
	sync.Mutex
	writer *flate.Writer
	output []byte
}

// compress returns p in Deflate, or nothing for nil. The result is valid while the caller holds compressor.
func compress(p []byte) []byte {
	if p == nil {
		return nil
	}
	c := &compressor
	if c.writer == nil {
		c.writer, _ = flate.NewWriter(nil, flate.BestSpeed) // the level exists
		c.output = make([]byte, 0, VariablesSize+1<<10)
	}
	packed := bytes.NewBuffer(c.output)
	c.writer.Reset(packed)
	_, _ = c.writer.Write(p) // into memory
	_ = c.writer.Close()
	return packed.Bytes()
}

func decompress(what string, packed []byte, size int) ([]byte, error) {
	p := make([]byte, size)
	if _, err := io.ReadFull(flate.NewReader(bytes.NewReader(packed)), p); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", snapshot.ErrCorrupt, what, err)
	}
	return p, nil
}

func (r *Record) payload() ([]byte, error) {
	compressor.Lock()
	defer compressor.Unlock()
	e := snapshot.NewEncoder(schema)
	e.Bytes("generation", r.Generation[:])
	e.Int64("clock-offset-s", int64(r.ClockOffset/time.Second))
	e.Bool("clock-set", r.ClockSet)
	e.Bool("secure-boot", r.SecureBoot)
	e.Bytes("variables", compress(r.Variables))
	return e.Payload()
}

// Decode reads what Encode gave. Nothing is the zero Record.
func Decode(stored []byte) (r Record, err error) {
	if len(stored) == 0 {
		return r, nil
	}
	if err = r.decode(stored); err != nil {
		return Record{}, fmt.Errorf("NVRAM: %w", err)
	}
	return r, nil
}

func (r *Record) decode(stored []byte) error {
	s, err := split(stored)
	if err == nil && s.tpm != nil {
		r.TPM, err = decodeTPM(s.tpm)
	}
	if err != nil {
		return err
	}
	packed, err := r.decodeFields(s.main)
	if err != nil || len(packed) == 0 {
		return err
	}
	r.Variables, err = decompress("UEFI variables", packed, VariablesSize)
	return err
}

// decodeFields reads the first section, and returns its variables compressed.
func (r *Record) decodeFields(payload []byte) (packed []byte, err error) {
	d := snapshot.NewDecoder(schema, payload)
	copy(r.Generation[:], d.Bytes("generation", len(r.Generation)))
	r.ClockOffset = time.Duration(d.Int64("clock-offset-s")) * time.Second
	r.ClockSet, r.SecureBoot = d.Bool("clock-set"), d.Bool("secure-boot")
	packed = d.Bytes("variables", 2*VariablesSize)
	return packed, d.Done()
}

// NewGeneration returns a stored record without its generation ID, for a clone or a revert.
func NewGeneration(stored []byte) ([]byte, error) {
	r, err := Decode(stored)
	if err != nil || len(stored) == 0 {
		return nil, err
	}
	r.Generation = [16]byte{}
	return r.Encode()
}
