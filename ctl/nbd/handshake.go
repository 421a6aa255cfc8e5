package nbd

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// maxOption bounds the data of an option. It has room for a name and a few queries of the greatest length.
const maxOption = 64 << 10

// handshake is the first phase of a connection, in which the client chooses an export and features.
type handshake struct {
	server *Server
	in     io.Reader
	out    io.Writer

	noZeroes   bool
	structured bool
	// selected are the contexts of the last NBD_OPT_SET_META_CONTEXT. They count only if the client goes on to selectedOf.
	selected   []MetaContext
	selectedOf *Export

	option  uint32 // the one that is being answered
	replies []byte // to that option
}

// run returns the export that the client has chosen, or nil if the client has aborted.
func (h *handshake) run() (*Export, error) {
	if err := h.greet(); err != nil {
		return nil, err
	}
	for {
		data, fits, err := h.readOption()
		if err != nil {
			return nil, err
		}
		h.replies = h.replies[:0]
		var chosen *Export
		switch {
		case h.option == optExportName:
			return h.exportName(string(data), fits)
		case !fits:
			h.refuse(repErrTooBig, "an option may have %d bytes", maxOption)
		default:
			chosen = h.answer(data)
		}
		if _, err := h.out.Write(h.replies); err != nil || chosen != nil || h.option == optAbort {
			return chosen, err
		}
	}
}

func (h *handshake) greet() error {
	const known = flagFixedNewstyle | flagNoZeroes
	greeting := order.AppendUint64(nil, magicGreeting)
	greeting = order.AppendUint64(greeting, magicOption)
	greeting = order.AppendUint16(greeting, known)
	if _, err := h.out.Write(greeting); err != nil {
		return err
	}
	var answer [4]byte
	if _, err := io.ReadFull(h.in, answer[:]); err != nil {
		return err
	}
	flags := order.Uint32(answer[:])
	if flags&^known != 0 {
		return violationf("the client has sent the unknown flags %#x", flags)
	}
	h.noZeroes = flags&flagNoZeroes != 0
	return nil
}

// readOption reads the next option. It skips data that does not fit maxOption, so that the handshake can go on.
func (h *handshake) readOption() (data []byte, fits bool, err error) {
	var header [16]byte
	if _, err := io.ReadFull(h.in, header[:]); err != nil {
		return nil, false, err
	}
	if magic := order.Uint64(header[:]); magic != magicOption {
		return nil, false, violationf("an option begins with %#x", magic)
	}
	h.option = order.Uint32(header[8:])
	length := order.Uint32(header[12:])
	if length > maxOption {
		return nil, false, discard(h.in, length)
	}
	data = make([]byte, length)
	_, err = io.ReadFull(h.in, data)
	return data, true, err
}

// exportName answers NBD_OPT_EXPORT_NAME, which has no way to report an error.
func (h *handshake) exportName(name string, fits bool) (*Export, error) {
	e := h.server.find(name)
	if e == nil || !fits {
		return nil, violationf("%s", h.unknown(name))
	}
	answer := order.AppendUint64(nil, e.Size)
	answer = order.AppendUint16(answer, e.flags())
	if !h.noZeroes {
		answer = append(answer, make([]byte, 124)...)
	}
	_, err := h.out.Write(answer)
	return e, err
}

// answer prepares the replies to an option. It returns an export if the transmission begins after them.
func (h *handshake) answer(data []byte) *Export {
	switch h.option {
	case optInfo, optGo:
		e := h.describe(fields{rest: data})
		if h.option == optGo {
			return e
		}
	case optListMetaContext, optSetMetaContext:
		h.metaContexts(fields{rest: data})
	case optAbort:
		h.reply(repAck, nil)
	case optList, optStructuredReply:
		if len(data) > 0 {
			h.refuse(repErrInvalid, "this option has no data")
			break
		}
		if h.option == optList {
			h.list()
		} else {
			h.structured = true
		}
		h.reply(repAck, nil)
	default:
		h.refuse(repErrUnsup, "option %d is not supported", h.option)
	}
	return nil
}

func (h *handshake) list() {
	for _, e := range h.server.Exports {
		data := order.AppendUint32(nil, uint32(len(e.Name)))
		data = append(data, e.Name...)
		h.reply(repServer, append(data, wireString(e.Description)...))
	}
}

