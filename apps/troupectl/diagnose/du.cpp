#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/connection_arguments.hpp"
#include "apps/troupectl/diagnose/commands.hpp"
#include "apps/troupectl/progress.hpp"
#include "apps/troupectl/quota/commands.hpp"
#include "apps/troupectl/text/go_json.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/text/size_text.hpp"
#include "apps/troupectl/transfer/range_pages.hpp"
#include "storage/requests/usage_query.hpp"

#include <fmt/format.h>
#include <optional>
#include <ostream>
#include <utility>

namespace troupe::ctl {

namespace {

const std::vector<flag> du_flags{
  {"depth", flag_kind::integer, "16", "Number of levels below the prefix to show, from 1 to 16"},
  {"limit", flag_kind::integer, "20", "Number of folders and keys to show, from 1 to 10000"},
};

std::uint32_t du_flag(const context& it, std::string_view name, std::int64_t max) {
  const auto value = it.flags().integer(name);
  if (value < 1 || value > max)
    throw command_failed(exit_bad_arguments, fmt::format("--{} must be from 1 to {}", name, max));
  return static_cast<std::uint32_t>(value);
}

/// Returns none if the server does not have Keys.Usage.
std::optional<troupepb::UsageResponse> usage_from_server(context& it,
                                                         const troupepb::UsageRequest& request) {
  auto& server = it.client();
  const auto timeout =
    it.flags().given("command-timeout") ? server.options().command_timeout : client::no_timeout;
  try {
    troupepb::UsageResponse usage;
    server.call(rpc_method::keys_usage, request, usage, timeout);
    return usage;
  } catch (const call_failed& error) {
    if (static_cast<grpc_code>(error.status) != grpc_code::unimplemented)
      throw;
    return std::nullopt;
  }
}

troupepb::UsageResponse usage_from_ranges(context& it, const troupepb::UsageRequest& request) {
  it.err << "Warning: the server cannot measure history (etcd, or an older Troupe); reading the "
            "live keys instead\n";
  client server{bounded(it.connection())};
  range_pages pages{server, range_of_prefix(request.prefix())};
  read::usage_ranking ranking{request};
  progress shown{it, "keys"};
  std::int64_t keys = 0;
  for (pb::RangeResponse page; pages.next(page);) {
    for (const auto& kv : page.kvs())
      ranking.add(kv.key(), {.live = {1, kv.key().size() + kv.value().size()}});
    keys += page.kvs_size();
    shown.update(keys, pages.count());
  }
  shown.hide();
  troupepb::UsageResponse usage;
  usage.mutable_header()->set_revision(pages.revision());
  ranking.finish(usage);
  return usage;
}

std::string du_size(std::int64_t bytes) {
  return size_text(static_cast<std::uint64_t>(bytes));
}

void print_usage_table(context& it, const troupepb::UsageResponse& usage, bool has_history) {
  const auto print_row = [&](const auto&... cells) {
    it.out << fmt::format("{:>10} {:>10} {:>10} {:>13}  {}\n", cells...);
  };
  const auto print_entry = [&](const troupepb::UsageEntry& entry, const std::string& name) {
    print_row(entry.keys(), du_size(entry.live_bytes()),
              has_history ? du_size(entry.history_bytes()) : "?",
              has_history ? std::to_string(entry.history_versions()) : "?", name);
  };
  print_row("KEYS", "LIVE", "HISTORY", "OLD VERSIONS", "NAME");
  print_entry(usage.total(), "(total)");
  for (const auto& entry : usage.entries())
    print_entry(entry, it.shown(entry.key()));
  if (usage.more())
    it.out << "For smaller entries, pass a folder as the prefix, or raise --limit.\n";
}

void print_database_usage(std::ostream& out, const troupepb::DatabaseUsage& database) {
  out << "\nThe database takes " << du_size(database.total_bytes());
  if (database.quota_bytes() > 0)
    out << fmt::format(", {}% of its quota of {}",
                       database.total_bytes() * 100 / database.quota_bytes(),
                       du_size(database.quota_bytes()));
  out << ":\n";
  const auto print_part = [&](std::int64_t bytes, std::string_view name) {
    // Even an empty column family has a small file.
    if (bytes > database.total_bytes() / 100)
      out << fmt::format("{:>10}  {}\n", du_size(bytes), name);
  };
  print_part(database.key_bytes(), "keys and their history, partly compressed");
  print_part(database.event_bytes(), "index of events, which compaction trims");
  print_part(database.lease_bytes(), "leases");
  print_part(database.v2_bytes(), "v2 keys");
  print_part(database.other_bytes(), "users, roles, members and metadata");
  print_part(database.memtable_bytes(), "recent writes in memtables");
}

/// Advises only from half of the quota on, and only what frees at least a tenth of the data.
void print_space_advice(context& it, const troupepb::UsageResponse& usage) {
  const auto& database = usage.database();
  if (database.quota_bytes() <= 0 || database.total_bytes() < database.quota_bytes() / 2)
    return;
  const auto history = usage.total().history_bytes();
  const auto obsolete = history + usage.compacted_bytes();
  const auto tenth =
    (usage.total().live_bytes() + obsolete + database.lease_bytes() + database.v2_bytes()) / 10;
  if (obsolete <= tenth) {
    it.out << "\nLittle of it is history. Delete data and then compact, or raise "
              "--quota-backend-bytes.\n";
    return;
  }
  const auto program = "  troupectl" + it.for_out(connection_arguments(it));
  const bool compacts = history > tenth / 2;
  it.out << "\nTo remove " << du_size(compacts ? obsolete : usage.compacted_bytes())
         << " of old versions for good"
         << (compacts ? ", so that no undo can reach them:\n" : ":\n");
  if (compacts)
    it.out << program << " compaction " << usage.header().revision() << '\n';
  it.out << program << " defrag --cluster"
         << (it.flags().given("command-timeout") ? "\n" : " --command-timeout=1h\n");
}

int du(context& it) {
  it.refuse_surplus(1, "du takes one prefix at most");
  troupepb::UsageRequest request;
  request.set_prefix(it.arguments.empty() ? "" : it.arguments[0]);
  request.set_depth(du_flag(it, "depth", 16));
  request.set_limit(du_flag(it, "limit", 10'000));
  const bool json = it.json_lines();
  const auto measured = usage_from_server(it, request);
  const auto usage = measured ? *measured : usage_from_ranges(it, request);
  if (json) {
    it.out << go::json(usage, it.form()) << '\n';
    return exit_success;
  }
  print_usage_table(it, usage, measured.has_value());
  if (usage.compacted_bytes() > 0)
    it.out << "Another " << du_size(usage.compacted_bytes())
           << " is compacted, but not yet removed from storage.\n";
  if (!usage.quotas().empty()) {
    it.out << '\n';
    print_quota_usage(it, usage.quotas(), it.out);
    if (usage.more_quotas())
      it.out << "More folders have a quota; see 'troupectl quota list'.\n";
  }
  if (usage.has_database())
    print_database_usage(it.out, usage.database());
  if (request.prefix().empty())
    print_space_advice(it, usage);
  return exit_success;
}

} // namespace

command du_command() {
  return {
    "du",
    "[options] [prefix]",
    "Shows the folders and keys that take the most space",
    du,
    du_flags,
    "du\n"
    "du /registry/ --depth=1\n"
    "du --limit=100 -o json",
    "Sizes are uncompressed bytes of keys and values. History is the overwritten and deleted\n"
    "versions that a compaction would remove. A folder includes the entries below it. Only keys\n"
    "that the user may read are counted. There is no timeout unless --command-timeout is set."};
}

} // namespace troupe::ctl
