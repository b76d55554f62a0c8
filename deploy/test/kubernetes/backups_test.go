package kubernetes

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

const claim = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: backups}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`

// This test runs a single server, because the test cluster's volumes can't be shared between nodes.
func TestServersGetTheirQuotaAndTheDestinationOfBackups(t *testing.T) {
	this := releaseNamed(t, "this")
	i := inNamespace(t, "saved")
	var signed atomic.Bool
	bucket := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/bucket") && strings.Contains(r.Header.Get("Authorization"), "Credential=ours/") {
			signed.Store(true)
		}
		w.WriteHeader(http.StatusForbidden)
	}))
	reachable, err := net.Listen("tcp", "10.1.0.254:0") // Pods reach the test process at this address.
	if err != nil {
		t.Fatal(err)
	}
	_ = bucket.Listener.Close()
	bucket.Listener = reachable
	bucket.Start()
	defer bucket.Close()
	i.kubectl("create", "secret", "generic", "s3", "--from-literal=AWS_ACCESS_KEY_ID=ours", "--from-literal=AWS_SECRET_ACCESS_KEY=test",
		"--from-literal=AWS_REGION=test", "--from-literal=AWS_ENDPOINT_URL="+bucket.URL)
	i.mustRun("helm", "install", "driftless", this.chart, "--namespace=saved", "--wait", "--timeout=10m", "--set=storage.size=1Gi,replicas=1,image.tag="+this.version,
		"--set=settings.quota-bytes=200000000,settings.backup-to=s3://bucket/prefix,backup.credentialsSecret=s3")
	i.until("the server signs with the Secret's key", signed.Load)

	i.mustRunWithInput(claim, "kubectl", "apply", "--namespace=saved", "--filename=-")
	i.upgrade(this, "--wait", "--set=settings.backup-to=/backups,backup.claim=backups")
	i.until("a backup has succeeded", func() bool {
		_, after, found := strings.Cut(i.metrics(1), "\ndriftless_backup_last_success_timestamp_seconds ")
		return found && !strings.HasPrefix(after, "0")
	})
	if metrics := i.metrics(1); !strings.Contains(metrics, "\ndriftless_quota_bytes 2e+08\n") {
		t.Errorf("the quota is not that of the values: %s", metrics)
	}
}
