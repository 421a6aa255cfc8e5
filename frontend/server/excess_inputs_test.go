package server_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/internal/limits"
)

// excess is a request that is wide, deep, long or repeated.
type excess struct {
	name               string
	segment, query     string // for each parameter of the path; and the query
	header             [2]string
	body               string
	values             int  // of JSON or YAML that the node may parse
	always, mustRefuse bool // it is part of the quick form; it is past a limit
}

// numbered joins n copies of a format, each with its number.
func numbered(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return strings.TrimSuffix(b.String(), ",")
}

// schemas derives inputs from the schemas of an OpenAPI description.
type schemas object

func (all schemas) resolve(schema any) object {
	s, _ := schema.(object)
	if ref, ok := s["$ref"].(string); ok {
		return all.resolve(all[strings.TrimPrefix(ref, "#/components/schemas/")])
	}
	return s
}

func propertiesOf(s object) object {
	p, _ := s["properties"].(object)
	return p
}

func limitOf(s object, key string, other int) int {
	if n, ok := s[key].(float64); ok {
		return min(int(n), other)
	}
	return other
}

// sample returns a small value that a schema accepts, so that the input gets past the validation.
func (all schemas) sample(name string, schema any) any {
	s := all.resolve(schema)
	if enum, ok := s["enum"].([]any); ok {
		return enum[0]
	}
	switch s["type"] {
	case "object":
		o := object{}
		required, _ := s["required"].([]any)
		for key, p := range propertiesOf(s) {
			if slices.Contains(required, any(key)) || key == "yaml" || key == "dry-run" || key == "kernel" {
				o[key] = all.sample(key, p)
			}
		}
		return o
	case "array":
		return []any{all.sample(name, s["items"])}
	case "boolean":
		return true
	case "string":
		return map[string]string{"name": "other", "key": "tags", "kernel": "talk"}[name] + strings.Repeat("a", limitOf(s, "minLength", 99)%99)
	}
	return limitOf(s, "maximum", 8<<20)
}

// roomy is the length of a value that leaves room for the rest of its body.
const roomy = limits.RequestBytes - 2<<10

// excessiveTexts are for strings that may hold YAML.
func excessiveTexts() (all []excess) {
	add := func(name string, values int, text string) {
		quoted, _ := json.Marshal(text)
		all = append(all, excess{name: name, body: string(quoted), values: values})
	}
	few, many := limits.DefinitionValues-100, limits.ConfigValues+roomy/limits.ConfigBytesPerValue-1000
	padded := func(text string) string { return text + " #" + strings.Repeat("a", roomy-len(text)) }
	add("a list within a definition's limit", few, "{name: other, tags: ["+strings.Repeat("a,", few)+"]}")
	add("keys within a definition's limit", few, "{name: other, disks: ["+strings.Repeat("{"+numbered("k%d,", 250)+"},", 16)+"]}")
	add("a list within the limit", many, padded("{vms: ["+strings.Repeat("a,", many)+"]}"))
	add("keys within the limit", many, padded("vms: ["+strings.Repeat("{"+strings.Repeat("a,", 49)+"a},", many/102)+"]"))
	add("a list past the limit", 0, "{name: other, "+strings.Repeat("a,", roomy/2-8)+"}")
	add("many keys", 60_000, numbered("k%d:\n", roomy/9))
	add("many names", 60_000, "networks:\n"+numbered("- name: n%d\n", roomy/16))
	add("deep", 0, "vms: "+strings.Repeat("[", 3000)+"'"+strings.Repeat("a\n\n", 15_000)+"'"+strings.Repeat("]", 3000))
	add("lines at the deepest level", few, "notes: "+strings.Repeat("[", limits.YAMLDepth)+"'"+strings.Repeat("a\n\n", roomy/6)+"'"+strings.Repeat("]", limits.YAMLDepth))
	add("words", 0, "{name: other, tags: '"+strings.Repeat(",", roomy-30)+"'}")
	add("a tag's prefix", 0, "%TAG ! "+strings.Repeat("a", roomy/2)+"\n---\n"+strings.Repeat("- !a\n", few))
	add("a second document", few, "a: b\n---\n{"+strings.Repeat("a,", few/2)+"}")
	return all
}

