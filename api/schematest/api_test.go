package schematest

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
)

// part is a struct of api/bundle that has a table of keys, and its twin in api/v1.
type part struct{ from, name, doc string }

var parts = []part{
	{"VM", "Definition", "is a VM's configuration, with the keys of ringo.yaml. Sizes are bytes, and start-delay is\nseconds."},
	{"Module", "DefinedModule", "is a file that the kernel gets beside itself."},
	{"CloudInit", "CloudInit", "is the data for a guest's cloud-init. The three documents reach the guest unchanged.\n" +
		"A document that is omitted is generated from the other fields."},
	{"VMConsole", "DefinedConsole", "is the console of a definition."},
	{"CPUID", "DefinedCPUID", "has a definition's changes to the CPU that the guest sees."},
	{"Disk", "DefinedDisk", "is a disk in a VM's definition. One of Image, Device, Volume, SAN, RAM and Backup names\nits backend."},
	{"CDROM", "DefinedCDROM", "is a CD drive of a definition. At most one field says which medium it holds."},
	{"NIC", "DefinedNIC", "is a NIC of a definition."},
	{"AssignedPCI", "DefinedPCI", "is an assigned PCI device of a definition."},
	{"AssignedUSB", "DefinedUSB", "selects a USB device of the node for a VM."},
}

// apiField is a field of a struct in api/v1.
type apiField struct {
	name, goType string
	value        string // an expression of d, which points to the struct of api/bundle
	always       bool   // JSON does not omit its zero value
	anyValue     bool   // the description does not list the choices
	tags         string // further tags for the description
}

// irregular has the released fields that do not follow the rules of regularField. What an entry leaves empty follows
// the rules.
var irregular = map[string]apiField{
	"name":        {tags: `maxLength:"63"`},
	"machine":     {anyValue: true},
	"vcpus":       {tags: `minimum:"1"`},
	"start-delay": {goType: "float64", value: "d.StartDelay.Seconds()"},
	"disks":       {always: true, value: "notNil(each(d.Disks, convertDisk))"},
	"nics":        {always: true, value: "notNil(each(d.NICs, convertNIC))"},

	// These defaults are left out, so that a client can make the VM static by removing its limits alone.
	"memory-buffer": {goType: "*int", value: "pointerIf(d.MemoryBuffer != bundle.DefaultMemoryBuffer, d.MemoryBuffer)"},
	"memory-weight": {value: "valueIf(d.MemoryWeight != bundle.DefaultMemoryWeight, d.MemoryWeight)"},

	// These defaults depend on other keys, so a client must be able to state false.
	"tpm":         {goType: "*bool", value: "pointerIf(d.TPM, true)"},
	"hyper-v":     {goType: "*bool", value: "pointerIf(d.HyperV || d.OS == bundle.OSWindows, d.HyperV)"},
	"ignore-msrs": {goType: "*bool", value: "pointerIf(d.IgnoreMSRs || d.IgnoresMSRsByDefault(), d.IgnoreMSRs)"},

	// api/bundle stores these under another name, or in another form.
	"disks.snapshot":                 {name: "Snapshot", goType: "*bool", value: "pointerIf(d.NoSnapshot, false)"},
	"pci.reset":                      {name: "Reset", goType: "string", value: `valueIf(d.NoReset, "none")`},
	"cloud-init.user-data":           {goType: "string", value: "d.UserData.Text"},
	"cloud-init.user-data-file":      {name: "UserDataFile", goType: "string", value: "d.UserData.File"},
	"cloud-init.meta-data":           {goType: "string", value: "d.MetaData.Text"},
	"cloud-init.meta-data-file":      {name: "MetaDataFile", goType: "string", value: "d.MetaData.File"},
	"cloud-init.network-config":      {goType: "string", value: "d.NetworkConfig.Text"},
	"cloud-init.network-config-file": {name: "NetworkConfigFile", goType: "string", value: "d.NetworkConfig.File"},
	"cloud-init.address":             {name: "Address", goType: "[]string", value: "texts(d.Addresses)"},
	"cloud-init.gateway":             {name: "Gateway", goType: "[]string", value: "texts(d.Gateways)"},
}

func fieldFor(t *testing.T, k key) apiField {
	f := irregular[k.Path]
	if k.field.Type != nil {
		regular := regularField(k)
		f.name = cmp.Or(f.name, regular.name)
		f.goType = cmp.Or(f.goType, regular.goType)
		f.value = cmp.Or(f.value, regular.value)
		f.always = f.always || regular.always && !strings.HasPrefix(f.goType, "*")
	}
	require.NotEmpty(t, f.name, "%s needs a field with the letters of the key %s", k.owner, k.name)
	require.NotEmpty(t, f.goType, "%s: the API has no form for the type %v", k.Path, k.field.Type)
	return f
}

