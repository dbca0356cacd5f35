#include "actors/client/recipes/wait_queue.hpp"
#include "apps/troupectl/browse/commands.hpp"
#include "apps/troupectl/browse/put_batch.hpp"
#include "apps/troupectl/browse/record_reader.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/password.hpp"
#include "apps/troupectl/progress.hpp"
#include "apps/troupectl/system/interrupt.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <istream>
#include <map>
#include <ostream>

namespace troupe::ctl {

namespace {

const std::vector<flag> import_flags{
  {"from-line", flag_kind::integer, "1", "Start at this line of the input, to resume an import"},
  {"with-leases", flag_kind::boolean, "true",
   "Attach keys to their leases, and grant those that do not exist; false makes the keys "
   "permanent"},
  {"max-txn-ops", flag_kind::integer, "128",
   "Maximum number of puts per transaction; at most the server's --max-txn-ops"},
};

constexpr std::size_t max_batch_bytes = 1 << 20; // a server takes 1.5 MiB by default

/// Puts what the lines of `in` say.
class importer {
public:
  importer(context& it, std::istream& in, std::int64_t bytes)
      : it_(it), in_(in), with_leases_(it.flags().boolean("with-leases")),
        first_line_(it.flags().integer("from-line")),
        batch_(
          static_cast<int>(std::clamp<std::int64_t>(it.flags().integer("max-txn-ops"), 1, 1 << 20)),
          max_batch_bytes),
        done_line_(first_line_ - 1), progress_(it, bytes > 0 ? "bytes" : "lines"),
        total_bytes_(bytes) {}

  /// @throws command_failed that says from where to go on
  void run();

  /// Says what is imported. From any thread.
  std::string report() const;

private:
  record_reader make_reader() const;
  bool check_input();
  void import_all();
  void refuse_base64(const record_reader& reader);
  [[noreturn]] void stop(int code, const std::string& problem);
  void import_record(exported_key record, std::int64_t line);
  void grant_leases();
  void send();

