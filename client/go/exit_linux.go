package kathikon

import (
	"syscall"
	"unsafe"
)

// waitForExit blocks until a child process exits, without reaping it. It reports whether it could
// wait.
func waitForExit(pid int) bool {
	const byPID = 1     // P_PID
	var info [16]uint64 // siginfo_t
	for {
		_, _, errno := syscall.Syscall6(syscall.SYS_WAITID, byPID, uintptr(pid), uintptr(unsafe.Pointer(&info)), syscall.WEXITED|syscall.WNOWAIT, 0, 0)
		if errno != syscall.EINTR {
			return errno == 0
		}
	}
}
