package kathikon

import (
	"errors"
	"fmt"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"time"
)

const maxPools = 64

// plan validates the worker and divides it into pools. A pool's plan is a copy of the worker with one
// client, the queues that share its slots, and the number of those slots.
func (w *Worker) plan() (pools []*Worker, err error) {
	queues := w.queues()
	if err = w.validate(queues); err != nil {
		return nil, err
	}
	shared, required := map[*Client]*Worker{}, map[*Worker]bool{}
	for _, queue := range queues {
		name, _, _ := strings.Cut(queue, "=")
		slots, isSeparate := w.QueueConcurrency[name]
		clients := w.clientsOf(name)
		isUnnamed := len(clients) == 0
		if isUnnamed { // any task that the worker serves can have jobs in such a queue
			clients = w.elsewhere(w.clientsOf(queues...))
			if w.client != nil || len(clients) == 0 {
				clients = append(clients, w.client)
			}
		}
		isExclusive := isSeparate || isUnnamed
		if isExclusive {
			clients = distinct(clients)
		}
		for _, client := range clients {
			if client == nil {
				return nil, invalid("client", "the worker needs a client for the queue %s", name)
			}
			plan := shared[client]
			if plan == nil || isSeparate {
				own := *w
				own.client, own.Queues, own.Concurrency = client, nil, or(slots, w.Concurrency)
				plan, pools = &own, append(pools, &own)
			}
			if isExclusive {
				plan.exclusive = append(plan.exclusive, name)
			}
			if isUnnamed && client != w.client {
				plan.optional = append(plan.optional, name)
			} else {
				required[plan] = true
			}
			if plan.Queues = append(plan.Queues, queue); !isSeparate {
				shared[client] = plan
			}
		}
	}
	if len(required) > maxPools {
		return nil, invalid("QueueConcurrency", "the queues and clients need %d pools, but the limit is %d; use several workers", len(pools), maxPools)
	}
	for _, plan := range pools {
		if len(plan.Queues) > maxClaimQueues {
			return nil, invalid("Queues", "the worker has %d queues, but the limit is %d; split them between several workers", len(plan.Queues), maxClaimQueues)
		}
		if len(w.Queues) == 0 && len(plan.Queues) > 1 && !hasWeights(plan.Queues) {
			for i := range plan.Queues {
				plan.Queues[i] += "=1"
			}
		}
	}
	return pools, nil
}

func hasWeights(queues []string) bool { return strings.Contains(strings.Join(queues, ""), "=") }

// queues returns the configured queues, or else the queues of the tasks and of QueueConcurrency.
func (w *Worker) queues() (found []string) {
	if len(w.Queues) > 0 {
		return w.Queues
	}
	names := map[string]bool{}
	for _, one := range w.handlers {
		for name := range one.queues {
			names[name] = true
		}
	}
	for name := range w.QueueConcurrency {
		names[name] = true
	}
	for name := range names {
		found = append(found, name)
	}
	sort.Strings(found)
	return found
}

// namesOf returns the set of the queues' names, without their weights.
func namesOf(queues []string) map[string]bool {
	names := map[string]bool{}
	for _, queue := range queues {
		name, _, _ := strings.Cut(queue, "=")
		names[name] = true
	}
	return names
}

// clientsOf returns the clients of the tasks that use these queues, in the order of their registration.
func (w *Worker) clientsOf(queues ...string) (clients []*Client) {
	names, used := namesOf(queues), map[*Client]bool{}
	for key, one := range w.handlers {
		for name := range one.queues {
			if names[name] {
				used[or(key.client, w.client)] = true
			}
		}
	}
	for _, client := range append([]*Client{w.client}, w.bound...) {
		if used[client] {
			clients, used[client] = append(clients, client), false
		}
	}
	return clients
}

// elsewhere returns the clients that share no address with the worker's own client.
func (w *Worker) elsewhere(clients []*Client) (found []*Client) {
	for _, client := range clients {
		if w.client == nil || !client.sharesAddress(w.client) {
			found = append(found, client)
		}
	}
	return found
}

// distinct returns one client for each cluster and access. It prefers more addresses, which survive more
// failures.
func distinct(clients []*Client) (found []*Client) {
next:
	for _, client := range clients {
		for i, other := range found {
			if client != nil && other != nil && other.sharesAddress(client) && other.access() == client.access() {
				if len(client.nodes) > len(other.nodes) {
					found[i] = client
				}
				continue next
			}
		}
		found = append(found, client)
	}
	return found
}

