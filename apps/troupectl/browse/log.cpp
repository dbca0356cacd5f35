#include "actors/runtime/text/lower_case.hpp"
#include "apps/troupectl/authors/author_text.hpp"
#include "apps/troupectl/authors/log_pages.hpp"
#include "apps/troupectl/authors/revision_time.hpp"
#include "apps/troupectl/browse/commands.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <ostream>
#include <thread>
#include <utility>

namespace troupe::ctl {

namespace {

const std::vector<flag> log_flags{
  {"since", flag_kind::text, "",
   "Show changes after this time, or of this period: 1h, 14:05, yesterday"},
  {"until", flag_kind::text, "", "Show changes up to this time, or this long ago"},
  {"by", flag_kind::text, "",
   "Show changes by this user or certificate name, address, or NAME@ADDRESS"},
  {"limit", flag_kind::count, "0", "Maximum number of revisions to show; 0 means no limit", 'n'},
  {"follow", flag_kind::boolean, "false", "Show the oldest first, and wait for more", 'f'},
};

std::int64_t time_flag(context& it, std::string_view name, std::int64_t otherwise) {
  if (!it.flags().given(name))
    return otherwise;
  const auto& typed = it.flags().text(name);
  const auto now_ms = cluster_now_ms(it);
  if (const auto period = parse_period(typed))
    return now_ms - period->count();
  const bool is_start = name == "since";
  const auto time_ms = parse_time(typed, now_ms, is_start);
  if (is_start && time_ms > now_ms)
    refuse_usage("--since " + time_text(time_ms) + " is in the future");
  return time_ms;
}

/// One run of the command.
class change_log {
public:
  explicit change_log(context& it)
      : it_{it}, keys_{range_of_prefix(it.arguments.empty() ? "" : it.arguments[0])},
        since_ms_{time_flag(it, "since", -1)}, until_ms_{time_flag(it, "until", INT64_MAX)},
        left_{it.flags().count("limit") != 0 ? it.flags().count("limit") : UINT64_MAX},
        json_{it.json_lines()} {}

  void print_all() {
    const auto newest = read(INT64_MAX, 0, [](auto&) {});
    const auto current = newest.header().revision();
    const auto floor = newest.compact_revision();
    cluster_ = newest.header().cluster_id();
    const auto first =
      it_.flags().given("since") ? find_revision(it_, since_ms_).first_later_revision() : 1;
    if (it_.flags().boolean("follow"))
      return follow(it_.flags().given("since") ? std::max(first, floor) : current + 1);
    if (const auto compacted = print_backwards(first, current, floor);
        left_ > 0 && compacted >= first)
      it_.err << "The changes before revision " << compacted << " are compacted.\n";
    if (printed_ == 0 && it_.flags().given("by"))
      it_.err << "No change is by " << it_.shown(it_.flags().text("by")) << ".\n";
  }

private:
  troupepb::LogResponse read(std::int64_t first, std::int64_t last,
                             const std::function<void(troupepb::LogEntry&)>& visit) {
    const auto& who = it_.flags().text("by");
    const bool has_times = it_.flags().given("since") || it_.flags().given("until");
    return for_each_log_entry(it_.client(), keys_, first, last, !who.empty(), [&](auto& entry) {
      const auto time_ms = entry.author().time_ms();
      if (time_ms == 0 && (has_times || !who.empty()) && !std::exchange(has_warned_, true))
        it_.err << "Warning: changes without a recorded time and author are left out\n";
      if ((!has_times || (time_ms != 0 && time_ms > since_ms_ && time_ms <= until_ms_))
          && (who.empty() || is_by(entry.author(), who)))
        visit(entry);
    });
  }

  /// The server reads forwards, so this reverses a window at a time. Returns the compaction
  /// revision.
  std::int64_t print_backwards(std::int64_t first, std::int64_t last, std::int64_t compacted) {
    constexpr std::int64_t window = 5000;
    for (; last >= std::max(first, compacted) && left_ > 0;) {
      std::vector<troupepb::LogEntry> entries;
      const auto page = read(std::max(first, last - window + 1), last,
                             [&](auto& entry) { entries.push_back(std::move(entry)); });
      compacted = page.compact_revision();
      last = page.previous_revision() != 0 ? page.previous_revision() : last - window;
      std::ranges::stable_sort(entries, std::greater{}, &troupepb::LogEntry::revision);
      for (const auto& entry : entries)
        print(entry);
    }
    return compacted;
  }

