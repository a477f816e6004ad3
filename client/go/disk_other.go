//go:build !linux && !darwin && !freebsd

package kathikon

import "errors"

var errNoSpool = errors.New("the spool needs Linux, macOS or FreeBSD")

func checkWritable(string) error  { return errNoSpool }
func checkFreeSpace(string) error { return errNoSpool }
