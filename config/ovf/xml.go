package ovf

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/limits"
	"ringo/storage/diskimage"
)

func readEnvelope(f diskimage.File, decode Decoder) (*envelope, error) {
	head, err := io.ReadAll(io.LimitReader(f.Reader(), 64<<10))
	if err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(bytes.TrimLeft(head, "\ufeff\xff\xfe\x00 \t\r\n"), []byte("<")) {
		return nil, errcode.WithRemedy(errors.New("the file is neither XML nor a tar archive; decompress an OVA first"), remedy.UploadDiskImage)
	}
	text, err := limits.ReadAll(f.Reader(), int64(f.Size()), limits.OVFDescriptor)
	if err != nil {
		return nil, err
	}
	if text, err = decode(text); err != nil {
		return nil, err
	}
	e, tokens := new(envelope), &boundedTokens{text: text, decoder: xml.NewDecoder(bytes.NewReader(text))}
	tokens.decoder.CharsetReader = func(_ string, converted io.Reader) (io.Reader, error) { return converted, nil }
	if err := xml.NewTokenDecoder(tokens).Decode(e); err != nil {
		return nil, errors.New(limits.Cut(err.Error(), 2*limits.QuotedText)) // encoding/xml quotes names whole
	}
	return e, nil
}

// records are the elements that become large structures, or that are searched for each device.
var records = []string{
	"VirtualSystem", "VirtualSystemCollection", "VirtualHardwareSection", "Item", "StorageItem", "EthernetPortItem", "Adapter", "Disk", "File", "Property",
}

// boundedTokens applies the limits of a descriptor to its tokens, before they are unmarshaled. It cuts
// long values, so that no later step has to mind their length.
type boundedTokens struct {
	text           []byte
	decoder        *xml.Decoder
	nodes, records int
	textLeft       []int // of each open element, the bytes of text that are still passed on
}

// Token implements xml.TokenReader.
func (b *boundedTokens) Token() (xml.Token, error) {
	if attributes(b.text[b.decoder.InputOffset():]) > limits.OVFAttributes {
		return nil, b.exceeded(limits.OVFAttributes, "attributes in an element")
	}
	token, err := b.decoder.Token()
	b.nodes++
	switch t := token.(type) {
	case xml.StartElement:
		b.nodes += len(t.Attr)
		b.textLeft = append(b.textLeft, limits.OVFValue)
		if slices.Contains(records, t.Name.Local) {
			b.records++
		}
		for i, a := range t.Attr {
			t.Attr[i].Value = a.Value[:min(len(a.Value), limits.OVFValue)]
		}
	case xml.EndElement:
		b.nodes--
		b.textLeft = b.textLeft[:len(b.textLeft)-1]
	case xml.CharData:
		if len(b.textLeft) > 0 {
			left := &b.textLeft[len(b.textLeft)-1]
			t = t[:min(len(t), *left)]
			token, *left = t, *left-len(t)
		}
	}
	switch {
	case b.nodes > limits.OVFNodes:
		return nil, b.exceeded(limits.OVFNodes, "XML nodes")
	case len(b.textLeft) > limits.OVFDepth:
		return nil, b.exceeded(limits.OVFDepth, "levels of elements")
	case b.records > limits.OVFRecords:
		return nil, b.exceeded(limits.OVFRecords, "devices, disks, files, properties and VMs")
	}
	return token, err
}

func (b *boundedTokens) exceeded(limit int, what string) error {
	line, _ := b.decoder.InputPos()
	return fmt.Errorf("line %d: it has more than %d %s", line, limit, what)
}

// attributes counts the attributes of the start tag at the beginning of text; it returns 0 if there is no such
// tag. They must be counted beforehand, because the XML decoder allocates all of them before it returns.
func attributes(text []byte) (n int) {
	if len(text) < 2 || text[0] != '<' || text[1] == '!' || text[1] == '?' {
		return 0
	}
	var quote byte
	for _, c := range text {
		switch {
		case quote == 0 && c == '>':
			return n
		case quote == 0 && (c == '"' || c == '\''):
			quote, n = c, n+1
		case c == quote:
			quote = 0
		}
	}
	return n
}
