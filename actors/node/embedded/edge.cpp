#include "actors/node/embedded/edge.hpp"

#include "messages/rpc_table.hpp"

#include <utility>

namespace troupe::embedded {

namespace {

/// The low bits of a call's sequence number are its stream. The high bits follow the client's
/// number in the connection.
constexpr unsigned stream_bits = 31;
constexpr unsigned client_shift = 32;

output_charge charge_message(output_budget& budget, const rpc_answer& answer) {
  const auto buffer = (answer.tail.empty() ? answer.message : answer.tail).view();
  if (buffer.size() < output_budget::min_shared_bytes)
    return budget.charge(buffer.size() + output_budget::reference_bytes);
  // By address: the watch session has charged the same buffer, and other streams may share it.
  return budget.charge(buffer.size(), buffer.data());
}

} // namespace

edge::edge(edge_settings settings, std::function<void(call_batch&&)> to_service)
    : settings_(std::move(settings)), to_service_(std::move(to_service)) {}

void edge::deliver(std::vector<rpc_answer>&& answers) {
  std::vector<waker> to_wake;
  {
    const std::scoped_lock lock{inbox_mutex_};
    if (closed_)
      return;
    for (auto& answer : answers) {
      const auto found =
        inboxes_.find(static_cast<std::uint32_t>(answer.call.connection >> client_shift));
      if (found == inboxes_.end())
        continue;
      auto& to = found->second;
      if (to.answers.empty())
        to_wake.push_back(to.wake);
      auto charge = answer.has_message && !answer.ends ? charge_message(*settings_.output, answer)
                                                       : output_charge{};
      to.answers.push_back({std::move(answer), std::move(charge)});
    }
  }
  for (const auto& wake : to_wake)
    (*wake)();
}

void edge::stop_accepting() {
  accepting_ = false;
}

void edge::close(std::chrono::steady_clock::time_point deadline) {
  stop_accepting();
  {
    std::unique_lock lock{count_mutex_};
    drained_.wait_until(lock, deadline, [this] { return finite_calls_ == 0; });
  }
  {
    const std::scoped_lock lock{service_mutex_};
    to_service_ = nullptr;
  }
  std::vector<waker> to_wake;
  {
    const std::scoped_lock lock{inbox_mutex_};
    closed_ = true;
    for (const auto& [client, each] : inboxes_)
      to_wake.push_back(each.wake);
  }
  for (const auto& wake : to_wake)
    (*wake)();
}

std::uint32_t edge::join(std::function<void()> wake) {
  const auto shared = std::make_shared<const std::function<void()>>(std::move(wake));
  std::unique_lock lock{inbox_mutex_};
  do
    ++last_client_;
  while (inboxes_.contains(last_client_));
  const auto client = last_client_;
  inboxes_[client].wake = shared;
  const bool is_late = closed_;
  lock.unlock();
  if (is_late)
    (*shared)();
  return client;
}

void edge::leave(std::uint32_t client) {
  std::unique_lock lock{inbox_mutex_};
  const auto removed = inboxes_.extract(client);
  // The waker may own the client's loop, whose destructor waits for its thread.
  lock.unlock();
}

call_id edge::id_of(std::uint32_t client, std::uint64_t sequence) const {
  return {.edge = settings_.number,
          .connection = std::uint64_t{client} << client_shift | sequence >> stream_bits,
          .stream = static_cast<std::int32_t>(sequence & ((1U << stream_bits) - 1))};
}

std::uint64_t edge::sequence_of(const call_id& call) {
  return std::uint64_t{static_cast<std::uint32_t>(call.connection)} << stream_bits
         | static_cast<std::uint32_t>(call.stream);
}

bool edge::send(std::vector<call_event>&& events) {
  const std::scoped_lock lock{service_mutex_};
  if (!to_service_)
    return false;
  if (!events.empty())
    to_service_(call_batch{std::move(events)});
  return true;
}

bool edge::take(std::uint32_t client, std::vector<charged_answer>& answers) {
  const std::scoped_lock lock{inbox_mutex_};
  answers.swap(inboxes_.at(client).answers);
  return !closed_;
}

void edge::count_start(rpc_method method) {
  const std::scoped_lock lock{count_mutex_};
  settings_.counters->started(method, {});
  if (!is_endless(method))
    ++finite_calls_;
}

void edge::count_request(rpc_method method) {
  const std::scoped_lock lock{count_mutex_};
  settings_.counters->received(method);
}

void edge::count_responses(rpc_method method, std::uint32_t messages) {
  const std::scoped_lock lock{count_mutex_};
  settings_.counters->sent(method, messages);
}

void edge::count_end(rpc_method method, grpc_code code, std::chrono::nanoseconds took,
                     bool only_read) {
  const std::scoped_lock lock{count_mutex_};
  settings_.counters->handled(method, static_cast<std::size_t>(code), took, only_read);
  if (!is_endless(method) && --finite_calls_ == 0)
    drained_.notify_all();
}

} // namespace troupe::embedded
