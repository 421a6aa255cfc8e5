package nvram

import (
	"bytes"
	"errors"
	"io"

	"ringo/snapshot"
)

// sections are the payloads of a stored record. tpm is nil if it has none.
type sections struct{ main, tpm []byte }

// split reads a stored record to its end, so that a damaged one never passes for one without a TPM.
func split(stored []byte) (s sections, err error) {
	if SealedWith(stored) != "" {
		return s, errSealed
	}
	stream, err := snapshot.NewReader(bytes.NewReader(stored))
	if err != nil {
		return s, err
	}
	next := func(want snapshot.Schema) ([]byte, error) {
		section, err := stream.Next()
		if err != nil {
			return nil, err
		}
		return section.Payload, section.Require(want)
	}
	if s.main, err = next(schema); err != nil {
		return s, err
	}
	if s.tpm, err = next(tpmSchema); errors.Is(err, io.EOF) {
		err = nil
	}
	return s, err
}

func (s sections) join() ([]byte, error) {
	const framing = 256
	out := bytes.NewBuffer(make([]byte, 0, len(s.main)+len(s.tpm)+framing))
	w, err := snapshot.NewWriter(out)
	if err == nil {
		err = w.Section(&snapshot.Section{Schema: schema, Instance: schema.Name, Payload: s.main})
	}
	if err == nil && s.tpm != nil {
		err = w.Section(&snapshot.Section{Schema: tpmSchema, Instance: tpmSchema.Name, Payload: s.tpm})
	}
	if err == nil {
		err = w.Close()
	}
	return out.Bytes(), err
}
