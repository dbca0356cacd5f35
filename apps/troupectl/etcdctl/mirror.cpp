#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/connection/blocking_watch.hpp"
#include "apps/troupectl/connection/key_request.hpp"
#include "apps/troupectl/etcdctl/commands.hpp"
#include "apps/troupectl/etcdctl/kv_requests.hpp"
#include "apps/troupectl/password.hpp"
#include "apps/troupectl/progress.hpp"

#include <condition_variable>
#include <ostream>
#include <thread>
#include <utility>

namespace troupe::ctl {

const std::vector<flag> make_mirror_flags{
  {"prefix", flag_kind::text, "", "Mirror only keys with this prefix"},
  {"rev", flag_kind::integer, "0",
   "Skip the initial copy and mirror changes from this revision on; 0 or 1 copies all keys first"},
  {"max-txn-ops", flag_kind::count, "128",
   "Maximum number of operations per transaction at the destination"},
  {"dest-prefix", flag_kind::text, "", "Replace --prefix with this prefix at the destination"},
  {"no-dest-prefix", flag_kind::boolean, "false",
   "Remove --prefix from the keys at the destination"},
  {"dest-cert", flag_kind::text, "", "Path to the TLS client certificate for the destination"},
  {"dest-key", flag_kind::text, "", "Path to the private key for --dest-cert"},
  {"dest-cacert", flag_kind::text, "",
   "Path to the CA certificates that verify the destination's TLS certificate"},
  {"dest-insecure-transport", flag_kind::boolean, "true",
   "Connect to the destination without TLS, unless it is https or a certificate flag is set"},
  {"dest-user", flag_kind::text, "",
   "User to authenticate as at the destination, in the form name[:password]; prompts if no "
   "password is given"},
  {"dest-password", flag_kind::text, "", "Password for --dest-user, which is then only a name"},
  {"include-leased", flag_kind::boolean, "false",
   "Also copy keys that have a lease; their copies never expire", 0, "", true},
};

namespace {

/// Prints a number every 30 s while it lives; a terminal that shows the progress all the time gets
/// none.
class reporter {
public:
  explicit reporter(context& it)
      : out_(it.out), silent_(it.out_is_terminal && it.err_is_terminal && !it.how.as_etcdctl()),
        progress_(it, "changes"), thread_([this] { run(); }) {}

  ~reporter() {
    {
      std::lock_guard lock(mutex_);
      over_ = true;
    }
    stopped_.notify_all();
    thread_.join();
  }

  void add(std::int64_t keys) {
    total_ += keys;
  }

  std::int64_t total() const {
    return total_;
  }

  /// How many there will be; 0 if nobody knows.
  void expect(std::int64_t keys) {
    expected_ = keys;
  }

private:
  void run() {
    constexpr std::chrono::milliseconds tick{250};
    constexpr int ticks_per_number = 120;
    std::unique_lock lock(mutex_);
    for (int i = 1; !stopped_.wait_for(lock, tick, [this] { return over_; }); ++i) {
      progress_.update(total_, expected_);
      if (i % ticks_per_number != 0 || silent_)
        continue;
      progress_.hide();
      out_ << total_.load() << std::endl;
    }
  }

  std::ostream& out_;
  bool silent_;
  progress progress_; // used by the thread alone
  std::atomic<std::int64_t> expected_ = 0;
  std::atomic<std::int64_t> total_ = 0;
  std::mutex mutex_;
  std::condition_variable stopped_;
  bool over_ = false;
  std::thread thread_;
};

class mirror {
public:
  mirror(context& it, client& destination)
      : it_(it), source_(it.client()), destination_(destination),
        prefix_(it.flags().text("prefix")), destination_prefix_(it.flags().text("dest-prefix")),
        max_operations_(static_cast<int>(std::min<std::uint64_t>(
          std::max<std::uint64_t>(it.flags().count("max-txn-ops"), 1), 1u << 20))),
        reporter_(it) {
    if (destination_prefix_.empty() && !it.flags().boolean("no-dest-prefix"))
      destination_prefix_ = prefix_;
  }

  /// Everything as of one revision, which is returned.
  std::int64_t copy_base();

  /// All changes behind `revision`; ends only by an error.
  [[noreturn]] void copy_changes(std::int64_t revision);

private:
  /// The first occurrence of the prefix is replaced, as in etcdctl.
  std::string renamed(const std::string& key) const {
    auto at = key.find(prefix_);
    return at == key.npos ? key : std::string{key}.replace(at, prefix_.size(), destination_prefix_);
  }

