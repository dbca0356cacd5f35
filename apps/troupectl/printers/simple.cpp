#include "apps/troupectl/printers/printers.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/text/key_range.hpp"
#include "apps/troupectl/text/safe_text.hpp"

#include <boost/algorithm/string/join.hpp>
#include <fmt/format.h>
#include <iomanip>
#include <ostream>

namespace troupe::ctl {

namespace {

/// Go's %16x: blanks in front, as `member add` and its like have it.
std::string padded_hex(std::uint64_t id) {
  return fmt::format("{:16x}", id);
}

std::string permission_text(const authpb::Permission& one) {
  if (one.range_end().empty())
    return one.key();
  const bool prefix = !one.key().empty() && one.range_end() == prefix_end(one.key());
  return range_text(one.key(), one.range_end()) + (prefix ? " (prefix " + one.key() + ")" : "");
}

class simple_printer : public rows_printer {
public:
  simple_printer(print_options options, std::ostream& out, std::ostream& err)
      : rows_printer("simple"), options_(options), out_(out), err_(err) {}

  void put(const pb::PutResponse& response) override {
    out_ << "OK\n";
    if (response.has_prev_kv())
      pair(response.prev_kv());
  }

  void get(const pb::RangeResponse& response) override {
    for (const auto& kv : response.kvs())
      pair(kv);
  }

  void del(const pb::DeleteRangeResponse& response) override {
    out_ << response.deleted() << '\n';
    for (const auto& kv : response.prev_kvs())
      pair(kv);
  }

  void txn(const pb::TxnResponse& response) override {
    out_ << (response.succeeded() ? "SUCCESS\n" : "FAILURE\n");
    for (const auto& one : response.responses()) {
      out_ << '\n';
      if (one.has_response_put())
        put(one.response_put());
      else if (one.has_response_range())
        get(one.response_range());
      else if (one.has_response_delete_range())
        del(one.response_delete_range());
    }
  }

  void watch(const pb::WatchResponse& response) override {
    for (const auto& event : response.events()) {
      out_ << mvccpb::Event::EventType_Name(event.type()) << '\n';
      if (event.has_prev_kv())
        pair(event.prev_kv());
      pair(event.kv());
    }
  }

  void grant(const pb::LeaseGrantResponse& response) override {
    out_ << "lease " << go::hex(response.id(), 16) << " granted with TTL(" << response.ttl()
         << "s)\n";
  }

  void revoke(std::int64_t lease, const pb::LeaseRevokeResponse&) override {
    out_ << "lease " << go::hex(lease, 16) << " revoked\n";
  }

  void keep_alive(const pb::LeaseKeepAliveResponse& response) override {
    out_ << "lease " << go::hex(response.id(), 16) << " keepalived with TTL(" << response.ttl()
         << ")\n";
  }

  void time_to_live(const pb::LeaseTimeToLiveResponse& response, bool keys) override {
    out_ << "lease " << go::hex(response.id(), 16);
    if (response.grantedttl() == 0 && response.ttl() == -1) {
      out_ << " already expired\n";
      return;
    }
    out_ << " granted with TTL(" << response.grantedttl() << "s), remaining(" << response.ttl()
         << "s)";
    if (keys) {
      std::vector<std::string> attached;
      for (const auto& one : response.keys())
        attached.push_back(shown(one));
      out_ << ", attached keys([" << boost::join(attached, " ") << "])";
    }
    out_ << '\n';
  }

  void leases(const pb::LeaseLeasesResponse& response) override {
    out_ << "found " << response.leases_size() << " leases\n";
    for (const auto& one : response.leases())
      out_ << go::hex(one.id(), 16) << '\n';
  }

  void member_add(const pb::MemberAddResponse& response) override {
    out_ << "Member " << padded_hex(response.member().id()) << " added"
         << (response.member().islearner() ? " as learner " : " ") << "to cluster "
         << padded_hex(response.header().cluster_id()) << '\n';
  }

  void member_remove(std::uint64_t member, const pb::MemberRemoveResponse& response) override {
    changed(member, " removed from cluster ", response.header());
  }

  void member_update(std::uint64_t member, const pb::MemberUpdateResponse& response) override {
    changed(member, " updated in cluster ", response.header());
  }

