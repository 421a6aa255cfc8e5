package ups

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/node/log"
)

var rack = bundle.UPS{Server: "192.0.2.9:3493", Name: "rack", Below: 10 * time.Minute}

// serving dials a server that answers each line by a function.
func serving(answer func(command string, w io.Writer)) Dialer {
	return func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			for lines := bufio.NewScanner(server); lines.Scan(); {
				answer(lines.Text(), server)
			}
		}()
		return client, nil
	}
}

func TestBrokenServers(t *testing.T) {
	says := func(text string) func(string, io.Writer) {
		return func(_ string, w io.Writer) { _, _ = io.WriteString(w, text) }
	}
	for want, answer := range map[string]func(string, io.Writer){
		"no answer within 4s": func(string, io.Writer) {},
		"no line of NUT's protocol": func(_ string, w io.Writer) {
			for err := error(nil); err == nil; {
				_, err = io.WriteString(w, "OB LB ")
			}
		},
		"lost contact":      says("ERR DATA-STALE\n"),
		`answers "HTTP/1.1`: says("HTTP/1.1 400 Bad Request\r\n"),
		"VAR other":         says("VAR other ups.status \"OB LB\"\n"),
	} {
		synctest.Test(t, func(t *testing.T) {
			_, err := Read(t.Context(), serving(answer), rack)
			require.ErrorContains(t, err, want)
		})
	}
}

func TestWhenTheBatteryIsLow(t *testing.T) {
	for _, c := range []struct {
		readings string // status/runtime, or - for no answer
		low      string
		problem  string
	}{
		{"OL/100 OL/100", "..", ""},
		{"OB/900 OB/599 OB/590", "..x", "on battery, runtime 9m50s"},
		{"OB/500 OL/500 OB/500 OL/500", "....", ""},
		{"OB/ OB/ OB,LB/", "..x", "on battery"},
		{"OL,LB/100 OL,LB/100", "..", ""},
		{"OB,CAL/100 OB,CAL,LB/50", "..", ""},
		{"FSD,OL/3000", "x", "forced shutdown"},
		{"OB/900 - - -", "....", "was on battery and cannot be read"},
		{"OB/620 - - - -", "....x", "was on battery and cannot be read"},
		{"OB/620 - - OL/620 - - -", ".......", "would cause no shutdown"},
		{"OB/608 OB/ OB/ OB/", "...x", "on battery"},
		{"OB/ - - -", "...x", "was on battery and cannot be read"},
		{"OB/620 WAIT/ - - -", "....x", "was on battery and cannot be read"},
		{"OB/608 /608 /608 NOCOMM/608", "...x", "was on battery and cannot be read"},
		{"OB/608 BYPASS/608 BYPASS/608 BYPASS/608", "....", "on bypass"},
		{"OL/", ".", "below has no effect"},
		{"OL,BYPASS/900", ".", "on bypass"},
		{"OFF/900", ".", "output off"},
		{"OL,OVER/900", ".", "overloaded"},
		{"ALARM,OL/900", ".", "alarm"},
		{"OL,NOCOMM/900", ".", `unknown status "NOCOMM"`},
		{"/900", ".", "neither mains nor battery"},
		{"OL,DISCHRG/900", ".", "discharges"},
		{"OL,CHRG,TRIM/900", ".", ""},
		{"OL/900 -", "..", ""},
		{"OL,RB/900", ".", "needs a new battery"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var reading atomic.Value
			var lows atomic.Int32
			m := &Monitor{Log: log.New(), Node: func() bundle.Node { return bundle.Node{UPS: &rack} }}
			m.Dial = serving(func(command string, w io.Writer) {
				status, runtime, ok := strings.Cut(reading.Load().(string), "/")
				switch {
				case !ok:
				case command == "GET VAR rack ups.status":
					fmt.Fprintf(w, "VAR rack ups.status %q\n", strings.ReplaceAll(status, ",", " "))
				case command == "GET VAR rack battery.runtime" && runtime != "":
					fmt.Fprintf(w, "VAR rack battery.runtime %q\n", runtime)
				default:
					fmt.Fprintln(w, "ERR VAR-NOT-SUPPORTED")
				}
			})
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			got := ""
			for i, r := range strings.Fields(c.readings) {
				reading.Store(r)
				if i == 0 {
					go m.Run(ctx, func(bundle.UPS, Reading) { lows.Add(1) })
				} else {
					time.Sleep(pollInterval)
				}
				if r == "-" {
					time.Sleep(readTimeout)
				}
				synctest.Wait()
				got += string(".x"[lows.Swap(0)])
			}
			require.Equal(t, c.low, got, c.readings)
			problems := m.Problems()
			if c.problem == "" {
				require.Empty(t, problems, c.readings)
			} else {
				require.Contains(t, problems[0].Text, c.problem)
			}
		})
	}
}

func TestLimitsForAUPSWithoutARuntime(t *testing.T) {
	for name, c := range map[string]struct {
		ups  bundle.UPS
		want time.Duration // on battery
	}{
		"charge": {bundle.UPS{BelowCharge: 70}, 3 * time.Minute},
		"time":   {bundle.UPS{After: 2 * time.Minute}, 2 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			c.ups.Server, c.ups.Name, c.ups.Below = rack.Server, rack.Name, rack.Below
			cut := time.Now().Add(time.Hour)
			m := &Monitor{Log: log.New(), Node: func() bundle.Node { return bundle.Node{UPS: &c.ups} }}
			m.Dial = serving(func(command string, w io.Writer) {
				status, charge := "OL", 100.0
				if time.Now().After(cut) {
					status, charge = "OB", 100-10*time.Since(cut).Minutes()
				}
				switch command {
				case "GET VAR rack ups.status":
					fmt.Fprintf(w, "VAR rack ups.status %q\n", status)
				case "GET VAR rack battery.charge":
					fmt.Fprintf(w, "VAR rack battery.charge \"%.1f\"\n", charge)
				default:
					fmt.Fprintln(w, "ERR VAR-NOT-SUPPORTED")
				}
			})
			time.AfterFunc(time.Minute, func() { assert.Empty(t, m.Problems(), name) })
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Hour)
			defer cancel()
			m.Run(ctx, func(bundle.UPS, Reading) { cancel() })
			require.WithinRange(t, time.Now(), cut.Add(c.want), cut.Add(c.want+3*pollInterval), name)
		})
	}
}

// An alert stays critical while its object has any problem, so a lasting warning would hide the next power cut.
func TestWarningsAreNotOfThePowerCutsObject(t *testing.T) {
	m := new(Monitor)
	m.note(rack, Reading{Flags: []string{"OB", "RB", "OVER"}, Runtime: -1}, nil)
	var got []string
	for _, p := range m.Problems() {
		got = append(got, string(p.Severity)+strings.TrimPrefix(p.Object, "ups rack@"+rack.Server))
	}
	require.Equal(t, []string{"critical", "warning/status", "warning/battery", "warning/settings"}, got)
}
