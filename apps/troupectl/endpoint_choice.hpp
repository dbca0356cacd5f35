#pragma once

#include <chrono>
#include <grpcpp/grpcpp.h>
#include <memory>
#include <mutex>
#include <vector>

namespace troupe::ctl {

/// Which endpoint the calls of one client go to: the first that answers, until it is left. From any
/// thread.
class endpoint_choice {
public:
  using channel = std::shared_ptr<grpc::Channel>;

  /// One channel per endpoint; at least one.
  explicit endpoint_choice(std::vector<channel> all) : all_(std::move(all)) {}

  std::size_t size() const {
    return all_.size();
  }

  const channel& at(std::size_t index) const {
    return all_.at(index);
  }

  /// A connected channel, the same as before if it still is; null while there is none.
  channel ready();

  /// Waits a few milliseconds for one, at most until `deadline`.
  void wait(std::chrono::system_clock::time_point deadline);

  /// Leaves `used` if its call ended as those of a member do that is away, silent or without a
  /// leader: the search goes on at the next endpoint.
  void on_end(const channel& used, const grpc::Status& status);

private:
  channel search();

  const std::vector<channel> all_;
  std::mutex mutex_; // of what follows
  channel chosen_;
  channel left_;          // taken again only if no other can be had
  std::size_t first_ = 0; // where a search begins
};

} // namespace troupe::ctl
