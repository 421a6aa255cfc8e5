package server_test

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
)

// object is a JSON object of an OpenAPI file.
type object = map[string]any

func releasedAPI(t *testing.T) string { return apiOfRelease(t, "d24fb62") }

func apiOfRelease(t *testing.T, release string) string {
	text, err := os.ReadFile("testdata/openapi-" + release + ".json")
	require.NoError(t, err)
	return string(text)
}

func parseAPI(t *testing.T, text string) (api object) {
	require.NoError(t, json.Unmarshal([]byte(text), &api))
	return api
}

// TestReleasedAPIStays: a client of each release works with this node.
func TestReleasedAPIStays(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	text := s.read(s.browser(), "/v1/openapi.json")
	for _, release := range []string{"d24fb62", "140b9c87", "51955e2c", "6a4c0055"} {
		require.Empty(t, breakingChanges(parseAPI(t, apiOfRelease(t, release)), parseAPI(t, text)), release)
	}
}

// TestBreakingChangesAreFound edits the released file, and compares it with itself.
func TestBreakingChangesAreFound(t *testing.T) {
	t.Parallel()
	const move, volume, vm = "components schemas Move ", "components schemas Volume ", "components schemas VM "
	for _, c := range []struct {
		path  string
		value any // nil deletes it
		want  string
	}{
		{"paths /v1/pools", nil, "/v1/pools: is gone"},
		{"paths /v1/vms post", nil, "/v1/vms post: is gone"},
		{"paths /v1/vms get x-ringo-role", "operate", "x-ringo-role: was view"},
		{"paths /v1/log get parameters", []any{}, "query since: is gone"},
		{"paths /v1/pools get parameters", []any{object{"in": "query", "name": "x", "required": true}}, "query x: is required"},
		{"paths /v1/pools get requestBody", object{"required": true}, "requestBody: is required"},
		{volume + "properties size", nil, "size: is gone"},
		{volume + "properties size type", "string", "type: was integer"},
		{volume + "required", []any{}, "size is optional"},
		{volume + "properties description", object{"type": "string"}, ""},
		{volume + "properties size description", "reworded", ""},
		{vm + "properties state enum", []any{"running"}, "paused is gone"},
		{move + "required", []any{"to", "limit"}, "limit is required"},
		{move + "properties to maxLength", 8.0, "maxLength: was 255"},
		{move + "properties to maxLength", 999.0, ""},
		{move + "properties limit maximum", 8.0, "maximum: is new"},
	} {
		api := parseAPI(t, releasedAPI(t))
		keys, at := strings.Fields(c.path), api
		for _, key := range keys[:len(keys)-1] {
			at = at[key].(object)
		}
		at[keys[len(keys)-1]] = c.value
		if c.value == nil {
			delete(at, keys[len(keys)-1])
		}
		found := strings.Join(breakingChanges(parseAPI(t, releasedAPI(t)), api), "\n")
		require.Contains(t, found, c.want, c.path)
		require.Equal(t, c.want == "", found == "", "%s: %s", c.path, found)
	}
}

// breakingChanges lists the differences between two OpenAPI files that break a client of the first.
func breakingChanges(released, current object) []string {
	d := apiDiff{released: released, current: current}
	d.members("", released["paths"], current["paths"], false)
	d.members("securitySchemes", child(released, "components")["securitySchemes"], child(current, "components")["securitySchemes"], false)
	return d.found
}

type apiDiff struct {
	released, current object
	found             []string
}

func (d *apiDiff) report(at, format string, args ...any) {
	d.found = append(d.found, strings.TrimSpace(at)+": "+fmt.Sprintf(format, args...))
}

func child(o object, key string) object {
	c, _ := o[key].(object)
	return c
}

func items(v any) []any {
	list, _ := v.([]any)
	return list
}

// members compares maps whose keys are names, not keywords.
func (d *apiDiff) members(at string, was, is any, request bool) {
	now, _ := is.(object)
	for name, old := range was.(object) {
		d.compare(at+" "+name, old, now[name], request)
	}
}

// compare compares two values. request reports whether the client sends what they describe.
func (d *apiDiff) compare(at string, was, is any, request bool) {
	old, isObject := was.(object)
	now, _ := is.(object)
	switch {
	case is == nil:
		d.report(at, "is gone")
	case isObject && now != nil:
		d.keywords(at, old, now, request)
	case !reflect.DeepEqual(was, is):
		d.report(at, "was %v, is %v", was, is)
	}
}

// bounds are the keywords that limit a value: 1 for a lower bound, -1 for an upper one.
var bounds = map[string]float64{"minimum": 1, "minLength": 1, "minItems": 1, "maximum": -1, "maxLength": -1, "maxItems": -1}

func (d *apiDiff) keywords(at string, old, now object, request bool) {
	for key, was := range old {
		at, is := at+" "+key, now[key]
		switch {
		case key == "description" || key == "summary" || key == "required" || key == "parameters":
		case key == "x-ringo-role" && keys.Allows(fmt.Sprint(was), fmt.Sprint(is)) && slices.Contains(allRoles, fmt.Sprint(is)): // a lesser role is enough now
		case key == "properties":
			d.members(at, was, is, request)
		case key == "$ref" && was == is:
			schema := func(api object) any {
				return child(child(api, "components"), "schemas")[strings.TrimPrefix(was.(string), "#/components/schemas/")]
			}
			d.compare(at, schema(d.released), schema(d.current), request)
		case key == "enum":
			for _, value := range items(was) {
				if !slices.Contains(items(is), value) {
					d.report(at, "%v is gone", value)
				}
			}
		case key == "oneOf":
			d.members(at, index(was, "title"), index(is, "title"), request)
		case bounds[key] != 0:
			if limit, ok := is.(float64); ok && request && bounds[key]*(limit-was.(float64)) > 0 {
				d.report(at, "was %v, is %v", was, is)
			}
		default:
			d.compare(at, was, is, request || key == "requestBody")
		}
	}
	for key := range now {
		if request && old[key] == nil && (bounds[key] != 0 || key == "enum" || key == "pattern") {
			d.report(at+" "+key, "is new")
		}
	}
	d.required(at, old, now, request)
}

// required compares the parameters, and what must be sent and is always answered.
func (d *apiDiff) required(at string, old, now object, request bool) {
	was, is := index(old["parameters"], "in", "name"), index(now["parameters"], "in", "name")
	d.members(at, was, is, true)
	was["requestBody"], is["requestBody"] = old["requestBody"], now["requestBody"]
	for name := range is {
		if child(is, name)["required"] == true && child(was, name)["required"] != true {
			d.report(at+" "+name, "is required now")
		}
	}
	for _, name := range items(now["required"]) {
		if request && !slices.Contains(items(old["required"]), name) {
			d.report(at, "%v is required now", name)
		}
	}
	for _, name := range items(old["required"]) {
		if !request && !slices.Contains(items(now["required"]), name) {
			d.report(at, "%v is optional now", name)
		}
	}
}

// index turns a list of objects into a map, by the values of some of their keys.
func index(list any, keys ...string) object {
	all := object{}
	for _, item := range items(list) {
		var name []string
		for _, key := range keys {
			name = append(name, fmt.Sprint(item.(object)[key]))
		}
		all[strings.Join(name, " ")] = item
	}
	return all
}
