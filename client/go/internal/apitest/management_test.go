// Tests the parts of the management calls that the conformance rows cannot express.
package kathikon_test

import (
	"context"
	"errors"
	"testing"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
)

func TestASelectionIsReusableAndItsChangesAreRecorded(t *testing.T) {
	client, recorder := kathikontest.Recorded(t)
	mail := client.Jobs().Queue("mail")
	for _, tag := range []string{"a", "b"} {
		if _, err := mail.Tag(tag).RetryAll(context.Background()); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := mail.Tag("a").Tag("b").RetryAll(context.Background()); !errors.Is(err, kathikon.ErrInvalid) {
		t.Errorf("a second tag gives %v", err)
	}
	if _, err := mail.Count(context.Background()); err == nil || len(recorder.Calls()) != 2 {
		t.Errorf("a count gives %v, and the calls are %v", err, recorder.Calls())
	}
	must(mail.CancelAll(context.Background()))
	expect(t, "[POST /v1/jobs/cancel]", recorder.Calls()[2:])
}

func TestARetryCountsTheJobsThatItResumes(t *testing.T) {
	there := serve(t, says(200, "application/json", `{"id":"7","state":"available","resumed":2}`))
	expect(t, "2", must(clientOf(t, kathikon.Config{URL: there.URL}).RetryCounted(soon(t), "7")))
}
