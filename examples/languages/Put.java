import com.google.protobuf.ByteString;
import driftless.v1.Driftless.*;
import driftless.v1.KeyValueGrpc;
import driftless.v1.KeyValueGrpc.KeyValueBlockingStub;
import io.grpc.*;
import io.grpc.stub.MetadataUtils;
import java.util.*;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

class Put {

  static <T> T call(List<ManagedChannel> servers, Function<KeyValueBlockingStub, T> method) throws InterruptedException {
    var leader = new Metadata();
    leader.put(Metadata.Key.of("driftless-for", Metadata.ASCII_STRING_MARSHALLER), "leader");
    for (int n = 0; ; n = (n + 1) % servers.size(), Thread.sleep(50)) {
      var stub = KeyValueGrpc.newBlockingStub(servers.get(n)).withInterceptors(MetadataUtils.newAttachHeadersInterceptor(leader));
      try { return method.apply(stub.withDeadlineAfter(3, TimeUnit.SECONDS)); }
      catch (StatusRuntimeException e) { if (!Set.of("UNAVAILABLE", "UNKNOWN", "DEADLINE_EXCEEDED").contains(e.getStatus().getCode().name())) throw e; }
    }
  }

  public static void main(String[] addresses) throws InterruptedException {
    var servers = Arrays.stream(addresses).map(address -> ManagedChannelBuilder.forTarget(address).usePlaintext().build()).toList();
    long id = call(servers, s -> s.openSession(OpenSessionRequest.getDefaultInstance())).getId();
    var random = new java.security.SecureRandom();
    long sequence = random.nextLong(1L << 50);
    for (int i = 0; i < 100; i++) {
      var session = Session.newBuilder().setId(id).setSequence(sequence += random.nextInt(1, 10_000_000));
      var put = PutRequest.newBuilder().setKey("name").setValue(ByteString.copyFromUtf8("Ada")).setSession(session).build();
      System.out.println(call(servers, s -> s.put(put)).getRevision());
    }
  }
}
