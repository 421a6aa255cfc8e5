package memtarget

import (
	"cmp"

	"ringo/storage/iscsi/pdu"
)

// sendTargets answers a text request. The transfer tag is the offset of the next part (RFC 7143, section 11.10.4).
func (c *conn) sendTargets(h *pdu.Header) error {
	const part, continues = 8192, 0x40
	text, from := cmp.Or(c.t.SendTargets, "TargetName="+c.t.Name+"\x00"), 0
	if tag := h.Word(pdu.AtTransfer); tag != pdu.NoTag {
		from = min(int(tag), len(text))
	}
	a, to := answer(pdu.TextResp, h), min(from+part, len(text))
	a.Set(pdu.AtTransfer, pdu.NoTag)
	if to < len(text) {
		a[1] = continues
		a.Set(pdu.AtTransfer, uint32(to))
	}
	return c.send(a, []byte(text[from:to]))
}
