package kathikon

import (
	"errors"
	"os"
	"path/filepath"
	"time"
)

const healthInterval = 2 * time.Second

// healthFile is the file whose existence and age tell a probe that the worker is alive.
type healthFile struct {
	path      string // empty if the worker has no health file
	log       Logger
	hasWarned bool
}

// prepare removes the file of a killed worker, and returns an error if the path is unusable.
func (h *healthFile) prepare() (err error) {
	if h.path == "" {
		return nil
	}
	if h.path, err = filepath.Abs(h.path); err != nil {
		return err
	}
	if stale, err := os.Lstat(h.path); err == nil && !stale.Mode().IsRegular() {
		return errors.New("it is not a regular file")
	}
	if err = os.Remove(h.path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	trial, err := os.CreateTemp(filepath.Dir(h.path), ".kathikon") // a probe must not see the file yet
	if err != nil {
		return err
	}
	trial.Close()
	return os.Remove(trial.Name())
}

func (h *healthFile) touch() {
	if h.path == "" {
		return
	}
	if err := os.WriteFile(h.path, nil, 0o644); err != nil && !h.hasWarned {
		h.hasWarned = true
		h.log.Warn("kathikon: cannot update the health file", "error", err)
	}
}

func (h *healthFile) remove() {
	if h.path != "" {
		_ = os.Remove(h.path) // the file may never have been created
	}
}
