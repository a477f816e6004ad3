// Tests what the client writes to a spool. The shop application tests the delivery by a real relay.
package kathikon_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
)

// spooled returns the names and contents of a spool's files, in the relay's order.
func spooled(directory string) (names, contents []string) {
	for _, file := range must(os.ReadDir(directory)) {
		if file.IsDir() {
			continue
		}
		names = append(names, file.Name())
		contents = append(contents, string(must(os.ReadFile(filepath.Join(directory, file.Name())))))
	}
	return names, contents
}

func TestAJobIsSpooledAsItWasGivenWithTheTimeOfTheCall(t *testing.T) {
	ctx, directory, received := soon(t), t.TempDir(), make(chan int64, 1)
	there := serve(t, func(w http.ResponseWriter, r *http.Request) {
		now := time.Now().UnixMilli()
		time.Sleep(20 * time.Millisecond) // separates the time of the call from the time of the write
		received <- now
		refuses(507, "nospace")(w, r)
	}, made)
	client := clientOf(t, kathikon.Config{URL: there.URL, Spool: directory})
	id := strings.Repeat("1", 32)
	job := kathikon.NewJob{Task: "w", Args: "<a>", Options: kathikon.Options{ID: id, Delay: time.Minute, Meta: 1, Trace: "00-trace"}}
	first, second := must(client.Enqueue(ctx, job)), must(client.Enqueue(ctx, job))
	expect(t, id+" spooled new", first.ID, first.Outcome, second.Outcome)
	expect(t, `{"args":"<a>","id":"`+id+`","meta":1,"schedule_in_ms":60000,"trace":"00-trace","worker":"w"}`, there.received()[0])
	names, contents := spooled(directory)
	expect(t, `1 {"args":"<a>","id":"`+id+`","meta_base64":"MQ==","schedule_in_ms":60000,"worker":"w"}`, len(names), contents[0])
	expect(t, "true", must(strconv.ParseInt(names[0][:13], 10, 64)) <= <-received)
	expect(t, "-rw-r-----", must(os.Stat(filepath.Join(directory, names[0]))).Mode())
}

func TestAnOutageIsSpooledInOrderWithinTheRelaysLimits(t *testing.T) {
	ctx, directory := soon(t), t.TempDir()
	client := clientOf(t, kathikon.Config{URL: serve(t, refuses(503, "unavailable")).URL, Spool: directory, Timeout: 100 * time.Millisecond})
	var jobs []kathikon.NewJob
	for i := 0; i < 2001; i++ {
		jobs = append(jobs, kathikon.NewJob{Task: "w", Args: i})
	}
	expect(t, "2001", must(client.EnqueueMany(ctx, jobs)).Spooled)
	must(must(kathikon.NewSpool(directory)).Enqueue(kathikon.NewJob{Task: "w", Args: 2001}))
	names, contents := spooled(directory)
	expect(t, "4", len(names))
	for i, wanted := range []string{`1000 {"args":0`, `1000 {"args":1000`, `1 {"args":2000`, `1 {"args":2001`} {
		start, _, _ := strings.Cut(contents[i], ",")
		expect(t, wanted, strings.Count(contents[i], "\n"), start)
	}
	expect(t, names[0][:13], names[2][:13]) // later files of a call do not postpone their jobs
}

func TestWhatCannotBeSpooledIsAnError(t *testing.T) {
	ctx, directory := soon(t), t.TempDir()
	url := serve(t, refuses(507, "nospace")).URL
	client := clientOf(t, kathikon.Config{URL: url, Spool: directory})
	_, member := client.Enqueue(ctx, kathikon.NewJob{Task: "w", Options: kathikon.Options{Batch: "1"}})
	_, large := client.Enqueue(ctx, kathikon.NewJob{Task: "w", Args: strings.Repeat("x", 1<<20)})
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	_, late := client.Enqueue(cancelled, kathikon.NewJob{Task: "w"})
	expect(t, "true true true", errors.Is(member, kathikon.ErrFull), errors.Is(large, kathikon.ErrInvalid), errors.Is(late, context.Canceled))
	expect(t, "<nil>", os.Remove(directory)) // succeeds only if the directory is empty
	_, gone := client.Enqueue(ctx, kathikon.NewJob{Task: "w"})
	expect(t, "true true", errors.Is(gone, kathikon.ErrFull), strings.Contains(gone.Error(), "cannot write to the spool"))
}

func TestABulkEnqueueSpoolsOnlyTheJobsThatDidNotFit(t *testing.T) {
	directory := t.TempDir()
	there := serve(t, says(207, "application/json", `{"new":1,"errors":[{"line":2,"status":507}]}`))
	made := must(clientOf(t, kathikon.Config{URL: there.URL, Spool: directory}).EnqueueMany(soon(t), []kathikon.NewJob{{Task: "stored"}, {Task: "left"}}))
	_, contents := spooled(directory)
	expect(t, `1 1 {"args":{},"id":"`+made.IDs[1]+`","worker":"left"}`, made.New, made.Spooled, contents[0])
}

func TestOrderedJobsFollowASpooledJobOfTheSameCall(t *testing.T) {
	there := serve(t, says(207, "application/json", `{"new":999,"errors":[{"line":1000,"status":507}]}`))
	jobs := make([]kathikon.NewJob, 2000)
	for i := range jobs {
		jobs[i].Task, jobs[i].Group, jobs[i].GroupOrdered = "w", "g", true
	}
	made := must(clientOf(t, kathikon.Config{URL: there.URL, Spool: t.TempDir()}).EnqueueMany(soon(t), jobs))
	expect(t, "999 1001", made.New, made.Spooled)
	jobs[999].GroupOrdered = false // no job has to follow an unordered one
	made = must(clientOf(t, kathikon.Config{URL: there.URL, Spool: t.TempDir()}).EnqueueMany(soon(t), jobs))
	expect(t, "1998 2", made.New, made.Spooled)
}

func TestAnUnusableSpoolInTheEnvironmentIsAnError(t *testing.T) {
	t.Setenv("KATHIKON_SPOOL", "/no/such/directory")
	_, err := kathikon.NewClient(kathikon.Config{})
	expect(t, "true true", errors.Is(err, kathikon.ErrInvalid), strings.Contains(fmt.Sprint(err), "KATHIKON_SPOOL"))
	must(kathikon.NewClient(kathikon.Config{Spool: t.TempDir()}))
}

func TestAClientOfATestNodeIgnoresTheEnvironmentsSpool(t *testing.T) {
	directory := t.TempDir()
	t.Setenv("KATHIKON_SPOOL", directory)
	var client *kathikon.Client
	t.Run("while the node runs", func(t *testing.T) {
		client = clientOf(t, kathikon.Config{URL: kathikontest.Node(t), Timeout: 100 * time.Millisecond})
	})
	_, err := client.Enqueue(soon(t), kathikon.NewJob{Task: "w"})
	names, _ := spooled(directory)
	expect(t, "true []", err != nil, names)
}

func TestAnInvalidIDInTheSpoolPointsToTheKey(t *testing.T) {
	_, err := must(kathikon.NewSpool(t.TempDir())).Enqueue(kathikon.NewJob{Task: "w", Options: kathikon.Options{ID: "order-7"}})
	expect(t, "true", err != nil && strings.Contains(err.Error(), "use the option Key"))
}
