#include "actors/node/embedded/port.hpp"

#include "actors/node/embedded/edge.hpp"

#include <utility>

namespace troupe::embedded {

port::status port::look_up() const {
  const std::scoped_lock lock{mutex_};
  if (status_.current && status_.current->is_accepting())
    return status_;
  const bool is_gone = status_.reason == outage::stopped && !expects_successor_;
  return {.current = nullptr, .reason = is_gone ? outage::gone : status_.reason};
}

void port::expect_successor(bool expected) {
  const std::scoped_lock lock{mutex_};
  expects_successor_ = expected;
}

void port::open(std::shared_ptr<edge> current) {
  const std::scoped_lock lock{mutex_};
  // The reason applies if a fatal failure closes the edge.
  status_ = {.current = std::move(current), .reason = outage::stopped};
}

void port::refuse(outage reason) {
  const std::scoped_lock lock{mutex_};
  status_.reason = reason;
  if (status_.current)
    status_.current->stop_accepting();
}

void port::close(std::chrono::steady_clock::time_point deadline) {
  std::unique_lock lock{mutex_};
  const auto closing = std::exchange(status_.current, nullptr);
  lock.unlock();
  if (closing)
    closing->close(deadline);
}

} // namespace troupe::embedded
