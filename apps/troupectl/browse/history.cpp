#include "apps/troupectl/authors/author_text.hpp"
#include "apps/troupectl/browse/commands.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/connection/blocking_watch.hpp"
#include "apps/troupectl/connection/key_request.hpp"
#include "apps/troupectl/text/go_json.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <condition_variable>
#include <fmt/format.h>
#include <ostream>
#include <thread>

namespace troupe::ctl {

namespace {

/// While it lives it asks a watch again and again how far that is, since a server answers nothing
/// before the watch has caught up, and ends the watch when no answer has come for `patience`.
///
/// Servers before 3.4.25 and 3.5.8 answer too early; the first question leaves them time.
class asking {
public:
  asking(blocking_watch& watch, std::chrono::nanoseconds patience)
      : watch_(watch), patience_(patience), thread_([this] { run(); }) {}

  ~asking() {
    {
      std::lock_guard lock(mutex_);
      over_ = true;
    }
    ended_.notify_all();
    thread_.join();
  }

  void heard() {
    std::lock_guard lock(mutex_);
    silent_ = {};
  }

private:
  void run() {
    constexpr std::chrono::milliseconds interval{200};
    std::unique_lock lock(mutex_);
    while (!ended_.wait_for(lock, interval, [this] { return over_; })) {
      silent_ += interval;
      bool lost = silent_ > patience_;
      lock.unlock();
      if (lost)
        watch_.cancel();
      else
        watch_.request_progress();
      lock.lock();
    }
  }

  blocking_watch& watch_;
  std::chrono::nanoseconds patience_;
  std::mutex mutex_;
  std::condition_variable ended_;
  std::chrono::nanoseconds silent_{};
  bool over_ = false;
  std::thread thread_;
};

/// What a store still knows about one key. A watch from the compacted revision on has it all,
/// deletions too; a Range at that revision has what a compaction left of the time before.
class key_history {
public:
  key_history(context& it, std::string key)
      : it_(it), key_(std::move(key)), json_(it.json_lines()) {}

  void print() {
    auto now = at(0);
    until_ = now.header().revision();
    exists_ = !now.kvs().empty();
    if (exists_)
      until_ = now.kvs(0).mod_revision();
    std::int64_t from = 1;
    while (!done_ && from <= until_)
      from = print_from(from);
  }

private:
  using event_list = google::protobuf::RepeatedPtrField<mvccpb::Event>;

  pb::RangeResponse at(std::int64_t revision) {
    return it_.client().call(key_request(key_, revision));
  }

  /// Returns where to go on if the revisions from `from` on are compacted.
  std::int64_t print_from(std::int64_t from) {
    pb::WatchCreateRequest request;
    request.set_key(key_);
    request.set_start_revision(from);
    blocking_watch watch(it_.client(), request);
    asking progress(watch, it_.client().options().command_timeout);
    pb::WatchResponse response;
    while (!done_ && watch.next(response)) {
      progress.heard();
      if (response.canceled() && response.compact_revision() >= from && !any_)
        return print_compacted(response.compact_revision());
      if (response.canceled())
        throw command_failed(exit_error, cancel_reason(response));
      add(response.events());
      bool caught_up = response.events().empty() && response.header().revision() >= until_;
      done_ = done_ || (!exists_ && caught_up);
      it_.check_output();
    }
    if (!done_)
      throw call_failed(status_deadline_exceeded, "Deadline Exceeded");
    return until_ + 1;
  }

  std::int64_t print_compacted(std::int64_t revision) {
    event_list events;
    auto left = at(revision);
    for (const auto& kv : left.kvs())
      *events.Add()->mutable_kv() = kv;
    add(events);
    return revision + 1;
  }

  /// Returns no authors if the server records none.
  troupepb::AuthorsResponse authors_of(const event_list& events) {
    troupepb::AuthorsRequest request;
    request.set_key(key_);
    for (const auto& event : events)
      request.add_revisions(event.kv().mod_revision());
    troupepb::AuthorsResponse response;
    try {
      if (has_authors_ && !events.empty())
        it_.client().call(rpc_method::keys_authors, request, response,
                          it_.client().options().command_timeout);
    } catch (const call_failed& error) {
      if (static_cast<grpc_code>(error.status) != grpc_code::unimplemented)
        throw;
      has_authors_ = any_;
    }
    return response;
  }

  void add(const event_list& events) {
    const auto authors = authors_of(events);
    for (int i = 0; i < events.size(); ++i) {
      const auto revision = events[i].kv().mod_revision();
      if (revision <= until_)
        line(events[i], i < authors.authors_size() ? authors.authors(i) : troupepb::Author{});
      done_ = done_ || revision > until_ || (exists_ && revision == until_);
    }
  }

  void line(const mvccpb::Event& event, const troupepb::Author& author) {
    if (json_)
      json_line(event, author);
    else
      text_line(event, author);
    any_ = true;
  }

  void text_line(const mvccpb::Event& event, const troupepb::Author& author) {
    const auto& kv = event.kv();
    const auto print_row = [this](const auto& revision, const auto& version, const auto& lease,
                                  const auto& time, const auto& who, const auto& value) {
      it_.out << fmt::format("{:>10} {:>8} {:>17}  ", revision, version, lease)
              << (has_authors_ ? fmt::format("{:29}  {:20}  ", time, who) : "") << value << '\n';
    };
    if (!any_)
      print_row("REVISION", "VERSION", "LEASE", "TIME", "AUTHOR", "VALUE");
    const bool put = event.type() == mvccpb::Event::PUT;
    print_row(kv.mod_revision(), put ? std::to_string(kv.version()) : "-",
              kv.lease() == 0 ? "-" : go::hex(kv.lease(), 16), time_of(author),
              author_text(it_, author), put ? it_.shown(kv.value()) : "(deleted)");
  }

  void json_line(const mvccpb::Event& event, const troupepb::Author& author) {
    const auto& kv = event.kv();
    bool put = event.type() == mvccpb::Event::PUT;
    it_.out << "{\"revision\":" << kv.mod_revision() << ",\"type\":\"" << (put ? "PUT" : "DELETE")
            << '"';
    if (put)
      it_.out << ",\"create_revision\":" << kv.create_revision() << ",\"version\":" << kv.version();
    if (kv.lease() != 0)
      it_.out << ",\"lease\":\"" << go::hex(kv.lease()) << '"';
    if (put)
      it_.out << ",\"value\":" << go::json_bytes(kv.value(), it_.form());
    it_.out << author_json(it_, author) << "}\n";
  }

  context& it_;
  std::string key_;
  bool json_;
  std::int64_t until_ = 0; // the last revision to show: of the key if it exists, else of the store
  bool exists_ = false;
  bool has_authors_ = true;
  bool any_ = false;
  bool done_ = false;
};

int history(context& it) {
  require_usage(it.arguments.size() == 1, "history needs one argument: the key");
  key_history(it, it.arguments[0]).print();
  return exit_success;
}

} // namespace

command history_command() {
  return {
    "history",
    "<key>",
    "Prints every retained version of a key, with its time and author",
    history,
    {},
    "history greeting\n"
    "history greeting -o json",
    "Prints the oldest version first and includes deletions. The first version may be older than\n"
    "the compacted revision, because compaction keeps the value that was current then."};
}

} // namespace troupe::ctl
