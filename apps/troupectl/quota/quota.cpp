#include "actors/cli/value_text.hpp"
#include "apps/troupectl/connection/own_call.hpp"
#include "apps/troupectl/quota/commands.hpp"
#include "apps/troupectl/text/go_json.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/text/size_text.hpp"
#include "apps/troupectl/text/table.hpp"
#include "storage/quota/quota_table.hpp"

#include <array>
#include <set>

namespace troupe::ctl {

namespace {

const std::vector<flag> quota_set_flags{
  {"bytes", flag_kind::text, "",
   "Limit for the keys and values with their history, such as 500MiB"},
  {"keys", flag_kind::integer, "0", "Limit for the number of keys"},
};

troupepb::Quota quota_of_argument(const context& it) {
  if (it.arguments.size() != 1)
    throw command_failed(exit_bad_arguments,
                         "expected one prefix; put it in quotes if it has a *: '/registry/*/'");
  troupepb::Quota quota;
  quota.set_prefix(it.arguments[0]);
  return quota;
}

void send_quota(context& it, const troupepb::Quota& wanted, const char* done) {
  if (const auto problem = quota::problem_of(wanted); !problem.empty())
    throw command_failed(exit_bad_arguments, problem);
  const bool json = it.json_lines();
  troupepb::SetQuotaRequest request;
  *request.mutable_quota() = wanted;
  call_own<troupepb::SetQuotaResponse>(it.client(), rpc_method::keys_set_quota, request, "quotas");
  if (json)
    it.out << go::json(wanted, it.form()) << '\n';
  else
    it.out << "Quota of " << it.shown(wanted.prefix()) << ' ' << done << '\n';
}

int quota_set(context& it) {
  auto wanted = quota_of_argument(it);
  const auto& flags = it.flags();
  if (!flags.given("bytes") && !flags.given("keys"))
    throw command_failed(exit_bad_arguments, "quota set needs --bytes, --keys or both");
  if (flags.given("bytes")) {
    wanted.set_max_bytes(cli::parse_signed_bytes(flags.text("bytes")).value_or(0));
    if (wanted.max_bytes() <= 0)
      throw command_failed(exit_bad_arguments,
                           "--bytes must be a positive size such as 500MiB, not "
                             + go::quote(flags.text("bytes")));
  }
  wanted.set_max_keys(flags.integer("keys"));
  if (flags.given("keys") && wanted.max_keys() <= 0)
    throw command_failed(exit_bad_arguments, "--keys must be positive");
  send_quota(it, wanted, "set");
  return exit_success;
}

int quota_remove(context& it) {
  send_quota(it, quota_of_argument(it), "removed");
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
    print_quota_usage(it, all.folders());
  if (all.measuring())
    it.err << "The member is still measuring, so the figures may be too low.\n";
  if (all.too_many_folders())
    it.err << "Warning: a * matches over 100,000 folders, and the others have no limit\n";
  return exit_success;
}

} // namespace

void print_quota_usage(context& it,
                       const google::protobuf::RepeatedPtrField<troupepb::QuotaUsage>& folders) {
  constexpr std::array states{"open", "refuses new keys", "refuses all puts"};
  const auto size = [](std::int64_t bytes) { return size_text(static_cast<std::uint64_t>(bytes)); };
  std::vector<table_row> rows{{"QUOTA", "FOLDER", "KEYS", "SIZE", "HISTORY", "USED", "STATE"}};
  for (const auto& each : folders) {
    const auto& limits = each.quota();
    const auto known = [&](const std::string& text) { return each.folder().empty() ? "-" : text; };
    rows.push_back(
      {it.shown(limits.prefix()), known(it.shown(each.folder())),
       known(std::to_string(each.keys()))
         + (limits.max_keys() > 0 ? " of " + std::to_string(limits.max_keys()) : ""),
       known(size(each.bytes()))
         + (limits.max_bytes() > 0 ? " of " + size(limits.max_bytes()) : ""),
       known(size(each.history_bytes())), known(std::to_string(each.percent()) + "%"),
       known(troupepb::QuotaUsage::State_IsValid(each.state()) ? states.at(each.state()) : "?")});
  }
  print_aligned(it.out, rows);
}

std::vector<command> quota_commands() {
  return {
    {"quota", "<subcommand>", "Limits the size of prefixes"},
    {"quota set", "[options] <prefix>", "Limits the bytes or keys under a prefix", quota_set,
     quota_set_flags,
     "quota set /uploads/ --bytes=500MiB --keys=100000\n"
     "quota set '/registry/*/' --bytes=500MiB",
     "Replaces the limits of that prefix. One * stands for each folder, which is then limited by\n"
     "itself. A full prefix refuses new keys with etcd's NOSPACE error, and all puts after it has\n"
     "grown by another quarter. History counts until it is compacted. Requires the role root."},
    {"quota list",
     "",
     "Shows the quotas and their 10,000 fullest folders",
     quota_list,
     {},
     "quota list"},
    {"quota remove",
     "<prefix>",
     "Removes the quota of a prefix",
     quota_remove,
     {},
     "quota remove /uploads/"},
  };
}

} // namespace troupe::ctl
