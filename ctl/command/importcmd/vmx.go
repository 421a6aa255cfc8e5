package importcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"ringo/control/imports/vmsource"
	"ringo/ctl/localfile"
	"ringo/internal/charset"
	"ringo/storage/diskimage"
)

// FindVMX returns the .vmx file, or a template's .vmtx file, that name refers
// to. name is that file or its folder. FindVMX returns "" if name is any other
// file.
func FindVMX(name string) (string, error) {
	if info, err := os.Stat(name); err != nil || !info.IsDir() {
		if err != nil || !vmsource.IsVMX(filepath.Base(name)) {
			return "", err
		}
		return filepath.EvalSymlinks(name)
	}
	names, err := namesIn(name)
	if err != nil {
		return "", err
	}
	if names = vmsource.VMXFiles(names); len(names) != 1 {
		return "", fmt.Errorf("the folder %s has %d .vmx files or templates; name the file to import", name, len(names))
	}
	return filepath.Join(name, names[0]), nil
}

func namesIn(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

// vmxSource returns the VM of a .vmx file. It reads nothing outside that file's folder.
func vmxSource(file string) vmsource.Source {
	return vmsource.VMX(&folder{localfile.Folder{Path: filepath.Dir(file)}}, filepath.Base(file), file, charset.ToUTF8)
}

// folder is a vmsource.Folder on this PC.
type folder struct{ files localfile.Folder }

func (f *folder) Names(_ context.Context, dir string) ([]string, error) {
	return namesIn(filepath.Join(f.files.Path, filepath.FromSlash(dir)))
}

func (f *folder) Open(ctx context.Context, name string) (diskimage.File, string, error) {
	f.files.Context = ctx
	file, err := f.files.Open(name)
	if err != nil {
		return file, "", err
	}
	info, err := f.files.Files[len(f.files.Files)-1].Stat()
	if err != nil {
		return file, "", err
	}
	absolute, err := filepath.Abs(filepath.Join(f.files.Path, name))
	return file, fmt.Sprint(absolute, " ", info.Size(), info.ModTime().UnixNano()), err
}

func (f *folder) CloseFiles() {
	f.files.Close()
	f.files.Files = nil
}