// describe answers NBD_OPT_INFO and NBD_OPT_GO. It returns nil if it has refused the option.
func (h *handshake) describe(f fields) *Export {
	name := f.string()
	var wanted []uint16
	for n := f.uint16(); n > 0 && !f.short; n-- {
		wanted = append(wanted, f.uint16())
	}
	e := h.exportOf(name, f)
	if e == nil {
		return nil
	}
	info := func(kind uint16) []byte { return order.AppendUint16(nil, kind) }
	h.reply(repInfo, order.AppendUint16(order.AppendUint64(info(infoExport), e.Size), e.flags()))
	if slices.Contains(wanted, infoName) {
		h.reply(repInfo, append(info(infoName), e.Name...))
	}
	if slices.Contains(wanted, infoDescription) {
		h.reply(repInfo, append(info(infoDescription), wireString(e.Description)...))
	}
	// A client that has not asked for the sizes may ignore them. Its unaligned requests then fail.
	sizes := order.AppendUint32(info(infoBlockSize), e.minBlock())
	sizes = order.AppendUint32(sizes, max(e.minBlock(), preferredBlock))
	h.reply(repInfo, order.AppendUint32(sizes, maxPayload))
	h.reply(repAck, nil)
	return e
}

// metaContexts answers NBD_OPT_LIST_META_CONTEXT and NBD_OPT_SET_META_CONTEXT.
func (h *handshake) metaContexts(f fields) {
	selects := h.option == optSetMetaContext
	if selects { // even a request that fails replaces the selection
		h.selected, h.selectedOf = nil, nil
	}
	if selects && !h.structured {
		h.refuse(repErrInvalid, "metadata contexts need structured replies")
		return
	}
	name := f.string()
	var queries []string
	for n := f.uint32(); n > 0 && !f.short; n-- {
		queries = append(queries, f.string())
	}
	e := h.exportOf(name, f)
	if e == nil {
		return
	}
	for _, c := range e.Contexts {
		var id uint32 // a list has no IDs
		switch {
		case selects && slices.Contains(queries, c.name):
			h.selected, h.selectedOf = append(h.selected, c), e
			id = uint32(len(h.selected))
		case selects || !isListed(c.name, queries):
			continue
		}
		h.reply(repMetaContext, append(order.AppendUint32(nil, id), c.name...))
	}
	h.reply(repAck, nil)
}

// isListed reports whether a list has a context. No query means all, and one that ends in a colon all that begin with it.
func isListed(name string, queries []string) bool {
	return len(queries) == 0 || slices.ContainsFunc(queries, func(query string) bool {
		return query == name || strings.HasSuffix(query, ":") && strings.HasPrefix(name, query)
	})
}

// contextsOf returns the contexts that are selected for an export. The first has the ID 1.
func (h *handshake) contextsOf(e *Export) []MetaContext {
	if e != h.selectedOf {
		return nil
	}
	return h.selected
}

// exportOf returns the export that an option names, once all its fields are read. It returns nil if it has refused the
// option.
func (h *handshake) exportOf(name string, f fields) *Export {
	if f.short || len(f.rest) > 0 {
		h.refuse(repErrInvalid, "the option's fields do not add up to its length")
		return nil
	}
	e := h.server.find(name)
	if e == nil {
		h.refuse(repErrUnknown, "%s", h.unknown(name))
	}
	return e
}

func (h *handshake) unknown(name string) string {
	var names []string
	for _, e := range h.server.Exports {
		names = append(names, e.Name)
	}
	return fmt.Sprintf("there is no export %.64q; there are: %s", name, strings.Join(names, ", "))
}

func (h *handshake) reply(kind uint32, data []byte) {
	h.replies = order.AppendUint64(h.replies, magicOptionReply)
	h.replies = order.AppendUint32(h.replies, h.option)
	h.replies = order.AppendUint32(h.replies, kind)
	h.replies = order.AppendUint32(h.replies, uint32(len(data)))
	h.replies = append(h.replies, data...)
}

func (h *handshake) refuse(kind uint32, format string, args ...any) {
	h.reply(kind, []byte(wireString(fmt.Sprintf(format, args...))))
}

// wireString makes a text a string of the protocol: UTF-8 of a bounded length, without NUL.
func wireString(text string) string {
	return strings.ToValidUTF8(strings.ReplaceAll(text[:min(len(text), maxString)], "\x00", ""), "")
}

// fields reads the data of an option. Once that has proved too short, all fields are zero.
type fields struct {
	rest  []byte
	short bool
}

func (f *fields) take(n uint32) []byte {
	if uint64(n) > uint64(len(f.rest)) {
		f.rest, f.short = nil, true
		return nil
	}
	field := f.rest[:n]
	f.rest = f.rest[n:]
	return field
}

func (f *fields) uint16() uint16 {
	if field := f.take(2); field != nil {
		return order.Uint16(field)
	}
	return 0
}

func (f *fields) uint32() uint32 {
	if field := f.take(4); field != nil {
		return order.Uint32(field)
	}
	return 0
}

func (f *fields) string() string { return string(f.take(f.uint32())) }
