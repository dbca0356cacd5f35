#include "actors/runtime/text/count_text.hpp"
#include "apps/troupectl/confirm.hpp"
#include "apps/troupectl/connection/key_request.hpp"
#include "apps/troupectl/connection_arguments.hpp"
#include "apps/troupectl/encryption/key_flags.hpp"
#include "apps/troupectl/progress.hpp"
#include "apps/troupectl/system/interrupt.hpp"
#include "apps/troupectl/text/go_json.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/text/safe_text.hpp"
#include "apps/troupectl/undo/backup_planning.hpp"
#include "apps/troupectl/undo/commands.hpp"
#include "apps/troupectl/undo/quota_forecast.hpp"
#include "apps/troupectl/undo/undo_planner.hpp"
#include "apps/troupectl/undo/undo_writer.hpp"

#include <algorithm>
#include <cstdio>
#include <functional>
#include <set>

namespace troupe::ctl {

namespace {

const std::vector<flag> undo_flags{
  {"prefix", flag_kind::boolean, "false", "Undo all keys that start with one of the arguments"},
  {"exact", flag_kind::list, "",
   "Single keys to undo before the arguments, separated by commas; can be repeated"},
  {"to-revision", flag_kind::integer, "0", "Revision whose state the keys return to"},
  {"to-time", flag_kind::text, "", "Time to return to: '10m ago', RFC 3339 or local time"},
  {"by", flag_kind::text, "",
   "Undo only the keys that this user or address alone has changed since then"},
  {"from", flag_kind::text, "",
   "Continuous backup to read instead of the history: a directory or s3://BUCKET/PREFIX"},
  {"timeline", flag_kind::count, "0", "With --from, the timeline to read; see 'backup list'"},
  {"accept-nearby", flag_kind::boolean, "false",
   "With --from and --to-time, use the nearest earlier moment if the backup lacks that time"},
  {"accept-cluster", flag_kind::text, "",
   "With --from, the hexadecimal ID of another cluster whose backup may be used"},
  identity_flag,
  {"include-leased", flag_kind::boolean, "false",
   "Also change or delete the keys that have been attached to a lease since then"},
  {"dry-run", flag_kind::boolean, "false", "Print the preview and write nothing"},
  {"yes", flag_kind::boolean, "false", "Write without asking for confirmation", 'y'},
  {"resume", flag_kind::text, "", "Path to the saved plan of a stopped undo, to finish it"},
  {"overwrite", flag_kind::boolean, "false",
   "With --resume, also write the plan's keys that others have changed since its preview"},
  {"max-txn-ops", flag_kind::integer, "128",
   "Maximum number of keys per transaction; at most the server's --max-txn-ops"},
};

void check_undo_arguments(const context& it) {
  const auto& flags = it.flags();
  require_usage(flags.integer("max-txn-ops") > 0, "--max-txn-ops must be positive");
  if (flags.given("resume")) {
    it.refuse_surplus(0, "--resume takes the keys from the plan");
    for (const std::string name :
         {"prefix", "exact", "to-revision", "to-time", "from", "timeline", "include-leased",
          "accept-nearby", "accept-cluster", "identity", "by"})
      require_usage(!flags.given(name), "--" + name + " cannot be used with --resume");
    return;
  }
  require_usage(!flags.given("overwrite"), "--overwrite needs --resume");
  const auto& keys = it.arguments;
  require_usage(flags.boolean("prefix") ? !keys.empty()
                : keys.empty()          ? !flags.list("exact").empty()
                                        : keys.size() == 1 && !keys[0].empty(),
                "undo needs one key, or prefixes with --prefix; --exact adds more keys");
  // An unset shell variable must not widen the undo to the whole store.
  require_usage(
    std::ranges::count(keys, std::string{}) == 0
      || (keys.size() == 1 && flags.list("exact").empty()),
    "an empty prefix selects all keys, so it cannot be used with other prefixes or --exact");
  require_usage(flags.given("to-revision") != flags.given("to-time"),
                "undo needs either --to-revision or --to-time");
  require_usage(flags.given("to-time") || flags.integer("to-revision") > 0,
                "--to-revision must be positive");
  require_usage(flags.given("from")
                  || (!flags.boolean("accept-nearby") && !flags.given("timeline")),
                "--accept-nearby and --timeline need --from");
  require_usage(!flags.given("by") || !flags.text("by").empty(), "--by needs a name or an address");
  require_usage(!flags.given("by") || !flags.given("from"), "--by cannot be used with --from");
  require_usage(flags.given("from") || (!flags.given("accept-cluster") && !flags.given("identity")),
                "--accept-cluster and --identity need --from");
  require_usage(flags.given("to-time") || !flags.boolean("accept-nearby"),
                "--accept-nearby needs --to-time");
}

/// Returns the ranges of --exact and the arguments in that order, without those that lie in
/// another.
std::vector<paged_range> undo_ranges(const context& it) {
  const bool prefix = it.flags().boolean("prefix");
  const auto in_prefix = [&](const std::string& key, std::size_t max_prefix_bytes) {
    return prefix && std::ranges::any_of(it.arguments, [&](const std::string& other) {
             return other.size() < max_prefix_bytes && key.starts_with(other);
           });
  };
  std::vector<paged_range> ranges;
  std::set<std::pair<std::string, std::string>> seen;
  const auto add = [&](const paged_range& range) {
    if (seen.emplace(range.key, range.end).second)
      ranges.push_back(range);
  };
  for (const auto& key : it.flags().list("exact"))
    if (!in_prefix(key, SIZE_MAX))
      add({key, ""});
  for (const auto& key : it.arguments)
    if (!in_prefix(key, key.size()))
      add(prefix ? range_of_prefix(key) : paged_range{key, ""});
  return ranges;
}

/// Returns the flags and arguments that select the same keys in a printed command.
std::string selection_arguments(const context& it) {
  const auto quoted = [](const std::string& key) {
    return is_safe(key) ? shell_word(key) : "$'" + go::escaped_hex(key) + "'";
  };
  std::string text = it.flags().boolean("prefix") ? " --prefix" : "";
  for (const auto& key : it.flags().list("exact"))
    text += " --exact=" + quoted(key);
  if (std::ranges::any_of(it.arguments, [](const auto& key) { return key.starts_with('-'); }))
    text += " --";
  for (const auto& key : it.arguments)
    text += " " + quoted(key);
  return text;
}

/// One run of the command: has the plan made, previews it, asks and writes.
class undo_run {
public:
  explicit undo_run(context& it)
      : it_(it), json_(it.json_lines()), resumed_(it.flags().given("resume")),
        ranges_(undo_ranges(it)),
        plan_(resumed_ ? undo_plan{it.flags().text("resume")} : undo_plan{}),
        writer_(it.client(), std::bind_front(&undo_run::report_skip, this)), progress_(it, "keys") {
  }