  void follow(std::int64_t first) {
    for (bool is_away = false; left_ > 0;) {
      try {
        first = print_from(first);
        is_away = false;
      } catch (const call_failed& error) {
        const auto code = static_cast<grpc_code>(error.status);
        if (code != grpc_code::unavailable && code != grpc_code::deadline_exceeded)
          throw;
        if (!std::exchange(is_away, true))
          it_.err << "Warning: " << it_.with_cause(error) << "; retrying\n";
        first = std::max(first, printed_);
      }
      it_.out.flush();
      it_.check_output();
      std::this_thread::sleep_for(std::chrono::milliseconds{200});
    }
  }

  /// Returns the next revision. If `first` was printed in part, it prints only the rest.
  std::int64_t print_from(std::int64_t first) {
    auto repeated = first == printed_ ? printed_changes_ : 0;
    const auto page = read(first, 0, [&](auto& entry) {
      const auto count = entry.revision() == first ? std::min(repeated, entry.changes_size()) : 0;
      entry.mutable_changes()->DeleteSubrange(0, count);
      repeated -= count;
      print(entry);
    });
    skip_start_ = skip_start_.value_or(page.previous_revision());
    if (page.header().cluster_id() != cluster_ || page.header().revision() < first - 1
        || (page.previous_revision() != 0 && page.previous_revision() != skip_start_))
      throw command_failed(exit_error, "the cluster was restored or replaced, so changes that were "
                                       "shown may be undone; run the command again");
    if (page.compact_revision() > first)
      throw command_failed(exit_interrupted,
                           fmt::format("changes of revisions {} to {} may be missing, because they "
                                       "were compacted; run the command again",
                                       first, page.compact_revision() - 1));
    return std::max(first, page.header().revision() + 1);
  }

  void print(const troupepb::LogEntry& entry) {
    if (entry.revision() != printed_) {
      if (left_ == 0)
        return;
      --left_;
      printed_ = entry.revision();
      printed_changes_ = 0;
      if (!json_)
        it_.out << fmt::format("revision {}  {}  {}\n", printed_, time_of(entry.author()),
                               author_text(it_, entry.author()));
    }
    printed_changes_ += entry.changes_size();
    for (const auto& change : entry.changes()) {
      const auto action = lower_case(troupepb::LogChange::Type_Name(change.type()));
      if (json_)
        it_.out << fmt::format(R"({{"revision":{},"action":"{}","key":{}{}}})"
                               "\n",
                               printed_, action, go::json_bytes(change.key(), it_.form()),
                               author_json(it_, entry.author()));
      else
        it_.out << "    " << action << ' ' << it_.shown(change.key()) << '\n';
    }
    it_.check_output();
  }

  context& it_;
  const paged_range keys_;
  const std::int64_t since_ms_;
  const std::int64_t until_ms_;
  /// The revisions that may still be shown.
  std::uint64_t left_;
  const bool json_;
  /// The last revision that was printed, and how many of its changes.
  std::int64_t printed_ = 0;
  int printed_changes_ = 0;
  std::uint64_t cluster_ = 0;
  /// The `previous_revision` at which `follow` began. Another one shows a forced new cluster.
  std::optional<std::int64_t> skip_start_;
  bool has_warned_ = false;
};

int show_log(context& it) {
  it.refuse_surplus(1, "log takes one prefix at most");
  require_usage(!it.flags().given("by") || !it.flags().text("by").empty(),
                "--by needs a name or an address");
  require_usage(!it.flags().given("until") || !it.flags().boolean("follow"),
                "--until cannot be used with --follow");
  change_log{it}.print_all();
  return exit_success;
}

} // namespace

command log_command() {
  return {"log",
          "[options] [prefix]",
          "Shows who changed which keys, and when",
          show_log,
          log_flags,
          "log /config/ --since=1h\n"
          "log --by=alice -n 10\n"
          "log /services/ --follow -o json",
          "Prints the newest change first, back to the last compaction, and no values. With\n"
          "authentication, only root sees names and addresses. This is no audit log: it lacks\n"
          "reads and refused requests."};
}

} // namespace troupe::ctl
