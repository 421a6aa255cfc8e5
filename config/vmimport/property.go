package vmimport

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"ringo/internal/limits"
	"ringo/storage/iso9660"
)

// EnvironmentFile is the file on a CD from which a guest reads its properties.
const EnvironmentFile = "ovf-env.xml"

// Property is an OVF property: a setting that the guest reads when it boots.
type Property struct {
	Key                string // with its class and instance
	Label, Description string
	Type               string // string, boolean, uint8 to sint64, real32 or real64
	Value              string // the default; ${KEY} stands for another property's value
	Configurable       bool
	Required           bool // it must not be empty
	Password           bool
	MinLen, MaxLen     int // of a value that is not empty; 0: no limit
	Choices            []string
}

// Missing returns the properties that need a value, and have none.
func Missing(all []Property, given map[string]string) (missing []Property) {
	for _, p := range all {
		if value, ok := given[p.Key]; p.Configurable && p.Required && value == "" && (ok || p.Value == "") {
			missing = append(missing, p)
		}
	}
	return missing
}

// CheckKeys refuses a value for a property that does not exist, or that users may not set.
func CheckKeys(all []Property, given map[string]string) error {
	var keys []string
	for _, p := range all {
		if p.Configurable {
			keys = append(keys, p.Key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(given)) {
		if !slices.Contains(keys, key) {
			return choose("the source has no property %.80q that can be set; it has %s", key, quoted(keys))
		}
	}
	return nil
}

func quoted(list []string) string { return limits.Cut(fmt.Sprintf("%.80q", list), 4*limits.QuotedText) }

// resolve returns the properties with their final values. No error has a value.
func resolve(all []Property, given map[string]string) ([]Property, error) {
	var missing []string
	for _, p := range Missing(all, given) {
		missing = append(missing, p.Key)
	}
	if len(missing) > 0 {
		return nil, choose("these properties need a value: %s; give each with --property KEY=VALUE", quoted(missing))
	}
	all = slices.Clone(all)
	values, refers := map[string]string{}, map[string]string{}
	for _, p := range all {
		if value, ok := given[p.Key]; ok && p.Configurable {
			if expected := p.check(value); expected != "" {
				return nil, choose("the property %.80q must be %s", p.Key, expected)
			}
			values[p.Key] = value
		} else {
			values[p.Key] = p.Value
			if strings.HasPrefix(p.Value, "${") && strings.HasSuffix(p.Value, "}") {
				refers[p.Key] = p.Value[2 : len(p.Value)-1]
			}
		}
	}
	size := 0
	for i := range all {
		p, key := &all[i], all[i].Key
		for n := 0; n < limits.OVFDepth && refers[key] != ""; n++ {
			key = refers[key]
		}
		p.Value = values[key]
		if refers[key] != "" { // the references form a cycle
			p.Value = ""
		}
		if on, err := strconv.ParseBool(cmp.Or(p.Value, "false")); p.Type == "boolean" && err == nil {
			p.Value = map[bool]string{true: "True", false: "False"}[on] // as vSphere writes them, and appliances compare them
		}
		size += len(p.Key) + len(p.Value)
		if size > limits.OVFEnvironment {
			return nil, fmt.Errorf("the properties have more than %d bytes", limits.OVFEnvironment)
		}
	}
	return all, nil
}

// check returns what is expected, if the value is not that.
func (p *Property) check(value string) (expected string) {
	var err error
	bits, _ := strconv.Atoi(strings.TrimLeft(p.Type, "usintreal"))
	switch length := utf8.RuneCountInString(value); {
	case value == "":
	case !utf8.ValidString(value) || strings.ContainsFunc(value, func(r rune) bool { return r < ' ' && !strings.ContainsRune("\t\r\n", r) }):
		return "text without control characters"
	case len(p.Choices) > 0 && !slices.Contains(p.Choices, value):
		return "one of " + quoted(p.Choices)
	case length < p.MinLen:
		return fmt.Sprintf("at least %d characters long", p.MinLen)
	case p.MaxLen > 0 && length > p.MaxLen:
		return fmt.Sprintf("at most %d characters long", p.MaxLen)
	case p.Type == "boolean":
		if _, err := strconv.ParseBool(value); err != nil {
			return "true or false"
		}
	case strings.HasPrefix(p.Type, "uint"):
		_, err = strconv.ParseUint(value, 10, bits)
	case strings.HasPrefix(p.Type, "sint"), p.Type == "int":
		_, err = strconv.ParseInt(value, 10, bits)
	case strings.HasPrefix(p.Type, "real"):
		_, err = strconv.ParseFloat(value, 64)
	}
	if err != nil {
		return fmt.Sprintf("a number of the type %.20s", p.Type)
	}
	return ""
}

// environmentCD makes the medium of the transport "iso" (DSP0243, clause 11).
func environmentCD(id string, properties []Property) []byte {
	const namespace = "http://schemas.dmtf.org/ovf/environment/1"
	escaped := func(text string) []byte {
		var b bytes.Buffer
		_ = xml.EscapeText(&b, []byte(text)) // a buffer takes any write
		return b.Bytes()
	}
	// Appliances parse this with sed, so the prefix and the line breaks must match what vSphere writes.
	text := fmt.Appendf([]byte(xml.Header), "<Environment xmlns=%q xmlns:oe=%[1]q oe:id=\"%s\">\n", namespace, escaped(id))
	text = append(text, "  <PlatformSection>\n    <Kind>Ringo</Kind>\n    <Locale>en</Locale>\n  </PlatformSection>\n  <PropertySection>\n"...)
	for _, p := range properties {
		text = fmt.Appendf(text, "    <Property oe:key=\"%s\" oe:value=\"%s\"/>\n", escaped(p.Key), escaped(p.Value))
	}
	text = append(text, "  </PropertySection>\n</Environment>\n"...)
	return iso9660.MakeJoliet("OVF ENV", []iso9660.File{{Name: EnvironmentFile, Data: text}})
}
