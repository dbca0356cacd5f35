#include "apps/troupectl/connection_arguments.hpp"
#include "apps/troupectl/diagnose/commands.hpp"
#include "apps/troupectl/diagnose/status_sources.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/text/safe_text.hpp"
#include "apps/troupectl/text/size_text.hpp"
#include "messages/membership.hpp"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/erase.hpp>
#include <boost/algorithm/string/replace.hpp>
#include <cstdlib>
#include <fmt/format.h>
#include <google/protobuf/util/json_util.h>
#include <ostream>
#include <vector>

namespace troupe::ctl {

namespace {

using member_row = std::vector<std::string>;

std::string milliseconds_cell(std::uint64_t us) {
  return us > 0 ? fmt::format("{:.1f} ms", static_cast<double>(us) / 1000) : "-";
}

std::string size_against_quota(const troupepb::MemberStatus& member) {
  const auto quota = static_cast<std::uint64_t>(member.quota_bytes());
  return size_text(member.db_bytes())
         + (member.quota_bytes() > 0
              ? fmt::format(" of {} ({}%)", size_text(quota), 100 * member.db_bytes() / quota)
              : "");
}

member_row member_row_of(const troupepb::MemberStatus& member, std::uint64_t leader) {
  const bool reports = member.state() == troupepb::MemberStatus::OK;
  const auto* voter = !reports ? "voter" : member.id() == leader ? "leader" : "follower";
  auto state = boost::to_lower_copy(troupepb::MemberStatus::State_Name(member.state()));
  if (member.damaged_store_files() > 0)
    state = "damaged";
  if (member.quarantined() || !member.degradation().empty())
    state = member.quarantined() ? "quarantined" : "sick";
  return {member.name().empty() ? "-" : safe_line(member.name()),
          go::hex(member.id()),
          member.learner() ? "learner" : voter,
          state,
          reports ? std::to_string(member.lag()) : "-",
          milliseconds_cell(member.fsync_us()),
          milliseconds_cell(member.round_trip_us()),
          reports ? size_against_quota(member) : "-",
          reports ? safe_line(member.version()) : "-"};
}

std::string priority_cell(const troupepb::MemberStatus& member) {
  return std::to_string(member.has_leader_priority() ? member.leader_priority()
                                                     : default_leader_priority);
}

std::string witness_cell(const troupepb::MemberStatus& member) {
  const auto name = boost::to_lower_copy(troupepb::MemberStatus::Witness_Name(member.witness()));
  return member.witness() == troupepb::MemberStatus::WITNESS_NONE
           ? "-"
           : boost::erase_first_copy(name, "witness_");
}

std::string scrub_cell(const troupepb::MemberStatus& member) {
  const auto minutes = std::max<std::int64_t>(member.time() - member.scrub_time(), 0) / 60;
  if (member.scrub_time() == 0)
    return "-";
  return minutes < 120 ? fmt::format("{} min ago", minutes) : fmt::format("{} h ago", minutes / 60);
}

/// Inserts a column before another, unless all members have the default value.
void add_optional_column(std::vector<member_row>& rows, const troupepb::ClusterStatus& cluster,
                         const char* title, std::string (*cell)(const troupepb::MemberStatus&),
                         const char* before = "LAG") {
  std::vector<std::string> cells{title};
  for (const auto& member : cluster.members())
    cells.push_back(cell(member));
  if (std::ranges::count(cells, cell({})) == cluster.members_size())
    return;
  const auto position = std::ranges::find(rows[0], before) - rows[0].begin();
  for (std::size_t i = 0; i < rows.size(); ++i)
    rows[i].insert(rows[i].begin() + position, cells[i]);
}

void print_member_rows(std::ostream& out, const troupepb::ClusterStatus& cluster) {
  std::vector<member_row> rows{
    member_row{"NAME", "ID", "ROLE", "STATE", "LAG", "FSYNC", "RTT", "SIZE", "VERSION"}};
  for (const auto& member : cluster.members())
    rows.push_back(member_row_of(member, cluster.leader()));
  add_optional_column(rows, cluster, "PRIORITY", priority_cell);
  add_optional_column(rows, cluster, "WITNESS", witness_cell);
  add_optional_column(rows, cluster, "SCRUBBED", scrub_cell, "VERSION");
  for (const auto& row : rows) {
    for (std::size_t i = 0; i + 1 < row.size(); ++i) {
      const auto width = [i](const member_row& of) { return of[i].size(); };
      out << fmt::format("{:{}}  ", row[i], width(*std::ranges::max_element(rows, {}, width)));
    }
    out << row.back() << '\n';
  }
}

void print_verdict(std::ostream& out, const troupepb::ClusterStatus& cluster) {
  const auto spare = cluster.failures_tolerated();
  out << fmt::format("Cluster {:x} is {}. ", cluster.header().cluster_id(),
                     cluster.degraded()           ? "DEGRADED"
                     : cluster.findings().empty() ? "healthy"
                                                  : "working, with warnings");
  if (spare >= 0 && cluster.leader() == 0)
    out << "It has no leader.\n";
  else if (spare > 0)
    out << fmt::format("It tolerates {} more member failure{}.\n", spare, spare > 1 ? "s" : "");
  else
    out << (spare == 0 ? "It cannot tolerate a member failure.\n"
                       : "Too few voters are working.\n");
  if (cluster.leader_pinned())
    out
      << "The leader is pinned by move-leader, until the next election or change of a priority.\n";
  if (cluster.restricted())
    out << "Names are hidden, because this member cannot check now who may see them.\n";
  out << '\n';
}

/// A member that is a learner or unwell would refuse the commands, so they then go to the leader.
std::string fix_arguments(context& it, const troupepb::ClusterStatus& cluster) {
  bool refuses = false;
  std::string leader_url;
  for (const auto& member : cluster.members()) {
    if (member.id() == cluster.header().member_id())
      refuses = member.learner() || member.quarantined() || !member.degradation().empty();
    else if (member.id() == cluster.leader() && !member.client_urls().empty())
      leader_url = member.client_urls(0);
  }
  auto words = connection_arguments(it);
  if (refuses && !leader_url.empty() && std::getenv("ETCDCTL_ENDPOINTS") == nullptr) {
    boost::erase_first(words, " --endpoints=" + shell_word(it.flags().text("endpoints")));
    words += " --endpoints=" + shell_word(leader_url);
  }
  return words;
}

void print_finding(context& it, const troupepb::Finding& finding, const std::string& arguments) {
  constexpr std::string_view program = "troupectl ";
  it.out << fmt::format("\n{}: {}\n  {}\n", troupepb::Finding::Severity_Name(finding.severity()),
                        safe_line(finding.title()),
                        safe_line(boost::replace_all_copy(finding.advice(), "'troupectl ",
                                                          "'troupectl" + arguments + " ")));
  for (auto line : finding.commands()) {
    if (line.starts_with(program))
      line.insert(program.size() - 1, arguments);
    it.out << "    " << safe_line(line) << '\n';
  }
}

std::string cluster_json(const troupepb::ClusterStatus& cluster) {
  google::protobuf::util::JsonPrintOptions options;
  options.always_print_primitive_fields = true;
  options.preserve_proto_field_names = true;
  std::string text;
  if (const auto result = MessageToJsonString(cluster, &text, options); !result.ok())
    throw command_failed(exit_error, "failed to write JSON: " + result.ToString());
  return text;
}

int cluster_status(context& it) {
  it.refuse_surplus(0, "status takes no argument");
  const bool json = it.json_lines();
  const auto cluster = fetch_cluster_status(it);
  if (json) {
    it.out << it.for_out(cluster_json(cluster)) << '\n';
  } else {
    print_verdict(it.out, cluster);
    print_member_rows(it.out, cluster);
    for (const auto& finding : cluster.findings())
      print_finding(it, finding, fix_arguments(it, cluster));
  }
  return cluster.degraded() ? exit_error : exit_success;
}

} // namespace

command status_command() {
  return {
    "status",
    "",
    "Shows the health of the whole cluster, and how to fix what is wrong",
    cluster_status,
    {},
    "status\n"
    "status -w json",
    "One endpoint is enough, and no quorum is needed. The exit status is 1 if the cluster is\n"
    "degraded or does not respond, and 0 if it is healthy or has only warnings. Of etcd, it "
    "shows\n"
    "what the members' client URLs and metrics provide."};
}

} // namespace troupe::ctl
