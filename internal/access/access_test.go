package access

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/environment"
)

func mustParse(t testing.TB, text string) *Rules {
	t.Helper()
	rules, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return rules
}

func save(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestAFileIsReadAsPeopleSaveIt(t *testing.T) {
	const plain = "shop write shop/\nproxy read routes/\n"
	path, want := filepath.Join(t.TempDir(), "access.txt"), mustParse(t, plain).Checksum()
	for _, text := range []string{
		strings.TrimSpace(plain), strings.ReplaceAll(plain, "\n", "\r\n"), strings.ReplaceAll(plain, "\n", "\r"),
		strings.ReplaceAll(plain, " ", "\t\u00a0"), "\ufeff" + plain + "\ufeff" + plain,
		"\xff\xfe" + strings.Join(strings.Split(plain, ""), "\x00") + "\x00",
		"# f\xfcr alle\n\n  proxy read \"routes/\" # it's \"new\n\"shop\" write shop/ \nshop read shop/a\n",
	} {
		save(t, path, text)
		if _, got, err := Open(environment.SystemFiles{}, path); err != nil || got.Checksum() != want {
			t.Errorf("%q: got %+v and %v, want the rules of %q", text, got, err, plain)
		}
	}
}

func TestAMistakeIsRefusedWithItsLineAndCauseButNotItsText(t *testing.T) {
	for line, want := range map[string]string{
		"shop:write:secret/":                          "second word",
		"shop secret/ write":                          "second word",
		"shop: write secret/":                         "without a colon",
		`"" write secret/`:                            "first word",
		"shop write":                                  "needs a prefix",
		"shop write #secret":                          "needs a prefix",
		"shop write secret/ b/":                       "one prefix",
		"shop apply secret/":                          "takes no prefix",
		"shop write secret/*":                         "no wildcards",
		"shop,proxy read secret/":                     "no lists",
		"shop write “secret/”":                        "straight double quotes",
		`shop write "secret/`:                         "not closed",
		`shop write ""secret/`:                        "must follow",
		"shop write secret\u200b/":                    "invisible",
		"shop write secret\xfc/":                      "not UTF-8",
		`shop write "secret\xff"`:                     "not UTF-8",
		"s\x00h\x00":                                  "not UTF-8",
		"shop write " + strings.Repeat("secret", 200): "longer than",
	} {
		_, err := Parse("# rules\r\n\r\n" + line)
		got := fmt.Sprint(err)
		if !strings.HasPrefix(got, "line 3: ") || !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%.40q: got %q, want line 3 and %q", line, got, want)
		}
	}
}

func TestRightsAreThoseOfAnyRuleWithTheName(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	word := func() string { return strconv.FormatUint(random.Uint64N(1<<random.IntN(6)), 2)[1:] }
	for range 5000 {
		list := make([]rule, random.IntN(8))
		for i := range list {
			list[i] = rule{fmt.Sprint(random.IntN(3)), Right(random.IntN(2)), word()}
		}
		right, key := Right(random.IntN(2)), word()
		want := slices.ContainsFunc(list, func(r rule) bool {
			return r.name != "2" && r.right >= right && strings.HasPrefix(key, r.prefix)
		})
		if got := rulesOf(list).Of("0", "1").Allow(right, key); got != want {
			t.Fatalf("%v %q by %v: got %v, want %v", right, key, list, got, want)
		}
	}
}

func TestARangeMustLieWithinOnePrefix(t *testing.T) {
	rights := mustParse(t, "shop read a/\nshop read c/").Of("shop")
	for bounds, want := range map[[2]string]bool{
		{"a/", "a0"}: true, {"a/1", "a/2"}: true, {"b", "b"}: true, {"", ""}: false,
		{"a/", ""}: false, {"a/", "a0\x00"}: false, {"a", "a0"}: false, {"a/", "c/1"}: false, {"", "a/1"}: false,
	} {
		if got := rights.AllowRange(bounds[0], bounds[1]); got != want {
			t.Errorf("%q: got %v, want %v", bounds, got, want)
		}
	}
}

func TestAFileThatIsHalfWrittenNeverCounts(t *testing.T) {
	path := filepath.Join(t.TempDir(), "access.txt")
	save(t, path, "shop read shop/")
	file, _, err := Open(environment.SystemFiles{}, path)
	if err != nil {
		t.Fatal(err)
	}
	var got []bool
	for _, text := range []string{"", "shop write s", "shop write shop/", "shop write shop/", "shop write shop/"} {
		save(t, path, text)
		changed, _, _ := file.Poll()
		got = append(got, changed)
	}
	if want := []bool{false, false, false, true, false}; !slices.Equal(got, want) {
		t.Errorf("got the changes %v, want %v", got, want)
	}
}

// FuzzParse checks that rules mean the same when they are written out again.
func FuzzParse(f *testing.F) {
	f.Add("shop write shop/ # all\r\n\"a b\" read \"\\n\"\nbank apply")
	f.Fuzz(func(t *testing.T, text string) {
		rules, err := Parse(text)
		if err != nil {
			return
		}
		var written strings.Builder
		for name, granted := range rules.byName {
			for right, prefixes := range granted {
				for _, prefix := range prefixes {
					if fmt.Fprintf(&written, "\n%q %v", name, Right(right)); Right(right).HasPrefix() {
						fmt.Fprintf(&written, " %q", prefix)
					}
				}
			}
		}
		if got, want := mustParse(t, written.String()).Checksum(), rules.Checksum(); got != want {
			t.Errorf("got the checksum %s for %q, want %s", got, &written, want)
		}
	})
}
