#pragma once

#include "actors/lab/core/node_host.hpp"

#include <caf/actor_control_block.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/message_id.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace troupe::lab::detail {

/// Returns a message as text, such as "prepare(ballot=3)".
std::string label_of(const caf::actor_system& system, packet_kind kind,
                     const caf::message& content);

/// The links of one node: a proxy actor for each node. A proxy turns messages into packets, and is
/// the sender of the messages from its node, so responses return through it. Thread-safe.
class link_table {
public:
  link_table(caf::actor_system& system, node_host& host, node_id local, node_id nodes,
             std::uint64_t first_request);

  link_table(const link_table&) = delete;
  link_table& operator=(const link_table&) = delete;

  /// Sets the actor that receives everything but responses. Null closes the links, and forgets the
  /// requests in progress.
  void set_receiver(caf::strong_actor_ptr receiver);

  /// Sets the receiver of packets of the kind `frame`, until the links close.
  void set_frame_receiver(std::function<void(const packet&)> receiver);

  const caf::strong_actor_ptr& link_to(node_id remote) const {
    return links_.at(remote - 1);
  }

  /// Returns the node that `actor` is the link to, or 0.
  node_id node_of(const caf::strong_actor_ptr& actor) const;

  void send(node_id remote, caf::mailbox_element& element);
  void receive(const packet& incoming);

private:
  /// Beyond this, the oldest request gets no response.
  static constexpr std::size_t max_requests = 65'536;

  struct requester {
    caf::strong_actor_ptr actor;
    /// The id under which the actor expects the message.
    caf::message_id id;
  };

  caf::actor_system& system_;
  node_host& host_;
  const node_id local_;
  std::vector<caf::strong_actor_ptr> links_;

  std::mutex mutex_;
  caf::strong_actor_ptr receiver_;
  std::function<void(const packet&)> frame_receiver_;
  std::map<std::uint64_t, requester> requests_;
  std::uint64_t next_request_;
};

} // namespace troupe::lab::detail
