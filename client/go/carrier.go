package kathikon

import "time"

// A bulk completion can carry the next claim, so that both share a round trip and a log entry. client/README.md
// explains the rules.
const (
	carryTimeout    = 300 * time.Millisecond // after this time, the claim is repeated on its own route
	maxCarrierBytes = 16 << 10               // a larger request would delay its claim
)

// Completions carry a claim only if the latest claim was filled within this time. The conformance suite raises it.
var promptClaim = 100 * time.Millisecond

// cargo is a claim that a bulk completion carries.
type cargo struct {
	body    fields
	deliver func([]jobRecord) // takes the claim's jobs, or nil if the response has no usable claim
}

// carry begins a claim for the completions that leave now. It returns nil if no claim is ready.
func (c *claimer) carry() *cargo {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isPrompt || c.stopping || !c.canClaim() {
		return nil
	}
	one, sent := c.begin(), time.Now()
	recall := func() {
		if !one.wasCarried && one.isOpen {
			one.wasCarried, one.needsLoop, c.isPrompt = true, true, false
			c.changed.Broadcast()
		}
	}
	one.cancel = recall // an interruption must not abort the completions
	late := time.AfterFunc(carryTimeout, func() { c.set(recall) })
	return &cargo{c.bodyOf(one), func(jobs []jobRecord) {
		if late.Stop(); jobs == nil {
			c.set(recall)
		} else {
			c.receive(one, jobs, sent, true)
		}
	}}
}
