package backups

import (
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/driftless-raft/driftless/statemachine/kv"
)

const testKey, testSecret = "test-key", "test-secret"

// useEndpoint replaces the user's AWS settings by a local service and static credentials.
func useEndpoint(t *testing.T, url string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(t.TempDir(), "config"))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(t.TempDir(), "credentials"))
	t.Setenv("AWS_ENDPOINT_URL", url)
	t.Setenv("AWS_ACCESS_KEY_ID", testKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", testSecret)
}

// startFakeS3 serves the bucket "backups" to testKey. It checks no signatures.
func startFakeS3(t *testing.T) {
	objects := s3mem.New()
	if err := objects.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	s3 := gofakes3.New(objects).Server()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential="+testKey+"/") {
			http.Error(w, "<Error><Code>InvalidAccessKeyId</Code><Message>unknown key</Message></Error>", http.StatusForbidden)
			return
		}
		s3.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	useEndpoint(t, server.URL)
	authority := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SSL_CERT_FILE", authority)
}

func mustBucket(t *testing.T, location string) *bucket {
	t.Helper()
	b, err := newBucket(location)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// checkBucket takes a backup after a server was killed during its upload, and beside another cluster's upload.
func checkBucket(t *testing.T, b *bucket, view kv.View) {
	t.Helper()
	core := minio.Core{Client: b.client}
	other := b.prefix + file{cluster: 8, suffix: unverifiedSuffix}.name()
	for _, key := range []string{b.prefix + file{cluster: testCluster, suffix: unverifiedSuffix}.name(), other} {
		if _, err := core.NewMultipartUpload(t.Context(), b.name, key, minio.PutObjectOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	expectBackup(t, b, view)
	left, err := core.ListMultipartUploads(t.Context(), b.name, b.prefix, "", "", "", 1000)
	if err != nil || len(left.Uploads) != 1 || left.Uploads[0].Key != other {
		t.Errorf("incomplete uploads: %v, %v", left.Uploads, err)
	}
}

func TestABackupInABucketHoldsTheStore(t *testing.T) {
	startFakeS3(t)
	checkBucket(t, mustBucket(t, "backups/my prod/"), largeStore())
}

func TestABucketThatCannotBeUsedIsReportedWithTheReason(t *testing.T) {
	for _, c := range []struct{ location, variable, value, reason string }{
		{"backups", "AWS_ACCESS_KEY_ID", "other", "unknown key"},
		{"backups", "AWS_ACCESS_KEY_ID", "", "there are no credentials"},
		{"backups", "AWS_SECRET_ACCESS_KEY", "", "there are no credentials"},
		{"missing", "AWS_REGION", "eu-west-1", "bucket does not exist"},
	} {
		startFakeS3(t)
		t.Setenv(c.variable, c.value)
		config, _ := leaderConfig(t, mustBucket(t, c.location), storeOf())
		expectFailure(t, config, c.reason)
	}
}

func TestCredentialsInTheSharedFileCanBeRotated(t *testing.T) {
	startFakeS3(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_PROFILE", "prod")
	setKey := func(key string) {
		profile := fmt.Sprintf("[prod]\naws_access_key_id = %s\naws_secret_access_key = %s\n", key, testSecret)
		if err := os.WriteFile(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), []byte(profile), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	setKey("revoked")
	config, _ := leaderConfig(t, mustBucket(t, "backups"), storeOf())
	expectFailure(t, config, "unknown key")
	setKey(testKey)
	expectBackup(t, config.To, storeOf())
}

func TestACredentialProcessRunsAgainOnlyWhenItsCredentialsExpire(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the process is a shell script")
	}
	for lifetime, want := range map[time.Duration]int{time.Hour: 1, -time.Hour: 3} {
		useEndpoint(t, "http://127.0.0.1:1")
		t.Setenv("AWS_ACCESS_KEY_ID", "")
		script := filepath.Join(t.TempDir(), "process")
		text := fmt.Sprintf(`echo >>"$0.runs"; echo '{"Version":1,"AccessKeyId":"a","SecretAccessKey":"b","Expiration":%q}'`,
			time.Now().Add(lifetime).Format(time.RFC3339))
		err := errors.Join(os.WriteFile(script, []byte(text), 0o600),
			os.WriteFile(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), []byte("[default]\ncredential_process = sh "+script), 0o600))
		source := newCredentials()
		for range 3 {
			_, failed := source.GetWithContext(nil)
			err = errors.Join(err, failed)
		}
		if runs, _ := os.ReadFile(script + ".runs"); err != nil || len(runs) != want {
			t.Errorf("valid for %v: got %d runs and %v, want %d", lifetime, len(runs), err, want)
		}
	}
}

func TestABucketsNameMayHaveAnUnderscore(t *testing.T) {
	useEndpoint(t, "http://127.0.0.1:1")
	if _, err := ParseDestination("s3://shop_backups/prod"); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}

// The providers are only chosen here, never asked.
func TestARoleIsUsedOnlyOnRequest(t *testing.T) {
	for setting, want := range map[string]bool{
		"AWS_REGION=eu-west-1": false, "AWS_EC2_METADATA_DISABLED=true": false, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=token": false,
		"AWS_EC2_METADATA_DISABLED=false": true, "AWS_WEB_IDENTITY_TOKEN_FILE=token": true, "AWS_CONTAINER_CREDENTIALS_FULL_URI=http://127.0.0.1:1": true,
	} {
		useEndpoint(t, "http://127.0.0.1:1")
		t.Setenv("AWS_ACCESS_KEY_ID", "")
		name, value, _ := strings.Cut(setting, "=")
		t.Setenv(name, value)
		if _, role := chooseProvider().(*credentials.IAM); role != want {
			t.Errorf("with %s, a role is used: %v", setting, role)
		}
	}
}

func TestInvalidDestinationsAreRefusedWithoutRepeatingPasswords(t *testing.T) {
	const local = "http://127.0.0.1:1"
	for _, c := range [][2]string{
		{"s3://", local},
		{"s3:/backups", local},
		{"S3://backups", local},
		{"gs://backups", local},
		{"s3://key:hunter2@backups", local},
		{"s3://storage:9000/backups", local},
		{"s3://backups/a/../b", local},
		{"s3://backups//a", local},
		{"s3://backups/a?region=x", local},
		{"s3://backups", "127.0.0.1:1"},
		{"s3://backups", "http://"},
		{"s3://backups", local + "/backups"},
		{"s3://backups", "http://key:hunter2@127.0.0.1:1"},
	} {
		useEndpoint(t, c[1])
		if _, err := ParseDestination(c[0]); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", c, err)
		}
	}
}

func FuzzParseDestination(f *testing.F) {
	f.Add("s3://backups/prod/")
	f.Add("backups")
	f.Fuzz(func(t *testing.T, text string) {
		useEndpoint(t, "http://127.0.0.1:1")
		to, err := ParseDestination(text)
		if b, is := to.(*bucket); err == nil && is && !strings.HasPrefix(text+"//", "s3://"+b.name+"/"+b.prefix) {
			t.Errorf("%q is taken for %q in %q", text, b.prefix, b.name)
		}
	})
}
