package kathikon

// This file finds the jobs that must follow a spooled job. See "Keep the order" in
// client/writing-a-client.md.

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

const (
	scanFiles = 256 // the most markers or files that one check reads
	scanBytes = 1 << 20
	markTries = 8
)

func plainID(id string) string { return strings.ToLower(strings.ReplaceAll(id, "-", "")) }

// idSet holds job ids in the form of plainID. The nil set stands for all ids.
type idSet map[string]bool

func (ids idSet) hasDependencyOf(job encodedJob) bool {
	for _, id := range job.After {
		if ids == nil || ids[plainID(id)] {
			return true
		}
	}
	return false
}

func (s *Spool) markerDirectory(queue string) string {
	name := strings.Map(func(r rune) rune {
		if r == '/' {
			return '+'
		} else if r <= ' ' || r > '~' { // the padding that a node removes
			return -1
		}
		return r
	}, queue)
	return filepath.Join(s.directory, or(name, "default")+".ordered")
}

func syncDirectory(path string) error {
	directory, err := os.Open(path)
	if err != nil {
		return err
	}
	defer directory.Close()
	return directory.Sync()
}

// mark creates the marker for the published file name in a marker directory.
func (s *Spool) mark(markers, name string) error {
	err := os.Mkdir(markers, 0o700)
	if err == nil {
		var spool fs.FileInfo
		if spool, err = os.Stat(s.directory); err == nil {
			err = os.Chmod(markers, spool.Mode().Perm()|0o070)
		}
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	marker, err := os.OpenFile(filepath.Join(markers, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o640)
	if err == nil {
		err = marker.Close()
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncDirectory(markers)
}

// mayHave reports whether test holds for a job file or marker in a directory, or whether the
// directory has too many to tell.
func mayHave(path string, test func(name string) bool) bool {
	directory, err := os.Open(path)
	if err == nil {
		defer directory.Close()
	}
	for count := 0; err == nil; {
		var names []string
		names, err = directory.Readdirnames(1)
		if len(names) == 1 && strings.HasSuffix(names[0], ".jobs") && names[0][0] != '.' {
			if count++; count > scanFiles || test(names[0]) {
				return true
			}
		}
	}
	return !errors.Is(err, io.EOF) && !errors.Is(err, fs.ErrNotExist)
}

// isWaiting reports whether one of the markers may belong to an undelivered file. It removes stale
// markers.
func (s *Spool) isWaiting(markers string) bool {
	found := mayHave(markers, func(name string) bool {
		if _, err := os.Lstat(filepath.Join(s.directory, name)); !errors.Is(err, fs.ErrNotExist) {
			return true
		}
		_ = os.Remove(filepath.Join(markers, name)) // another process may be faster
		return false
	})
	if !found {
		_ = os.Remove(markers) // fails if another process has added a marker
	}
	return found
}

// spooledIDs returns the ids of the undelivered jobs, or nil if the spool is too large or unreadable.
func (s *Spool) spooledIDs() idSet {
	ids, size := idSet{}, int64(0)
	var pattern *regexp.Regexp
	if mayHave(s.directory, func(name string) bool {
		var text []byte
		about, err := os.Lstat(filepath.Join(s.directory, name))
		if err == nil && about.Mode().IsRegular() {
			if size += about.Size(); size > scanBytes {
				return true
			}
			text, err = os.ReadFile(filepath.Join(s.directory, name))
		}
		if pattern == nil {
			pattern = regexp.MustCompile(`"id": *"([0-9A-Fa-f-]{32,36})"`)
		}
		for _, match := range pattern.FindAllSubmatch(text, -1) {
			ids[plainID(string(match[1]))] = true
		}
		return err != nil && !errors.Is(err, fs.ErrNotExist)
	}) {
		return nil
	}
	return ids
}

// followers returns the indexes of the jobs that must go to the spool, because they follow an
// undelivered job.
func (c *Client) followers(jobs []encodedJob) map[int]bool {
	if c.spool == nil {
		return nil
	}
	found, waiting, ids := map[int]bool{}, map[string]bool{}, idSet{}
	for i, job := range jobs {
		if len(job.After) > 0 && c.canSpool(jobs[i:i+1]) {
			ids = c.spool.spooledIDs()
			break
		}
	}
	for i, job := range jobs {
		if !c.canSpool(jobs[i : i+1]) {
			continue
		}
		follows := ids.hasDependencyOf(job)
		if job.GroupOrdered {
			markers := c.spool.markerDirectory(job.Queue)
			isWaiting, isKnown := waiting[markers]
			follows = follows || isWaiting || !isKnown && c.spool.isWaiting(markers)
			waiting[markers] = follows
		}
		if follows {
			found[i] = true
		}
		if follows && ids != nil {
			ids[plainID(job.ID)] = true
		}
	}
	return found
}

// divert spools jobs that must follow a spooled job.
func (c *Client) divert(call *fileNames, jobs []encodedJob) error {
	failure := c.spool.write(call, jobs)
	if failure == nil {
		return nil
	} else if failure.Kind == ErrUnavailable {
		failure.Detail = "a job must follow a spooled job: " + failure.Detail
	}
	return failure
}
