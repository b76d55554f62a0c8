package workload

import (
	"encoding/json"

	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
	"github.com/driftless-raft/driftless/typed"
)

// encode returns a request as a command or query for a custom state machine.
func (wl *Workload) encode(r *request) []byte {
	switch {
	case wl.world.Plan.Cluster.Machine != plan.Typed:
		return r.encodeForStore()
	case !r.writes():
		return world.Must(json.Marshal(r.Range))
	case r.kind() == model.Transact:
		return world.Must(json.Marshal(world.TypedCommand{Transaction: r.encodeForStore()}))
	case wl.world.Plan.Load.Nulls && r.drawn: // Clients in other languages send null for unset fields.
		return world.Must(json.Marshal(struct{ Write, Transaction []byte }{Write: r.encodeForStore()}))
	}
	return world.Must(json.Marshal(world.TypedCommand{Write: r.encodeForStore()}))
}

func (r *request) encodeForStore() []byte {
	switch c := r.Command; r.kind() {
	case model.Put:
		return world.Must(kv.Put(c.Then[0].Key, r.values[0]))
	case model.Swap:
		return world.Must(kv.CompareAndSwap(c.If[0].Key, c.If[0].Revision, r.values[0]))
	case model.Delete:
		return world.Must(kv.Delete(c.Then[0].Key))
	case model.Transact:
		var conditions []kv.Condition
		var changes []kv.Change
		for _, one := range c.If {
			conditions = append(conditions, kv.Condition(one))
		}
		for i, one := range c.Then {
			changes = append(changes, kv.Change{Key: one.Key, Value: r.values[i], Delete: one.Delete})
		}
		return world.Must(kv.AppendTransaction(nil, conditions, changes))
	}
	if r.Range.Key != "" {
		return kv.GetQuestion(r.Range.Key)
	}
	from := max(r.Range.Prefix, r.Range.After+"\x00")
	// Range.After has the maximum length, so it is not a prefix of any other key, and the range can start at its PrefixEnd.
	if len(from) > kv.KeyBytesMax {
		from = kv.PrefixEnd(r.Range.After)
	}
	return world.Must(kv.RangeQuestion(from, kv.PrefixEnd(r.Range.Prefix), uint32(r.Range.Limit)))
}

// decode stores a custom state machine's response in the request. It ignores parse errors, because a malformed response looks like
// a failed write or an empty store, which the model then rejects.
func (wl *Workload) decode(r *request, answer []byte) {
	switch isTyped := wl.world.Plan.Cluster.Machine == plan.Typed; {
	case isTyped && r.writes():
		response, _ := typed.Decode[model.Response](answer)
		r.answerWrite(response.Outcome == model.Done, response.Number)
	case isTyped:
		r.Page, _ = typed.Decode[model.Page](answer)
	case r.writes():
		outcome, number := kv.ParseResponse(answer[:min(len(answer), kv.ResponseBytes)])
		r.answerWrite(outcome == kv.Done, number)
	case r.Range.Key == "":
		var items []kv.Item
		items, r.Page.Revision, r.Page.More, _ = kv.ParseRange(answer)
		for _, item := range items {
			r.Page.Add(item.Key, item.Value, item.Revision, 0)
		}
	default:
		if item, found := kv.ParseGet(r.Range.Key, answer); found {
			r.Page.Add(r.Range.Key, item.Value, item.Revision, 0)
		}
	}
}