// dropQueues stops serving the selected queues. The caller must hold the lock.
func (p *pool) dropQueues(isDropped func(name string) bool) {
	var kept []string
	for _, queue := range p.Queues {
		if name, _, _ := strings.Cut(queue, "="); !isDropped(name) {
			kept = append(kept, queue)
		}
	}
	if p.Queues = kept; len(kept) == 0 {
		p.goQuiet()
	}
}

// dropForbidden stops serving an optional queue for which the cluster has rejected a claim, so that the
// pool's other queues are still served. It reports whether it did so.
func (p *pool) dropForbidden(err error) (hasDropped bool) {
	if queue := asError(err).queue; namesOf(p.optional)[queue] {
		p.set(func() {
			count := len(p.Queues)
			p.dropQueues(func(name string) bool { return name == queue && count > 1 })
			hasDropped = len(p.Queues) < count
		})
		p.warnEvery("not serving the queue "+queue, time.Minute, err)
	}
	return hasDropped
}

// logUnusedLimits warns about each queue in QueueConcurrency that may be misspelled.
func (w *Worker) logUnusedLimits() {
	for name := range w.QueueConcurrency {
		isUsed, why := namesOf(w.Queues)[name], "the worker does not serve"
		if len(w.Queues) == 0 {
			isUsed, why = len(w.clientsOf(name)) > 0, "no task uses"
		}
		if !isUsed {
			guardLogger(w.Log).Warn(fmt.Sprintf("kathikon: concurrency names the queue %q, which %s; check its spelling, or list it in Queues", name, why))
		}
	}
}

// logUnservedClusters warns about each task's cluster that no pool serves, although a listed queue may have its
// jobs there.
func (w *Worker) logUnservedClusters() {
	for name := range namesOf(w.Queues) {
		if len(w.clientsOf(name)) > 0 {
			continue
		}
		for _, client := range distinct(w.elsewhere(w.bound)) {
			isServed := false
			for _, other := range w.clientsOf(w.Queues...) {
				isServed = isServed || other.sharesAddress(client)
			}
			if !isServed {
				text := "kathikon: not serving the queue %q at %s; if its jobs are on that cluster, give the worker that cluster's client"
				guardLogger(w.Log).Warn(fmt.Sprintf(text, name, client.nodes[0].url))
			}
		}
	}
}

var queueName = regexp.MustCompile(`^[A-Za-z0-9._:/-]{1,128}$`)

// validate returns an error if the worker cannot serve the queues with its settings.
func (w *Worker) validate(queues []string) error {
	if len(w.handlers) == 0 {
		return errors.New("kathikon: no handlers are registered; call Handle first")
	} else if w.mistake != nil {
		return w.mistake
	}
	for name, value := range map[string]int64{"Concurrency": int64(w.Concurrency), "Prefetch": int64(w.Prefetch), "Grace": int64(w.Grace)} {
		if value < 0 {
			return invalid(name, "must not be negative")
		}
	}
	listed := map[string]int{}
	for _, queue := range queues {
		name, text, hasWeight := strings.Cut(queue, "=")
		if listed[name]++; !queueName.MatchString(name) {
			return invalid("Queues", "%q is not a queue name; use 1 to 128 letters, digits and characters from ._:/-", name)
		}
		if weight, err := strconv.Atoi(text); hasWeight && (err != nil || weight < 0 || weight > maxQueueWeight) {
			return invalid("Queues", "the weight in %q must be an integer up to %d", queue, maxQueueWeight)
		}
	}
	for name, slots := range w.QueueConcurrency {
		if slots < 1 {
			return invalid("QueueConcurrency", "expected 1 or more jobs for the queue %q, not %d", name, slots)
		} else if listed[name] > 1 {
			return invalid("QueueConcurrency", "the queue %q must appear once in Queues", name)
		}
	}
	return nil
}

// logQueues logs how the pool chooses between its queues, if it has several.
func (p *pool) logQueues() {
	rule := "in strict order"
	if hasWeights(p.Queues) {
		rule = "by weight"
	}
	if len(p.Queues) > 1 {
		p.log.Info("kathikon: serving queues "+rule, "queues", strings.Join(p.Queues, ","))
	}
}
