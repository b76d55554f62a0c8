package instrument

import (
	"strings"
	"testing"
)

func TestSitesAndLimitsAreAddedWithoutMovingALine(t *testing.T) {
	const source = "package service\nfunc f() {\nif n > pageItems {\nm.Lock()\n}\nif probe.Enabled {\n}\n}"
	want := "package service" + importProbe + "\nfunc f() {\nif simSites_a[0].Guard(n > simLimit_pageItems) {\n" +
		"simSites_a[1].Pass(); m.Lock()\n}\nif probe.Enabled {\n}\n}\nvar simSites_a"
	got, err := (&packageEditor{folder: "service/internal/operations", used: map[string]bool{}}).file("a.go", []byte(source))
	if err != nil || !strings.HasPrefix(string(got), want) {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}

func TestUnknownLimitIsAnError(t *testing.T) {
	if _, err := (&packageEditor{folder: "service/internal/operations"}).limits(); err == nil {
		t.Error("got no error, want one")
	}
}

func TestEveryLimitExistsInTheProduct(t *testing.T) {
	if err := Add(map[string][]byte{}, "../../../.."); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}
