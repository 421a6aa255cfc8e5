package live

import (
	"encoding/json"
	"errors"
	"io"
	"strings"
	"time"

	"ringo/internal/vmid"
	"ringo/node/vm"
	"ringo/snapshot"
	"ringo/storage/block"
)

// description is what a VM needs before it can take its frames.
type description struct {
	vm.Description
	stoppedAt uint64 // the host's TSC
	addresses []byte
}

// DiskInfo is a block.Info as the handover has it.
type DiskInfo struct {
	Size     uint64 `json:"size,omitempty"`
	Sector   uint32 `json:"sector,omitempty"`
	Physical uint32 `json:"physical,omitempty"`
	Queues   int    `json:"queues,omitempty"`
	ReadOnly bool   `json:"read-only,omitempty"`
	Cache    bool   `json:"cache,omitempty"`
	Discard  bool   `json:"discard,omitempty"`
	Zeroes   bool   `json:"zeroes,omitempty"`
	InFile   bool   `json:"in-file,omitempty"`
	Model    string `json:"model,omitempty"`
	Serial   string `json:"serial,omitempty"`
	WWN      string `json:"wwn,omitempty"`
}

func encodeDisks(all []block.Info) []byte {
	infos := make([]DiskInfo, len(all))
	for i := range all {
		infos[i] = DiskInfo(all[i])
	}
	text, _ := json.Marshal(infos) // it has only numbers and strings
	return text
}

func decodeDisks(text []byte, to *[]block.Info) error {
	var infos []DiskInfo
	err := json.Unmarshal(text, &infos)
	for _, info := range infos {
		*to = append(*to, block.Info(info))
	}
	return err
}

func (w *recordWriter) description(d *description) error {
	cpu, _ := json.Marshal(d.CPU) // it has only numbers and strings
	return w.section(schemaVM, func(e *snapshot.Encoder) {
		e.String("name", d.Name)
		e.String("id", string(d.ID))
		e.String("key", d.Key)
		e.Uint64("epoch", d.Epoch)
		e.Bool("clustered", d.Clustered)
		e.Bytes("definition", d.Definition)
		e.Bytes("cpu", cpu)
		e.String("nested", strings.Join(d.Nested, " "))
		e.Bytes("disks", encodeDisks(d.Disks))
		e.Bytes("media", encodeDisks(d.Media))
		e.Bool("running", d.Runs)
		e.Bool("shuts-down", d.ShutsDown)
		e.Uint64("stopped-at", d.stoppedAt)
		e.Int64("booted-at", d.BootedAt.UnixMilli())
		e.Bytes("addresses", d.addresses)
	})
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
	x.Name = d.String("name", snapshot.MaxName)
	x.ID = vmid.ID(d.String("id", snapshot.MaxName))
	x.Key = d.String("key", snapshot.MaxName)
	x.Epoch = d.Uint64("epoch")
	x.Clustered = d.Bool("clustered")
	x.Definition = d.Bytes("definition", snapshot.MaxPayload)
	cpu := d.Bytes("cpu", snapshot.MaxPayload)
	x.Nested = strings.Fields(d.String("nested", snapshot.MaxPayload))
	disks := d.Bytes("disks", snapshot.MaxPayload)
	media := d.Bytes("media", snapshot.MaxPayload)
	x.Runs = d.Bool("running")
	x.ShutsDown = d.Bool("shuts-down")
	x.stoppedAt = d.Uint64("stopped-at")
	x.BootedAt = time.UnixMilli(d.Int64("booted-at"))
	x.addresses = d.Bytes("addresses", snapshot.MaxPayload)
	if err := d.Done(); err != nil {
		return nil, nil, err
	}
	return &x, stream, errors.Join(json.Unmarshal(cpu, &x.CPU), decodeDisks(disks, &x.Disks), decodeDisks(media, &x.Media))
}
