// A program that reads the recorder's calls as release 0.7.0 lists them. It must pass with every later package.
package program

import (
	"context"
	"strings"
	"testing"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
)

func TestABulkActionIsRecordedOncePerState(t *testing.T) {
	client, recorder := kathikontest.Recorded(t)
	jobs := client.Jobs().Tag("a")
	for _, action := range []func(context.Context) (kathikon.BulkResult, error){
		jobs.CancelAll, jobs.States("available", "retryable").CancelAll, jobs.States("executing", "available").DeleteAll,
	} {
		if _, err := action(context.Background()); err != nil {
			t.Fatal(err)
		}
	}
	if strings.Join(recorder.Calls(), "") != strings.Repeat("POST /v1/jobs/cancel", 7+2)+strings.Repeat("POST /v1/jobs/delete", 2) {
		t.Errorf("the calls are %v", recorder.Calls())
	}
}
