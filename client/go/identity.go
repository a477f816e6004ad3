package kathikon

import "sync"

const clusterHeader = "Kathikon-Cluster"

// clusterID is the id of the cluster that a client has met. The client sends the id with each
// request, so that a node of another cluster at a reused address cannot take its jobs.
type clusterID struct {
	mu     sync.Mutex
	id     string
	others map[*node]string // the clusters of the nodes that have rejected id since the latest success
}

func (i *clusterID) get() string {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.id
}

// confirm remembers the id in a successful response, if the response has one.
func (i *clusterID) confirm(id string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.id, i.others = or(id, i.id), nil
}

// reject notes that a node of the cluster theirs has rejected the id ours. If all the nodes belong to
// that cluster, reject adopts its id and returns true.
func (i *clusterID) reject(by *node, ours, theirs string, nodes []*node) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if ours != i.id || theirs == "" {
		return false
	}
	if i.others == nil {
		i.others = map[*node]string{}
	}
	i.others[by] = theirs
	for _, one := range nodes {
		if i.others[one] != theirs {
			return false
		}
	}
	i.id, i.others = theirs, nil
	return true
}

// noteOtherCluster handles a response from a node of another cluster.
func (c *Client) noteOtherCluster(by *node, ours, theirs string) {
	if c.cluster.reject(by, ours, theirs, c.nodes) {
		c.log.Warn("kathikon: all addresses now belong to another cluster, which was probably restored or reinstalled; continuing with that cluster",
			"previous", ours, "cluster", theirs)
	}
}