  int run() {
    undo_planner planner{it_, plan_, writer_, progress_};
    if (resumed_)
      resume(planner);
    else if (it_.flags().given("from"))
      plan_from_backup(it_, ranges_, planner);
    else
      planner.plan_from_history(ranges_);
    release_signals();
    preview();
    check_quotas();
    if (it_.flags().boolean("dry-run") || (step_count_ == 0 && !resumed_))
      return exit_success;
    if (!it_.flags().boolean("yes") && !is_refused()) {
      if (!confirm(it_, "Write these changes?"))
        throw command_failed(exit_error, "not confirmed, so nothing was written; --yes confirms");
      check_quotas();
    }
    if (plan_.path().empty())
      save_plan();
    if (is_refused())
      throw command_failed(exit_error,
                           "a quota would stop the undo, so nothing was written" + space_remedy());
    print_commands();
    write_plan();
    return report();
  }

private:
  void resume(undo_planner& planner) {
    const auto cluster_id = it_.client().call(pb::MemberListRequest{}).header().cluster_id();
    if (plan_.header.cluster_id != cluster_id)
      throw command_failed(exit_error, "the plan is for cluster " + go::hex(plan_.header.cluster_id)
                                         + ", but --endpoints leads to " + go::hex(cluster_id));
    if (it_.flags().boolean("overwrite"))
      planner.replan();
  }

