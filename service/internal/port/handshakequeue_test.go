package port

import (
	"context"
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

// A remoteKey takes some time for each signature, as a key in a remote service does.
type remoteKey struct {
	ed25519.PrivateKey
	takes      time.Duration
	signatures atomic.Int64
}

func (k *remoteKey) Sign(random io.Reader, message []byte, options crypto.SignerOpts) ([]byte, error) {
	k.signatures.Add(1)
	time.Sleep(k.takes)
	return k.PrivateKey.Sign(random, message, options)
}

// A storm describes clients that connect to a server with two CPUs, which begins 100 handshakes in a second.
type storm struct {
	clients         int
	apart, patience time.Duration // The clients arrive so far apart, and hang up after so long.
	signing         time.Duration
	attempts        int
}

func (s storm) run(t *testing.T) (connected, signatures int) {
	t.Helper()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	key := &remoteKey{PrivateKey: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), takes: s.signing}
	own, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	var successes atomic.Int64
	virtualtime.Test(t, func(t *testing.T) {
		m := startMux(t, &tls.Config{
			Certificates: []tls.Certificate{{Certificate: [][]byte{own}, PrivateKey: key}}, SessionTicketsDisabled: true,
		})
		var all sync.WaitGroup
		for range s.clients {
			all.Go(func() {
				if s.connect(m) {
					successes.Add(1)
				}
			})
			time.Sleep(s.apart)
		}
		all.Wait()
		time.Sleep(time.Minute) // The server works off whatever it has kept.
	})
	return int(successes.Load()), int(key.signatures.Load())
}

func (s storm) connect(m *runningMux) bool {
	settings := &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}
	for range s.attempts {
		ctx, cancel := context.WithTimeout(context.Background(), s.patience)
		plain := m.connect(nil)
		err := tls.Client(plain, settings).HandshakeContext(ctx)
		cancel()
		_ = plain.Close()
		if err == nil {
			return true
		}
		time.Sleep(time.Second)
	}
	return false
}

func TestAQueueOfHandshakesThatOutlastsTheirDeadlineDrainsWithoutLostWork(t *testing.T) {
	s := storm{clients: 1100, patience: time.Hour, signing: 200 * time.Millisecond, attempts: 2}
	connected, signatures := s.run(t)
	if connected != s.clients || signatures > s.clients+1 { // One deadline passes just as its turn comes.
		t.Errorf("got %d clients connected for %d signatures, want %d of each", connected, signatures, s.clients)
	}
}

func TestNoHandshakeIsComputedForAClientThatHasHungUp(t *testing.T) {
	_, got := storm{clients: 100, patience: 95 * time.Millisecond, signing: 10 * time.Millisecond, attempts: 1}.run(t)
	if want := 10; got != want {
		t.Errorf("got %d signatures, want the %d that began before the clients hung up", got, want)
	}
}

func TestAnOverloadedServerConnectsImpatientClientsAtItsFullRate(t *testing.T) {
	got, _ := storm{
		clients: 600, apart: 5 * time.Millisecond, patience: 500 * time.Millisecond, signing: 200 * time.Millisecond,
		attempts: 1,
	}.run(t)
	if want := 300; got < want {
		t.Errorf("got %d clients connected in three seconds, want at least %d", got, want)
	}
}
