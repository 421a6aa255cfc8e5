package workstation

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
)

// DataFolder returns the folder for name in the user's data directory.
func DataFolder(name string) (string, error) {
	dir, err := userData()
	if err != nil {
		return "", fmt.Errorf("where to keep disks and keys is not known, name a folder by --data: %w", err)
	}
	return filepath.Join(dir, "ringo", name), nil
}

func userData() (string, error) {
	switch runtime.GOOS {
	case "windows":
		return os.UserCacheDir() // not the roaming profile
	case "darwin":
		return os.UserConfigDir()
	}
	if dir := os.Getenv("XDG_DATA_HOME"); filepath.IsAbs(dir) {
		return dir, nil
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, ".local", "share"), err
}
