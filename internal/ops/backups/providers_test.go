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
	return &bucket{client: client, name: "backups", copyBytesMax: singleCopyBytesMax}, service
}

func TestTheClientAcceptsABackupToGoogleCloudStorage(t *testing.T) {
	b, _ := inProcessBucket(t, "storage.googleapis.com")
	expectBackup(t, b, storeOf())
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
