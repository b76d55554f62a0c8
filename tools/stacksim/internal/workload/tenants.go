package workload

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// A tenant is a client whose permissions change during the run. It makes its calls whether or not the access
// rules allow them, and the model checks that the tenant gets only what it was permitted to get.
type tenant struct {
	*host
	holder *model.Identity
}

func (wl *Workload) startTenants(ctx context.Context) {
	wl.tasks.Go(func() { wl.world.ChangeAccessRules(ctx) })
	for _, address := range Hosts {
		holder := &model.Identity{Until: seeded.OneOf(time.Hour, time.Hour, time.Hour, 15*time.Second+rand.N(20*time.Second))}
		for range 1 + rand.N(2) {
			holder.Names = append(holder.Names, seeded.OneOf(world.TenantNames...))
		}
		t := &tenant{wl.newHost(address, wl.world.TenantTLS(holder)), holder}
		wl.tenants = append(wl.tenants, t)
		for _, name := range []plan.Route{plan.GoClient, plan.GRPC, plan.HTTP} {
			via := t.newRoute(name)
			t.repeat(ctx, func(ctx context.Context) { t.send(ctx, via, t.drawAnyRequest()) })
		}
		t.repeat(ctx, t.borrowSession, t.callOperatorMethod, t.pipeThroughFollower, t.pipeThroughFollower)
		if !wl.custom() {
			t.repeat(ctx, t.watchOverHTTP, t.watchOverGRPC)
			t.repeat(ctx, t.acquireLock, t.queueForLock, t.readOpenRange)
		}
	}
}

// HasExpiredTenant reports whether the last certificate of any tenant has expired.
func (wl *Workload) HasExpiredTenant() bool {
	return slices.ContainsFunc(wl.tenants, func(t *tenant) bool { return t.holder.Until <= wl.world.Now() })
}

// tenantCallTime is the timeout of a tenant's call. It is long enough for the access rules to change during a stream.
const tenantCallTime = 6 * time.Second

// repeat starts a goroutine that keeps running random actions, until shortly after the tenant's last certificate has expired.
func (t *tenant) repeat(ctx context.Context, actions ...func(context.Context)) {
	t.start(func() {
		for t.think(ctx) && t.world.Now() < t.holder.Until+tenantCallTime {
			limited, cancel := context.WithTimeout(ctx, tenantCallTime)
			seeded.OneOf(actions...)(limited)
			cancel()
		}
	})
}

// drawAnyRequest returns a random request. For the store, it includes the calls that the seed's workload leaves out.
func (t *tenant) drawAnyRequest() *request {
	if t.custom() {
		return t.drawRequest()
	}
	return t.draw(seeded.OneOf(plan.Get, plan.Page, plan.List, plan.Put, plan.Swap, plan.Delete, plan.Transact, plan.Renew))
}

func (t *tenant) send(ctx context.Context, via route, r *request) {
	r.Identity = t.holder
	t.count(t.perform(ctx, t.holder.Names[0], via, r, t.drawTimeout()))
}

func (t *tenant) count(err error) {
	if err == nil {
		t.world.Result.Events["tenants allowed"]++
	} else if ReasonOf(err) == protocol.NotAllowed {
		t.world.Result.Events["tenants refused"]++
	}
}

// anyDestination returns a random server. It always names a cluster ID, because a server of another cluster has
// no access rules, and would otherwise serve the tenant.
func (t *tenant) anyDestination() destination {
	return destination{address: t.anyServer(), cluster: cmp.Or(t.world.Cluster, math.MaxUint64)}
}

// connect returns a connection to a random server, and a context whose metadata may ask that server to forward the call.
func (t *tenant) connect(ctx context.Context) (context.Context, *grpc.ClientConn) {
	to := t.anyDestination()
	return grpcTransport{t.host}.withMetadata(ctx, to), t.connection(to.address)
}

// begin notes the start of a call, and returns a function that checks each response against the access rules. That function reports
// whether the response was a success.
func (t *tenant) begin(what string, needs ...model.Permission) (check func(revision uint64, err error) bool) {
	began := t.world.Now()
	return func(revision uint64, err error) bool {
		defer seeded.LeaveTemporarily()()
		if t.count(err); err == nil {
			t.world.Model.CheckAllowed(what, t.holder, began, revision, needs...)
		} else if ReasonOf(err) == protocol.NotAllowed && !t.world.Model.MayForbid(t.holder, began, needs...) {
			t.world.Fail(result.RefusalsTrue, "%s, from %v, is allowed: %v", what, began, err)
		}
		return err == nil
	}
}

// borrowSession has the tenants take turns writing in one session, with sequence numbers that collide.
func (t *tenant) borrowSession(ctx context.Context) {
	to, check := t.anyDestination(), t.begin("a session")
	id, err := httpTransport{t.host}.openSession(ctx, to)
	for turn := 0; check(0, err) && turn < 3 && t.world.Model.KeepsDigests() && !t.paused; turn++ {
		sender := t.tenants[turn%len(t.tenants)]
		to.session = &api.Session{Id: id, Sequence: 1 + rand.Uint64N(2)}
		sender.send(ctx, func(ctx context.Context, r *request) (model.Outcome, error) {
			err := httpTransport{sender.host}.send(ctx, to, r)
			if ReasonOf(err) == protocol.SessionOvertaken {
				return model.Refused, errNumberReused
			}
			return outcomeOf(err), err
		}, t.newPut(t.drawKey(), 0))
	}
}

