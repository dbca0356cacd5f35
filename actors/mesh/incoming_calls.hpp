#pragma once

#include "actors/mesh/delivery.hpp"
#include "actors/mesh/hosted_actor.hpp"
#include "actors/mesh/router_context.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <utility>

namespace troupe::meshes {

/// The requests that the actors of this process are serving. One counts against the limits of
/// `mesh_options` until the actor responds, drops it or ends, so mailboxes are bounded too.
class incoming_calls {
public:
  explicit incoming_calls(router_context& context) : context_{context} {}

  std::size_t size() const {
    return calls_.size();
  }

  /// Returns the `frame::depth` of a call that `sender` makes now.
  std::uint32_t depth_of_call(const caf::strong_actor_ptr& sender) const;

  /// Returns the actor behind the sender of a call, which may have delegated a request. 0 if it is
  /// not in this actor system.
  caf::actor_id author_of_call(const caf::strong_actor_ptr& sender) const;

  /// Whether a request in progress in the shard may be waiting for this one.
  static bool may_be_awaited(const hosted_shard& shard, const frame& request);

  /// Refuses a request, or passes it to the actor that `receiver` returns. That is null if the
  /// actor cannot be started.
  void serve(link_id link, const frame& request, const interface_type& interface,
             const std::function<std::shared_ptr<hosted_actor>()>& receiver);

  void refuse(link_id link, const frame& request, kv::error_code code,
              const std::string& reason) const;
  void ask_to_retry(link_id link, const frame& request) const;

  /// Starts the actor, and then passes it the requests that came while it `is_starting`.
  void start(const std::shared_ptr<hosted_actor>& actor);

  /// Sends the actor an exit message once it has no request, and is not saving.
  void stop_when_idle(hosted_actor& actor) const;
  void exit_if_done(hosted_actor& actor) const;

  /// Withdraws the requests that no actor has begun, and stops the actors after the others.
  void drain(const hosted_shard& shard);

  /// Refuses the actor's first request if it has not begun any. So an actor that cannot start
  /// fails its requests one by one, and they are not repeated for ever.
  void refuse_if_unstarted(hosted_actor& actor, kv::error_code code, const std::string& reason);

  /// Fails the requests that the actor has begun with an unknown outcome, and withdraws the others.
  void fail_all(hosted_actor& actor, kv::error_code code, const std::string& reason);

private:
  /// An actor, and a sequence number.
  using call_id = std::pair<caf::actor_id, std::uint64_t>;

  struct call {
    link_id link;
    std::uint64_t frame_id;
    const signature* type;
    std::size_t payload_bytes;
    std::shared_ptr<hosted_actor> actor;
    std::shared_ptr<delivery> state;
    /// Set while the actor is starting, or a reminder's key is being read.
    caf::mailbox_element_ptr held = nullptr;
    /// For a reminder from a `reminder_sender`.
    std::string key = {};
    bool is_reading_key = false;
    /// For a reminder: the actor has yet to finish its handler and that handler's commits.
    bool is_in_handler = false;
    /// A response that came meanwhile.
    std::optional<caf::message> response = {};
  };

  using call_map = std::map<call_id, call>;

  /// Limits the memory that a peer's number can claim.
  static constexpr std::uint32_t max_depth = 100;

  /// The range stays valid while its calls are removed one by one.
  std::ranges::subrange<call_map::iterator> calls_of(const hosted_actor& actor);
  /// Returns the check that the actor makes before it begins a request.
  std::function<bool()> admission_of(const call& request, std::uint64_t begin_within_ms,
                                     std::optional<reminder> due) const;
  /// Drops a reminder that is no longer stored. A former sender may have finished it.
  void read_key(call_id id, call& request);
  /// Enqueues the held requests that may begin. Reminders keep their order.
  void release(const hosted_actor& actor);
  void enqueue(call_id id, call& request);
  void on_response(call_id id, const caf::message& response);
  void withdraw_all(const hosted_actor& actor);
  /// Responds to a request that has been withdrawn.
  void send_back(call_map::iterator withdrawn);
  /// Finishes with an error unless the shard's guard still holds.
  void finish_as_owner(call_id id, const hosted_shard& shard, const caf::message& response);
  void finish(call_id id, const caf::message& response);
  void remove(call_map::iterator done);
  /// Returns the error to send in its place, if there is one.
  caf::error send_result(const call& done, const caf::message& response) const;
  void send_error(link_id link, std::uint64_t frame_id, const caf::error& failure) const;

  router_context& context_;
  call_map calls_;
  /// The keys of the reminders that were done a moment ago, and that their sender is deleting.
  std::set<std::string> done_keys_;
  std::uint64_t last_call_ = 0;
  std::size_t payload_bytes_ = 0;
};

} // namespace troupe::meshes