// regularField derives a key's field in the API from its field in api/bundle. goType is empty if no rule applies.
func regularField(k key) apiField {
	from, stringer := k.field.Type, reflect.TypeFor[fmt.Stringer]()
	f := apiField{name: k.field.Name, value: "d." + k.field.Name}
	// A client that sends the definition back must not lose a zero that differs from the default.
	f.always = k.required() || k.acceptsZero() && !slices.Contains([]string{"", "false", "0", "0s"}, k.defaultText())
	switch {
	case k.Kind == bundle.KindKeys:
		return nestedField(f, from)
	case from == reflect.TypeFor[time.Duration]() && f.always:
		f.goType, f.value = "string", f.value+".String()"
	case from == reflect.TypeFor[time.Duration]():
		f.goType, f.value = "string", "durationText("+f.value+")"
	case from.Implements(stringer):
		f.goType, f.value = "string", f.value+".String()"
	case from.Kind() == reflect.Slice && from.Elem().Implements(stringer):
		f.goType, f.value = "[]string", "texts("+f.value+")"
	case element(from).PkgPath() == "":
		f.goType = from.String()
	case from.Kind() == reflect.String:
		f.goType, f.value = "string", "string("+f.value+")"
	}
	return f
}

// nestedField completes the field of a key that holds further keys.
func nestedField(f apiField, from reflect.Type) apiField {
	i := slices.IndexFunc(parts, func(p part) bool { return p.from == element(from).Name() })
	if i < 0 {
		return f
	}
	name, convert := parts[i].name, "convert"+parts[i].from
	switch from.Kind() {
	case reflect.Slice:
		f.goType, f.value = "[]"+name, fmt.Sprintf("each(%s, %s)", f.value, convert)
	case reflect.Pointer:
		f.goType, f.value = "*"+name, fmt.Sprintf("optional(%s, %s)", f.value, convert)
	default:
		f.goType, f.value = name, fmt.Sprintf("%s(&%s)", convert, f.value)
		f.always = true
	}
	return f
}

// tagsOf returns the tags from which the OpenAPI description is made.
func tagsOf(k key, f apiField) string {
	var tags []string
	switch {
	case k.required():
		tags = append(tags, fmt.Sprintf("json:%q", k.name))
	case f.always:
		tags = append(tags, fmt.Sprintf("json:%q", k.name), `required:"false"`)
	default:
		tags = append(tags, fmt.Sprintf("json:%q", k.name+",omitempty"))
	}
	if k.Kind == bundle.KindChoice && f.goType == "string" && !f.anyValue {
		tags = append(tags, fmt.Sprintf("enum:%q", strings.Join(k.Choices, ",")))
	}
	if f.tags != "" {
		tags = append(tags, f.tags)
	}
	if doc := cmp.Or(k.apiText, strings.TrimSuffix(strings.TrimSuffix(k.plainText(), " Required."), ".")); doc != "" {
		tags = append(tags, fmt.Sprintf("doc:%q", doc))
	}
	return strings.Join(tags, " ")
}

// keys returns the keys of a part.
func (p part) keys(all []key) []key {
	return slices.DeleteFunc(slices.Clone(all), func(k key) bool { return k.owner.Name() != p.from })
}

func apiTypes(t *testing.T, all []key) string {
	var out strings.Builder
	out.WriteString("package v1\n")
	for _, p := range parts {
		fmt.Fprintf(&out, "\n// %s %s\ntype %[1]s struct {\n", p.name, strings.ReplaceAll(p.doc, "\n", "\n// "))
		for _, k := range p.keys(all) {
			f := fieldFor(t, k)
			fmt.Fprintf(&out, "%s %s `%s`\n", f.name, f.goType, tagsOf(k, f))
		}
		out.WriteString("}\n")
	}
	return out.String()
}

func conversion(t *testing.T, all []key) string {
	var out strings.Builder
	out.WriteString("package vms\n\nimport (\n\"ringo/api/bundle\"\nv1 \"ringo/api/v1\"\n)\n")
	for _, p := range parts {
		fmt.Fprintf(&out, "\nfunc convert%s(d *bundle.%[1]s) v1.%s {\nreturn v1.%[2]s{\n", p.from, p.name)
		for _, k := range p.keys(all) {
			f := fieldFor(t, k)
			fmt.Fprintf(&out, "%s: %s,\n", f.name, f.value)
		}
		out.WriteString("}\n}\n")
	}
	return out.String()
}
