#pragma once

#include "actors/client/transport/call_of.hpp"

#include <iosfwd>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

/// Answers as text: one class per `--write-out`, all writing exactly what etcdctl does.
namespace troupe::ctl {

namespace pb = clients::pb;

/// What `endpoint health` found out about one endpoint.
struct endpoint_health {
  std::string endpoint;
  bool healthy = false;
  std::string took; // Go's form of a duration
  std::string error;
};

template <class Response>
struct of_endpoint {
  std::string endpoint;
  Response response;
};
using endpoint_status = of_endpoint<pb::StatusResponse>;
using endpoint_hash = of_endpoint<pb::HashKVResponse>;

/// What `snapshot status` found in a file.
struct snapshot_status {
  std::uint32_t hash = 0;
  std::int64_t revision = 0;
  std::uint64_t total_keys = 0;
  std::uint64_t total_bytes = 0;
  std::string version;
};

/// The result of etcdutl's `hashkv`.
struct kv_hash_status {
  std::uint32_t hash = 0;
  std::int64_t revision = 0;
  std::int64_t compacted = -1;
};

/// By default, a response goes to `print`, and all else is refused.
class printer {
public:
  /// @param format names it in the error for what it cannot print. Must outlive the printer.
  explicit printer(std::string_view format) : format_(format) {}
  virtual ~printer() = default;

  virtual void put(const pb::PutResponse& response) {
    print(response);
  }
  virtual void get(const pb::RangeResponse& response) {
    print(response);
  }
  virtual void del(const pb::DeleteRangeResponse& response) {
    print(response);
  }
  virtual void txn(const pb::TxnResponse& response) {
    print(response);
  }
  virtual void watch(const pb::WatchResponse& response) {
    print(response);
  }

  virtual void grant(const pb::LeaseGrantResponse& response) {
    print(response);
  }
  virtual void revoke(std::int64_t /*lease*/, const pb::LeaseRevokeResponse& response) {
    print(response);
  }
  virtual void keep_alive(const pb::LeaseKeepAliveResponse& response) {
    print(response);
  }
  /// `keys`: they were asked for.
  virtual void time_to_live(const pb::LeaseTimeToLiveResponse& response, bool /*keys*/) {
    print(response);
  }
  virtual void leases(const pb::LeaseLeasesResponse& response) {
    print(response);
  }

  virtual void member_add(const pb::MemberAddResponse& response) {
    print(response);
  }
  virtual void member_remove(std::uint64_t /*member*/, const pb::MemberRemoveResponse& response) {
    print(response);
  }
  virtual void member_update(std::uint64_t /*member*/, const pb::MemberUpdateResponse& response) {
    print(response);
  }
  virtual void member_promote(std::uint64_t /*member*/, const pb::MemberPromoteResponse& response) {
    print(response);
  }
  virtual void member_list(const pb::MemberListResponse& response) {
    print(response);
  }

  virtual void health(const std::vector<endpoint_health>&) {
    refuse();
  }
  virtual void status(const std::vector<endpoint_status>&) {
    refuse();
  }
  virtual void hash(const std::vector<endpoint_hash>&) {
    refuse();
  }
  virtual void alarms(const pb::AlarmResponse& response) {
    print(response);
  }
  virtual void move_leader(std::uint64_t /*from*/, std::uint64_t /*to*/,
                           const pb::MoveLeaderResponse& response) {
    print(response);
  }
  /// `action`: "validate", "enable" or "cancel".
  virtual void downgrade(std::string_view /*action*/, const pb::DowngradeResponse& response) {
    print(response);
  }
  virtual void kv_hash(const kv_hash_status&) {
    refuse();
  }
  virtual void snapshot(const snapshot_status&) {
    refuse();
  }

  /// Prints the response to a change of a user or a role, which has only a header. `summary` is
  /// the line of the simple format.
  virtual void auth_change(const std::string& /*summary*/,
                           const google::protobuf::Message& response, const pb::ResponseHeader&) {
    print(response);
  }
  virtual void auth_status(const pb::AuthStatusResponse& response) {
    print(response);
  }
  virtual void user(const std::string& /*name*/, const pb::AuthUserGetResponse& response) {
    print(response);
  }
  virtual void users(const pb::AuthUserListResponse& response) {
    print(response);
  }
  virtual void role(const std::string& /*name*/, const pb::AuthRoleGetResponse& response) {
    print(response);
  }
  virtual void roles(const pb::AuthRoleListResponse& response) {
    print(response);
  }

private:
  /// Prints any response as a whole message.
  virtual void print(const google::protobuf::Message&) {
    refuse();
  }

  [[noreturn]] void refuse() const;

  std::string_view format_;
};

/// Keys and values in JSON.
enum class bytes_form : std::uint8_t {
  base64,   // a string in base64, as etcdctl has it
  readable, // text as it is, in UTF-8; anything else as {"base64":"..."}
};

struct print_options {
  bool hex = false;         // bytes as \x.. (simple), ids in base 16 (json and fields, in places)
  bool value_only = false;  // simple: no keys
  bool safe = false;        // for people: escaped what a terminal would take for more than text
  bool safe_errors = false; // the same for what goes to standard error
  bytes_form bytes = bytes_form::base64;
};

/// `format` is a value of --write-out; null if there is no such format. Warnings, and what
/// etcdctl writes to standard error within an answer, go to `err`. What a format does not have
/// throws command_failed.
std::unique_ptr<printer> make_printer(std::string_view format, print_options options,
                                      std::ostream& out, std::ostream& err);

} // namespace troupe::ctl
