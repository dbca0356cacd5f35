#include "apps/troupectl/printers/printers.hpp"
#include "apps/troupectl/text/go_json.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/text/safe_text.hpp"

#include <ostream>

namespace troupe::ctl {

namespace {

using google::protobuf::Message;

template <class List, class Print>
std::string list(const List& all, Print print) {
  std::string out;
  for (const auto& one : all)
    out += (out.empty() ? "" : ",") + print(one);
  return "[" + out + "]";
}

/// What Go prints for a slice that was never made.
template <class List, class Print>
std::string list_or_null(const List& all, Print print) {
  return all.empty() ? "null" : list(all, print);
}

/// Most answers are the struct of the message; those of leases and watches are structs that Go's
/// client makes of it, which are spelled out here.
class json_printer : public printer {
public:
  json_printer(print_options options, std::ostream& out)
      : printer("json"), options_(options), out_(out) {}

  // Without a header: what Go's client makes up at the end of a stream, with no list of events.
  void watch(const pb::WatchResponse& response) override {
    auto word = [](bool value) { return value ? "true" : "false"; };
    auto event = [&](const Message& one) { return go::json(one, options_.bytes); };
    out_ << "{\"Header\":" << go::json(response.header())
         << ",\"Events\":" << (response.has_header() ? list(response.events(), event) : "null")
         << ",\"CompactRevision\":" << response.compact_revision()
         << ",\"Canceled\":" << word(response.canceled())
         << ",\"Created\":" << word(response.created()) << "}\n";
  }

  void grant(const pb::LeaseGrantResponse& response) override {
    out_ << embedded(response.header()) << "\"ID\":" << response.id()
         << ",\"TTL\":" << response.ttl() << ",\"Error\":" << go::json_string(response.error())
         << "}\n";
  }

  void keep_alive(const pb::LeaseKeepAliveResponse& response) override {
    out_ << embedded(response.header()) << "\"ID\":" << response.id()
         << ",\"TTL\":" << response.ttl() << "}\n";
  }

  void time_to_live(const pb::LeaseTimeToLiveResponse& response, bool) override {
    auto key = [&](const std::string& bytes) { return go::json_bytes(bytes, options_.bytes); };
    out_ << embedded(response.header()) << "\"id\":" << response.id()
         << ",\"ttl\":" << response.ttl() << ",\"granted-ttl\":" << response.grantedttl()
         << ",\"keys\":" << list_or_null(response.keys(), key) << "}\n";
  }

  void leases(const pb::LeaseLeasesResponse& response) override {
    auto lease = [](const pb::LeaseStatus& one) {
      return "{\"id\":" + std::to_string(one.id()) + "}";
    };
    out_ << embedded(response.header()) << "\"leases\":" << list(response.leases(), lease) << "}\n";
  }

  void member_add(const pb::MemberAddResponse& response) override {
    member_change(response);
  }
  void member_remove(std::uint64_t, const pb::MemberRemoveResponse& response) override {
    member_change(response);
  }
  void member_update(std::uint64_t, const pb::MemberUpdateResponse& response) override {
    member_change(response);
  }
  void member_promote(std::uint64_t, const pb::MemberPromoteResponse& response) override {
    member_change(response);
  }

  void member_list(const pb::MemberListResponse& response) override {
    if (options_.hex)
      hex_member_list(response);
    else
      print(response);
  }

  void health(const std::vector<endpoint_health>& all) override {
    auto one_health = [](const endpoint_health& one) {
      auto out = "{\"endpoint\":" + go::json_string(one.endpoint) + ",\"health\":"
                 + (one.healthy ? "true" : "false") + ",\"took\":" + go::json_string(one.took);
      return out + (one.error.empty() ? "}" : ",\"error\":" + go::json_string(one.error) + "}");
    };
    out_ << list_or_null(all, one_health) << '\n';
  }

  void status(const std::vector<endpoint_status>& all) override {
    per_endpoint(all, "Status");
  }
  void hash(const std::vector<endpoint_hash>& all) override {
    per_endpoint(all, "HashKV");
  }
  void kv_hash(const kv_hash_status& one) override {
    out_ << "{\"hash\":" << one.hash << ",\"hashRevision\":" << one.revision
         << ",\"compactRevision\":" << one.compacted << "}\n";
  }

  void snapshot(const snapshot_status& one) override {
    out_ << "{\"hash\":" << one.hash << ",\"revision\":" << one.revision
         << ",\"totalKey\":" << one.total_keys << ",\"totalSize\":" << one.total_bytes
         << ",\"version\":" << go::json_string(one.version) << "}\n";
  }

private:
  void print(const Message& message) override {
    out_ << go::json(message, options_.bytes) << '\n';
  }

  /// The start of an object that has the header's fields as its own.
  static std::string embedded(const pb::ResponseHeader& header) {
    auto fields = go::json_fields(header);
    return fields.empty() ? "{" : "{" + fields + ",";
  }

  template <class List>
  void per_endpoint(const List& all, std::string_view name) {
    auto one_endpoint = [&](const auto& one) {
      return "{\"Endpoint\":" + go::json_string(one.endpoint) + ",\"" + std::string{name}
             + "\":" + go::json(one.response) + "}";
    };
    out_ << list_or_null(all, one_endpoint) << '\n';
  }

  /// With --hex, in the form of etcdctl 3.7.
  template <class Response>
  void member_change(const Response& response) {
    if (!options_.hex)
      return print(response);
    // Puts `ids` in front of the fields of `rest`.
    const auto object = [](const std::string& ids, const Message& rest) {
      const auto fields = go::json(rest).substr(1);
      return "{" + ids + (fields == "}" ? "" : ",") + fields;
    };
    const auto member = [&](pb::Member one) {
      const auto id = "\"ID\":\"" + go::hex(one.id()) + '"';
      one.clear_id();
      return object(id, one);
    };
    auto header = response.header();
    const auto ids = "\"cluster_id\":\"" + go::hex(header.cluster_id()) + "\",\"member_id\":\""
                     + go::hex(header.member_id()) + '"';
    header.clear_cluster_id();
    header.clear_member_id();
    out_ << "{\"header\":" << object(ids, header);
    if constexpr (requires { response.member(); })
      out_ << ",\"member\":" << member(response.member());
    out_ << ",\"members\":" << list(response.members(), member) << "}\n";
  }

  // etcdctl 3.6 leaves learners and the order of fields to chance here.
  void hex_member_list(const pb::MemberListResponse& response) {
    auto url = [](const std::string& one) { return go::json_string(one); };
    auto member = [&](const pb::Member& one) {
      return "{\"ID\":\"" + go::hex(one.id()) + "\",\"name\":\""
             + (options_.safe ? safe_line(one.name()) : one.name())
             + "\",\"peerURLs\":" + list_or_null(one.peerurls(), url)
             + ",\"clientURLs\":" + list_or_null(one.clienturls(), url) + "}";
    };
    out_ << "{\"header\":{\"cluster_id\":\"" << go::hex(response.header().cluster_id())
         << "\",\"member_id\":\"" << go::hex(response.header().member_id())
         << "\",\"raft_term\":" << response.header().raft_term() << '}';
    if (!response.members().empty())
      out_ << ",\"members\":" << list(response.members(), member);
    out_ << "}\n";
  }

  print_options options_;
  std::ostream& out_;
};

} // namespace

std::unique_ptr<printer> make_json_printer(print_options options, std::ostream& out) {
  return std::make_unique<json_printer>(options, out);
}

} // namespace troupe::ctl
