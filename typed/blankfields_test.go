package typed

import "testing"

// A parcel is in the third version of its program. Items, Box, Kind and Weight are of the first.
type parcel struct {
	Items map[string]struct {
		Fragile bool `since:"2"`
	}
	Box    struct{ Width int }
	Kind   parcelKind
	Weight int

	Mistyped int            `since:"two"`
	Quoted   int            `json:",omitzero,string"`
	Labels   map[string]int `json:",omitzero"`
	Signed   *struct{}      `json:",omitzero"`
	Route    *parcelRoute   `json:",omitzero"`
	Slot     int            `json:",omitzero"`
}

type (
	parcelKind  int
	parcelRoute struct {
		Next *parcelRoute
		Stop int
	}
	parcels struct{}
)

func (*parcels) Apply(parcel) (int, error) { return 0, nil }
func (*parcels) Query(int) (int, error)    { return 0, nil }
func (*parcels) Version() uint32           { return 3 }

func (*parcels) Needs(p parcel) uint32 {
	if p.Slot != 0 || p.Weight != 0 {
		panic("no client sends this")
	}
	if p.Kind > 0 || p.Quoted != 0 || len(p.Labels) > 0 || p.Signed != nil || p.Route != nil {
		return 2
	}
	if p.Box.Width != 0 && p.Box.Width != 5 {
		return 2
	}
	return 1
}

func expectParcelVersions(t *testing.T, wanted map[string]uint32) {
	t.Helper()
	for command, want := range wanted {
		if got := New(&parcels{}).Needs([]byte(command)); got != want {
			t.Errorf("%s: got %d, want %d", command, got, want)
		}
	}
}

// An older server would reject a command that the others apply.
func TestANewFieldOfAnyShapeNeedsItsVersionEvenIfItIsBlank(t *testing.T) {
	expectParcelVersions(t, map[string]uint32{
		`{"Items":{"a":{"Fragile":false}}}`: 2,
		`{"Quoted":"0"}`:                    2,
		`{"Labels":{}}`:                     2,
		`{"Signed":null}`:                   2,
		`{"Route":null}`:                    2,
	})
}

func TestANewFieldWhoseVersionIsInDoubtNeedsTheNewest(t *testing.T) {
	expectParcelVersions(t, map[string]uint32{`{"Mistyped":0}`: 3, `{"Slot":0}`: 3})
}

func TestAnOldFieldStaysUsableWhateverItsOtherValuesNeed(t *testing.T) {
	expectParcelVersions(t, map[string]uint32{`{"Kind":0}`: 1, `{"Weight":0}`: 1, `{"Box":{"Width":5}}`: 1})
}
