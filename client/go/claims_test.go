package kathikon

import (
	"context"
	"fmt"
	"testing"
	"time"
)

// afterFullClaim returns the state of a session with eight slots whose first claim was full.
func afterFullClaim(isAmple bool) *claims {
	session := &claims{limit: 1}
	session.finish(session.begin(8, 0), 8, false, isAmple)
	return session
}

func TestOneOfSeveralOpenClaimsRequestsExtraJobsAndAtMostOneForEachOfItsSlots(t *testing.T) {
	session := afterFullClaim(false)
	if got := fmt.Sprint(session.begin(2, 7).prefetch, session.canBegin(), session.begin(6, 7).prefetch); got != "2 true 0" {
		t.Errorf("got %s", got)
	}
}

func TestAmplePrefetchingSendsOneClaimAtATime(t *testing.T) {
	session := afterFullClaim(true)
	if got := fmt.Sprint(session.begin(2, 50).prefetch, session.canBegin()); got != "50 false" {
		t.Errorf("got %s", got)
	}
}

func TestOnlyDeliveredExtraJobsMakePrefetchingAmple(t *testing.T) {
	prefetch := prefetcher{limit: 10, meanTime: time.Microsecond}
	var targets []int
	for _, extra := range []int{0, 0, 0, 1, 0, 1, 0} {
		prefetch.noteClaim(extra, true, 4)
		targets = append(targets, prefetch.target)
	}
	if got := fmt.Sprint(targets); got != "[1 1 1 3 3 7 7]" {
		t.Errorf("got %s", got)
	}
}

func TestNoClaimStartsWhileHeartbeatsLookForTheJobsOfAnUndecodableClaim(t *testing.T) {
	p := newPool(context.Background(), NewWorker(nil, WorkerConfig{Concurrency: 3}), nil, 0)
	p.session = "open"
	one := p.claimer.claims.begin(3, 0)
	if p.claimer.failed(one, errUndecodable) != nil || p.claimer.failed(one, errUndecodable) == nil || one.isOpen {
		t.Fatal("the claim was not repeated once and then closed")
	}
	if p.claimer.canClaim() {
		t.Error("the worker would lease more jobs that it cannot read")
	}
}

func TestPrefetchedJobsLeaveReservedSlotsToTheJobsOfAnOpenClaim(t *testing.T) {
	p := newPool(context.Background(), NewWorker(nil, WorkerConfig{Concurrency: 3}), nil, 0)
	p.slots.busy, p.claimer.claims.reserved = 1, 2
	p.claimer.prefetch.buffer = []*Running{{since: time.Now().Add(time.Hour)}}
	if p.claimer.startPrefetched(); len(p.claimer.prefetch.buffer) != 1 {
		t.Error("the prefetched job has started")
	}
}
