package manualtest

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"go/ast"
	"go/token"
	"go/types"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/ctl/cli"
	"ringo/ctl/command"
	"ringo/frontend/server/servertest"
	"ringo/node/health"
)

// commands lists ringoctl's commands in the groups of its help.
func commands(t *testing.T, _ []string) (out string) {
	root := command.New(t.Context(), "", io.Discard, io.Discard)
	tables := map[string]string{}
	for _, top := range root.Commands() {
		for _, c := range cli.AllCommands(top) {
			if !c.HasSubCommands() && !c.Hidden {
				tables[top.GroupID] += row(code(strings.TrimPrefix(c.Parent().CommandPath()+" ", "ringoctl ")+c.Use), c.Short)
			}
		}
	}
	for _, g := range root.Groups() {
		out += "### " + g.ID + "\n\n" + header("Command", "Purpose") + tables[g.ID] + "\n"
	}
	return out + "### Other\n\n" + header("Command", "Purpose") + tables[""]
}

// routes lists the operations of a node's OpenAPI description.
func routes(t *testing.T, _ []string) string {
	s := servertest.New(t)
	node, err := s.Keys.Node(s.Name)
	require.NoError(t, err)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: x509.NewCertPool()}, DisableKeepAlives: true}
	transport.TLSClientConfig.RootCAs.AddCert(node.Authority)
	answer, err := (&http.Client{Transport: transport}).Get("https://" + s.Address + "/v1/openapi.json")
	require.NoError(t, err)
	defer answer.Body.Close()
	var api struct {
		Paths map[string]map[string]struct {
			Summary string
			Role    string `json:"x-ringo-role"`
		}
	}
	require.NoError(t, json.NewDecoder(answer.Body).Decode(&api))
	out := header("Route", "Role", "Purpose")
	for _, path := range slices.Sorted(maps.Keys(api.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(api.Paths[path])) {
			op := api.Paths[path][method]
			out += row(code(strings.ToUpper(method)+" "+path), op.Role, op.Summary)
		}
	}
	return out
}

func errorCodes(*testing.T, []string) string {
	out := header("Code", "Status", "Meaning")
	for _, d := range errcode.All() {
		out += row(code(string(d.Code)), strconv.Itoa(d.Status), d.Meaning)
	}
	return out
}

// inputLimits renders each block of constants. The first line of its comment is the heading.
func inputLimits(t *testing.T, _ []string) (out string) {
	_, files := source(t, "internal/limits/*.go")
	for _, file := range files {
		for _, block := range declarations(file, token.CONST) {
			if file.Doc != nil {
				continue // the units
			}
			heading, text, _ := strings.Cut(block.Doc.Text(), "\n")
			require.NotEmpty(t, heading, "a block of limits needs a comment")
			out += "\n## " + heading + "\n" + text + "\n| Limit | Of |\n|--:|---|\n"
			for _, spec := range block.Specs {
				limit := spec.(*ast.ValueSpec)
				require.NotNil(t, limit.Doc, "%s needs a comment", limit.Names[0])
				value := strings.NewReplacer(" * ", " ", "_", ",").Replace(types.ExprString(limit.Values[0]))
				require.Regexp(t, `^[0-9,]+( [KMG]iB)?$`, value, "write %s as a number, or a number times a unit", limit.Names[0])
				out += row(value, limit.Doc.Text())
			}
		}
	}
	return out
}

// alertKinds lists the constants of type health.Kind with their line comments.
func alertKinds(t *testing.T, _ []string) string {
	out := header("Kind", "Cause")
	_, files := source(t, "node/health/problem.go")
	for _, block := range declarations(files[0], token.CONST) {
		for _, spec := range block.Specs {
			if kind := spec.(*ast.ValueSpec); types.ExprString(kind.Type) == "Kind" {
				name := strings.Trim(types.ExprString(kind.Values[0]), `"`)
				require.NotNil(t, kind.Comment, "the kind %s needs a comment", name)
				require.Contains(t, health.Kinds(), health.Kind(name), "metrics and silences know only health.Kinds")
				out += row(code(name), kind.Comment.Text())
			}
		}
	}
	return out
}
