package fault

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/hv"
	"ringo/node/errdefs"
	"ringo/storage/block"
	"ringo/storage/clusterpool"
	"ringo/storage/qcow2"
)

// Release 0.4 answered each of these chains with this code.
func TestTheCauseDecidesTheCode(t *testing.T) {
	for cause, want := range map[error]errcode.Code{
		block.ErrNoSpace:           errcode.NoSpace,
		block.ErrMedium:            errcode.Conflict,
		qcow2.ErrCorrupt:           errcode.Invalid,
		clusterpool.ErrLocked:      errcode.Locked,
		clusterpool.ErrUnavailable: errcode.Unavailable,
	} {
		e := Describe("start VM web", fmt.Errorf("%w: disk 0: %w", hv.ErrDisk, cause))
		require.Equal(t, want, e.Code, cause)
		require.Equal(t, want.Status(), e.Status, cause)
	}
	require.Equal(t, errcode.Internal, Describe("", block.ErrMedium).Code)
}

func TestAnAnswerHasARemedyByNameAndInWords(t *testing.T) {
	e := Describe("delete VM web", errcode.Conflict.Suggest("it is protected", remedy.EndDeleteProtection.For("web")))
	require.Equal(t, errcode.Remedy{Name: "end-delete-protection", Subject: "web"}, e.Remedy)
	require.Equal(t, "turn that off first: ringoctl vm set web delete-protection=false", e.Do)
}

func TestAnotherNodesAnswerIsPassedOn(t *testing.T) {
	theirs := Describe("add a LUN", errcode.About("b/nvme0n1", errcode.InUse.Suggest("it is in use", remedy.ShowPool)))

	same := Describe("create a pool", errcode.About("b/nvme0n1", theirs))
	require.Equal(t, "b/nvme0n1: it is in use", same.Found)

	other := Describe("update", errcode.About("node b", theirs))
	require.Equal(t, "node b: b/nvme0n1: it is in use", other.Found)
	require.Equal(t, "update", other.Asked)
	require.Equal(t, errcode.InUse, other.Code)
	require.Equal(t, remedy.ShowPool, other.Remedy)
}

func TestWrongFieldsAreListed(t *testing.T) {
	err := Fields(v1.Problem{Line: 3, Field: "memory", Message: "too little"}, v1.Problem{Line: 4, Field: "vcpus", Message: "too many"})
	e := Describe("", WithoutLines(fmt.Errorf("VM web: %w", err), nil))
	require.Equal(t, errcode.Invalid, e.Code)
	require.Equal(t, "memory: too little\nvcpus: too many", e.Found)
	require.Equal(t, []v1.Problem{{Field: "memory", Message: "too little"}, {Field: "vcpus", Message: "too many"}}, *e.Problems)
}

func TestAttachedRemedyReplacesGeneralAdvice(t *testing.T) {
	absent := errcode.NotFound.Suggest("no such volume", remedy.ListVolumes)
	err := fmt.Errorf("disk 0: %w", errcode.WithRemedy(absent, remedy.UploadVolume.For("main/web")))

	e := Describe("start VM web", err)
	require.Equal(t, errcode.NotFound, e.Code)
	require.Equal(t, "disk 0: no such volume", e.Found)
	require.Equal(t, remedy.UploadVolume.For("main/web"), e.Remedy)

	const flattened = "disk 0: no such volume; bring it from a PC with: ringoctl volume upload FILE main/web"
	require.Equal(t, flattened, Summary(err))
	require.Equal(t, flattened, Summary(e), "as another node's answer")
	require.Equal(t, flattened, SummaryWithAdvice(err))
	require.EqualError(t, Field("", "%v", err), flattened)

	require.Equal(t, "no such volume", Summary(absent))
	require.Equal(t, "no such volume; ringoctl volume list shows them", SummaryWithAdvice(absent))
}

func TestOnlyTheFullDescriptionNamesOtherVMs(t *testing.T) {
	err := fmt.Errorf("clone: %w", errdefs.WithOtherVMs(errdefs.ErrNoVM, func() string { return "there are: db, mail" }))
	require.Equal(t, "clone: no such VM", Describe("", err).Found)
	require.Equal(t, "clone: no such VM", Summary(err))
	require.Equal(t, "clone: no such VM; there are: db, mail", DescribeFully("", err).Found)
}

// A remedy may repeat a name that was read from a disk or from a backup target.
func TestAdviceIsPrintable(t *testing.T) {
	err := errcode.WithRemedy(errdefs.ErrInUse, remedy.DeleteSnapshot.ForItem("web", "a\x1bb"))
	require.Equal(t, "delete that snapshot with: ringoctl snapshot delete web a?b", Describe("", err).Do)
}
