#pragma once

#include "actors/net/tls/tls_context.hpp"
#include "actors/node/data/data_directory.hpp"
#include "actors/node/node_config.hpp"
#include "actors/peer/inquiry.hpp"
#include "messages/clock.hpp"
#include "messages/membership.hpp"
#include "messages/peer.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace troupe {

/// What a member that joins a running cluster is told before it can say who it is.
struct invitation {
  data_identity identity;
  /// Whom it reaches until its own log tells.
  std::map<member_id, configured_member> others;
};

/// The answer of one member, judged by who wants to join.
struct judged_answer {
  /// Empty: the cluster does not know this member.
  std::optional<invitation> invited;
  /// If it is not invited; what to do about it, for the operator.
  std::string why;
  /// Asking again, or another member, will not help.
  bool final = false;
};

/// Returns whether two peer URLs name the same listener.
using url_equality = std::function<bool(const std::string&, const std::string&)>;

/// Returns the member that has the peer URLs of `config`; 0 if there is none.
member_id member_with_own_urls(const node_config& config, const configuration& now,
                               const url_equality& same = std::equal_to<>{});

/// Uses `tls` unless both the URL and one of this member's listeners are plaintext.
peer::inquiry inquiry_to(const std::string& url, const node_config& config,
                         const std::shared_ptr<tls::tls_context>& tls,
                         const std::shared_ptr<const clock>& time);

/// @throws launch_error that begins with "cannot `action`".
[[noreturn]] void refuse_etcd_peer(const char* action, const peer::inquiry_result& reply);

/// Explains that `subject`, a directory or URL of `cluster`, and the running peer `other` belong to
/// different clusters.
std::string describe_mismatch(const std::string& subject, cluster_id cluster,
                              const peer::inquiry_result& other);

/// Whether the cluster that `said` describes has a place for the member of `config`: one that was
/// added with its peer URLs, that has not run before, and whose name no other member has; and
/// whether whom it names beside itself belongs to that cluster.
/// @param known the identity in its data directory, if it has begun to join before: then it may
/// have run.
judged_answer judge_answer(const node_config& config, const description_v1& said,
                           const std::optional<data_identity>& known,
                           const url_equality& same = std::equal_to<>{});

/// Whether `a` knows of more removals than `b`, which may then offer a removed member's id.
bool is_newer(const description_v1& a, const description_v1& b);

/// Asks the other members of `config.initial_cluster` until one knows this member; blocks for a few
/// seconds, or up to `dns_timeout` more while host names resolve. @param tls null: plain TCP.
/// @throws launch_error if it is not invited, no member answers, or a peer is etcd;
/// storage_error `data_foreign` if the cluster refuses the `known` identity for good.
invitation ask_to_join(const node_config& config, const std::optional<data_identity>& known,
                       const std::shared_ptr<tls::tls_context>& tls,
                       const std::shared_ptr<const clock>& time);

/// Before a member founds a cluster together with others: asks them once whether that has happened
/// already, and with this member. Who does not answer has not begun either.
/// Waits up to `dns_timeout` for their host names.
/// @returns an invitation if an operator has replaced this founder with a member yet to start.
/// @throws launch_error otherwise if it has, because this member's log and votes are then lost, or
/// if a peer is etcd.
std::optional<invitation> check_founding(const node_config& config, const data_identity& own,
                                         const std::shared_ptr<tls::tls_context>& tls,
                                         const std::shared_ptr<const clock>& time);

} // namespace troupe
