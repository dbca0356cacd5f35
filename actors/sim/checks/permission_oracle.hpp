#pragma once

#include "actors/sim/checks/history.hpp"
#include "messages/errc.hpp"
#include "messages/proto/auth_record.pb.h"
#include "messages/raft.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::sim {

/// Judges clients' calls by a naive model of users and roles that shares no checks with the
/// product.
///
/// The model follows the committed auth commands, all of which root must have sent. A client
/// appends a tag, an unknown protobuf field, to each request, which gives each write its exact
/// place among them. A request's caller is known from the client, not from the entry.
class permission_oracle {
public:
  struct verdict {
    /// Empty if there is none.
    std::string violation = {};
    /// Auth changes that were committed.
    std::uint64_t changes = 0;
    /// Calls that were denied.
    std::uint64_t denials = 0;
    /// Writes that were admitted to the log and had no permission at their index.
    std::uint64_t forbidden_entries = 0;
  };

  /// Returns whether an equal command has been committed.
  bool is_committed(const record::AuthCommand& change) const;

  /// Notes a call that is about to be sent. @returns the tag for its request.
  /// @param user empty for an anonymous caller.
  /// @param oldest the lowest log index whose state may serve the call.
  std::string invoked(const operation& call, const std::string& user, log_index oldest);

  /// Notes the response. @param newest the highest log index whose state may have served the call.
  void returned(const operation& call, errc error, log_index newest);

  /// Takes each committed entry once, in any order.
  void committed(const entry& what);

  /// Checks that a write succeeded only with permission at its index and was denied there only
  /// without, and that any other call succeeded only with permission, and was denied only without,
  /// at some index during the call. Removes the forbidden writes whose outcome is unknown from
  /// `operations`, so that any effect of theirs violates linearizability.
  verdict judge(std::vector<operation>& operations) const;

private:
  struct request {
    operation call;
    std::string user;
    log_index oldest;
    log_index newest = {};
    /// Absent without a response.
    std::optional<errc> error = {};
    /// Of its committed entry.
    std::optional<log_index> index = {};
  };

  std::map<log_index, record::AuthCommand> changes_;
  /// By tag number.
  std::vector<request> requests_;
  /// Tag numbers by client and time of invocation.
  std::map<std::pair<std::string, history_time>, std::size_t> calls_;
};

} // namespace troupe::sim
