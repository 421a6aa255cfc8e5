package cases

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/testkit/smtptest"
)

// TestAlerts: a node finds a failing NVMe disk and a memory error, and reports each once to OpenSMTPD and to
// a webhook, both by TLS.
func TestAlerts(t *testing.T) {
	schedule(t)
	smtp := smtptest.StartOpenSMTPD(t, lab.Build)
	var mu sync.Mutex
	var events []string
	hook := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var m v1.AlertMessage
		if r.Header.Get("Authorization") != "Bearer token" || json.NewDecoder(r.Body).Decode(&m) != nil {
			w.WriteHeader(http.StatusBadRequest)
		}
		mu.Lock()
		defer mu.Unlock()
		for _, e := range m.Events {
			events = append(events, strings.Join([]string{e.Event, e.Severity, e.Kind, e.Object}, " "))
		}
	}))
	var hookCA string
	hook.TLS, hookCA = smtptest.Certificate(t)
	hook.StartTLS()
	defer hook.Close()

	s := qt.Case{
		Name: "alerts", SMP: 2, CPU: "Skylake-Client-v4", Memory: "512M", Timeout: 6 * time.Minute, Exit: qt.Killed, Files: map[string]qt.Source{},
		Config: "node: {name: \"{node}\", state: nvme0n1}\nnetworks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]\n",
		Forbid: []string{"SMART data cannot be read"},
		Args: slices.Concat(nodeDisks(), []string{
			"-drive", "if=none,id=worn,driver=null-co,read-zeroes=on", "-device", "nvme,drive=worn,serial=worn,smart_critical_warning=4",
			"-drive", "if=none,id=sata,driver=null-co,read-zeroes=on", "-device", "ahci,id=hba", "-device", "ide-hd,drive=sata,bus=hba.0",
			"-drive", "if=none,id=scsi,driver=null-co,read-zeroes=on", "-device", "virtio-scsi-pci", "-device", "scsi-hd,drive=scsi",
		}),
	}
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		n := nodes[0]
		only := func(_ v1.Applied, err error) error { return err }
		err := errors.Join(
			n.AwaitLog(ctx, `^disk sda: SMART reports no problem`), n.AwaitLog(ctx, `^disk nvme0n1: SMART reports no problem`),
			only(n.Secrets().Set(ctx, "smtp", smtptest.Password)), only(n.Secrets().Set(ctx, "hook", "token")),
			only(n.Alerts().SetReceiver(ctx, "ops", v1.Receiver{
				Mail: "10.0.2.2:" + smtp.StartTLSPort, CA: smtp.CA, User: smtptest.User, Secret: "smtp",
				From: "ringo@example.org", To: []string{"ops@" + smtptest.Domain},
			})),
			only(n.Alerts().SetReceiver(ctx, "chat", v1.Receiver{Webhook: strings.Replace(hook.URL, "127.0.0.1", "10.0.2.2", 1), CA: hookCA, Secret: "hook"})),
			n.Tell("mce -b 0 1 0xbd000000000000c0 5 0x12345000 0x8c"), // memory that nobody has used
		)
		if err != nil {
			return err
		}
		// The machine check is an Intel processor's, whose VT-x QEMU does not emulate.
		want := []string{"raised critical disk-health disk nvme2n1", "raised critical machine-check node node1", "raised critical virtualization node node1"}
		for ; ; time.Sleep(200 * time.Millisecond) {
			mu.Lock()
			got := slices.Sorted(slices.Values(events))
			mu.Unlock()
			mails := strings.ReplaceAll(strings.ReplaceAll(strings.Join(smtp.Next.Mails(), ""), "=\r\n", ""), "=\n", "")
			if slices.Equal(got, want) && strings.Contains(mails, "its reliability is degraded") && strings.Contains(mails, "uncorrected hardware error") {
				return nil
			}
			if ctx.Err() != nil || len(got) >= len(want) && !slices.Equal(got, want) {
				return fmt.Errorf("the webhook has got %q instead of %q, and the mails are:\n%s", got, want, mails)
			}
		}
	}
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}
