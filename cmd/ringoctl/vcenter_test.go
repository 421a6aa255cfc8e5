package main

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25/soap"
	"github.com/vmware/govmomi/vim25/types"

	"ringo/ctl/command/importcmd"
)

const vcenterPassword = "s3cret/pass"

// vcenter is govmomi's simulator behind a proxy that records requests, and can break downloads.
type vcenter struct {
	t        *testing.T
	registry *simulator.Registry
	front    *httptest.Server

	mu       sync.Mutex
	calls    map[string]bool                                                  // SOAP methods, and HTTP methods for files
	download func(w http.ResponseWriter, r *http.Request) http.ResponseWriter // may replace the writer, or answer and return nil
}

var soapMethod = regexp.MustCompile(`<(?:\w+:)?Body[^>]*><(\w+)`)

func newVCenter(t *testing.T, model *simulator.Model) *vcenter {
	t.Cleanup(model.Remove)
	require.NoError(t, model.Create())
	model.Service.Listen = &url.URL{User: url.UserPassword("ann@vsphere.local", vcenterPassword)}
	back := model.Service.NewServer()
	t.Cleanup(back.Close)
	v := &vcenter{t: t, registry: model.Map(), calls: map[string]bool{}}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: back.URL.Scheme, Host: back.URL.Host})
	v.front = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(io.LimitReader(r.Body, 1<<20))
		r.Body = io.NopCloser(bytes.NewReader(body))
		method := r.Method
		if m := soapMethod.FindSubmatch(body); m != nil {
			method = string(m[1])
		}
		v.mu.Lock()
		v.calls[method] = true
		download := v.download
		v.mu.Unlock()
		if strings.HasPrefix(r.URL.Path, "/folder/") {
			if _, err := r.Cookie(soap.SessionCookieName); err != nil || r.URL.Query().Get("dcPath") == "" {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			if download != nil && r.Method == http.MethodGet {
				if w = download(w, r); w == nil {
					return
				}
			}
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(v.front.Close)
	t.Setenv(importcmd.PasswordVariable, vcenterPassword)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	return v
}

func (v *vcenter) onDownload(f func(http.ResponseWriter, *http.Request) http.ResponseWriter) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.download = f
}

func (v *vcenter) address(pattern string) string {
	return "vsphere://ann@vsphere.local@" + v.front.Listener.Addr().String() + "/" + pattern
}

// args is a command line that imports the VMs of a pattern.
func (v *vcenter) args(pattern string, more ...string) []string {
	return append([]string{"vm", "import", v.address(pattern), "--thumbprint", soap.ThumbprintSHA256(v.front.Certificate())}, more...)
}

// vm returns a VM of the simulator, which is off and has a disk with this content.
func (v *vcenter) vm(name string, content []byte) *simulator.VirtualMachine {
	for _, e := range v.registry.All("VirtualMachine") {
		if vm := e.(*simulator.VirtualMachine); vm.Name == name {
			vm.Runtime.PowerState, vm.Config.Hardware.MemoryMB = types.VirtualMachinePowerStatePoweredOff, 16
			v.fill(deviceOf[*types.VirtualDisk](vm), content)
			return vm
		}
	}
	require.FailNow(v.t, "no VM "+name)
	return nil
}

func deviceOf[T any](vm *simulator.VirtualMachine) (device T) {
	for _, d := range vm.Config.Hardware.Device {
		if device, ok := d.(T); ok {
			return device
		}
	}
	return device
}

func backingOf(d *types.VirtualDisk) *types.VirtualDiskFlatVer2BackingInfo {
	return d.Backing.(*types.VirtualDiskFlatVer2BackingInfo)
}

// fill writes a disk's files as ESXi has them.
func (v *vcenter) fill(d *types.VirtualDisk, content []byte) {
	var p object.DatastorePath
	require.True(v.t, p.FromString(backingOf(d).FileName))
	file := filepath.Join(v.registry.Get(*backingOf(d).Datastore).(*simulator.Datastore).Summary.Url, p.Path)
	flat := strings.TrimSuffix(file, ".vmdk") + "-flat.vmdk"
	text := fmt.Sprintf("# Disk DescriptorFile\nversion=1\nCID=%08x\nparentCID=ffffffff\ncreateType=\"vmfs\"\nRW %d VMFS %q\n", rand.Uint32(), len(content)/512, filepath.Base(flat))
	require.NoError(v.t, os.WriteFile(file, []byte(text), 0o600))
	require.NoError(v.t, os.WriteFile(flat, content, 0o600))
	d.CapacityInBytes, d.CapacityInKB = int64(len(content)), int64(len(content))>>10
}

// addDisk gives a VM another disk on the controller of its first.
func (v *vcenter) addDisk(vm *simulator.VirtualMachine, unit int32, content []byte) *types.VirtualDisk {
	d := *deviceOf[*types.VirtualDisk](vm)
	backing := *backingOf(&d)
	backing.FileName = strings.Replace(backing.FileName, ".vmdk", fmt.Sprintf(" #%d.vmdk", unit), 1)
	d.Key, d.UnitNumber, d.Backing = 5000+unit, &unit, &backing
	vm.Config.Hardware.Device = append(vm.Config.Hardware.Device, &d)
	v.fill(&d, content)
	return &d
}

func noise(seed byte, size int) []byte {
	data := make([]byte, size)
	source := rand.NewChaCha8([32]byte{seed})
	for at := size; at > 0; at -= 4 << 20 { // the node's pool is small
		_, _ = source.Read(data[max(0, at-1<<19):at])
	}
	_, _ = source.Read(data[:4096])
	return data
}

// cutWriter breaks the connection after so many bytes.
type cutWriter struct {
	http.ResponseWriter
	left int
}

func (w *cutWriter) Write(p []byte) (int, error) {
	n, err := w.ResponseWriter.Write(p[:min(len(p), w.left)])
	if w.left -= n; w.left == 0 {
		_ = http.NewResponseController(w.ResponseWriter).Flush()
		panic(http.ErrAbortHandler)
	}
	return n, err
}
