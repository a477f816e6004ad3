//go:build linux || darwin || freebsd

package kathikon

import (
	"fmt"
	"syscall"
)

// checkWritable returns an error unless this process can create files in the directory.
func checkWritable(directory string) error {
	const writeAndSearch = 2 | 1 // W_OK | X_OK
	return syscall.Access(directory+"/.", writeAndSearch)
}

// checkFreeSpace returns an error if less than 10% of the file system's blocks or inodes are free.
func checkFreeSpace(directory string) error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(directory, &disk); err != nil {
		return fmt.Errorf("%s: %w", directory, err)
	}
	if int64(disk.Bavail) < int64(disk.Blocks/10) || int64(disk.Ffree) < int64(disk.Files/10) {
		return fmt.Errorf("the file system of %s has less than 10%% free", directory)
	}
	return nil
}