  context& it_;
  std::istream& in_;
  bool with_leases_;
  std::int64_t first_line_;
  put_batch batch_;
  std::map<std::int64_t, std::int64_t> ttls_; // of the leases in batch_
  record_reader reader_ = make_reader();
  bool checked_ = false;
  std::atomic<std::int64_t> done_line_; // all up to here is in the store or passed over
  std::int64_t keys_ = 0;
  std::map<std::string_view, std::int64_t> skipped_; // by reason
  progress progress_;
  std::int64_t total_bytes_; // 0: not known
};

record_reader importer::make_reader() const {
  return {*in_.rdbuf(), first_line_, it_.flags().boolean("base64")};
}

/// Parses the whole input and rewinds it, so that a bad line stops the import before the first put.
/// Returns false, without reading, if the input is a pipe or a terminal.
bool importer::check_input() {
  const auto start = in_.tellg();
  if (start < 0)
    return false;
  auto reader = make_reader();
  progress shown(it_, "bytes checked");
  try {
    while (reader.next())
      shown.update(reader.bytes_read(), total_bytes_);
  } catch (const bad_line& error) {
    stop(exit_invalid_input, "line " + std::to_string(reader.line()) + ": " + error.what());
  }
  shown.hide();
  refuse_base64(reader);
  if (!in_.seekg(start))
    stop(exit_io, "cannot rewind the input");
  return true;
}

void importer::refuse_base64(const record_reader& reader) {
  if (reader.suspects_base64() && !it_.flags().given("base64"))
    stop(exit_invalid_input,
         "the keys and values look like base64, as 'etcdctl get -w json' writes them; decode them "
         "with --base64, or import them as they are with --base64=false");
}

/// Returns why a leased key cannot be imported; empty if it can.
std::string_view reason_to_skip(const exported_key& record, bool with_leases) {
  // It would block the waiters for a holder that has released it, or that uses another cluster.
  if (record.key.ends_with(clients::queue_key("", record.lease)))
    return "of locks or elections";
  if (!with_leases)
    return "";
  if (!record.ttl_seconds)
    return R"(with a "lease" but no "ttl")";
  return *record.ttl_seconds == 0 ? "with an expired lease" : "";
}

void importer::import_record(exported_key record, std::int64_t line) {
  const auto lease = with_leases_ ? record.lease : 0;
  if (const auto reason = reason_to_skip(record, with_leases_);
      record.lease != 0 && !reason.empty()) {
    ++skipped_[reason];
    return;
  }
  pb::PutRequest put;
  put.set_key(std::move(record.key));
  put.set_value(std::move(record.value));
  put.set_lease(lease);
  if (!batch_.takes(put))
    send();
  batch_.add(std::move(put), line);
  if (lease != 0)
    ttls_[lease] = *record.ttl_seconds;
}

void importer::grant_leases() {
  for (const auto& [id, ttl_seconds] : ttls_) {
    pb::LeaseGrantRequest grant;
    grant.set_id(id);
    grant.set_ttl(ttl_seconds);
    try {
      it_.client().call(grant);
    } catch (const call_failed& error) {
      if (error.cause != errc::lease_exists)
        throw;
    }
  }
}

void importer::send() {
  if (!checked_)
    refuse_base64(reader_);
  // A lease can expire at any time, also one that an earlier batch has granted.
  for (int attempts = 3; batch_.size() > 0;) {
    try {
      if (batch_.size() == 1) // alone it may be as large as a server takes
        it_.client().call(batch_.request().success(0).request_put());
      else
        it_.client().call(batch_.request());
      keys_ += batch_.size();
      done_line_ = batch_.last_line();
      batch_.clear();
    } catch (const call_failed& error) {
      if (error.cause != errc::lease_not_found || --attempts == 0)
        throw;
      grant_leases();
    }
  }
  ttls_.clear();
}

void importer::import_all() {
  try {
    while (auto record = reader_.next()) {
      import_record(std::move(*record), reader_.line());
      progress_.update(total_bytes_ > 0 ? reader_.bytes_read() : reader_.line(), total_bytes_);
    }
    send();
  } catch (const bad_line& error) {
    send();
    done_line_ = std::max(reader_.line(), first_line_) - 1;
    stop(exit_invalid_input, "line " + std::to_string(reader_.line()) + ": " + error.what());
  }
}

void importer::stop(int code, const std::string& problem) {
  progress_.hide();
  throw command_failed(code, problem + "\n" + report());
}

void importer::run() {
  checked_ = check_input();
  try {
    import_all();
  } catch (const call_failed& error) {
    stop(exit_error, it_.with_cause(error));
  }
  progress_.hide();
  it_.out << "imported " << keys_ << (keys_ == 1 ? " key" : " keys");
  for (const auto& [reason, count] : skipped_)
    it_.out << ", skipped " << count << ' ' << reason;
  it_.out << '\n';
}

std::string importer::report() const {
  auto done = done_line_.load();
  if (done < first_line_)
    return "no lines were imported";
  return "lines " + std::to_string(first_line_) + " to " + std::to_string(done)
         + " were imported; resume with --from-line " + std::to_string(done + 1);
}

int import_keys(context& it) {
  require_usage(it.arguments.size() <= 1, "import takes one file at most: import [FILE]");
  require_usage(it.flags().integer("from-line") >= 1, "--from-line must be at least 1");
  it.allow_large_requests();
  std::ifstream file;
  std::int64_t bytes = 0;
  bool from_file = !it.arguments.empty() && it.arguments[0] != "-";
  if (from_file) {
    const auto& name = it.arguments[0];
    file.open(name, std::ios::binary);
    std::error_code problem;
    if (!file || std::filesystem::is_directory(name, problem))
      refuse_usage("cannot read " + name);
    auto size = std::filesystem::file_size(name, problem);
    bytes = problem ? 0 : static_cast<std::int64_t>(size);
  }
  it.display(); // applies the environment
  require_usage(from_file || it.in_is_terminal || !it.flags().text("auth-jwt-token").empty()
                  || !needs_prompt(it.flags().text("user"), it.flags().text("password")),
                "cannot read both the keys and the password from "
                "standard input; name a file or set ETCDCTL_PASSWORD");
  it.connection(); // prompts before the first key is read
  importer importing(it, from_file ? file : it.in, bytes);
  interrupt stopping([&] {
    it.err << "\nError: interrupted\n" << importing.report() << '\n' << std::flush;
    std::_Exit(exit_interrupted);
  });
  importing.run();
  return exit_success;
}

} // namespace

command import_command() {
  return {
    "import",
    "[options] [file]",
    "Puts the keys from the output of 'export'",
    import_keys,
    import_flags,
    "import all.jsonl\n"
    "import < all.jsonl\n"
    "import all.jsonl --from-line=5001\n"
    "import --base64 etcdctl-records.jsonl",
    "Reads standard input if no file is given. Each line is a JSON object with a \"key\", and "
    "may\n"
    "have a \"value\" and a \"lease\" with its \"ttl\". A field that 'export' does not write is "
    "an\n"
    "error. A file is checked whole before the first put; a pipe is imported up to the bad line.\n"
    "A failed import prints the line to resume from; importing a line twice is harmless.\n"
    "Keys of locks and elections, and of expired leases or leases without a TTL, are skipped.\n"
    "--base64 reads the output of: etcdctl get --prefix '' -w json | jq -c '.kvs[]'"};
}

} // namespace troupe::ctl
