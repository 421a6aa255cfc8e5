package readertest

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/imagefile"
)

// notFileReaders are the packages that look like readers of files, with what they do instead.
var notFileReaders = map[string]string{
	"control/backup/files":       "it only writes zip files",
	"frontend/rfb":               "speaks RFB",
	"frontend/screen":            "writes PNG",
	"frontend/web":               "unpacks files of the image",
	"boot/firmware":              "unpacks files of the image",
	"boot/unpack":                "unpacks an image that the node has checked and is about to run",
	"internal/pcinames":          "unpacks a file of the image",
	"hv/migrate":                 "reads a stream from another node",
	"control/backup/restore":     "passes the entries of a tar stream on; package backup reads them",
	"testkit/nucleusrules":       "checks the compiled nucleus",
	"control/alert":              "reads what a node has compressed",
	"control/replicated":         "reads what this node has compressed and sealed",
	"control/backup/repository":  "unpacks only what the recovery key authenticates; its own tests damage that",
	"ctl/try":                    "unpacks the template of the release",
	"ctl/try/emulator":           "prepares an emulator's disks",
	"config/vmimport":            "writes the OVF environment",
	"control/imports/vsphere":    "speaks SOAP; its own tests bound the answers",
	"control/vm/vmexport":        "writes images",
	"frontend/server":            "compresses answers",
	"memory/zpool":               "reads what it has compressed",
	"storage/iscsi":              "speaks iSCSI",
	"storage/iscsi/pdu":          "speaks iSCSI",
	"storage/nvmetcp":            "speaks NVMe/TCP",
	"storage/nfs":                "speaks NFS",
	"storage/nfs/lun":            "speaks NFS",
	"storage/smb":                "speaks SMB",
	"storage/pool":               "reads the node's own disk",
	"storage/clusterpool/remote": "speaks to other nodes",
	"storage/clusterpool":        "unpacks only what the pool's key authenticates",
	"storage/localpool":          "reads the node's own disks",
	"storage/state":              "reads the node's own disk",
}

var (
	decoderImport = regexp.MustCompile(`(?m)^(import|\t)[\w ]*"(compress/\w+|archive/\w+|encoding/xml|debug/\w+|[\w./-]+/(xz|lzma|zstd|s2|lz4/v4))"$`)
	fuzzTarget    = regexp.MustCompile(`(?m)^func Fuzz`)
	toolFolder    = regexp.MustCompile(`^cmd/mk|^qemu-tests|test$`)
	parserFolder  = regexp.MustCompile(`^(storage|boot|snapshot)/`)
	unboundedRead = regexp.MustCompile(`\b(os\.ReadFile|io\.ReadAll)\((io\.LimitReader)?`)
)

// eachSource calls f with each Go file below a folder of the project.
func eachSource(t *testing.T, folder string, f func(name string, source []byte)) {
	root := os.DirFS("../..")
	require.NoError(t, fs.WalkDir(root, folder, func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && name != "." && (e.Name()[0] == '.' || slices.Contains([]string{"build", "node_modules", "testdata"}, e.Name())):
			return fs.SkipDir
		case path.Ext(name) != ".go":
			return nil
		}
		source, err := fs.ReadFile(root, name)
		f(name, source)
		return err
	}))
}

// A package counts as a reader if it imports a decoder, or has a fuzz target among those that parse disks.
func TestListHasEveryReader(t *testing.T) {
	var names, packages []string
	for _, r := range readers() {
		names, packages = append(names, r.name), append(packages, r.packages...)
	}
	require.Subset(t, names, imagefile.UploadFormats())

	missing := map[string]bool{}
	eachSource(t, ".", func(name string, source []byte) {
		dir := path.Dir(name)
		if slices.Contains(packages, dir) || notFileReaders[dir] != "" || toolFolder.MatchString(dir) {
			return
		}
		if strings.HasSuffix(name, "_test.go") {
			missing[dir] = missing[dir] || parserFolder.MatchString(name) && fuzzTarget.Match(source)
		} else {
			imports, _, _ := strings.Cut(string(source), "\nfunc ")
			missing[dir] = missing[dir] || decoderImport.MatchString(imports)
		}
	})
	maps.DeleteFunc(missing, func(_ string, reads bool) bool { return !reads })
	require.Empty(t, missing, "add these packages to readers, or to notFileReaders")
}

func TestRingoctlReadsNoFileWithoutALimit(t *testing.T) {
	for _, folder := range []string{"ctl/cli", "ctl/command", "ctl/localfile", "api/keys", "config/ovf", "config/vmware", "control/imports/vsphere", "control/backup", "ctl/workstation"} {
		eachSource(t, folder, func(name string, source []byte) {
			for _, m := range unboundedRead.FindAllSubmatch(source, -1) {
				if len(m[2]) == 0 && !strings.HasSuffix(name, "_test.go") {
					t.Errorf("%s calls %s; use the function of package limits", name, m[1])
				}
			}
		})
	}
}
