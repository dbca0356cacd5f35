#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/printers/printers.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <boost/algorithm/string/join.hpp>
#include <fmt/format.h>

namespace troupe::ctl {

namespace {

/// Of the file, in percent; 0 for a server that tells no size.
std::string unused_share(std::int64_t used, std::int64_t size) {
  return std::to_string(size == 0 ? 0 : 100 - used * 100 / size) + "%";
}

} // namespace

rows rows_of(const pb::MemberListResponse& response) {
  rows result{{"ID", "Status", "Name", "Peer Addrs", "Client Addrs", "Is Learner"}, {}};
  for (const auto& one : response.members())
    result.lines.push_back({go::hex(one.id()), one.name().empty() ? "unstarted" : "started",
                            one.name(), boost::join(one.peerurls(), ","),
                            boost::join(one.clienturls(), ","), fmt::to_string(one.islearner())});
  return result;
}

rows rows_of(const std::vector<endpoint_health>& all) {
  rows result{{"endpoint", "health", "took", "error"}, {}};
  for (const auto& one : all)
    result.lines.push_back({one.endpoint, fmt::to_string(one.healthy), one.took, one.error});
  return result;
}

rows rows_of(const std::vector<endpoint_status>& all) {
  rows result{{"endpoint", "ID", "version", "storage version", "db size", "in use",
               "percentage not in use", "quota", "is leader", "is learner", "raft term",
               "raft index", "raft applied index", "errors", "downgrade target version",
               "downgrade enabled"},
              {}};
  for (const auto& [endpoint, got] : all)
    result.lines.push_back(
      {endpoint, go::hex(got.header().member_id()), got.version(), got.storageversion(),
       go::human_bytes(got.dbsize()), go::human_bytes(got.dbsizeinuse()),
       unused_share(got.dbsizeinuse(), got.dbsize()), go::human_bytes(got.dbsizequota()),
       fmt::to_string(got.leader() == got.header().member_id()), fmt::to_string(got.islearner()),
       std::to_string(got.raftterm()), std::to_string(got.raftindex()),
       std::to_string(got.raftappliedindex()), boost::join(got.errors(), ", "),
       got.downgradeinfo().targetversion(), fmt::to_string(got.downgradeinfo().enabled())});
  return result;
}

rows rows_of(const std::vector<endpoint_hash>& all) {
  rows result{{"endpoint", "hash", "hash_revision"}, {}};
  for (const auto& [endpoint, got] : all)
    result.lines.push_back(
      {endpoint, std::to_string(got.hash()), std::to_string(got.hash_revision())});
  return result;
}

rows rows_of(const kv_hash_status& one) {
  return {
    {"hash", "hash revision", "compact revision"},
    {{std::to_string(one.hash), std::to_string(one.revision), std::to_string(one.compacted)}}};
}

rows rows_of(const snapshot_status& one) {
  return {{"hash", "revision", "total keys", "total size", "version"},
          {{go::hex(one.hash), std::to_string(one.revision), std::to_string(one.total_keys),
            go::human_bytes(one.total_bytes), one.version}}};
}

void printer::refuse() const {
  throw command_failed(exit_bad_feature, std::string{format_} + " not supported as output format");
}

std::unique_ptr<printer> make_printer(std::string_view format, print_options options,
                                      std::ostream& out, std::ostream& err) {
  if (format == "simple")
    return make_simple_printer(options, out, err);
  if (format == "fields")
    return make_fields_printer(options, out);
  if (format == "json")
    return make_json_printer(options, out);
  if (format == "protobuf")
    return make_protobuf_printer(out);
  if (format == "table")
    return make_table_printer(options, out);
  return nullptr;
}

} // namespace troupe::ctl
