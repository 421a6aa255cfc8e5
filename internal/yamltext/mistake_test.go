package yamltext

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"
)

func TestMistakeBeforeALongScalarIsReportedAsInAShortText(t *testing.T) {
	userData := "data: |\n" + strings.Repeat("  a line of text\n", 1000)
	for _, line := range []string{"tags: [a, b]]", "nic: {a: b}}", "tags: [a], [b]", `tags: "a", "b"`, "host: *.example.com"} {
		text := []byte("name: web\n" + line + "\n")
		_, want := Parse(text, 4096)
		require.IsType(t, &yaml.LoadError{}, want, line)
		_, err := Parse(append(text, userData...), 4096)
		require.EqualError(t, err, want.Error(), line)
	}
}
