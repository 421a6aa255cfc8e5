package vspheretest

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25"
	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/soap"
	"github.com/vmware/govmomi/vim25/types"
	"github.com/vmware/govmomi/vim25/xml"

	"ringo/storage/diskimage/imagetest"
)

var taskOf = regexp.MustCompile(`type="Task">([^<]+)<`)

// serve handles the requests that concern the VM's disks, and reports whether it has answered.
func (l *Live) serve(w http.ResponseWriter, r *http.Request, body []byte, simulated http.Handler) bool {
	switch {
	case strings.HasPrefix(r.URL.Path, "/folder/") && l.isLocked(r.URL.Path):
		w.WriteHeader(http.StatusInternalServerError)
		return true
	case strings.HasPrefix(r.URL.Path, "/ha-nfc/"):
		var snapshot, disk int
		_, _ = fmt.Sscanf(r.URL.Path, "/ha-nfc/%d/disk-%d.vmdk", &snapshot, &disk)
		l.mu.Lock()
		content := l.disks[disk].content(snapshot + 1)
		l.mu.Unlock()
		_, _ = w.Write(imagetest.Stream(content))
		return true
	}
	call, err := simulator.UnmarshalBody(types.TypeFunc(), body)
	if err != nil {
		return false
	}
	var answer any
	switch q := call.Body.(type) {
	case *types.CreateSnapshot_Task:
		l.runTask(w, r, simulated, func(result any) { l.taken(result.(types.ManagedObjectReference)) })
		return true
	case *types.RemoveSnapshot_Task:
		assert.False(l.server.t, q.RemoveChildren)
		l.runTask(w, r, simulated, func(any) { l.removed(q.This.Value) })
		return true
	case *types.QueryChangedDiskAreas:
		answer = &methods.QueryChangedDiskAreasBody{Res: &types.QueryChangedDiskAreasResponse{Returnval: l.usedAreas(q)}}
	case *types.ExportSnapshot:
		answer = &methods.ExportSnapshotBody{Res: &types.ExportSnapshotResponse{Returnval: l.lease(q.This.Value)}}
	case *types.HttpNfcLeaseProgress:
		answer = &methods.HttpNfcLeaseProgressBody{Res: &types.HttpNfcLeaseProgressResponse{}}
	case *types.HttpNfcLeaseComplete:
		answer = &methods.HttpNfcLeaseCompleteBody{Res: &types.HttpNfcLeaseCompleteResponse{}}
	default:
		return false
	}
	assert.NoError(l.server.t, xml.NewEncoder(w).Encode(soap.Envelope{Body: answer}))
	return true
}

// runTask forwards a request to the simulator, and waits for its task. If the task succeeds, runTask calls then
// before the client gets the response.
func (l *Live) runTask(w http.ResponseWriter, r *http.Request, simulated http.Handler, then func(result any)) {
	answer := httptest.NewRecorder()
	simulated.ServeHTTP(answer, r)
	if m := taskOf.FindSubmatch(answer.Body.Bytes()); m != nil {
		task := l.server.Registry.Get(types.ManagedObjectReference{Type: "Task", Value: string(m[1])}).(*simulator.Task)
		var info types.TaskInfo
		for ; info.CompleteTime == nil; time.Sleep(time.Millisecond) {
			l.server.Registry.WithLock(l.server.context(), task, func() { info = task.Info })
		}
		if info.Error == nil {
			then(info.Result)
		}
	}
	maps.Copy(w.Header(), answer.Header())
	w.WriteHeader(answer.Code)
	_, _ = w.Write(answer.Body.Bytes())
}

// usedAreas answers QueryChangedDiskAreas, for at most 8 MiB at a time.
func (l *Live) usedAreas(q *types.QueryChangedDiskAreas) types.DiskChangeInfo {
	const block = 64 << 10
	l.mu.Lock()
	defer l.mu.Unlock()
	assert.True(l.server.t, l.Tracking && q.ChangeId == "*")
	d := l.disks[slices.IndexFunc(l.disks, func(d *liveDisk) bool { return d.device.Key == q.DeviceKey })]
	content := d.content(l.indexOf(q.Snapshot.Value) + 1)
	info := types.DiskChangeInfo{StartOffset: q.StartOffset, Length: min(8<<20, int64(len(content))-q.StartOffset)}
	for at, end := info.StartOffset, info.StartOffset+info.Length; at < end; at += block {
		if n := min(block, end-at); slices.Max(content[at:at+n]) != 0 {
			info.ChangedArea = append(info.ChangedArea, types.DiskChangeExtent{Start: at, Length: n})
		}
	}
	return info
}

func (l *Live) lease(snapshot string) types.ManagedObjectReference {
	l.mu.Lock()
	defer l.mu.Unlock()
	lease := &mo.HttpNfcLease{State: types.HttpNfcLeaseStateReady, Info: &types.HttpNfcLeaseInfo{}}
	lease.Self = types.ManagedObjectReference{Type: "HttpNfcLease", Value: "lease-" + snapshot}
	host := "*"
	if l.ExportHost != "" {
		host = l.ExportHost
	}
	for i, d := range slices.Backward(l.disks) {
		controller := object.VirtualDeviceList(l.VM.Config.Hardware.Device).FindByKey(d.device.ControllerKey)
		bus := controller.(types.BaseVirtualController).GetVirtualController().BusNumber
		lease.Info.DeviceUrl = append(lease.Info.DeviceUrl, types.HttpNfcLeaseDeviceUrl{
			Key: fmt.Sprintf("/%s/%s%d:%d", l.VM.Self.Value, reflect.TypeOf(controller).Elem().Name(), bus, *d.device.UnitNumber),
			Url: "https://" + host + "/ha-nfc/" + strconv.Itoa(l.indexOf(snapshot)) + "/disk-" + strconv.Itoa(i) + ".vmdk",
		})
	}
	return l.server.Registry.Put(lease).Reference()
}

// client logs in through the proxy, as another user of the server would.
func (v *Server) client() *vim25.Client {
	u, _ := soap.ParseURL(v.Front.URL)
	c, err := vim25.NewClient(v.t.Context(), soap.NewClient(u, true))
	require.NoError(v.t, err)
	_, err = methods.Login(v.t.Context(), c, &types.Login{This: *c.ServiceContent.SessionManager, UserName: User, Password: Password})
	require.NoError(v.t, err)
	return c
}

// TakeSnapshot takes a snapshot, as another user of the server would.
func (l *Live) TakeSnapshot(name string) {
	_, err := object.NewVirtualMachine(l.server.client(), l.VM.Self).CreateSnapshot(l.server.t.Context(), name, "", false, false)
	require.NoError(l.server.t, err)
}

// RemoveSnapshot removes a snapshot, as another user of the server would.
func (l *Live) RemoveSnapshot(name string) {
	_, err := object.NewVirtualMachine(l.server.client(), l.VM.Self).RemoveSnapshot(l.server.t.Context(), name, false, nil)
	require.NoError(l.server.t, err)
}