  void member_promote(std::uint64_t member, const pb::MemberPromoteResponse& response) override {
    changed(member, " promoted in cluster ", response.header());
  }

  void health(const std::vector<endpoint_health>& all) override {
    for (const auto& one : all) {
      if (one.error.empty())
        out_ << one.endpoint << " is healthy: successfully committed proposal: took = " << one.took
             << '\n';
      else
        err_ << one.endpoint << " is unhealthy: failed to commit proposal: "
             << safe_text_if(options_.safe_errors, one.error) << '\n';
    }
  }

  // As the generated String of Go's protobuf: fields that are not 0, each with a blank behind it.
  void alarms(const pb::AlarmResponse& response) override {
    for (const auto& one : response.alarms()) {
      if (one.memberid() != 0)
        out_ << "memberID:" << one.memberid() << ' ';
      if (one.alarm() != pb::NONE)
        out_ << "alarm:" << pb::AlarmType_Name(one.alarm()) << ' ';
      out_ << '\n';
    }
  }

  void move_leader(std::uint64_t from, std::uint64_t to, const pb::MoveLeaderResponse&) override {
    out_ << "Leadership transferred from " << go::hex(from) << " to " << go::hex(to) << '\n';
  }

  void downgrade(std::string_view action, const pb::DowngradeResponse& response) override {
    out_ << "Downgrade " << action << " success, cluster version " << shown(response.version())
         << '\n';
  }

  void auth_change(const std::string& summary, const google::protobuf::Message&,
                   const pb::ResponseHeader&) override {
    out_ << shown(summary) << '\n';
  }

  void auth_status(const pb::AuthStatusResponse& response) override {
    out_ << "Authentication Status: " << (response.enabled() ? "true" : "false")
         << "\nAuthRevision: " << response.authrevision() << '\n';
  }

  void user(const std::string& name, const pb::AuthUserGetResponse& response) override {
    out_ << "User: " << shown(name) << "\nRoles:";
    for (const auto& one : response.roles())
      out_ << ' ' << shown(one);
    out_ << '\n';
  }

  void users(const pb::AuthUserListResponse& response) override {
    for (const auto& one : response.users())
      out_ << shown(one) << '\n';
  }

  void role(const std::string& name, const pb::AuthRoleGetResponse& response) override {
    out_ << "Role " << shown(name) << '\n';
    for (const auto type : {authpb::Permission::READ, authpb::Permission::WRITE}) {
      out_ << (type == authpb::Permission::READ ? "KV Read:\n" : "KV Write:\n");
      if (name == "root" && response.perm().empty())
        out_ << "\t[, <open ended>\n";
      for (const auto& one : response.perm())
        if (one.permtype() == type || one.permtype() == authpb::Permission::READWRITE)
          out_ << '\t' << shown(permission_text(one)) << '\n';
    }
  }

  void roles(const pb::AuthRoleListResponse& response) override {
    for (const auto& one : response.roles())
      out_ << shown(one) << '\n';
  }

private:
  void pair(const mvccpb::KeyValue& kv) {
    if (!options_.value_only)
      out_ << (options_.hex ? go::escaped_hex(kv.key()) : shown(kv.key())) << '\n';
    if (options_.hex)
      out_ << go::escaped_hex(kv.value()) << '\n';
    else
      out_ << (options_.safe ? safe_text(kv.value()) : kv.value()) << '\n';
  }

  /// In one line.
  std::string shown(const std::string& bytes) const {
    return options_.safe ? safe_line(bytes) : bytes;
  }

  void changed(std::uint64_t member, std::string_view how, const pb::ResponseHeader& header) {
    out_ << "Member " << padded_hex(member) << how << padded_hex(header.cluster_id()) << '\n';
  }

  void print_rows(rows all) override {
    for (const auto& line : all.lines)
      out_ << shown(boost::join(line, ", ")) << '\n';
  }

  print_options options_;
  std::ostream& out_;
  std::ostream& err_;
};

} // namespace

std::unique_ptr<printer> make_simple_printer(print_options options, std::ostream& out,
                                             std::ostream& err) {
  return std::make_unique<simple_printer>(options, out, err);
}

} // namespace troupe::ctl
