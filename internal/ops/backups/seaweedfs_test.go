package backups

import (
	"flag"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
)

var seaweedFS = flag.String("seaweedfs", "", "path of SeaweedFS's program weed, to test against a real S3 server")

// startSeaweedFS starts a server on the loopback interface, with the bucket "backups".
func startSeaweedFS(t *testing.T) {
	directory := t.TempDir()
	identities := filepath.Join(directory, "s3.json")
	text := fmt.Sprintf(`{"identities":[{"name":"test","credentials":[{"accessKey":%q,"secretKey":%q}],"actions":["Admin"]}]}`, testKey, testSecret)
	if err := os.WriteFile(identities, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	arguments := []string{
		"server", "-dir=" + directory, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=64",
		"-volume.max=20", "-s3", "-s3.config=" + identities, "-s3.port.iceberg=0",
		"-s3.localSocket=" + filepath.Join(directory, "s3"), "-filer.localSocket=" + filepath.Join(directory, "filer"),
	}
	var reserved []net.Listener
	for _, name := range []string{"s3.port", "s3.port.grpc", "master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc"} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		_, port, _ := net.SplitHostPort(listener.Addr().String())
		reserved, arguments = append(reserved, listener), append(arguments, "-"+name+"="+port)
	}
	useEndpoint(t, "http://"+reserved[0].Addr().String())
	for _, listener := range reserved {
		listener.Close()
	}
	weed := exec.CommandContext(t.Context(), *seaweedFS, arguments...)
	weed.Dir, weed.Stderr = directory, t.Output()
	if err := weed.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { weed.Wait() })
	client, end := mustBucket(t, "backups").client, time.Now().Add(3*time.Minute)
	for range time.Tick(200 * time.Millisecond) {
		if err := client.MakeBucket(t.Context(), "backups", minio.MakeBucketOptions{}); err == nil {
			return
		} else if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}

// checkCopyInParts takes a backup through a proxy that refuses a copy in one request, as Amazon does above 5 GiB.
func checkCopyInParts(t *testing.T) {
	direct := os.Getenv("AWS_ENDPOINT_URL")
	server, err := url.Parse(direct)
	if err != nil {
		t.Fatal(err)
	}
	onward := httputil.NewSingleHostReverseProxy(server)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Amz-Copy-Source") != "" && !r.URL.Query().Has("uploadId") {
			http.Error(w, "<Error><Code>InvalidRequest</Code></Error>", http.StatusBadRequest)
			return
		}
		onward.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	t.Setenv("AWS_ENDPOINT_URL", proxy.URL)
	expectBackup(t, mustBucket(t, "backups/large"), largeStore())
	t.Setenv("AWS_ENDPOINT_URL", direct)
}

// checkVersionedBucket shows why the manual asks for a lifecycle rule: the deleted upload stays as a noncurrent version.
func checkVersionedBucket(t *testing.T) {
	b := mustBucket(t, "versioned")
	if err := b.client.MakeBucket(t.Context(), b.name, minio.MakeBucketOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := b.client.EnableVersioning(t.Context(), b.name); err != nil {
		t.Fatal(err)
	}
	expectBackup(t, b, storeOf())
	var kept []string
	for version := range b.client.ListObjectsIter(t.Context(), b.name, minio.ListObjectsOptions{WithVersions: true}) {
		if !version.IsLatest && version.Size > 0 {
			kept = append(kept, version.Key)
		}
	}
	if len(kept) != 1 || !strings.HasSuffix(kept[0], unverifiedSuffix) {
		t.Errorf("got the noncurrent versions %q, want the upload", kept)
	}
}

func TestBackupsWorkWithARealS3Server(t *testing.T) {
	if *seaweedFS == "" {
		t.Skip("install conda-forge's seaweedfs, and pass -seaweedfs=PATH/weed")
	}
	startSeaweedFS(t)
	checkBucket(t, mustBucket(t, "backups/my prod"), largeStore())

	checkCopyInParts(t)
	checkVersionedBucket(t)

	t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
	config, _ := leaderConfig(t, mustBucket(t, "backups"), storeOf())
	expectFailure(t, config, "signature")
}
