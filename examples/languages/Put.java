import com.google.protobuf.ByteString;
import driftless.v1.Driftless.*;
import driftless.v1.KeyValueGrpc;
import driftless.v1.KeyValueGrpc.KeyValueBlockingStub;
import io.grpc.*;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.MetadataUtils;
import java.io.File;
import java.io.IOException;
import java.util.*;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** Writes a key 100 times over gRPC, and prints each revision. See README.md. */
class Put {
  static final int ATTEMPTS = 20;
  static final Set<String> RETRYABLE = Set.of("UNAVAILABLE", "UNKNOWN", "DEADLINE_EXCEEDED");
  static int current = 0;

  /** Sends a request, and retries it on the next server if the current server is unavailable. */
  static <T> T call(List<ManagedChannel> servers, Function<KeyValueBlockingStub, T> method)
      throws InterruptedException {
    var toLeader = new Metadata();
    toLeader.put(Metadata.Key.of("driftless-for", Metadata.ASCII_STRING_MARSHALLER), "leader");
    for (int attempt = 1; ; attempt++) {
      var server = servers.get(current);
      try {
        return method.apply(KeyValueGrpc.newBlockingStub(server)
            .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(toLeader))
            .withDeadlineAfter(3, TimeUnit.SECONDS));
      } catch (StatusRuntimeException e) {
        if (!RETRYABLE.contains(e.getStatus().getCode().name()) || attempt == ATTEMPTS) throw e;
        var cause = Objects.requireNonNullElse(e.getCause(), e);
        System.err.printf("%s: %s; trying the next server%n", server.authority(), cause);
      }
      current = (current + 1) % servers.size();
      Thread.sleep(50L * attempt);
    }
  }

  public static void main(String[] addresses) throws InterruptedException, IOException {
    if (addresses.length == 0) throw new IllegalArgumentException("usage: java Put HOST:PORT...");
    var identity = new File("client.pem"); // The file holds both the certificate and the private key.
    var tls = GrpcSslContexts.forClient()
        .protocols("TLSv1.3") // The servers require TLS 1.3, which older releases of Netty don't enable by default.
        .keyManager(identity, identity).trustManager(new File("ca.pem")).build();
    var servers = Arrays.stream(addresses)
        .map(address -> NettyChannelBuilder.forTarget(address).sslContext(tls).build()).toList();
    long id = call(servers, s -> s.openSession(OpenSessionRequest.getDefaultInstance())).getId();
    var random = new java.security.SecureRandom();
    long sequence = random.nextLong(1L << 50);
    for (int i = 0; i < 100; i++) {
      var session = Session.newBuilder().setId(id).setSequence(sequence += random.nextInt(1, 10_000_000));
      var put = PutRequest.newBuilder()
          .setKey("shop/name").setValue(ByteString.copyFromUtf8("Ada")).setSession(session).build();
      System.out.println(call(servers, s -> s.put(put)).getRevision());
    }
  }
}