// callOperatorMethod sends an empty request to a random method of the operators' services. Only Cluster.Status
// and FlightRecorder.Recent may succeed for a tenant.
func (t *tenant) callOperatorMethod(ctx context.Context) {
	name := seeded.OneOf[protoreflect.Name]("Cluster", "Cluster", "Cluster", "Recovery", "FlightRecorder")
	methods := api.File_driftless_proto.Services().ByName(name).Methods()
	method := fmt.Sprintf("/driftless.v1.%s/%s", name, methods.Get(rand.N(methods.Len())).Name())
	check, began, own := t.begin(method), t.world.Now(), &api.StatusResponse{}
	var answer proto.Message = &emptypb.Empty{}
	if method == api.Cluster_Status_FullMethodName {
		answer = own
	}
	ctx, connection := t.connect(ctx)
	switch err := connection.Invoke(ctx, method, &emptypb.Empty{}, answer); {
	case t.world.Plan.Has(plan.ForeignServer):
	case method == api.Cluster_Status_FullMethodName || method == api.FlightRecorder_Recent_FullMethodName:
		if err != nil || own.GetCluster() != 0 || began > t.world.NoAccessRulesUntil {
			check(0, err)
		}
	case err == nil || ReasonOf(err) != "" && ReasonOf(err) != protocol.NotOperator:
		t.world.Fail(result.Access, "a tenant has reached %s: %v", method, err)
	}
}

// pipeThroughFollower sends pipelined reads that a follower may have to forward, which the Go client rarely causes.
func (t *tenant) pipeThroughFollower(ctx context.Context) {
	var checks []func(uint64, error) bool
	sent := &api.PipelineRequest{}
	for number := range uint64(3) {
		r := newRead(model.Range{Key: t.drawKey()})
		q := &api.Question{Number: number, Request: &api.Question_Get{Get: &api.GetRequest{Key: r.Range.Key}}}
		if t.custom() {
			q.Request = &api.Question_Query{Query: &api.QueryRequest{Question: t.encode(r)}}
		}
		sent.Questions, checks = append(sent.Questions, q), append(checks, t.begin("a pipelined read", r.Permissions()...))
	}
	ctx, connection := t.connect(ctx)
	stream, err := api.NewKeyValueClient(connection).Pipeline(ctx)
	if err != nil || stream.Send(sent) != nil || stream.CloseSend() != nil {
		return
	}
	for response, err := stream.Recv(); err == nil; response, err = stream.Recv() {
		for _, answer := range response.GetAnswers() {
			failure := status.New(codes.OK, "").Proto()
			world.Must(0, proto.Unmarshal(answer.GetError(), failure))
			checks[answer.GetNumber()](answer.GetGet().GetItem().GetRevision(), status.ErrorProto(failure))
		}
	}
}

// readOpenRange reads from a key to the end of the store.
func (t *tenant) readOpenRange(ctx context.Context) {
	check := t.begin("a range without an end", model.Permission{})
	ctx, connection := t.connect(ctx)
	page, err := api.NewKeyValueClient(connection).Range(ctx, &api.RangeRequest{From: t.drawKey(), KeysOnly: true})
	check(page.GetRevision(), err)
}

func (t *tenant) watchOverGRPC(ctx context.Context) {
	prefix := seeded.OneOf(t.drawPrefix(), seeded.OneOf(prefixes...))
	check := t.begin("a watch", model.Permission{Key: prefix})
	ctx, connection := t.connect(ctx)
	stream, err := api.NewKeyValueClient(connection).Watch(ctx, &api.WatchRequest{Prefix: prefix})
	for again := err == nil; again; {
		response, err := stream.Recv()
		again = check(response.GetRevision(), err)
	}
}

func (t *tenant) watchOverHTTP(ctx context.Context) {
	prefix, path := seeded.OneOf(t.drawPrefix(), seeded.OneOf(prefixes...)), seeded.OneOf("/v1/watch", "/v1/list")
	check, query := t.begin(path, model.Permission{Key: prefix}), url.Values{"prefix": {prefix}}
	query.Set(map[string]string{"/v1/watch": "progress", "/v1/list": "follow"}[path], "")
	sent := httpTransport{t.host}.newRequest(t.anyDestination(), http.MethodGet, path, query, nil)
	response, err := t.http.Do(sent.WithContext(ctx))
	if err != nil {
		return
	}
	defer response.Body.Close() //nolint:errcheck // Closing a response body can't lose data.
	for lines, again := json.NewDecoder(response.Body), true; again; {
		var line httpAnswer
		if err = lines.Decode(&line); line.Error != nil {
			err = line.Error
		}
		again = check(line.Revision, err)
	}
}

// tenantLock is the lock for which the tenants compete. They leave it to expire, so that later attempts often have to queue.
const tenantLock = model.LockPrefix + "tenants"

func (t *tenant) acquireLock(context.Context) {
	t.busy++
	defer func() { t.busy-- }()
	check, wanted := t.begin("a lock", model.Permission{Key: tenantLock, Writes: true}), &claim{key: tenantLock, ttl: 3 * time.Second}
	err := t.claimOverHTTP(wanted, wanted.ttl)
	check(wanted.token, err)
}

func (t *tenant) queueForLock(ctx context.Context) {
	check := t.begin("a place in a queue", model.Permission{Key: tenantLock, Writes: true})
	ctx, connection := t.connect(ctx)
	stream, err := api.NewLocksClient(connection).Wait(ctx)
	if err == nil && stream.Send(&api.WaitRequest{Key: tenantLock}) == nil {
		_, err := stream.Recv()
		check(0, err)
	}
}