  pb::ResponseHeader current_header(std::int64_t revision = 0) {
    return it_.client()
      .call(probe_request(resumed_ ? first_key_ : ranges_.front().key, revision))
      .header();
  }

  void report_skip(const undo_step& step, std::string_view reason) {
    progress_.hide();
    it_.err << "Skipped " << go::quote(step.kv().key()) << ": " << reason << '\n';
    ++skipped_count_;
  }

  /// Prints no value, because values may be secrets.
  void print_step(const undo_step& step) {
    const bool deletes = step.type() == undo_step::DELETE;
    const auto* action = deletes ? "delete" : step.kv().mod_revision() == 0 ? "create" : "update";
    if (json_)
      it_.out << R"({"action":")" << action << R"(","key":)"
              << go::json_bytes(step.kv().key(), it_.form()) << "}\n";
    else
      it_.out << action << ' ' << it_.shown(step.kv().key()) << '\n';
  }

  void preview() {
    undo_batcher batcher{it_.flags().integer("max-txn-ops")};
    plan_.for_each([&](const undo_step& step) {
      print_step(step);
      if (step_count_++ == 0)
        first_key_ = step.kv().key();
      transaction_count_ += batcher.add(step) ? 1 : 0;
      has_puts_ = has_puts_ || step.type() == undo_step::PUT;
      attaches_leases_ = attaches_leases_ || step.kv().lease() != 0;
    });
    it_.out.flush();
    it_.check_output();
    if (step_count_ == 0)
      it_.err << "Nothing to change.\n";
    else if (transaction_count_ == 1)
      it_.err << count_text(step_count_, "key") << " to change, in one transaction.\n";
    else
      it_.err << count_text(step_count_, "key") << " to change, in " << transaction_count_
              << " transactions. This is not atomic: clients can see a partial undo.\n";
  }

  void check_quotas() {
    if (!has_puts_)
      return;
    quota_ = forecast_quotas(it_, plan_, transaction_count_ > 1);
    writer_.waits_for_quota = quota_.has_quotas && quota_.remedy.empty();
  }

  /// A single transaction is atomic, so the server may decide.
  bool is_refused() const {
    return !quota_.remedy.empty() && transaction_count_ > 1;
  }

  std::string space_remedy() {
    return ".\nThe saved plan holds the old values, so a compaction does not lose them.\n"
           + (quota_.remedy.empty() ? general_space_remedy : quota_.remedy)
           + ", and then run: " + command_with("--resume=" + shell_word(plan_.path()));
  }

  void save_plan() {
    if (resumed_)
      return plan_.save();
    // This revision includes what other clients wrote while the question was open.
    const auto now = current_header();
    plan_.header = {now.cluster_id(), now.revision(),
                    (attaches_leases_ ? " --include-leased" : "") + selection_arguments(it_)};
    plan_.save();
  }

  std::string command_with(const std::string& arguments) {
    auto command = it_.how.program + connection_arguments(it_) + " undo ";
    if (it_.flags().given("max-txn-ops"))
      command += "--max-txn-ops=" + std::to_string(it_.flags().integer("max-txn-ops")) + " ";
    return safe_line(command + arguments);
  }

  /// Runs before the first write, so that even a killed process has printed them.
  void print_commands() {
    const bool is_partial = resumed_ && step_count_ > 0 && is_compacted(plan_.header.revision);
    const auto revision = is_partial ? current_header().revision() : plan_.header.revision;
    it_.err << (is_partial ? "To undo this, except what an earlier attempt wrote: "
                           : "To undo this: ")
            << command_with("--to-revision=" + std::to_string(revision)
                            + plan_.header.inverse_arguments)
            << "\nIf interrupted: " << command_with("--resume=" + shell_word(plan_.path())) << '\n';
  }

