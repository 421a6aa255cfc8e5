package schematest

import (
	"fmt"
	"strconv"
	"strings"

	"ringo/api/bundle"
)

// providerKinds has the provider's form of each kind of value that needs no code of its own there.
var providerKinds = map[bundle.Kind]string{
	bundle.KindBool:     "kind: kindBool",
	bundle.KindNumber:   "kind: kindNumber",
	bundle.KindSize:     "kind: kindSize",
	bundle.KindDuration: "kind: kindDuration",
	bundle.KindChoice:   "kind: kindText, canonical: canonicalChoice",
	bundle.KindName:     "kind: kindText",
}

func providerSchema(all []key) string {
	var out strings.Builder
	out.WriteString("package main\n\n// plainKeys describes the keys of a VM that take a single value of a common kind. key is the whole path.\n")
	out.WriteString("var plainKeys = []field{\n")
	for _, k := range all {
		kind, ok := providerKinds[k.Kind]
		if !ok {
			continue
		}
		fmt.Fprintf(&out, "{key: %q, %s, ", k.Path, kind)
		if k.Kind == bundle.KindNumber {
			fmt.Fprintf(&out, "least: %d, most: %d, ", k.Min, k.Max)
		}
		switch value := k.defaultText(); {
		case value == "" || value == "false":
		case k.Kind == bundle.KindBool:
			out.WriteString("implied: true, ")
		case k.Kind == bundle.KindNumber:
			fmt.Fprintf(&out, "implied: int64(%s), ", value)
		default:
			out.WriteString("implied: " + strconv.Quote(value) + ", ")
		}
		fmt.Fprintf(&out, "about: %q},\n", k.plainText())
	}
	out.WriteString("}\n")
	return out.String()
}
