package vmtable

import (
	"encoding/csv"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode"

	v1 "ringo/api/v1"
	"ringo/frontend/facts"
)

// columns are the file's columns. Scripts read them, so new ones go to the end.
var columns = []struct {
	name  string
	value func(*v1.VM) string
}{
	{"name", func(v *v1.VM) string { return v.Name }},
	{"folder", func(v *v1.VM) string { return v.Latest().Folder }},
	{"node", func(v *v1.VM) string { return v.Node }},
	{"state", func(v *v1.VM) string { return v.CurrentStatus().State }},
	{"ha", facts.HA},
	{"vcpus", func(v *v1.VM) string { return strconv.Itoa(v.Definition.VCPUs) }},
	{"memory-mib", func(v *v1.VM) string { return mebibytes(v.Definition.Memory) }},
	{"storage-mib", func(v *v1.VM) string { return mebibytes(v.Storage) }},
	{"os", func(v *v1.VM) string { return v.Definition.OS }},
	{"firmware", func(v *v1.VM) string { return v.Definition.Firmware }},
	{"machine", func(v *v1.VM) string { return v.Definition.Machine }},
	{"volumes", func(v *v1.VM) string { return listOf(v.Definition.Disks, volumeOf) }},
	{"networks", func(v *v1.VM) string { return listOf(v.Definition.NICs, networkOf) }},
	{"addresses", func(v *v1.VM) string { return strings.Join(facts.Addresses(v), " ") }},
	{"tags", func(v *v1.VM) string { return strings.Join(v.Latest().Tags, " ") }},
	{"uptime-seconds", func(v *v1.VM) string { return strconv.FormatInt(int64(v.Uptime), 10) }},
	{"last-backup", func(v *v1.VM) string { return moment(v.LastBackup) }},
	{"id", func(v *v1.VM) string { return v.ID }},
	{"notes", func(v *v1.VM) string { return v.Latest().Notes }},
}

// mebibytes is empty for 0, which means that the size is unknown or that there is nothing.
func mebibytes(n uint64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatUint((n+1<<20-1)>>20, 10)
}

func moment(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

func volumeOf(d v1.DefinedDisk) string { return d.Volume }

func networkOf(n v1.DefinedNIC) string {
	if n.VLAN != 0 {
		return n.Network + ":" + strconv.Itoa(n.VLAN)
	}
	return n.Network
}

func listOf[T any](all []T, word func(T) string) string {
	var words []string
	for _, x := range all {
		if w := word(x); w != "" {
			words = append(words, w)
		}
	}
	return strings.Join(words, " ")
}

// byteOrderMark makes Excel read the file as UTF-8.
const byteOrderMark = "\uFEFF"

// Write writes a heading, and a row for each VM.
func Write(to io.Writer, all []v1.VM) error {
	if _, err := io.WriteString(to, byteOrderMark); err != nil {
		return err
	}
	w := csv.NewWriter(to)
	w.UseCRLF = true
	row := make([]string, len(columns))
	for i, c := range columns {
		row[i] = c.name
	}
	_ = w.Write(row) // w keeps its first error
	for i := range all {
		for j, c := range columns {
			row[j] = asText(c.value(&all[i]))
		}
		_ = w.Write(row)
	}
	w.Flush()
	return w.Error()
}

// beginsFormula has the characters by which a spreadsheet recognizes a formula. Some take the full-width forms too.
const beginsFormula = "=+-@＝＋－＠"

// asText makes one line of a value, and puts an apostrophe in front of whatever a spreadsheet could take for a formula.
//
// That is not only the value's beginning. Where the list separator is a semicolon, a spreadsheet ignores the file's
// quotation marks, and begins a cell at each semicolon.
func asText(value string) string {
	var text strings.Builder
	mayBegin := true
	for _, r := range strings.TrimSpace(value) {
		if !unicode.IsPrint(r) {
			r = ' '
		}
		if mayBegin && strings.ContainsRune(beginsFormula, r) {
			text.WriteByte('\'')
		}
		text.WriteRune(r)
		mayBegin = r == ';' || mayBegin && (r == ' ' || r == '"')
	}
	return text.String()
}
