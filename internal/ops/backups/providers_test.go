package backups

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// An inProcessS3 answers a client without any network, whatever host the client names.
type inProcessS3 struct {
	handler http.Handler
	actions sync.Map // the names that IAM has for the requests
}

func (s *inProcessS3) RoundTrip(r *http.Request) (*http.Response, error) {
	s.actions.Store(iamAction(r), true)
	var body bytes.Buffer
	if r.Body != nil {
		defer r.Body.Close()
		if _, err := body.ReadFrom(r.Body); err != nil {
			return nil, err
		}
	}
	// Google takes an upload of unknown length, and gofakes3 does not.
	r = r.Clone(r.Context())
	r.Body, r.ContentLength = io.NopCloser(&body), int64(body.Len())
	r.Header.Set("Content-Length", strconv.Itoa(body.Len()))
	answer := httptest.NewRecorder()
	s.handler.ServeHTTP(answer, r)
	return answer.Result(), nil
}

func iamAction(r *http.Request) string {
	switch query := r.URL.Query(); {
	case r.Method == http.MethodPut, r.Method == http.MethodPost:
		return "s3:PutObject"
	case r.Method == http.MethodDelete && query.Has("uploadId"):
		return "s3:AbortMultipartUpload"
	case r.Method == http.MethodDelete:
		return "s3:DeleteObject"
	case query.Has("location"):
		return "s3:GetBucketLocation"
	case query.Has("uploads"):
		return "s3:ListBucketMultipartUploads"
	case query.Has("list-type"):
		return "s3:ListBucket"
	}
	return "s3:GetObject"
}

// inProcessBucket returns a bucket without a region, whose client behaves as it does towards this host.
func inProcessBucket(t *testing.T, host string) (*bucket, *inProcessS3) {
	objects := s3mem.New()
	if err := objects.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	service := &inProcessS3{handler: gofakes3.New(objects).Server()}
	client, err := minio.New(host, &minio.Options{
		Secure: true, Transport: service, BucketLookup: minio.BucketLookupPath,
		Creds: credentials.NewStaticV4(testKey, testSecret, ""),
	})
	if err != nil {
		t.Fatal(err)
	}
	return &bucket{client: client, name: "backups"}, service
}

func TestTheClientAcceptsABackupToGoogleCloudStorage(t *testing.T) {
	b, _ := inProcessBucket(t, "storage.googleapis.com")
	expectBackup(t, b, storeOf())
}

func TestABackupOfMoreThan5GiBIsRenamedOnGoogleCloudStorage(t *testing.T) {
	b, service := inProcessBucket(t, "storage.googleapis.com")
	s3 := service.handler
	// Google copies an object of any size in one request, and has no UploadPartCopy.
	service.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("X-Amz-Copy-Source") != "" && r.URL.Query().Has("uploadId"):
			http.Error(w, "<Error><Code>NotImplemented</Code></Error>", http.StatusBadRequest)
		case r.Method == http.MethodHead && strings.HasSuffix(r.URL.Path, unverifiedSuffix):
			w.Header().Set("Content-Length", strconv.FormatInt(6<<30, 10))
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		default:
			s3.ServeHTTP(w, r)
		}
	})
	expectBackup(t, b, storeOf())
}

func TestABackupThatTheServiceDoesNotCopyFailsWithTheReason(t *testing.T) {
	b, service := inProcessBucket(t, "s3.test")
	s3 := service.handler
	service.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Amz-Copy-Source") != "" {
			http.Error(w, "<Error><Code>AccessDenied</Code><Message>no copies</Message></Error>", http.StatusForbidden)
			return
		}
		s3.ServeHTTP(w, r)
	})
	config, _ := leaderConfig(t, b, storeOf())
	expectFailure(t, config, "can't be renamed: no copies")
}

func TestRequestsGoToTheEndpointThatIsSet(t *testing.T) {
	for _, c := range []struct{ endpoint, region, want string }{
		{"https://s3.eu-central-1.amazonaws.com", "eu-central-1", "backups.s3.eu-central-1.amazonaws.com"},
		{"https://s3.eu-central-1.amazonaws.com", "", "backups.s3.eu-central-1.amazonaws.com"},
		{"https://s3.dualstack.eu-central-1.amazonaws.com", "", "backups.s3.dualstack.eu-central-1.amazonaws.com"},
		{"https://s3-fips.us-east-2.amazonaws.com", "", "backups.s3-fips.us-east-2.amazonaws.com"},
		{"https://s3.eusc-de-east-1.amazonaws.eu", "eusc-de-east-1", "s3.eusc-de-east-1.amazonaws.eu"},
		{"https://own.elb.us-east-1.amazonaws.com", "home", "own.elb.us-east-1.amazonaws.com"},
		{"", "us-east-1", "backups.s3.dualstack.us-east-1.amazonaws.com"},
		{"", "cn-north-1", "backups.s3.dualstack.cn-north-1.amazonaws.com.cn"},
	} {
		useEndpoint(t, c.endpoint)
		t.Setenv("AWS_REGION", c.region)
		// With a known region, presigning sends nothing.
		got, err := mustBucket(t, "backups").client.PresignedGetObject(t.Context(), "backups", "a", time.Minute, nil)
		if err != nil || got.Host != c.want {
			t.Errorf("%q in %q: got %v and %v, want the host %s", c.endpoint, c.region, got, err, c.want)
		}
	}
}

func TestARegionWhoseRequestsWouldGoToAnotherRegionIsRefused(t *testing.T) {
	for _, c := range []struct{ endpoint, region, named string }{
		{"", "eusc-de-east-1", "eusc-de-east-1"},
		{"", "auto", "auto"},
		{"https://s3.eu-central-1.amazonaws.com", "eu-centrl-1", "eu-centrl-1"},
		{"https://s3.xx-north-9.amazonaws.com", "", "xx-north-9"},
	} {
		useEndpoint(t, c.endpoint)
		t.Setenv("AWS_REGION", c.region)
		if _, err := ParseDestination("s3://backups"); err == nil || !strings.Contains(err.Error(), strconv.Quote(c.named)) {
			t.Errorf("%q in %q: got %v, want a refusal of %s", c.endpoint, c.region, err, c.named)
		}
	}
}

func TestTheManualAndTheAWSExampleAllowEveryRequestOfABackup(t *testing.T) {
	b, service := inProcessBucket(t, "s3.test")
	checkBucket(t, b, storeOf())
	for path, quote := range map[string]string{"docs/operate/backups.md": "`", "deploy/aws/roles.tf": `"`} {
		text, err := os.ReadFile("../../../" + path)
		if err != nil {
			t.Fatal(err)
		}
		for action := range service.actions.Range {
			if name, _ := action.(string); !strings.Contains(string(text), quote+name+quote) {
				t.Errorf("%s lacks %s, which a backup needs", path, name)
			}
		}
	}
}

func TestTheManualAndTheAWSExampleExpireNoncurrentVersions(t *testing.T) {
	for path, rule := range map[string]string{
		"docs/operate/backups.md": "NoncurrentVersionExpiration", "deploy/aws/data.tf": "noncurrent_version_expiration",
	} {
		if text, err := os.ReadFile("../../../" + path); err != nil || !strings.Contains(string(text), rule) {
			t.Errorf("%s lacks %s, without which a versioned bucket grows forever (%v)", path, rule, err)
		}
	}
}
