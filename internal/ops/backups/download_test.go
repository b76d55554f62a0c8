package backups

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const downloadedText = "0123456789"

func sendWhole(w http.ResponseWriter, r *http.Request) {
	http.ServeContent(w, r, "", time.Time{}, strings.NewReader(downloadedText))
}

func sendHalf(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Length", "10")
	fmt.Fprint(w, downloadedText[:5])
}

func sendHalfAndStall(w http.ResponseWriter, r *http.Request) {
	sendHalf(w, r)
	_ = http.NewResponseController(w).Flush()
	<-r.Context().Done()
}

// scriptedBucket answers the first request in one way, and all others in another.
func scriptedBucket(t *testing.T, silenceMax time.Duration, first, later http.HandlerFunc) Destination {
	var asked atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"1"`)
		w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
		if asked.Swap(true) {
			later(w, r)
		} else {
			first(w, r)
		}
	}))
	t.Cleanup(server.Close)
	useEndpoint(t, server.URL)
	t.Setenv("AWS_REGION", "us-east-1")
	at, err := ParseDestination("s3://backups/prod")
	if err != nil {
		t.Fatal(err)
	}
	return WithRetries(at, silenceMax)
}

func TestADownloadContinuesOrFailsWithItsName(t *testing.T) {
	ignoreRange := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, downloadedText) }
	sendAnother := func(w http.ResponseWriter, r *http.Request) { w.Header().Set("ETag", `"2"`); sendWhole(w, r) }
	const whole, failed = "[0123456789] <nil>", "s3://backups/prod/a can't be downloaded after "
	for name, c := range map[string]struct {
		silenceMax   time.Duration
		first, later http.HandlerFunc
		want         string
	}{
		"cut once":         {0, sendHalf, sendWhole, whole},
		"stalled once":     {500 * time.Millisecond, sendHalfAndStall, sendWhole, whole},
		"an ignored range": {0, sendHalf, ignoreRange, whole},
		"always cut":       {0, sendHalf, sendHalf, failed + "5 bytes: the connection was closed too early"},
		"always stalled":   {10 * time.Millisecond, sendHalfAndStall, sendHalfAndStall, "nothing has arrived for 10ms"},
		"replaced":         {0, sendHalf, sendAnother, failed + "5 bytes"},
		"missing":          {0, http.NotFound, sendWhole, failed + "0 bytes"},
	} {
		t.Run(name, func(t *testing.T) {
			from, _ := Open(t.Context(), scriptedBucket(t, c.silenceMax, c.first, c.later), "a")
			text, err := io.ReadAll(from)
			if got := fmt.Sprintf("[%s] %v", text, err); !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestAStalledListFailsWithItsName(t *testing.T) {
	_, got := Newest(t.Context(), scriptedBucket(t, 10*time.Millisecond, sendHalfAndStall, sendHalfAndStall), 0)
	if want := "s3://backups/prod/ can't be listed: nothing has arrived"; !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("got %v, want %q", got, want)
	}
}
