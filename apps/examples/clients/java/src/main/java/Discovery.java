import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KeyValue;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.common.exception.ErrorCode;
import io.etcd.jetcd.common.exception.EtcdException;
import io.etcd.jetcd.kv.GetResponse;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;
import io.etcd.jetcd.watch.WatchEvent;
import io.etcd.jetcd.watch.WatchResponse;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.logging.LogManager;

/** Registers a service instance under a lease, and prints the instances as they come and go. */
public final class Discovery {
  private static final ByteSequence PREFIX = bytes("services/");
  private static final long TIMEOUT_SECONDS = 5;

  /** The first failure, which ends the program. jetcd's callbacks run on its own threads. */
  private static final CompletableFuture<String> failure = new CompletableFuture<>();

  public static void main(String[] args) {
    if (args.length != 4 || !args[3].matches("[1-9][0-9]{0,8}")) {
      System.err.println("usage: discovery http://HOST:PORT NAME ADDRESS TTL_SECONDS");
      System.exit(2);
    }
    LogManager.getLogManager().reset(); // Discards gRPC's log.
    String step = "cannot register at " + args[0];
    try {
      Client client = Client.builder().endpoints(args[0]).build();
      register(client, args[1], args[2], Long.parseLong(args[3]));
      step = "watch failed";
      discover(client);
    } catch (CompletionException | IllegalArgumentException e) {
      failure.complete(step + ": " + (e.getCause() == null ? e : e.getCause()));
    }
    System.err.println(failure.join());
    System.exit(1);
  }

  private static void register(Client client, String name, String address, long ttl) {
    long lease = await(client.getLeaseClient().grant(ttl)).getID();
    // Removes the registration at exit. If that fails, the lease expires by itself.
    Runtime.getRuntime().addShutdownHook(new Thread(() -> client.getLeaseClient().revoke(lease)
        .orTimeout(TIMEOUT_SECONDS, SECONDS).exceptionally(e -> null).join()));
    PutOption leased = PutOption.builder().withLeaseId(lease).build();
    await(client.getKVClient().put(PREFIX.concat(bytes(name)), bytes(address), leased));
    // jetcd also reports the errors after which it reconnects. Only NOT_FOUND is final.
    client.getLeaseClient().keepAlive(lease, Observers.<LeaseKeepAliveResponse>builder()
        .onError(error -> {
          if (error instanceof EtcdException e && e.getErrorCode() == ErrorCode.NOT_FOUND) {
            failure.complete("lease lost: revoked or expired");
          }
        })
        .onCompleted(() -> failure.complete("lease lost: not renewed in time"))
        .build());
    System.out.println("registered " + name);
  }

  private static void discover(Client client) {
    GetResponse list = await(client.getKVClient().get(PREFIX, GetOption.builder().isPrefix(true).build()));
    list.getKvs().forEach(Discovery::printUp);
    WatchOption after = WatchOption.builder().isPrefix(true).withRevision(list.getHeader().getRevision() + 1).build();
    // jetcd resumes the watch after a connection error, and completes it after any other error.
    AtomicReference<String> cause = new AtomicReference<>("the stream ended");
    client.getWatchClient().watch(PREFIX, after, Watch.listener(
        Discovery::printChanges,
        error -> cause.set(error.getMessage()),
        () -> failure.complete("watch failed: " + cause.get())));
  }

  private static void printChanges(WatchResponse response) {
    for (WatchEvent event : response.getEvents()) {
      if (event.getEventType() == WatchEvent.EventType.DELETE) {
        System.out.println("down " + nameOf(event.getKeyValue()));
      } else {
        printUp(event.getKeyValue());
      }
    }
  }

  private static void printUp(KeyValue kv) {
    System.out.println("up " + nameOf(kv) + " " + kv.getValue().toString(UTF_8));
  }

  private static String nameOf(KeyValue kv) {
    return kv.getKey().substring(PREFIX.size()).toString(UTF_8);
  }

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }

  /** Without a timeout, jetcd waits forever for a server that is down. */
  private static <T> T await(CompletableFuture<T> call) {
    return call.orTimeout(TIMEOUT_SECONDS, SECONDS).join();
  }
}
