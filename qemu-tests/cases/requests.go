package cases

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/internal/limits"
	qt "ringo/qemu-tests"
)

// nodeRequests sends the costliest requests to the smallest node, while its guest serves HTTP.
func nodeRequests(files map[string]qt.Source, disks []string) qt.Case {
	return qt.Case{
		Name: "node-requests", About: "a node of 512 MiB takes the costliest requests, eight at once, while its guest goes on", SMP: 2, Memory: "512M",
		Timeout: 15 * time.Minute, Exit: qt.Killed, LAN: true, Files: files, Args: disks,
		Config: `
node: {name: "{node}", state: nvme0n1}
networks:
  - {name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2, roles: [management]}
  - {name: wire, uplinks: [eth1], roles: [guests]}
`,
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			n := nodes[0]
			if err := n.AwaitAPI(ctx); err != nil {
				return err
			}
			vm := guestOn(neighbourVM, v1.DefinedDisk{}, "http ringo.net="+neighbourAddress+"/24,"+qt.LANServer)
			vm.Memory, vm.Disks, vm.NICs[0].Network = 192<<20, []v1.DefinedDisk{}, "wire"
			if err := n.Do(ctx, http.MethodPost, "/v1/vms", "", vm, nil); err != nil {
				return err
			}
			if err := n.Do(ctx, http.MethodPost, "/v1/vms/"+neighbourVM+"/start", client.Any, nil, nil); err != nil {
				return err
			}
			if err := n.AwaitOutput(ctx, neighbourVM, `RINGO-HTTP-READY`); err != nil {
				return err
			}
			return takeCostlyRequests(ctx, n)
		},
	}
}

// costlyRequest is refused with a text.
type costlyRequest struct {
	method, path string
	body         any
	refusal      string
}

// costlyRequests are just within the limits, where they cost most, or far past them.
func costlyRequests() []costlyRequest {
	const length = limits.RequestBytes - 1<<10
	values := limits.ConfigValues + length/limits.ConfigBytesPerValue - 100
	check := func(text, refusal string) costlyRequest {
		text += " #" + strings.Repeat("a", max(0, length-len(text)-strings.Count(text, "\n")))
		return costlyRequest{http.MethodPost, "/v1/settings/check", v1.NewSettings{Text: text}, refusal}
	}
	var fields bytes.Buffer
	for i := range limits.JSONValues - 1 {
		fmt.Fprintf(&fields, `"k%d":0,`, i)
	}
	list := v1.Edit{Op: v1.EditSet, Key: "tags", Value: "[" + strings.Repeat("a,", limits.DefinitionValues-200) + "]", YAML: true}
	edits := append([]v1.Edit{list}, slices.Repeat([]v1.Edit{{Op: v1.EditSet, Key: "vcpus", Value: "1"}}, 255)...)
	return []costlyRequest{
		{http.MethodPost, "/v1/tokens", json.RawMessage("{" + fields.String() + `"k":0}`), "unexpected property"},
		check("{vms: ["+strings.Repeat("a,", values)+"]}", "at most 1024"),
		check("vms: ["+strings.Repeat("{"+strings.Repeat("a,", 49)+"a},", values/102)+"]", "further problems"),
		check("vms: "+strings.Repeat("[", 3000)+"'"+strings.Repeat("a\n\n", 15_000)+"'"+strings.Repeat("]", 3000), "nested deeper"),
		{http.MethodPost, "/v1/definitions", v1.NewDefinition{Text: "{name: a, " + strings.Repeat("a,", length/2-8) + "}"}, "keys and values"},
		{http.MethodPatch, "/v1/vms/" + neighbourVM, v1.VMPatch{Edits: edits}, "at most 32"},
	}
}

// takeCostlyRequests sends each request eight times at once. Meanwhile the guest answers, and so does
// the node to a small request.
func takeCostlyRequests(ctx context.Context, n *qt.Managed) error {
	web := &http.Client{Timeout: 2 * time.Minute, Transport: &http.Transport{DialContext: n.LAN.Server.Dial}}
	asked := 0
	for _, r := range costlyRequests() {
		ended := make(chan error, 1)
		go func() { ended <- sendAtOnce(ctx, n, r, 8) }()
		for over := false; !over; {
			select {
			case err := <-ended:
				over = true
				if err != nil {
					return fmt.Errorf("%s %s: %w", r.method, r.path, err)
				}
			case <-time.After(500 * time.Millisecond):
			}
			asked++
			if answer, err := qt.GetText(ctx, web, "http://"+neighbourAddress); err != nil || answer != strconv.Itoa(asked) {
				return errors.Join(fmt.Errorf("the guest's answer to request %d is %q", asked, answer), err)
			}
			if v, err := client.Get[v1.VM](ctx, n.Client, "/v1/vms/"+neighbourVM); err != nil || v.State != v1.StateRunning {
				return errors.Join(fmt.Errorf("the guest is %q", v.State), err)
			}
		}
	}
	return nil
}

// sendAtOnce requires that the node has worked on at least one, and was too busy for any other.
func sendAtOnce(ctx context.Context, n *qt.Managed, r costlyRequest, copies int) error {
	errs := make([]error, copies)
	var all sync.WaitGroup
	for i := range errs {
		all.Go(func() { errs[i] = n.Do(ctx, r.method, r.path, client.Any, r.body, nil) })
	}
	all.Wait()
	busy := 0
	for _, err := range errs {
		switch e, ok := errors.AsType[*v1.Error](err); {
		case ok && e.Status == http.StatusServiceUnavailable && strings.Contains(e.Found, "busy"):
			busy++
		case !ok || e.Status != http.StatusUnprocessableEntity || !strings.Contains(e.Found, r.refusal):
			return fmt.Errorf("expected a refusal with %q, found %.500v", r.refusal, err)
		}
	}
	if busy == copies {
		return errors.New("the node was too busy for all of them")
	}
	return nil
}
