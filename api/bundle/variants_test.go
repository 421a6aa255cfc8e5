package bundle

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
)

// utf16As saves a text in UTF-16.
func utf16As(order binary.AppendByteOrder, mark string) func(string) string {
	return func(s string) string {
		var out []byte
		for _, u := range utf16.Encode([]rune(mark + s)) {
			out = order.AppendUint16(out, u)
		}
		return string(out)
	}
}

// swap replaces the first place of a text, which must be there.
func swap(from, to string) func(string) string {
	return func(s string) string {
		if !strings.Contains(s, from) {
			panic("the sample has no " + from)
		}
		return strings.Replace(s, from, to, 1)
	}
}

// each replaces all places of a pattern.
func each(pattern, with string) func(string) string {
	return func(s string) string { return regexp.MustCompile(pattern).ReplaceAllString(s, with) }
}

// TestSavedInOtherForms: what editors, web pages and people make of a ringo.yaml means
// the same.
func TestSavedInOtherForms(t *testing.T) {
	want, err := Parse(archiveOf(t, everyKey))
	require.NoError(t, err)
	for name, change := range map[string]func(string) string{
		"byte-order mark":           func(s string) string { return "\uFEFF" + s },
		"UTF-16":                    utf16As(binary.LittleEndian, "\uFEFF"),
		"UTF-16, big-endian":        utf16As(binary.BigEndian, "\uFEFF"),
		"UTF-16 without a mark":     utf16As(binary.LittleEndian, ""),
		"big-endian without a mark": utf16As(binary.BigEndian, ""),
		"lines of Windows":          each("\n", "\r\n"),
		"lines of an old Mac":       each("\n", "\r"),
		"no last line end":          strings.TrimSpace,
		"spaces at line ends":       each("\n", " \t\n"),
		"version of YAML":           func(s string) string { return "%YAML 1.2\n---\n" + s },
		"version after a comment":   func(s string) string { return "# x\n\n%YAML 1.1\n---\n" + s + "...\n" },
		"version, marked and saved": func(s string) string { return "\uFEFF%YAML 1.2\r\n---\r\n" + s },
		"booleans in capitals":      func(s string) string { return strings.NewReplacer("true", "TRUE", "false", "False").Replace(s) },
		"yes and no":                func(s string) string { return strings.NewReplacer("true", "yes", "false", "No").Replace(s) },
		"on and off":                func(s string) string { return strings.NewReplacer("true", "On", "false", "off").Replace(s) },
		"y and n":                   func(s string) string { return strings.NewReplacer("true", "y", "false", "N").Replace(s) },
		"quoted values":             each(`: (\w+)\n`, `: "$1"`+"\n"),
		"words in capitals": func(s string) string {
			return strings.NewReplacer("debug\n", "DEBUG\n", ": linux", ": Linux").Replace(s)
		},
		"MB":                       swap("512M", "512 MB"),
		"MiB":                      swap("512M", "512MiB"),
		"a fraction":               swap("512M", "0.5 GiB"),
		"percent":                  swap("150", "150 %"),
		"seconds":                  swap("2s", "2 seconds"),
		"name of the key":          swap(`"^A"`, "Ctrl-A"),
		"keys with dots":           swap("console:\n      scrollback: 64K\n      device: virtio", "console.scrollback: 64K\n    console.device: virtio"),
		"both forms":               swap("console:\n      scrollback: 64K\n      device: virtio", "console.scrollback: 64K\n    console:\n      device: virtio"),
		"a list in a line":         swap("[eth0, eth1]", "eth0, eth1"),
		"folded command line":      swap("console=ttyS0 quiet -- single", ">\n      console=ttyS0 quiet\n      -- single"),
		"command line in lines":    swap("console=ttyS0 quiet -- single", "|\n      console=ttyS0 quiet\n      -- single"),
		"command line with a tab":  swap("ttyS0 quiet", "ttyS0\tquiet"),
		"no-break space at an end": swap("512M", "512M\u00a0"),
		"a name in curly quotes":   swap("name: web", "name: “web”"),
		"pretty command line":      swap("console=ttyS0 quiet -- single", "“console=ttyS0\u00a0quiet — single”"),
		"pretty, as in French":     swap("console=ttyS0 quiet -- single", "« console=ttyS0 \u200bquiet – single »"),
		"pretty, as in German":     swap("console=ttyS0 quiet -- single", "„console=ttyS0 quiet -- single“"),
	} {
		t.Run(name, func(t *testing.T) {
			changed := change(everyKey)
			require.NotEqual(t, everyKey, changed)
			got, err := Parse(archiveOf(t, changed))
			require.NoError(t, err)
			require.Equal(t, strings.HasPrefix(name, "pretty"), len(got.Notes) == len(want.Notes)+1, got.Notes)
			require.Equal(t, plain(want), plain(got))
		})
	}
}

