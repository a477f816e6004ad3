package kathikon

import (
	"encoding/json"
	"errors"
	"net/http"
	"time"
)

const largeResultBytes, maxLargeRetries = 4096, 4

// reporter sends a pool's outcomes until the cluster confirms them.
type reporter struct {
	*pool
	routes       map[string]*coalescer // the bulk routes, by the verb of an outcome
	largeRetries chan struct{}         // a semaphore; see resend
}

// report sends a job's outcome and retries until a node responds. If the cluster rejects the
// outcome as invalid, report sends a simplified outcome instead. It returns the job's new state, or ""
// if the outcome was not recorded.
func (p *reporter) report(r *Running, ending *outcome) string {
	isSimplest, stored, send := false, receipt{}, p.send
	for pause := minBackoff; p.lifetime.Err() == nil; pause = shortest(2*pause, maxBackoff) {
		switch err := send(r, ending, &stored); {
		case err == nil:
			return stored.State
		case errors.Is(err, ErrInvalid) && !isSimplest:
			p.log.Warn("kathikon: the cluster rejected the outcome; reporting it again without its result, delay or reason", "job", r.ID, "error", err)
			ending, isSimplest = ending.simplified(err), ending.fields["result"] == nil
		case isTransient(err) || errors.Is(err, ErrRefused):
			p.warnEvery("cannot report the outcome yet", 5*time.Second, err)
			sleep(p.lifetime, pause)
			send = p.resend
		default:
			p.log.Warn("kathikon: the outcome was not recorded", "job", r.ID, "error", err)
			return ""
		}
	}
	return ""
}

// resend is like send, but large results take turns. If they all shared a narrow link, they would all
// time out again.
func (p *reporter) resend(r *Running, ending *outcome, stored *receipt) error {
	if result, _ := ending.fields["result"].(json.RawMessage); len(result) > largeResultBytes {
		p.largeRetries <- struct{}{}
		defer func() { <-p.largeRetries }()
	}
	return p.send(r, ending, stored)
}

// send sends a job's outcome. Completions and releases share a request with those of other jobs.
func (p *reporter) send(r *Running, ending *outcome, stored *receipt) error {
	single := request{method: http.MethodPost, path: jobPath(r.ID, "/"+ending.verb), body: ending.body(r.Token)}
	route := p.routes[ending.verb]
	if route == nil {
		return p.client.call(p.lifetime, single, stored)
	}
	row := `{"id":"` + r.ID + `","token":"` + r.Token + `"` // neither needs escaping
	if result, hasResult := ending.fields["result"].(json.RawMessage); hasResult {
		row += `,"result":` + string(result)
	}
	return route.call(p.lifetime, single, []byte(row+"}"), stored)
}
