#pragma once

#include "actors/client/transport/channel.hpp"
#include "actors/node/embedded/edge.hpp"

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

namespace troupe::embedded {

class call;

/// The open calls of one channel on one edge. It sends the events of a loop round as one batch, and
/// dispatches the answers. It runs on the client's loop, and its calls share it with the channel.
class session : public std::enable_shared_from_this<session> {
public:
  /// `trusted`: the node does not check calls that have no token.
  static std::shared_ptr<session> open(std::shared_ptr<clients::event_loop> loop,
                                       std::shared_ptr<edge> to, bool trusted);

  /// Sends the remaining events, which cancel the last calls.
  ~session();

  session(const session&) = delete;
  session& operator=(const session&) = delete;

  clients::event_loop& loop() const {
    return *loop_;
  }

  edge& server() const {
    return *edge_;
  }

  /// Returns the id of a new call, whose answers go to `receiver` until `remove`.
  call_id add(call& receiver);
  void remove(const call_id& id);

  std::shared_ptr<const call_metadata> metadata_for(const clients::call_headers& headers);

  /// Adds an event to the next batch, and returns the number of that batch.
  std::uint64_t send(call_event&& event);

  /// Returns whether the node has been sent the batch with this number.
  bool was_sent(std::uint64_t batch) const {
    return batch <= sent_batches_;
  }

private:
  session(std::shared_ptr<clients::event_loop> loop, std::shared_ptr<edge> to, bool trusted);

  void flush();
  void receive();

  std::shared_ptr<clients::event_loop> loop_;
  std::shared_ptr<edge> edge_;
  bool trusted_;
  std::uint32_t client_ = 0;
  std::uint64_t last_sequence_ = 0;
  /// By sequence number.
  std::unordered_map<std::uint64_t, call*> calls_;
  /// Reused, because the service remembers the caller of the last metadata object.
  std::shared_ptr<const call_metadata> last_metadata_;
  std::vector<call_event> next_batch_;
  std::uint64_t sent_batches_ = 0;
  /// Empty between two calls of `receive`; keeps its capacity.
  std::vector<charged_answer> received_;
};

} // namespace troupe::embedded
