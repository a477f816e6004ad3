package kathikon

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"
)

const maxSpoolFileBytes = 8 << 20

// Spool is a local directory whose jobs `kathikon relay --spool` delivers to the cluster. Use it
// directly to avoid waiting for a distant cluster. To spool only during an outage, set
// [Config.Spool] instead. A Spool is safe for concurrent use.
type Spool struct{ directory string }

// NewSpool returns the spool in a directory, or [ErrInvalid] if the directory is not writable.
func NewSpool(directory string) (*Spool, error) {
	absolute, err := filepath.Abs(directory)
	if err == nil {
		err = checkWritable(absolute)
	}
	if err != nil || directory == "" {
		return nil, invalid("Spool", "%q is not a writable directory (%v); kathikon relay --spool creates it", directory, err)
	}
	return &Spool{absolute}, nil
}

// Enqueue writes a job to the spool and returns its id once it is on disk. It returns [ErrInvalid]
// for a batch member, and [ErrUnavailable] if the write fails or the disk is more than 90% full.
// After [ErrOutcomeUnknown], enqueue the Job field of the [Error] again.
func (s *Spool) Enqueue(job NewJob) (string, error) {
	call, job := startCall(), job.withID()
	line, err := job.MarshalJSON()
	if err != nil {
		return "", err
	}
	if failure := s.write(call, []encodedJob{{job, line}}); failure != nil {
		failure.Job = job
		return job.ID, failure
	}
	return job.ID, nil
}

// newestFileMS is the greatest time in the names of the spool files that this process has written.
var newestFileMS atomic.Int64

// callTime is the time at which an enqueue call started, in Unix milliseconds. The relay reads this
// time from a file's name, and the cluster counts a job's delay from it.
type callTime int64

// startCall returns the current time, or a later one if that is necessary to sort the call's files
// after those of earlier calls. Only a call that writes a file uses up a millisecond, so a high rate
// of direct enqueues cannot push the names into the future.
func startCall() *callTime {
	call := callTime(time.Now().UnixMilli())
	if newest := callTime(newestFileMS.Load()); call <= newest {
		call = newest + 1
	}
	return &call
}

// nextName returns the name of the call's next file.
func (c *callTime) nextName() string {
	ms := int64(*c)
	*c++
	for newest := newestFileMS.Load(); newest < ms && !newestFileMS.CompareAndSwap(newest, ms); {
		newest = newestFileMS.Load()
	}
	return fmt.Sprintf("%013d-%s.jobs", ms, newID()[:16])
}

// write stores up to maxBulkJobs jobs in one or more files.
func (s *Spool) write(call *callTime, jobs []encodedJob) *Error {
	files := [][]byte{nil}
	for _, job := range jobs {
		line, err := spoolLine(job)
		if err != nil {
			return &Error{Kind: ErrInvalid, Detail: fmt.Sprintf("cannot spool job %s (%s): %v", job.ID, job.Task, err)}
		}
		if len(files[len(files)-1])+len(line) > maxSpoolFileBytes {
			files = append(files, nil)
		}
		files[len(files)-1] = append(files[len(files)-1], line...)
	}
	for i, text := range files {
		isVisible, err := s.writeFile(call.nextName(), text)
		if err != nil && (isVisible || i > 0) {
			return &Error{Kind: ErrOutcomeUnknown, Type: "unknown", cause: err,
				Detail: fmt.Sprintf("job %s is in the spool and may run, but the write did not finish: %v", jobs[0].ID, err)}
		} else if err != nil {
			return &Error{Kind: ErrUnavailable, Type: "unavailable", Detail: "cannot write to the spool: " + err.Error(), cause: err}
		}
	}
	return nil
}

// spoolLine converts a job's request body to a line of a spool file. The arguments and meta keep
// their bytes, because the cluster may already have stored the job.
func spoolLine(job encodedJob) ([]byte, error) {
	if job.Batch != "" {
		return nil, fmt.Errorf("it is a member of batch %s, which may finish before the job is delivered", job.Batch)
	}
	var body map[string]json.RawMessage
	if err := json.Unmarshal(job.body, &body); err != nil {
		return nil, err
	}
	if size := len(body["args"]); size > maxArgsBytes {
		return nil, fmt.Errorf("its arguments have %d bytes; the limit is %d", size, maxArgsBytes)
	}
	if meta, hasMeta := body["meta"]; hasMeta {
		body["meta_base64"], _ = json.Marshal([]byte(meta)) // encoding bytes cannot fail
	}
	delete(body, "meta")
	delete(body, "trace")
	line, err := encode(body)
	if len(line) >= maxSpoolFileBytes {
		return nil, fmt.Errorf("it has %d bytes; the limit for a spool file is %d", len(line), maxSpoolFileBytes)
	}
	return append(line, '\n'), err
}

// writeFile writes a file atomically and durably. isVisible reports whether the relay can see the
// file, which is possible even after an error.
func (s *Spool) writeFile(name string, text []byte) (isVisible bool, err error) {
	if err = checkFreeSpace(s.directory); err != nil {
		return false, err
	}
	hidden := filepath.Join(s.directory, "."+name)
	file, err := os.OpenFile(hidden, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o640)
	if err != nil {
		return false, err
	}
	defer file.Close()
	// Chmod overrides the umask, because the relay may be another user in the group.
	if err = file.Chmod(0o640); err == nil {
		_, err = file.Write(text)
	}
	if err == nil {
		err = file.Sync()
	}
	if err == nil {
		err = os.Rename(hidden, filepath.Join(s.directory, name))
	}
	if err != nil {
		_ = os.Remove(hidden) // the relay also removes old temporary files
		return false, err
	}
	directory, err := os.Open(s.directory)
	if err != nil {
		return true, err
	}
	defer directory.Close()
	return true, directory.Sync()
}
