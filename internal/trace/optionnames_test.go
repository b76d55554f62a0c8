package trace

import "testing"

func TestClarifyReplacesOnlyTheObscureNames(t *testing.T) {
	for options, want := range map[string]string{
		"":                                   "",
		"Nodes=3 Store=log Swizzles=9 Rot=1": "Nodes=3 Store=log StaggeredStalls=9 EntryCorruptions=1",
		"Rotation=Rot Rot":                   "Rotation=Rot Rot",
	} {
		if got := ClarifyOptions(options); got != want {
			t.Errorf("%q became %q, want %q", options, got, want)
		}
	}
}

func TestEachNameTranslatesInBothDirections(t *testing.T) {
	for _, option := range &renamed {
		if ClearOptionName(option.stored) != option.clear || StoredOptionName(option.clear) != option.stored {
			t.Errorf("%s or %s is listed twice", option.clear, option.stored)
		}
	}
}
