#include "actors/node/embedded/session.hpp"

#include "actors/node/embedded/call.hpp"

#include <utility>

namespace troupe::embedded {

session::session(std::shared_ptr<clients::event_loop> loop, std::shared_ptr<edge> to, bool trusted)
    : loop_(std::move(loop)), edge_(std::move(to)), trusted_(trusted) {}

std::shared_ptr<session> session::open(std::shared_ptr<clients::event_loop> loop,
                                       std::shared_ptr<edge> to, bool trusted) {
  std::shared_ptr<session> result{new session{loop, std::move(to), trusted}};
  // The session is locked only on its loop, so no thread of the node destroys it.
  result->client_ = result->edge_->join([loop = std::move(loop), weak = result->weak_from_this()] {
    loop->post([weak] {
      if (const auto self = weak.lock())
        self->receive();
    });
  });
  return result;
}

session::~session() {
  flush();
  edge_->leave(client_);
}

call_id session::add(call& receiver) {
  calls_.emplace(++last_sequence_, &receiver);
  return edge_->id_of(client_, last_sequence_);
}

void session::remove(const call_id& id) {
  calls_.erase(edge::sequence_of(id));
}

std::shared_ptr<const call_metadata> session::metadata_for(const clients::call_headers& headers) {
  if (!last_metadata_ || last_metadata_->token != headers.token
      || last_metadata_->require_leader != headers.require_leader)
    last_metadata_ = std::make_shared<const call_metadata>(
      call_metadata{.token = headers.token,
                    .require_leader = headers.require_leader,
                    .remote = remote_name,
                    .trusted = trusted_ && headers.token.empty()});
  return last_metadata_;
}

std::uint64_t session::send(call_event&& event) {
  if (next_batch_.empty())
    loop_->post([weak = weak_from_this()] {
      if (const auto self = weak.lock())
        self->flush();
    });
  next_batch_.push_back(std::move(event));
  return sent_batches_ + 1;
}

void session::flush() {
  if (!next_batch_.empty() && edge_->send(std::exchange(next_batch_, {})))
    ++sent_batches_;
}

// A callback may start or destroy any call, so no iterator is kept across one.
void session::receive() {
  const bool is_open = edge_->take(client_, received_);
  for (auto& each : received_)
    if (const auto found = calls_.find(edge::sequence_of(each.answer.call)); found != calls_.end())
      found->second->on_answer(std::move(each));
  received_.clear();
  while (!is_open && !calls_.empty())
    calls_.begin()->second->on_edge_closed();
}

} // namespace troupe::embedded