// plain is a bundle without its text and the lines in it.
func plain(b *Bundle) Bundle {
	p := Bundle{Node: b.Node, Networks: b.Networks, Pools: b.Pools}
	for _, v := range b.VMs {
		v.at = position{}
		p.VMs = append(p.VMs, v)
	}
	return p
}

// TestKeysWithoutValues: what has nothing in it yet is empty.
func TestKeysWithoutValues(t *testing.T) {
	b, err := Parse(archiveOf(t, "node:\nnetworks:\npools: ~\nvms:\n"))
	require.NoError(t, err)
	require.Equal(t, Bundle{Node: defaultNode()}, plain(b))
	b, err = Parse(archiveOf(t, vmWith("cmdline:\n  disks:\n  nics:\n  console:\n  cpuid:")))
	require.NoError(t, err)
	without, err := Parse(archiveOf(t, vmWith("")))
	require.NoError(t, err)
	require.Equal(t, plain(without), plain(b))
}

// place is a text of everyKey in a message, for the number of its line.
var place = regexp.MustCompile(`<[a-z: -]+>`)

func lineOf(text string) string {
	before, _, _ := strings.Cut(everyKey, strings.Trim(text, "<>"))
	return fmt.Sprint(strings.Count(before, "\n") + 1)
}

// TestFormsThatAreRefused: the message names the place, what stands there and the cure.
func TestFormsThatAreRefused(t *testing.T) {
	windows := func(s string) string {
		return string(bytes.ReplaceAll([]byte(swap("machines", "Größe")(s)), []byte("ö"), []byte{0xF6}))
	}
	for _, c := range []struct {
		name   string
		change func(string) string
		want   string
	}{
		{"Windows-1252", windows, "ringo.yaml:1: not valid YAML: column 22 has the byte 0xf6, which is not UTF-8 (in Windows-1252 it is ö); save the file as UTF-8"},
		{"its curly quotes", swap("console=ttyS0", "\x93console=ttyS0"), "ringo.yaml:<cmdline>: not valid YAML: column 14 has the byte 0x93, which is not UTF-8 (in Windows-1252 it is “)"},
		{"zero bytes at the end", func(s string) string { return s + "\x00" }, "column 1 has a zero byte"},
		{"end mark of DOS", func(s string) string { return s + "\x1A" }, "column 1 has the control character U+001A; take it out"},
		{"tab", swap("    memory", "\tmemory"), "ringo.yaml:<memory:>: not valid YAML: the key is indented with a tab; indent with spaces"},
		{"tab after spaces", swap("    memory", "  \tmemory"), "ringo.yaml:<memory:>: not valid YAML: the key is indented with a tab"},
		{"no-break space after a key", swap("memory: ", "memory:\u00a0"), "ringo.yaml:<memory:>: not valid YAML: column 12 is a no-break space, U+00A0; write an ordinary space"},
		{"no-break space before it", swap("    memory", "\u00a0   memory"), "ringo.yaml:<memory:>: not valid YAML: column 1 is a no-break space"},
		{"full-width colon", swap("memory: ", "memory： "), "ringo.yaml:<memory:>: not valid YAML: column 11 is a full-width character, U+FF1A; write :"},
		{"dash of a word processor", swap("- name: web", "– name: web"), "ringo.yaml:<- name: web>: not valid YAML: column 3 is a dash, U+2013; write -"},
		{"code fence", func(s string) string { return "```yaml\n" + s + "```\n" }, "ringo.yaml:1: not valid YAML: leave out the marks around the text"},
		{"no space after the colon", swap("memory: ", "memory:"), "ringo.yaml:<memory:>: not valid YAML: write a space after the colon"},
		{"no space after -", swap("- name: web", "-name: web"), "ringo.yaml:<- name: web>: not valid YAML: write a space after the -"},
		{"equals sign", swap("memory: ", "memory = "), "ringo.yaml:<memory:>: not valid YAML: write a colon and a space after the key"},
		{"colon in a value", swap("quiet --", "title=a: b"), "ringo.yaml:<cmdline>: not valid YAML: put the value in quotes"},
		{"backslash in quotes", swap("boot/vmlinuz", `"boot\usr"`), `ringo.yaml:<kernel:>: not valid YAML: in double quotes a \ begins a control character`},
		{"keys out of line", swap("    vcpus", "     vcpus"), "ringo.yaml:<vcpus>: not valid YAML: look at the quotes"},
		{"quote without end", swap("debug\n", "\"debug\n"), "ringo.yaml:10: not valid YAML"},
		{"second document", func(s string) string { return s + "---\n" }, "not valid YAML: yaml: expected single document, found multiple; leave only one"},
		{"comma", swap("512M", "0,5G"), `ringo.yaml:<memory:>: vms[0].memory: bad value: found "0,5G", expected a size: a number without a comma`},
		{"thousands", swap("512M", "1.024G"), "since three can mean thousands"},
		{"no unit", swap("512M", "512"), `found "512", which is a number of bytes, expected 2M to 64T`},
		{"full-width value", swap("debug\n", "ｄｅｂｕｇ\n"), "ringo.yaml:4: node.loglevel: bad value: found \"ｄｅｂｕｇ\" (character 1 is a full-width character, U+FF44), expected one of debug"},
		{"key in capitals", swap("memory:", "Memory:"), "vms[0].Memory: unknown key: write memory; expected one of"},
		{"key with underscore", swap("cpu-cap", "cpu_cap"), "write cpu-cap; "},
		{"invisible character in a key", swap("memory", "\u200bmemory"), "character 1 is invisible, U+200B; write memory"},
		{"value left out", swap(" 512M", ""), "ringo.yaml:<memory:>: vms[0].memory: wrong type: found nothing, expected a size such as 256M, or no such key"},
		{"twice, in both forms", swap("cpuid:", "cpuid.hide: avx\n    cpuid:"), ": vms[0].cpuid.hide: given twice: the first time is in line <cpuid:>"},
		{"file in capitals", swap("boot/vmlinuz", "boot/VMLINUZ"), `ringo.yaml:<kernel:>: vms[0].kernel: no such file in the bundle: "boot/VMLINUZ"; there is "boot/vmlinuz"`},
		{"path of Windows", swap("boot/vmlinuz", `boot\vmlinuz`), `"boot\\vmlinuz"; there is "boot/vmlinuz"`},
		{"file in curly quotes", swap("boot/vmlinuz", "“boot/vmlinuz”"), `"“boot/vmlinuz”" (character 1 is a curly quote, U+201C); there is "boot/vmlinuz"`},
		{"empty file", func(string) string { return " \r\n" }, "ringo.yaml: not valid YAML: it is empty; expected the keys node and vms"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Parse(archiveOf(t, c.change(everyKey)))
			require.ErrorContains(t, err, place.ReplaceAllStringFunc(c.want, lineOf))
		})
	}
}

func TestCommandLineInQuotesStays(t *testing.T) {
	for _, quoted := range []string{`'root=LABEL=a–b'`, `"root=LABEL=a–b"`} {
		b, err := Parse(archiveOf(t, vmWith("cmdline: "+quoted)))
		require.NoError(t, err)
		require.Equal(t, "root=LABEL=a–b", b.VMs[0].Cmdline)
		require.EqualError(t, b.Notes, "ringo.yaml:5: vms[0].cmdline: note: character 13 is a dash, U+2013; the kernel gets it so, because the command line is in quotes")
	}
	b, err := Parse(archiveOf(t, vmWith("cmdline: root=LABEL=Größe  x='“a b”'")))
	require.NoError(t, err)
	require.Equal(t, `root=LABEL=Größe x='"a b"'`, b.VMs[0].Cmdline)
	require.ErrorContains(t, b.Notes, `character 22 is a curly quote, U+201C; the kernel gets "root=LABEL=Größe x='\"a b\"'". To keep such characters, put the command line in straight quotes`)
}
