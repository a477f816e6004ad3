package kathikon

import (
	"context"
	"net/http"
	"time"
)

// While a client is in use, it times its nodes in the background, and moves to a node that is twice
// as near. Clients that are equally far from all nodes stay spread over them.
const (
	firstSurvey    = time.Second            // a program that uses its client for less time sends no probes
	surveyInterval = time.Minute            // the interval quadruples up to this time, because a survey can fail while a program starts
	confirmations  = 3                      // a busy node can seem distant, so this many surveys must confirm the current node
	surveyStride   = 10                     // after that, only one interval in so many has a survey
	nearEnough     = 500 * time.Microsecond // no node can be noticeably nearer than this
	probesPerNode  = 3                      // the first one also connects
	notReady       = time.Hour              // the response time of a node that fails a probe
)

// noteSuccess records a node's response, and starts a search for the leader or a survey if one is due.
func (c *Client) noteSuccess(from int32, invites bool) {
	if len(c.nodes) == 1 || c.config.HTTP != nil {
		return
	}
	now, due := uptime(), c.surveyAt.Load()
	if c.leader.noteResponse(from, invites, now) && !c.searching.Swap(true) {
		go c.searchLeader(c.nodeIndex.Load())
	}
	if due == 0 {
		c.surveyAt.CompareAndSwap(0, int64(now+firstSurvey))
	} else if int64(now) >= due && c.surveyAt.CompareAndSwap(due, int64(now+surveyInterval)) {
		c.surveyAt.Store(int64(now + shortest(firstSurvey<<(2*clamp(c.surveys.Add(1), 1, 3)), surveyInterval)))
		if at := c.nodeIndex.Load(); c.needsSurvey(at) {
			go c.survey(at)
		}
	}
}

// needsSurvey counts an interval on the given node, and reports whether the interval has a survey.
func (c *Client) needsSurvey(at int32) bool {
	if c.surveyed.Swap(at) != at {
		c.streak.Store(0)
	}
	streak := c.streak.Add(1)
	return streak <= confirmations || streak%surveyStride == confirmations
}

func (c *Client) survey(at int32) {
	own := c.timeNode(c.nodes[at], false)
	if own < nearEnough || own == notReady {
		return
	}
	nearest, best := at, own
	for i, other := range c.nodes {
		if int32(i) == at {
			continue
		} else if took := c.timeNode(other, false); took < best {
			nearest, best = int32(i), took
		}
	}
	// This process may have been busy during the first measurement.
	if 2*best < own && 2*best < c.timeNode(c.nodes[at], false) {
		c.nodeIndex.CompareAndSwap(at, nearest)
	}
}

// searchLeader looks for another node that invites the client.
func (c *Client) searchLeader(home int32) {
	defer c.searching.Store(false)
	for i, other := range c.nodes {
		if int32(i) == home {
			continue
		} else if took := c.timeNode(other, true); took != notReady {
			c.leader.found(int32(i), home, took, c.timeNode(c.nodes[home], false))
			return
		}
	}
}

// timeNode returns a node's shortest response time on a separate connection. It returns notReady if the node is not
// ready, or if it must invite the client and does not.
func (c *Client) timeNode(to *node, mustInvite bool) time.Duration {
	separate := c.http.Transport.(*http.Transport).Clone()
	defer separate.CloseIdleConnections()
	best := notReady
	for i := 0; i < probesPerNode; i++ {
		start := time.Now()
		if isReady, invites := c.probe(separate, to); !isReady {
			c.streak.Store(0)
			return notReady
		} else if mustInvite && !invites {
			return notReady
		}
		best = shortest(best, time.Since(start))
	}
	return best
}

func (c *Client) probe(through *http.Transport, to *node) (isReady, invites bool) {
	ctx, cancel := context.WithTimeout(context.Background(), checkTimeout)
	defer cancel()
	probe, err := http.NewRequestWithContext(ctx, http.MethodGet, to.url+"/readyz", nil)
	if err != nil {
		return false, false
	}
	if cluster := c.cluster.get(); cluster != "" {
		probe.Header.Set(clusterHeader, cluster)
	}
	response, err := through.RoundTrip(probe)
	if err != nil {
		return false, false
	}
	defer response.Body.Close()
	_, err = readBody(response)
	return err == nil && response.StatusCode == http.StatusOK, hasInvitation(response)
}

func hasInvitation(response *http.Response) bool {
	return response.Header.Get("Kathikon-Direct") == "true"
}
