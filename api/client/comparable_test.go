package client_test

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
)

// TestReleasedTypesStayComparable: programs use them with == and as keys of maps, so none may get
// a slice, a map or a function as a field.
func TestReleasedTypesStayComparable(t *testing.T) {
	for _, released := range []reflect.Type{
		reflect.TypeFor[bundle.BootProtocol](),
		reflect.TypeFor[bundle.ClockBase](),
		reflect.TypeFor[bundle.ClockPause](),
		reflect.TypeFor[bundle.ConsoleDevice](),
		reflect.TypeFor[bundle.CrashPolicy](),
		reflect.TypeFor[bundle.Disk](),
		reflect.TypeFor[bundle.DiskFormat](),
		reflect.TypeFor[bundle.Document](),
		reflect.TypeFor[bundle.ErrorPolicy](),
		reflect.TypeFor[bundle.LogLevel](),
		reflect.TypeFor[bundle.Module](),
		reflect.TypeFor[bundle.NodeConsole](),
		reflect.TypeFor[bundle.PanicPolicy](),
		reflect.TypeFor[bundle.Pool](),
		reflect.TypeFor[bundle.PoweroffPolicy](),
		reflect.TypeFor[bundle.Problem](),
		reflect.TypeFor[bundle.Role](),
		reflect.TypeFor[bundle.Syslog](),
		reflect.TypeFor[bundle.VMConsole](),
		reflect.TypeFor[client.Client](),
		reflect.TypeFor[client.Config](),
		reflect.TypeFor[v1.BalanceMove](),
		reflect.TypeFor[v1.BalanceNode](),
		reflect.TypeFor[v1.Changed](),
		reflect.TypeFor[v1.Clone](),
		reflect.TypeFor[v1.ConsoleMessage](),
		reflect.TypeFor[v1.DefinedConsole](),
		reflect.TypeFor[v1.DefinedDisk](),
		reflect.TypeFor[v1.DefinedModule](),
		reflect.TypeFor[v1.DiskTraffic](),
		reflect.TypeFor[v1.Drain](),
		reflect.TypeFor[v1.Error](),
		reflect.TypeFor[v1.File](),
		reflect.TypeFor[v1.Gone](),
		reflect.TypeFor[v1.Import](),
		reflect.TypeFor[v1.JoinCluster](),
		reflect.TypeFor[v1.LeaveCluster](),
		reflect.TypeFor[v1.Link](),
		reflect.TypeFor[v1.Load](),
		reflect.TypeFor[v1.LogEntry](),
		reflect.TypeFor[v1.Login](),
		reflect.TypeFor[v1.Memory](),
		reflect.TypeFor[v1.Microcode](),
		reflect.TypeFor[v1.Move](),
		reflect.TypeFor[v1.Moving](),
		reflect.TypeFor[v1.NICTraffic](),
		reflect.TypeFor[v1.NewCluster](),
		reflect.TypeFor[v1.NewPool](),
		reflect.TypeFor[v1.NewSettings](),
		reflect.TypeFor[v1.NewSnapshot](),
		reflect.TypeFor[v1.NewToken](),
		reflect.TypeFor[v1.NewUpload](),
		reflect.TypeFor[v1.NewVolume](),
		reflect.TypeFor[v1.Path](),
		reflect.TypeFor[v1.Pool](),
		reflect.TypeFor[v1.Port](),
		reflect.TypeFor[v1.Protect](),
		reflect.TypeFor[v1.Session](),
		reflect.TypeFor[v1.Settings](),
		reflect.TypeFor[v1.Snapshot](),
		reflect.TypeFor[v1.Task](),
		reflect.TypeFor[v1.TieBreak](),
		reflect.TypeFor[v1.Token](),
		reflect.TypeFor[v1.Traffic](),
		reflect.TypeFor[v1.Upload](),
		reflect.TypeFor[v1.Volume](),
		reflect.TypeFor[v1.VolumeChange](),
	} {
		assert.True(t, released.Comparable(), "%v", released)
	}
}
