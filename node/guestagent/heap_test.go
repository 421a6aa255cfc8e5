package guestagent

import (
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// fixedPort answers each command with the same line.
type fixedPort struct {
	port
	line []byte
}

func (p *fixedPort) Send(request []byte) {
	if request[0] == sentinel {
		p.port.Send(request)
	} else {
		p.receiver(p.line)
	}
}

func TestAnyAnswerFitsTheHeapBudget(t *testing.T) {
	fill := func(before, unit, after string) string {
		return before + strings.Repeat(unit, (MaxReply-len(before)-len(after))/len(unit)) + after
	}
	const last = `{"ip-addresses":[{"ip-address":"10.0.0.1"}]}]}`
	for name, c := range map[string]struct {
		answer    string
		addresses int
	}{
		"interfaces": {fill(`{"return":[`, `{},`, last), 1},
		"addresses":  {fill(`{"return":[{"ip-addresses":[`, `{},`, `{}]},`+last), 1},
		"link-local": {fill(`{"return":[`, `{"ip-addresses":[{"ip-address":"fe80::1%4"}]},`, last), 1},
		"malformed":  {fill(`{"return":[`, `{"ip-addresses":[`+strings.Repeat(`{"ip-address":1},`, 60)+`{}]},`, last), 0},
		"numbers":    {fill(`{"return":[`, `1,`, last), 0},
		"keys":       {fill(`{"return":[{`, `"\n":1,`, `"a":1},`+last), 0},
		"long value": {fill(`{"return":[{"name":"`, "\xfe", `"},`+last), 1},
		"long key":   {fill(`{"return":[{"`, "\xff", `":1},`+last), 0},
		"deep":       {`{"return":[{"a":` + strings.Repeat("[", 9000) + strings.Repeat("]", 9000) + `},` + last, 0},
		"error":      {fill(`{"error":{"desc":"`, "\xfe", `"}}`), 0},
		"errors":     {fill(`{`, `"error":1,`, `"a":1}`), 0},
	} {
		t.Run(name, func(t *testing.T) {
			client := New(&fixedPort{line: []byte(c.answer + "\n")})
			_, _ = client.Addresses(t.Context()) // encoding/json fills its caches
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			got, _ := client.Addresses(t.Context())
			runtime.ReadMemStats(&after)
			t.Log((after.TotalAlloc-before.TotalAlloc)>>10, "KiB")
			require.LessOrEqual(t, int(after.TotalAlloc-before.TotalAlloc), HeapBytes)
			require.Len(t, got, c.addresses)
		})
	}
}
