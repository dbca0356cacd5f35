#include "actors/cli/value_text.hpp"
#include "actors/runtime/text/count_text.hpp"
#include "actors/runtime/text/lower_case.hpp"
#include "apps/troupectl/connection/own_call.hpp"
#include "apps/troupectl/quota/commands.hpp"
#include "apps/troupectl/quota/fetch_quotas.hpp"
#include "apps/troupectl/text/go_json.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/text/size_text.hpp"
#include "apps/troupectl/text/table.hpp"
#include "storage/quota/quota_table.hpp"
#include "storage/quota/verdict.hpp"

#include <algorithm>
#include <ranges>
#include <set>

namespace troupe::ctl {

namespace {

const std::vector<flag> quota_set_flags{
  {"bytes", flag_kind::text, "",
   "Limit for the keys and values with their history, such as 500MiB, or none"},
  {"keys", flag_kind::text, "", "Limit for the number of keys, such as 500, 10k or 2M, or none"},
};

troupepb::Quota quota_of_argument(const context& it) {
  require_usage(it.arguments.size() == 1,
                "expected one prefix; put it in quotes if it has a *: '/registry/*/'");
  troupepb::Quota quota;
  quota.set_prefix(it.arguments[0]);
  return quota;
}

/// Returns 0 unless `text` is a number, with an optional k or M for thousands or millions.
std::int64_t parse_key_count(std::string_view text) {
  const auto lower = lower_case(text);
  const std::int64_t unit = lower.ends_with('k') ? 1000 : lower.ends_with('m') ? 1'000'000 : 1;
  const auto count = cli::parse_integer(text.substr(0, text.size() - (unit > 1 ? 1 : 0)));
  return count > 0 && count <= INT64_MAX / unit ? count.value_or(0) * unit : 0;
}

std::string limits_text(const troupepb::Quota& limits) {
  if (limits.max_bytes() == 0 && limits.max_keys() == 0)
    return "no quota";
  return (limits.max_bytes() > 0 ? size_text(static_cast<std::uint64_t>(limits.max_bytes()))
                                 : "any size")
         + " and "
         + (limits.max_keys() > 0 ? count_text(limits.max_keys(), "key") : "any number of keys");
}

/// Sets or removes the quota. With `merges`, a limit whose flag is not given stays as it is.
/// Returns whether a limit is left.
bool send_quota(context& it, troupepb::Quota wanted, bool merges) {
  if (const auto problem = quota::problem_of(wanted); !problem.empty())
    refuse_usage(problem);
  const bool json = it.json_lines();
  const auto all = fetch_quotas(it.client(), {});
  // This also finds a * whose place the quota takes.
  const quota::quota_table table{all.quotas()};
  const auto* found = table.quota_of(wanted.prefix());
  const auto before = found != nullptr ? *found : troupepb::Quota{};
  if (merges && !it.flags().given("bytes"))
    wanted.set_max_bytes(before.max_bytes());
  if (merges && !it.flags().given("keys"))
    wanted.set_max_keys(before.max_keys());
  const bool removes = wanted.max_bytes() == 0 && wanted.max_keys() == 0;
  troupepb::SetQuotaRequest request;
  *request.mutable_quota() = wanted;
  call_own<troupepb::SetQuotaResponse>(it.client(), rpc_method::keys_set_quota, request, "quotas");
  if (json)
    it.out << go::json(wanted, it.form()) << '\n';
  (json ? it.err : it.out) << "Quota of " << it.shown(wanted.prefix())
                           << (removes ? " removed" : " set to " + limits_text(wanted))
                           << " (before: " << limits_text(before) << ")\n"
                           << std::flush;
  return !removes;
}

void print_quota_notes(context& it, const troupepb::ListQuotasResponse& all) {
  if (all.measuring())
    it.err << "The member is still measuring, so the figures may be too low.\n";
  for (const auto& prefix : all.overflowing_quotas())
    it.err << "Warning: " << it.shown(prefix)
           << " matches over 100,000 folders, and the others have no limit\n";
}

void print_effect(context& it, const troupepb::Quota& limits) try {
  constexpr int max_rows = 10;
  const auto all = fetch_quotas(it.client());
  google::protobuf::RepeatedPtrField<troupepb::QuotaUsage> folders;
  for (const auto& each : all.folders())
    if (each.quota().prefix() == limits.prefix() && folders.size() < max_rows)
      *folders.Add() = each;
  if (folders.empty())
    it.err << "No folder matches it yet.\n";
  else
    print_quota_usage(it, folders, it.json_lines() ? it.err : it.out);
  print_quota_notes(it, all);
} catch (const call_failed& error) {
  it.err << "Warning: cannot read the usage: " << it.for_err(error.what()) << '\n';
}

int quota_set(context& it) {
  auto wanted = quota_of_argument(it);
  const auto& flags = it.flags();
  require_usage(flags.given("bytes") || flags.given("keys"),
                "quota set needs --bytes, --keys or both");
  if (flags.given("bytes") && flags.text("bytes") != "none") {
    wanted.set_max_bytes(cli::parse_signed_bytes(flags.text("bytes")).value_or(0));
    if (wanted.max_bytes() <= 0)
      refuse_usage("--bytes must be a positive size such as 500MiB, not "
                   + go::quote(flags.text("bytes")));
  }
  wanted.set_max_keys(parse_key_count(flags.text("keys")));
  if (flags.given("keys") && flags.text("keys") != "none" && wanted.max_keys() <= 0)
    refuse_usage("--keys must be positive and whole, such as 500 or 10k, not "
                 + go::quote(flags.text("keys")));
  if (send_quota(it, wanted, true))
    print_effect(it, wanted);
  return exit_success;
}

int quota_remove(context& it) {
  send_quota(it, quota_of_argument(it), false);
  return exit_success;
}

int quota_list(context& it) {
  it.refuse_surplus(0, "quota list takes no argument");
  const bool json = it.json_lines();
  auto all = call_own<troupepb::ListQuotasResponse>(it.client(), rpc_method::keys_list_quotas,
                                                    troupepb::ListQuotasRequest{}, "quotas");
  if (json) {
    it.out << go::json(all, it.form()) << '\n';
    return exit_success;
  }
  std::set<std::string> shown;
  for (const auto& each : all.folders())
    shown.insert(each.quota().prefix());
  for (const auto& each : all.quotas())
    if (!shown.contains(each.prefix()))
      *all.add_folders()->mutable_quota() = each;
  if (all.folders().empty())
    it.err << "No prefix has a quota.\n";
  else
    print_quota_usage(it, all.folders(), it.out);
  print_quota_notes(it, all);
  return exit_success;
}

} // namespace

void print_quota_usage(context& it,
                       const google::protobuf::RepeatedPtrField<troupepb::QuotaUsage>& folders,
                       std::ostream& out) {
  const auto size = [](std::int64_t bytes) { return size_text(static_cast<std::uint64_t>(bytes)); };
  std::vector<table_row> rows{{"QUOTA", "FOLDER", "KEYS", "SIZE", "HISTORY", "USED", "STATE"}};
  for (const auto& each : folders) {
    const auto& limits = each.quota();
    const auto known = [&](const std::string& text) { return each.folder().empty() ? "-" : text; };
    rows.push_back({it.shown(limits.prefix()), known(it.shown(each.folder())),
                    known(std::to_string(each.keys()))
                      + (limits.max_keys() > 0 ? " of " + std::to_string(limits.max_keys()) : ""),
                    known(size(each.bytes()))
                      + (limits.max_bytes() > 0 ? " of " + size(limits.max_bytes()) : ""),
                    known(size(each.history_bytes())), known(std::to_string(each.percent()) + "%"),
                    known(each.state() == troupepb::QuotaUsage::OPEN
                            ? "open"
                            : "refuses " + std::string{quota::refused_puts(each.state())})});
  }
  print_aligned(out, rows);
  out.flush();
  for (const auto& each : folders | std::views::take(3))
    if (each.state() != troupepb::QuotaUsage::OPEN && !each.advice().empty())
      it.err << it.shown(each.folder()) << ": " << it.for_err(each.advice()) << '\n';
}

std::vector<command> quota_commands() {
  return {
    {"quota", "<subcommand>", "Limits the size of prefixes"},
    {"quota set", "[options] <prefix>", "Limits the bytes or keys under a prefix", quota_set,
     quota_set_flags,
     "quota set /uploads/ --bytes=500MiB --keys=100000\n"
     "quota set '/registry/*/' --bytes=500MiB",
     "A limit that is not given stays. Shows the prefix's usage. One * stands for each folder,\n"
     "which is then limited by itself. A full prefix refuses new keys with etcd's NOSPACE error,\n"
     "and most updates after it has grown by another quarter. History counts until it is\n"
     "compacted. Requires the role root."},
    {"quota list",
     "",
     "Shows the quotas and their 10,000 fullest folders",
     quota_list,
     {},
     "quota list",
     "A user without the role root sees the folders in which it may read or write a key."},
    {"quota remove",
     "<prefix>",
     "Removes the quota of a prefix",
     quota_remove,
     {},
     "quota remove /uploads/"},
  };
}

} // namespace troupe::ctl
