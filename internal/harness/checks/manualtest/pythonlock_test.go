//go:build unix

package manualtest

import (
	"testing"
)

// pythonLocks has three threads add to a counter, and hold the lock for longer than its TTL each. Then it deletes a held lock.
const pythonLocks = `import sys, threading, time
from driftless import Client, Refused

def add():
    c = Client(sys.argv[1:])
    with c.lock("shop/lock", ttl=4) as lock:
        count = int(c.get("shop/count")["value"])
        time.sleep(5)
        c.transact({"shop/lock": lock.token}, put={"shop/count": b"%d" % (count + lock.held())})

c = Client(sys.argv[1:])
c.put("shop/count", b"0", ttl="1h")
threads = [threading.Thread(target=add) for _ in range(3)]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
print(c.get("shop/count")["value"], c.get("shop/count")["ttl"], c.list_keys("shop/lock")[0], end=" ")

with c.lock("shop/lock", ttl=4) as lock:
    c.transact({}, delete=["shop/lock"])
    c.put("shop/lock", b"next")
    while lock.held():
        time.sleep(0.1)
    try:
        c.transact({"shop/lock": lock.token}, put={"shop/count": b"9"})
    except Refused as error:
        print(error.reason, end=" ")
print(c.get("shop/lock")["value"], end="")
`

func TestThePythonClientKeepsALockUntilItIsTakenAway(t *testing.T) {
	folder, _ := prepareClient(t, "put.py")
	writeFile(t, folder, "locks.py", pythonLocks)
	c := startWithRules(t, folder)
	got, err := shell(t, folder, "python3 locks.py "+c.Services[c.Follower()].Address()).Output()
	if want := "b'3' 1h0m0s [] MISMATCH b'next'"; err != nil || string(got) != want {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}
