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
#include <ostream>
#include <set>

namespace troupe::ctl {

namespace {

const std::vector<flag> import_flags{
  {"from-line", flag_kind::integer, "1", "Start at this line of the input, to resume an import"},
  {"with-leases", flag_kind::boolean, "false",
   "Attach keys to their leases, and grant the leases that do not exist"},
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
  std::optional<exported_key> next_record(record_reader& reader) const;
  bool check_input();
  void import_all(record_reader& reader);
  void warn_about_base64(const record_reader& reader);
  [[noreturn]] void stop(int code, const std::string& problem);
  void import_record(exported_key record, std::int64_t line);
  bool attach(const exported_key& one, pb::PutRequest& put);
  void send();

  context& it_;
  std::istream& in_;
  bool with_leases_;
  std::int64_t first_line_;
  put_batch batch_;
  std::atomic<std::int64_t> done_line_; // all up to here is in the store or passed over
  std::int64_t keys_ = 0;
  std::int64_t expired_ = 0;
  std::set<std::int64_t> granted_;
  progress progress_;
  std::int64_t total_bytes_; // 0: not known
};

record_reader importer::make_reader() const {
  return {*in_.rdbuf(), first_line_, it_.flags().boolean("base64")};
}

/// @throws bad_line
std::optional<exported_key> importer::next_record(record_reader& reader) const {
  auto record = reader.next();
  if (record && with_leases_ && record->lease != 0 && !record->ttl_seconds)
    throw bad_line(R"(a "lease" without its "ttl" cannot be granted)");
  return record;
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
    while (next_record(reader))
      shown.update(reader.bytes_read(), total_bytes_);
  } catch (const bad_line& error) {
    stop(exit_invalid_input, "line " + std::to_string(reader.line()) + ": " + error.what());
  }
  shown.hide();
  warn_about_base64(reader);
  if (!in_.seekg(start))
    stop(exit_io, "cannot rewind the input");
  return true;
}

void importer::warn_about_base64(const record_reader& reader) {
  progress_.hide();
  if (reader.suspects_base64())
    it_.err << "Warning: the keys and values look like base64, as 'etcdctl get -w json' writes "
               "them, but are imported undecoded; to decode them, delete the imported keys and "
               "import again with --base64\n";
}

/// False if the key went with its lease.
bool importer::attach(const exported_key& one, pb::PutRequest& put) {
  if (!with_leases_ || one.lease == 0)
    return true;
  if (*one.ttl_seconds == 0)
    return false;
  put.set_lease(one.lease);
  constexpr std::size_t most = 100'000; // a lease that is there is no error, so forgetting is none
  if (granted_.size() >= most)
    granted_.clear();
  if (!granted_.insert(one.lease).second)
    return true;
  pb::LeaseGrantRequest grant;
  grant.set_id(one.lease);
  grant.set_ttl(*one.ttl_seconds);
  try {
    it_.client().call(grant);
  } catch (const call_failed& error) {
    if (error.message != "etcdserver: lease already exists")
      throw;
  }
  return true;
}

void importer::import_record(exported_key record, std::int64_t line) {
  pb::PutRequest put;
  if (!attach(record, put)) {
    ++expired_;
    return;
  }
  put.set_key(std::move(record.key));
  put.set_value(std::move(record.value));
  if (!batch_.takes(put))
    send();
  batch_.add(std::move(put), line);
}

void importer::send() {
  if (batch_.size() == 1) // alone it may be as large as a server takes
    it_.client().call(batch_.request().success(0).request_put());
  else if (batch_.size() > 1)
    it_.client().call(batch_.request());
  keys_ += batch_.size();
  if (batch_.size() > 0)
    done_line_ = batch_.last_line();
  batch_.clear();
}

void importer::import_all(record_reader& reader) {
  try {
    while (auto record = next_record(reader)) {
      import_record(std::move(*record), reader.line());
      progress_.update(total_bytes_ > 0 ? reader.bytes_read() : reader.line(), total_bytes_);
    }
    send();
  } catch (const bad_line& error) {
    send();
    done_line_ = std::max(reader.line(), first_line_) - 1;
    stop(exit_invalid_input, "line " + std::to_string(reader.line()) + ": " + error.what());
  }
}

void importer::stop(int code, const std::string& problem) {
  progress_.hide();
  throw command_failed(code, problem + "\n" + report());
}

void importer::run() {
  const bool checked = check_input();
  auto reader = make_reader();
  try {
    import_all(reader);
  } catch (const call_failed& error) {
    stop(exit_error, it_.with_cause(error));
  }
  if (!checked)
    warn_about_base64(reader);
  progress_.hide();
  it_.out << "imported " << keys_ << (keys_ == 1 ? " key" : " keys");
  if (expired_ > 0)
    it_.out << ", skipped " << expired_ << " with an expired lease";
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
  if (it.arguments.size() > 1)
    throw command_failed(exit_bad_arguments, "import takes one file at most: import [FILE]");
  if (it.flags().integer("from-line") < 1)
    throw command_failed(exit_bad_arguments, "--from-line must be at least 1");
  it.allow_large_requests();
  std::ifstream file;
  std::int64_t bytes = 0;
  bool from_file = !it.arguments.empty() && it.arguments[0] != "-";
  if (from_file) {
    const auto& name = it.arguments[0];
    file.open(name, std::ios::binary);
    std::error_code problem;
    if (!file || std::filesystem::is_directory(name, problem))
      throw command_failed(exit_bad_arguments, "cannot read " + name);
    auto size = std::filesystem::file_size(name, problem);
    bytes = problem ? 0 : static_cast<std::int64_t>(size);
  }
  it.display(); // applies the environment
  if (!from_file && !it.in_is_terminal && it.flags().text("auth-jwt-token").empty()
      && needs_prompt(it.flags().text("user"), it.flags().text("password")))
    throw command_failed(exit_bad_arguments, "cannot read both the keys and the password from "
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
    "import --with-leases < all.jsonl\n"
    "import all.jsonl --from-line=5001\n"
    "import --base64 etcdctl-records.jsonl",
    "Reads standard input if no file is given. Each line is a JSON object with a \"key\", and "
    "may\n"
    "have a \"value\" and a \"lease\" with its \"ttl\". A field that 'export' does not write is "
    "an\n"
    "error. A file is checked whole before the first put; a pipe is imported up to the bad line.\n"
    "A failed import prints the line to resume from; importing a line twice is harmless.\n"
    "Leases are ignored without --with-leases.\n"
    "--base64 reads the output of: etcdctl get --prefix '' -w json | jq -c '.kvs[]'"};
}

} // namespace troupe::ctl