// fieldInputs returns excessive JSON values for a schema: for each of its fields one at a time.
func (all schemas) fieldInputs(name string, schema any, texts []excess) (inputs []excess) {
	s := all.resolve(schema)
	switch s["type"] {
	case "string":
		most := limitOf(s, "maxLength", roomy)
		inputs = []excess{{name: "longest", body: `"` + strings.Repeat("<", most) + `"`}}
		if most < roomy {
			return append(inputs, excess{name: "too long", body: `"` + strings.Repeat("<", roomy) + `"`, mustRefuse: true})
		}
		for _, x := range texts {
			x.always = (name == "text" || name == "value") && x.values == 0
			inputs = append(inputs, x)
		}
	case "array":
		entry, _ := json.Marshal(all.sample(name, s["items"]))
		n := limitOf(s, "maxItems", min(roomy/(len(entry)+1), limits.JSONValues/8))
		inputs = []excess{
			{name: "most entries", body: "[" + strings.Repeat(string(entry)+",", n-1) + string(entry) + "]", values: limits.JSONValues},
			{name: "wrong entries", body: "[" + strings.Repeat("{},", limits.JSONValues/2-100) + "0]", values: limits.JSONValues},
		}
		for _, x := range all.fieldInputs(name, s["items"], texts) {
			x.body = "[" + x.body + "]"
			inputs = append(inputs, x)
		}
	case "object":
		inputs = []excess{{name: "unknown fields", body: "{" + numbered(`"k%d":0,`, limits.JSONValues-100) + "}", values: limits.JSONValues, always: name == ""}}
		for _, key := range slices.Sorted(maps.Keys(propertiesOf(s))) {
			rest := all.sample(name, s).(object)
			rest[key] = "HERE"
			outline, _ := json.Marshal(rest)
			for _, x := range all.fieldInputs(key, propertiesOf(s)[key], texts) {
				x.name, x.body = key+": "+x.name, strings.Replace(string(outline), `"HERE"`, x.body, 1)
				inputs = append(inputs, x)
			}
		}
	default:
		inputs = []excess{{name: "many digits", body: strings.Repeat("9", roomy), mustRefuse: true}}
	}
	return inputs
}

// excessiveBodies are the same for each route.
func excessiveBodies() []excess {
	nested := func(depth int) string { return strings.Repeat(`{"a":`, depth) + "0" + strings.Repeat("}", depth) }
	all := []excess{
		{name: "too wide", body: "{" + numbered(`"k%d":0,`, roomy/11) + "}"},
		{name: "deepest", body: nested(limits.JSONDepth)},
		{name: "too deep", body: nested(roomy / 6)},
		{name: "a long name", body: `{"` + strings.Repeat("<", roomy) + `":0}`},
		{name: "a repeated field", body: "{" + strings.Repeat(`"name":[],`, limits.JSONValues/2-1) + `"name":[]}`, values: limits.JSONValues},
		{name: "longest", body: strings.Repeat(" ", limits.RequestBytes-1) + "0"},
		{name: "too long", body: strings.Repeat(" ", limits.RequestBytes) + "0"},
	}
	for i := range all {
		all[i].mustRefuse = true
	}
	return all
}

// excessiveHeads fill the head of a request with the parameters of an operation.
func excessiveHeads(op object) []excess {
	const room = limits.RequestHeadBytes - 1<<10
	all := []excess{{name: "unknown parameters", query: numbered("k%d&", room/6), always: true}}
	parameters, _ := op["parameters"].([]any)
	for _, p := range parameters {
		name := p.(object)["name"].(string)
		switch p.(object)["in"] {
		case "path":
			all = append(all, excess{name: "a long path", segment: strings.Repeat("a", room/len(parameters))})
		case "query":
			all = append(all,
				excess{name: "a long " + name, query: name + "=" + strings.Repeat("9", room)},
				excess{name: "a repeated " + name, query: strings.Repeat(name+"=x&", room/(len(name)+3))})
		case "header":
			all = append(all, excess{name: "a long " + name, header: [2]string{name, strings.Repeat(`"a",`, room/4)}})
		}
	}
	return all
}
