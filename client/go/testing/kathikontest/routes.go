package kathikontest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"

	kathikon "kathikon.example/kathikon.git/client/go"
)

type object = map[string]any

var (
	plainCall  = regexp.MustCompile(`^(PUT /v1/schedules/[^/]+|POST /v1/jobs/[^/]+/(cancel|retry)|DELETE /v1/jobs/[^/]+)$`)
	manageCall = regexp.MustCompile(`^(POST /v1/(declare|jobs/(cancel|retry|delete)|(queues|schedules)/.+/(pause|resume))|DELETE /v1/schedules/.+)$`)
	endBatch   = regexp.MustCompile(`^POST /v1/batches/([^/]+)/(close|cancel)$`)
	readBatch  = regexp.MustCompile(`^(?:GET|POST) /v1/batches/([^/]+)/(results|membership)$`)
	listBefore = regexp.MustCompile(`^GET /v1/jobs/([^/]+)/before$`)
)

// RoundTrip implements [http.RoundTripper] by recording the request and faking a node's response.
func (r *Recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	body, err := r.respond(request)
	if _, isInjected := err.(*kathikon.Error); isInjected {
		return nil, err // the client would retry an error response
	}
	response := httptest.NewRecorder()
	response.Header().Set("Content-Type", "application/json")
	if err != nil {
		response.Header().Set("Content-Type", "application/problem+json")
		response.WriteHeader(http.StatusBadRequest)
		body = object{"title": err.Error()}
	}
	encoder := json.NewEncoder(response)
	encoder.SetEscapeHTML(false)
	err = encoder.Encode(body)
	return response.Result(), err
}

func (r *Recorder) respond(request *http.Request) (object, error) {
	call := request.Method + " " + request.URL.Path
	if match := listBefore.FindStringSubmatch(call); match != nil {
		return r.before(match[1]), nil
	} else if match := readBatch.FindStringSubmatch(call); match != nil {
		return object{"jobs": records(r.members(match[1]), true)}, nil // no job is missing
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch match := endBatch.FindStringSubmatch(call); {
	case call == "POST /v1/jobs":
		return r.addJobs(request.Body)
	case call == "POST /v1/batches":
		r.calls = append(r.calls, call)
		return r.openBatch(request)
	case match != nil:
		if found := r.batches[match[1]]; found != nil && found.state != "cancelled" {
			found.state = map[string]string{"close": "closed", "cancel": "cancelled"}[match[2]]
		}
	case manageCall.MatchString(call) && !isCount(call, request.Body):
	case !plainCall.MatchString(call):
		return nil, fmt.Errorf("%s needs a real response, which Recorded cannot provide; use Node", call)
	}
	r.calls = append(r.calls, call)
	return object{}, nil
}

// isCount reports whether a request counts jobs, which is the dry run of a retry.
func isCount(call string, source io.Reader) bool {
	var body struct{ Dry bool }
	return call == "POST /v1/jobs/retry" && source != nil && json.NewDecoder(source).Decode(&body) == nil && body.Dry
}

func firstAttempt() kathikon.Info { return kathikon.Info{Queue: "default", Attempt: 1, MaxAttempts: 1} }

// idFor returns the id that a node derives from an idempotency key.
func idFor(key string) string {
	return kathikon.NewTask[any, any]("").Job(nil, kathikon.Options{Key: key}).ID
}

// addJobs records the jobs in a request body. The caller must hold the lock.
func (r *Recorder) addJobs(body io.Reader) (object, error) {
	var failure error
	if len(r.failures) > 0 {
		failure, r.failures = r.failures[0], r.failures[1:]
	}
	if errors.Is(failure, kathikon.ErrUnavailable) {
		return nil, failure
	}
	counts, lastID, outcome := map[string]int{}, "", ""
	for lines := json.NewDecoder(body); lines.More(); counts[outcome]++ {
		job := firstAttempt()
		if err := lines.Decode(&job); err != nil {
			return nil, err
		}
		lastID, outcome = job.ID, r.add(job)
	}
	return object{"id": lastID, "state": "available", "outcome": outcome, "new": counts["new"], "exists": counts["exists"]}, failure
}

// openBatch records a batch, or finds the one with the same id. The caller must hold the lock.
func (r *Recorder) openBatch(request *http.Request) (object, error) {
	callback := firstAttempt()
	opened := &batch{ID: idFor(request.Header.Get("Idempotency-Key")), When: "succeeded", Callback: &callback, state: "open"}
	if err := json.NewDecoder(request.Body).Decode(opened); err != nil {
		return nil, err
	}
	if callback.Task == "" {
		opened.Callback = nil
	} else {
		callback.ID = idFor("callback:" + opened.ID)
	}
	if r.batches == nil {
		r.batches = map[string]*batch{}
	}
	if earlier := r.batches[opened.ID]; earlier != nil {
		opened = earlier
	}
	r.batches[opened.ID] = opened
	response := object{"id": opened.ID, "state": opened.state, "job_id": callback.ID}
	if opened.state == "cancelled" {
		response["state"], response["need"] = "failed", ^uint32(0)
	}
	return response, nil
}

// before returns the page of a job's upstream jobs: its batch's members, or its dependencies.
func (r *Recorder) before(id string) object {
	r.mu.Lock()
	var upstream batch
	for _, one := range r.batches {
		if one.Callback != nil && one.Callback.ID == id {
			upstream = *one
		}
	}
	r.mu.Unlock()
	if upstream.ID != "" {
		return object{"kind": "batch", "batch": r.summary(upstream), "jobs": records(r.members(upstream.ID), false)}
	}
	for _, job := range r.Enqueued() {
		if job.ID == id && len(job.After) > 0 {
			var jobs []kathikon.Info
			for _, dependency := range job.After {
				jobs = append(jobs, r.find(func(one kathikon.Info) bool { return one.ID == dependency })...)
			}
			return object{"kind": "jobs", "jobs": records(jobs, false), "gone": len(job.After) - len(jobs)}
		}
	}
	return object{"kind": "nothing"}
}

// records returns jobs as a node lists them, which is without the payloads that they lack.
func records(jobs []kathikon.Info, withArgs bool) (list []object) {
	for _, job := range jobs {
		record := object{"id": job.ID, "worker": job.Task, "queue": job.Queue, "state": job.State, "attempts": job.Attempts,
			"max_attempts": job.MaxAttempts, "priority": job.Priority, "tags": job.Tags, "batch": job.Batch, "group": job.Group, "errors": job.Errors}
		for name, payload := range map[string]json.RawMessage{"args": job.Args, "result": job.Result, "meta": job.Meta} {
			if payload != nil && (name != "args" || withArgs) {
				record[name] = payload
			}
		}
		list = append(list, record)
	}
	return list
}
