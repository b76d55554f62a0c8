package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/checks/released"
)

// The ports are below those that systems give to whoever connects, for they stay in the log.
func peersAt(id int) string   { return fmt.Sprintf("127.0.0.1:%d", 2930+id) }
func clientsAt(id int) string { return fmt.Sprintf("127.0.0.1:%d", 2940+id) }

// serve starts a server in a directory.
func (w *writer) serve(id int, name string) *exec.Cmd {
	c := w.command("serve", "--directory", w.path(name), "--address", clientsAt(id), "--peer-address", peersAt(id),
		"--segment-bytes", "4194304", "--journal-bytes=-1", "--log-level", "warn")
	check(c.Start())
	until(name+" serves", func() bool {
		_, err := api.NewClusterClient(dial(id)).Status(context.Background(), &api.StatusRequest{})
		return err == nil
	})
	return c
}

func dial(id int) *grpc.ClientConn {
	connection, err := grpc.NewClient("passthrough:///"+clientsAt(id), grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(err)
	return connection
}

// servers makes a cluster of the voters 1 and 2 and the learner 4, of which 2 is killed; a founder that
// has met nobody; and a server that waits to be told what to do.
func (w *writer) servers() {
	processes := map[int]*exec.Cmd{}
	for id := 1; id <= 4; id++ {
		processes[id] = w.serve(id, fmt.Sprintf("server%d", id))
	}
	w.run("context add store " + clientsAt(1) + " " + clientsAt(2))
	w.run(fmt.Sprintf("cluster bootstrap 1=%s 2=%s 3=%s", clientsAt(1), clientsAt(2), clientsAt(3)))
	s := &store{leader: leader(1)}
	s.begin()
	w.run("cluster add --learner 4=" + clientsAt(4))
	w.run("cluster snapshot")
	w.run("cluster remove 3")
	s.leader = leader(1)
	s.goOn()
	w.run("cluster backup " + w.path("backup"))
	s.finish()
	save(w.path("cluster.json"), s.cluster)
	s.repeat() // so that the server is killed before it has sealed its log
	end(processes[2], syscall.SIGKILL)
	for _, id := range []int{4, 3, 1} {
		end(processes[id], syscall.SIGTERM)
	}

	founder, waiting := w.serve(5, "founder"), w.serve(6, "waiting")
	check(os.RemoveAll(w.path("server3"))) // it is no member any longer
	_, err := api.NewClusterClient(dial(5)).Bootstrap(context.Background(), &api.BootstrapRequest{Cluster: 77, Id: 5, Members: []*api.Member{
		{Id: 5, Incarnation: 105, Address: peersAt(5)}, {Id: 6, Incarnation: 106, Address: peersAt(6)}, {Id: 7, Incarnation: 107, Address: peersAt(7)},
	}})
	check(err)
	end(founder, syscall.SIGKILL)
	end(waiting, syscall.SIGTERM)
	for _, name := range []string{"server1", "server2", "server4", "founder", "waiting"} {
		w.describe(name)
	}
}

// leader is the connection to the leader that a server knows.
func leader(asked int) *grpc.ClientConn {
	leads := 0
	until("somebody leads", func() bool {
		now, err := api.NewClusterClient(dial(asked)).Status(context.Background(), &api.StatusRequest{})
		leads = int(now.GetLeader())
		return err == nil && leads != 0 && now.GetSettled()
	})
	return dial(leads)
}

// A store is asked, and what it says is noted.
type store struct {
	leader   *grpc.ClientConn
	cluster  released.Cluster
	sessions []*api.Session
	last     map[uint64]released.Exchange // of each session
}

// ask puts a question, and returns what is to be noted of it.
func (s *store) ask(q *api.Question) (*api.Answer, released.Exchange) {
	stream, err := api.NewKeyValueClient(s.leader).Pipeline(context.Background())
	check(err)
	check(stream.Send(&api.PipelineRequest{Questions: []*api.Question{q}}))
	response, err := stream.Recv()
	check(err)
	answer := response.GetAnswers()[0]
	if answer.GetError() != nil {
		panic(fmt.Sprintf("%v is refused: %q", q, answer.GetError()))
	}
	check(stream.CloseSend())
	asked, err := protojson.Marshal(q)
	check(err)
	said, err := protojson.Marshal(answer)
	check(err)
	return answer, released.Exchange{Question: asked, Answer: said}
}

// open opens a session.
func (s *store) open() uint64 {
	answer, _ := s.ask(&api.Question{Request: &api.Question_OpenSession{OpenSession: &api.OpenSessionRequest{}}})
	s.sessions = append(s.sessions, &api.Session{Id: answer.GetOpenSession().GetId()})
	return answer.GetOpenSession().GetId()
}

// next is the next command's place in a session.
func (s *store) next(session int) *api.Session {
	s.sessions[session].Sequence++
	return &api.Session{Id: s.sessions[session].Id, Sequence: s.sessions[session].Sequence}
}

func (s *store) put(key string, value []byte, in *api.Session) uint64 {
	answer, said := s.ask(&api.Question{Request: &api.Question_Put{Put: &api.PutRequest{Key: key, Value: value, Session: in}}})
	s.note(in, said)
	return answer.GetPut().GetRevision()
}

func (s *store) remove(key string, in *api.Session) {
	_, said := s.ask(&api.Question{Request: &api.Question_Delete{Delete: &api.DeleteRequest{Key: key, Session: in}}})
	s.note(in, said)
}

func (s *store) swap(key string, expected uint64, value string, in *api.Session) {
	_, said := s.ask(&api.Question{Request: &api.Question_CompareAndSwap{CompareAndSwap: &api.CompareAndSwapRequest{
		Key: key, Expected: expected, Value: []byte(value), Session: in,
	}}})
	s.note(in, said)
}

// note keeps the last command of a session, which may be asked for again.
func (s *store) note(in *api.Session, said released.Exchange) {
	if in != nil {
		s.last[in.Id] = said
	}
}

// begin makes what the snapshot will hold.
func (s *store) begin() {
	s.last = map[uint64]released.Exchange{}
	for range 5 {
		s.open()
	}
	for i := range 12 {
		s.put(fmt.Sprintf("snapshot/%02d", i), fmt.Appendf(nil, "value %d", i), nil)
	}
	s.put("empty", nil, nil)
	s.put("bytes", []byte{0, 1, 0xff, '\n', 0}, nil)
	s.put("ключ 鍵", []byte("UTF-8"), nil)
	s.put(strings.Repeat("k", 1024), []byte("the longest key"), nil)
	s.put("long", bytes.Repeat([]byte("0123456789abcdef"), 512), nil)
	s.put("deleted/early", []byte("1"), nil)
	s.remove("deleted/early", nil)

	s.put("counter", []byte("1"), s.next(0))
	s.swap("counter", s.put("counter", []byte("2"), s.next(0)), "3", s.next(0))
	s.put("deleted/in a session", []byte("1"), s.next(1))
	s.remove("deleted/in a session", s.next(1))
	s.swap("counter", 1, "never", s.next(2)) // another revision is there
	s.remove("nothing", s.next(3))
}

// goOn makes what stands in the log behind the snapshot.
func (s *store) goOn() {
	s.open()
	for i := range 8 {
		s.put(fmt.Sprintf("log/%02d", i), fmt.Appendf(nil, "value %d", i), nil)
	}
	s.remove("snapshot/03", nil)
	s.put("snapshot/04", []byte("written over"), nil)
	s.put("counter", []byte("4"), s.next(2)) // a session of the snapshot
	s.swap("new", 0, "1", s.next(5))
	s.cluster.Opened = s.open()
}

// repeat sends the last command of a session again: an entry of the log that changes nothing.
func (s *store) repeat() {
	var q api.Question
	check(protojson.Unmarshal(s.last[s.sessions[0].Id].Question, &q))
	s.ask(&q)
}

// finish notes what must be said again.
func (s *store) finish() {
	for _, one := range s.sessions {
		if said, spoke := s.last[one.Id]; spoke {
			s.cluster.Said = append(s.cluster.Said, said)
		}
	}
	_, gone := s.ask(&api.Question{Request: &api.Question_Get{Get: &api.GetRequest{Key: "deleted/early"}}})
	_, all := s.ask(&api.Question{Request: &api.Question_Range{Range: &api.RangeRequest{}}})
	s.cluster.Said = append(s.cluster.Said, gone, all)
	now, err := api.NewClusterClient(s.leader).Status(context.Background(), &api.StatusRequest{})
	check(err)
	s.cluster.Status, err = protojson.Marshal(now)
	check(err)
}
