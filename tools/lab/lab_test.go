package main

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/tools/internal/seeded"
)

var every = flag.Bool("every", false, "try every lab, and not only the first: each builds the simulator thrice")

func TestEveryLabFailsAsItIsHandedOutAndPassesWithTheTrueCode(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("it builds the simulator with a bug")
	}
	builder, err := seeded.NewBuilder(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for i := range labs {
		if i > 0 && !*every {
			break
		}
		l := &labs[i]
		t.Run(l.bug, func(t *testing.T) {
			w := &workspace{Builder: builder, directory: filepath.Join(t.TempDir(), "1")}
			if fresh, err := w.create(l); err != nil || !fresh {
				t.Fatal(fresh, err)
			}
			verdict, holds, err := w.judge(seeds)
			if err != nil || holds || !strings.Contains(verdict, "is violated") || !strings.Contains(verdict, "report.html") {
				t.Fatalf("handed out: %q, %t, %v", verdict, holds, err)
			}
			if err := os.Remove(filepath.Join(w.directory, "report.html")); err != nil {
				t.Fatal(err)
			}
			if verdict, holds, err := w.judge(1); err != nil || holds {
				t.Errorf("judged again: %q, %t, %v", verdict, holds, err)
			}
			for _, name := range []string{"failure.tape", "report.html"} {
				text, err := os.ReadFile(filepath.Join(w.directory, name))
				if err != nil || strings.Contains(string(text), l.bug) || strings.Contains(string(text), "(§"+l.section) {
					t.Errorf("%s is missing or tells the bug's name or section: %v", name, err)
				}
			}
			if fresh, err := w.create(l); err != nil || fresh {
				t.Errorf("an existing workspace was created again: %v", err)
			}
			if err := w.copyCore(); err != nil {
				t.Fatal(err)
			}
			if verdict, holds, err := w.judge(20); err != nil || !holds {
				t.Errorf("repaired: %q, %t, %v", verdict, holds, err)
			}
		})
	}
}

func TestTheTourCitesEveryLabsSectionWithoutNamingItsBug(t *testing.T) {
	tour, err := os.ReadFile("../../docs/internals/tour.md")
	if err != nil {
		t.Fatal(err)
	}
	w := &workspace{Builder: &seeded.Builder{Root: "../.."}}
	sections, err := w.sections()
	if err != nil {
		t.Fatal(err)
	}
	for i := range labs {
		l := &labs[i]
		if !slices.Contains(sections, l.section) || strings.Contains(string(tour), "/"+l.bug+".diff") {
			t.Errorf("lab %d: the tour has no §%s, or names the bug", i+1, l.section)
		}
		if answer := w.answer(l); len(l.hints) == 0 || !strings.Contains(answer, "source: ") {
			t.Errorf("lab %d has %d hints and the answer %q", i+1, len(l.hints), answer)
		}
		if !l.isSection("§"+l.section) || l.isSection("9.9") {
			t.Errorf("lab %d takes the wrong section for the right one", i+1)
		}
	}
}

func TestEveryLabsBugAppliesToACopyOfTheCore(t *testing.T) {
	for i := range labs {
		w := &workspace{Builder: &seeded.Builder{Root: "../.."}, directory: filepath.Join(t.TempDir(), "lab")}
		if fresh, err := w.create(&labs[i]); err != nil || !fresh {
			t.Errorf("lab %d: got %t and %v, want a fresh workspace", i+1, fresh, err)
		}
	}
}
