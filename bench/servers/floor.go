package servers

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"
)

// A Floor is what one write can't do without, in any system: medians, in
// microseconds.
type Floor struct {
	Syncs float64 `json:"threeSyncsUs"` // three files are written and synced at once, and the second is done
	Echo  float64 `json:"echoUs"`       // of a message of as many bytes, over a connection on this machine
}

// Write is the least that a write takes: a client asks the leader, which asks a follower,
// and a majority has it on disk.
func (f *Floor) Write() float64 { return f.Syncs + 2*f.Echo }

const (
	floorRounds = 200
	floorBytes  = 4096
	floorSpace  = 8 << 20
)

// measureFloor takes the median of some hundred rounds.
func measureFloor(folder string) (*Floor, error) {
	syncs, err := measureSyncs(folder)
	if err != nil {
		return nil, err
	}
	echo, err := measureEcho()
	return &Floor{Syncs: syncs, Echo: echo}, err
}

// medianMicroseconds is the median in microseconds.
func medianMicroseconds(times []time.Duration) float64 {
	slices.Sort(times)
	return float64(times[len(times)/2].Nanoseconds()) / 1000
}

// measureSyncs writes blocks one after the other to three files whose space is reserved, as
// logs do.
func measureSyncs(folder string) (float64, error) {
	var files []*os.File
	for _, name := range []string{"floor-1", "floor-2", "floor-3"} {
		file, err := os.Create(filepath.Join(folder, name))
		if err != nil {
			return 0, err
		}
		defer file.Close() //nolint:errcheck // it is of no use any more
		if err := errors.Join(syscall.Fallocate(int(file.Fd()), 0, 0, floorSpace), file.Sync()); err != nil {
			return 0, err
		}
		files = append(files, file)
	}
	block := make([]byte, floorBytes)
	var times []time.Duration
	for round := range floorRounds {
		each, failures := make([]time.Duration, len(files)), make([]error, len(files))
		var tasks sync.WaitGroup
		begun := time.Now()
		for i, file := range files {
			tasks.Go(func() {
				_, err := file.WriteAt(block, int64(round*floorBytes))
				failures[i] = errors.Join(err, syscall.Fdatasync(int(file.Fd())))
				each[i] = time.Since(begun)
			})
		}
		tasks.Wait()
		if err := errors.Join(failures...); err != nil {
			return 0, err
		}
		slices.Sort(each)
		times = append(times, each[len(each)/2])
	}
	return medianMicroseconds(times), nil
}

// measureEcho sends a message to and fro.
func measureEcho() (float64, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer listener.Close() //nolint:errcheck // there is no other connection
	go func() {
		if there, err := listener.Accept(); err == nil {
			_, _ = io.Copy(struct{ io.Writer }{there}, struct{ io.Reader }{there})
			_ = there.Close()
		}
	}()
	here, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		return 0, err
	}
	defer here.Close() //nolint:errcheck // all was echoed
	message := make([]byte, 256)
	var times []time.Duration
	for range 10 * floorRounds {
		begun := time.Now()
		if _, err := here.Write(message); err != nil {
			return 0, err
		}
		if _, err := io.ReadFull(here, message); err != nil {
			return 0, err
		}
		times = append(times, time.Since(begun))
	}
	return medianMicroseconds(times), nil
}
