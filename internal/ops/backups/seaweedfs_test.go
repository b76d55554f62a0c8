package backups

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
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

func TestBackupsWorkWithARealS3Server(t *testing.T) {
	if *seaweedFS == "" {
		t.Skip("install conda-forge's seaweedfs, and pass -seaweedfs=PATH/weed")
	}
	startSeaweedFS(t)
	checkBucket(t, mustBucket(t, "backups/my prod"), largeStore())

	inParts := mustBucket(t, "backups/large")
	inParts.copyBytesMax = 0 // as if the backup had more than 5 GiB
	expectBackup(t, inParts, largeStore())

	t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
	config, _ := leaderConfig(t, mustBucket(t, "backups"), storeOf())
	expectFailure(t, config, "signature")
}