  /// Returns whether the key is left out. A copy has no lease, so it would outlive its owner once
  /// the mirror stops, and a lock would stay held.
  bool skips(const mvccpb::KeyValue& kv) {
    if (kv.lease() == 0 || it_.how.as_etcdctl() || it_.flags().boolean("include-leased"))
      return false;
    if (!std::exchange(has_skipped_, true))
      it_.err << "Skipping keys that have a lease; --include-leased copies them." << std::endl;
    return true;
  }

  void add(const mvccpb::Event& event, pb::TxnRequest& request);
  void send(pb::TxnRequest& request);
  void copy(const pb::WatchResponse& response);

  context& it_;
  client& source_;
  client& destination_;
  std::string prefix_;
  std::string destination_prefix_;
  int max_operations_;
  bool has_skipped_ = false;
  reporter reporter_;
};

std::int64_t mirror::copy_base() {
  auto revision = source_.call(key_request(prefix_.empty() ? "foo" : prefix_)).header().revision();
  pb::RangeRequest request;
  request.set_key(prefix_.empty() ? std::string(1, '\0') : prefix_);
  request.set_range_end(prefix_end(prefix_));
  request.set_limit(1000);
  request.set_revision(revision);
  for (;;) {
    auto page = source_.call(request);
    reporter_.expect(reporter_.total() + page.count());
    for (const auto& kv : page.kvs()) {
      if (skips(kv))
        continue;
      pb::PutRequest put;
      put.set_key(renamed(kv.key()));
      put.set_value(kv.value());
      destination_.call(put);
      reporter_.add(1);
    }
    if (!page.more()) {
      reporter_.expect(0);
      return revision;
    }
    request.set_key(page.kvs().rbegin()->key() + std::string(1, '\0'));
  }
}

void mirror::add(const mvccpb::Event& event, pb::TxnRequest& request) {
  auto* operation = request.add_success();
  // A skipped put deletes the copy of the key's earlier value.
  if (event.type() == mvccpb::Event::PUT && !skips(event.kv())) {
    operation->mutable_request_put()->set_key(renamed(event.kv().key()));
    operation->mutable_request_put()->set_value(event.kv().value());
  } else {
    operation->mutable_request_delete_range()->set_key(renamed(event.kv().key()));
  }
}

void mirror::send(pb::TxnRequest& request) {
  if (request.success().empty())
    return;
  destination_.call(request);
  reporter_.add(request.success_size());
  request.Clear();
}

/// One transaction per revision, and no larger than allowed.
void mirror::copy(const pb::WatchResponse& response) {
  pb::TxnRequest request;
  std::int64_t revision = 0;
  for (const auto& event : response.events()) {
    if (event.kv().mod_revision() != revision || request.success_size() == max_operations_)
      send(request);
    revision = event.kv().mod_revision();
    add(event, request);
  }
  send(request);
}

void mirror::copy_changes(std::int64_t revision) {
  pb::WatchCreateRequest request;
  request.set_key(prefix_.empty() ? std::string(1, '\0') : prefix_);
  request.set_range_end(prefix_end(prefix_));
  request.set_start_revision(revision + 1);
  blocking_watch watch(source_, request, [this](const std::string& why) {
    if (!it_.how.as_etcdctl())
      it_.err << "Waiting for a connection: " << it_.for_err(why) << std::endl;
  });
  pb::WatchResponse response;
  while (watch.next(response)) {
    if (response.canceled())
      throw command_failed(exit_error, cancel_reason(response));
    copy(response);
  }
  throw command_failed(exit_error, "the source cluster closed the watch; mirroring stopped");
}

/// Takes the source's timeouts and limits, but none of its TLS flags or credentials.
client_options destination_of(context& it) {
  auto session = session_of(it, it.flags().text("dest-user"), it.flags().text("dest-password"),
                            "Destination Password: ");
  auto options = it.connection();
  options.session = std::move(session);
  options.credentials = nullptr;
  options.loop = std::make_shared<lazy_loop>();
  options.endpoints = {it.arguments[0]};
  options.insecure = it.flags().boolean("dest-insecure-transport");
  options.tls = {.ca = it.flags().text("dest-cacert"),
                 .certificate = it.flags().text("dest-cert"),
                 .key = it.flags().text("dest-key"),
                 .prefix = "--dest-"};
  return options;
}

} // namespace

int make_mirror(context& it) {
  require_usage(it.arguments.size() == 1, "make-mirror takes one destination argument");
  require_usage(
    !it.flags().boolean("no-dest-prefix") || it.flags().text("dest-prefix").empty(),
    "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one");
  it.allow_large_requests();
  client destination(destination_of(it));
  mirror mirroring(it, destination);
  auto start = it.flags().integer("rev") - 1;
  mirroring.copy_changes(start > 0 ? start : mirroring.copy_base());
}

} // namespace troupe::ctl
