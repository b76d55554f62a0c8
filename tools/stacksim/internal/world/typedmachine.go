package world

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/typed"
)

// A typedState is the state of a state machine of package typed. It stores the [model.Fingerprint] of each value.
type typedState struct {
	Revision uint64
	Items    map[string]*model.Item
}

// A TypedCommand wraps an encoded command of the key-value store. Version 1 of the state machine does not know the field Transaction.
type TypedCommand struct {
	Write       []byte `json:",omitzero"`
	Transaction []byte `json:",omitzero"`
}

func (c TypedCommand) decode() *model.Command {
	return new(model.Decode(slices.Concat(c.Write, c.Transaction)))
}

func (s *typedState) store() model.Store {
	page := model.Page{Revision: s.Revision}
	for _, item := range s.Items {
		page.Items = append(page.Items, *item)
	}
	return model.StoreOf(page)
}

// Apply implements [typed.State]. It modifies items in place, in order to test that such changes don't leak into an earlier snapshot.
func (s *typedState) Apply(c TypedCommand) (model.Response, error) {
	store := s.store()
	response, events := store.Apply(0, c.decode())
	for _, e := range events {
		s.Items[e.Key] = cmp.Or(s.Items[e.Key], &model.Item{})
		if *s.Items[e.Key], s.Revision = e.Item, e.Revision; e.Deleted {
			delete(s.Items, e.Key)
		}
	}
	return response, nil
}

// Query implements [typed.State].
func (s *typedState) Query(r model.Range) (model.Page, error) {
	panicIfAsked(r.Key)
	return s.store().Read(r), nil
}

type firstVersion struct{ typedState }

type firstCommand struct{ Write []byte }

// Apply implements [typed.State].
func (s *firstVersion) Apply(c firstCommand) (model.Response, error) {
	return s.typedState.Apply(TypedCommand{Write: c.Write})
}

// Version implements [typed.Versioned].
func (*firstVersion) Version() uint32 { return 1 }

// Needs implements [typed.Versioned].
func (*firstVersion) Needs(firstCommand) uint32 { return 1 }

type secondVersion struct{ typedState }

// Version implements [typed.Versioned].
func (*secondVersion) Version() uint32 { return 2 }

// Needs implements [typed.Versioned].
func (*secondVersion) Needs(c TypedCommand) uint32 {
	if c.Transaction != nil {
		return 2
	}
	return 1
}

func newTypedStateMachine(versioned, held bool) (p StateMachine) {
	state := &typedState{Items: map[string]*model.Item{}}
	switch {
	case held:
		first := &firstVersion{*state}
		p.Machine, state = typed.New(first), &first.typedState
	case versioned:
		second := &secondVersion{*state}
		p.Machine, state = typed.New(second), &second.typedState
	default:
		p.Machine = typed.New(state)
	}
	p.Keys = func(bool) *model.Page { return new(state.store().Read(model.Range{})) }
	return p
}

func decodeTyped(text []byte) model.Command {
	var c TypedCommand
	_ = json.Unmarshal(text, &c) // After an error, c is empty and decodes as an invalid command.
	return *c.decode()
}

func encodeTyped(_ *model.Command, r model.Response) []byte {
	return fmt.Appendf(nil, `{"result":%s}`, Must(json.Marshal(r)))
}