  bool is_compacted(std::int64_t revision) try {
    current_header(revision);
    return false;
  } catch (const call_failed& error) {
    return error.cause == errc::compacted;
  }

  void write_plan() {
    plan_.for_each_batch(it_.flags().integer("max-txn-ops"),
                         std::bind_front(&undo_run::write_batch, this));
    progress_.hide();
    // The history may be gone by now, so the plan may have the only copy of the skipped values.
    const bool keeps_plan = resumed_ && writer_.failed_count > 0;
    if (resumed_ && !keeps_plan)
      std::remove(it_.flags().text("resume").c_str());
    if (keeps_plan)
      it_.err << "The plan is kept. To write the skipped keys too: "
              << command_with("--overwrite --resume=" + shell_word(plan_.path())) << '\n';
    else
      std::remove(plan_.path().c_str());
  }

  void write_batch(std::vector<undo_step> batch) {
    const auto count = batch.size();
    try {
      writer_.write(std::move(batch));
    } catch (const call_failed& error) {
      const bool too_large = error.cause == errc::too_many_ops
                             || error.cause == errc::request_too_large
                             || error.cause == errc::message_too_large;
      std::string remedy = "; resume it as shown above";
      if (error.cause == errc::no_space)
        remedy = space_remedy();
      else if (too_large)
        remedy += count > 1 ? " with a lower --max-txn-ops" : " without --max-request-bytes";
      throw command_failed(exit_error, "undo stopped with " + std::to_string(writer_.done_count)
                                         + " of " + count_text(step_count_, "key")
                                         + " acknowledged: " + it_.with_cause(error) + remedy);
    }
    plan_.mark_finished(count);
    progress_.update(writer_.done_count, step_count_);
  }

  int report() {
    it_.err << "Changed " << count_text(writer_.done_count, "key") << ", skipped " << skipped_count_
            << ".\n";
    if (writer_.failed_count > 0)
      throw command_failed(exit_error,
                           "the undo is incomplete: " + count_text(writer_.failed_count, "key")
                             + " of the preview could not be written");
    return exit_success;
  }

  context& it_;
  bool json_;
  bool resumed_;
  std::vector<paged_range> ranges_;
  undo_plan plan_;
  undo_writer writer_;
  progress progress_;
  std::int64_t step_count_ = 0;
  std::int64_t transaction_count_ = 0;
  std::int64_t skipped_count_ = 0;
  bool attaches_leases_ = false;
  bool has_puts_ = false;
  std::string first_key_;
  quota_verdict quota_;
};

int undo(context& it) {
  check_undo_arguments(it);
  it.allow_large_requests();
  if (it.flags().given("from")) {
    interrupt_on_hangup();
    keep_signals();
  }
  try {
    return undo_run{it}.run();
  } catch (const std::system_error& error) {
    throw command_failed(exit_io,
                         error.what() + std::string{"; TMPDIR sets where plans are stored"});
  }
}

} // namespace

std::vector<command> undo_commands() {
  return {
    {"undo", "[options] <key or prefixes>",
     "Returns keys to their state at an earlier revision or time", undo, undo_flags,
     "undo greeting --to-revision=100\n"
     "undo /services/ --prefix --to-revision=100 --dry-run\n"
     "undo /config/ --prefix --to-time='1h ago' --by=alice\n"
     "undo /services/ /config/ --prefix --from=/var/backups/troupe --to-time='10m ago'",
     "Previews the changes, asks for confirmation, and prints the command that reverts them.\n"
     "Newer keys are deleted. Locks and the keys of ended leases are skipped. So is a key that\n"
     "changes after the preview, and the exit status is then 1. An undo that needs several\n"
     "transactions is not atomic. Before it writes, it saves its plan in $TMPDIR or /var/tmp for\n"
     "--resume, and checks that it fits into the quotas of its prefixes."},
  };
}

} // namespace troupe::ctl
