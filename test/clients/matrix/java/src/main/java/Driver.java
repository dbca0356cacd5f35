import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.options.WatchOption;
import java.util.Arrays;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** The driver of jetcd. drivers.py describes the arguments, the input and the output. */
public final class Driver {
  private static final ByteSequence FIXED = ByteSequence.from("fixed".getBytes());

  private static CompletableFuture<?> watch(Client client) {
    var result = new CompletableFuture<Object>();
    // jetcd reopens a watch after an error, so only the timeout fails it.
    var watcher = client.getWatchClient().watch(FIXED, WatchOption.builder().withRevision(1).build(),
        Watch.listener(result::complete, error -> { }));
    result.whenCompleteAsync((response, error) -> watcher.close());
    return result;
  }

  private static CompletableFuture<?> call(Client client, String operation, String key) {
    return switch (operation) {
      case "put" -> client.getKVClient().put(ByteSequence.from(key.getBytes()), FIXED);
      case "get" -> client.getKVClient().get(FIXED);
      case "renew" -> client.getLeaseClient().keepAliveOnce(1);
      default -> watch(client);
    };
  }

  public static void main(String[] arguments) {
    var urls = Arrays.stream(arguments[0].split(",")).map(each -> "http://" + each).toArray(String[]::new);
    var client = Client.builder().endpoints(urls).build();
    for (var input = new Scanner(System.in); input.hasNext();) {
      String operation = input.next();
      String key = input.next();
      call(client, operation, key).orTimeout(5, TimeUnit.SECONDS).whenComplete((response, error) ->
          System.out.println(key + " " + (error == null ? "ok" : error.toString().replace('\n', ' '))));
    }
    System.exit(0);
  }
}
