package microcode

// An update's header, and the table of further signatures that may come behind the data
// (SDM volume 3A, tables "Microcode Update Field Definitions" and "Extended Processor
// Signature Table Header Structure").
const (
	intelRevision  = 4
	intelSignature = 12
	intelChecksum  = 16
	intelLoader    = 20 // version of what the processor expects
	intelPlatforms = 24
	intelDataSize  = 28
	intelTotalSize = 32
	intelHeader    = 48

	intelOldData = 2000 // where the header gives no size
	tableHeader  = 20
	tableEntry   = 12
)

// IntelData is where in an update the part begins that the processor is told of.
const IntelData = intelHeader

// intelAt checks an update: its sizes and every checksum.
func intelAt(b []byte, at int) part {
	if len(b)-at < intelHeader {
		return part{fault: Truncated}
	}
	data, total := intelSizes(b, at)
	switch {
	case word(b, at+intelLoader) != 1:
		return part{fault: Unknown}
	case data%4 != 0 || total%4 != 0 || data > total-intelHeader || total < intelHeader:
		return part{fault: BadSize}
	case total > len(b)-at:
		return part{fault: Truncated}
	case sum(b, at, at+intelHeader+data) != 0:
		return part{fault: BadChecksum}
	}
	if !soundTable(b, at, at+intelHeader+data, at+total) {
		return part{fault: BadSignatures}
	}
	return part{kind: intelUpdate, data: at, end: at + total}
}

// soundTable checks the table of further signatures, if there is one. With each of them in
// the header's place, the update's checksum is right as well.
func soundTable(b []byte, update, from, to int) bool {
	if from == to {
		return true
	}
	if to-from < tableHeader || int(word(b, from)) > (to-from-tableHeader)/tableEntry || sum(b, from, to) != 0 {
		return false
	}
	want := word(b, update+intelSignature) + word(b, update+intelPlatforms) + word(b, update+intelChecksum)
	end := from + tableHeader + int(word(b, from))*tableEntry
	for at := from + tableHeader; at < end; at += tableEntry {
		if sum(b, at, at+tableEntry) != want {
			return false
		}
	}
	return true
}

// intelSizes returns the bytes of data and of all.
func intelSizes(b []byte, at int) (data, total int) {
	data, total = int(word(b, at+intelDataSize)), int(word(b, at+intelTotalSize))
	if data == 0 {
		return intelOldData, intelHeader + intelOldData
	}
	return data, total
}

// fitsIntel reports whether an update is for the processor: by its header or by its table.
func (p *Processor) fitsIntel(b []byte, u *part) bool {
	if p.is(b, u.data+intelSignature, u.data+intelPlatforms) {
		return true
	}
	data, _ := intelSizes(b, u.data)
	table := u.data + intelHeader + data
	if table == u.end {
		return false
	}
	for i, at := word(b, table), table+tableHeader; i > 0; i, at = i-1, at+tableEntry {
		if p.is(b, at, at+4) {
			return true
		}
	}
	return false
}

// is compares with a signature and a set of platforms. Processors without platforms have
// none set in theirs.
func (p *Processor) is(b []byte, signature, platforms int) bool {
	set := word(b, platforms)
	return word(b, signature) == p.Signature && (set&p.Platforms != 0 || set == 0)
}

// sum adds all words.
func sum(b []byte, from, to int) (s uint32) {
	for ; from < to; from += 4 {
		s += word(b, from)
	}
	return s
}
