package kathikon

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestSurveysAreRareUntilTheNodeChangesOrAProbeFails(t *testing.T) {
	unready := httptest.NewServer(http.NotFoundHandler())
	defer unready.Close()
	c := &Client{http: http.Client{Transport: &http.Transport{}}}
	expect := func(at int32, want string) {
		t.Helper()
		var intervals []int
		for i := 1; i <= 20; i++ {
			if c.needsSurvey(at) {
				intervals = append(intervals, i)
			}
		}
		if fmt.Sprint(intervals) != want {
			t.Errorf("the intervals %v had a survey instead of %s", intervals, want)
		}
	}
	expect(0, "[1 2 3 13]")
	expect(0, "[3 13]")
	expect(1, "[1 2 3 13]")
	c.timeNode(&node{url: unready.URL}, false)
	expect(1, "[1 2 3 13]")
}
