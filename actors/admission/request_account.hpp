#pragma once

#include "messages/blob.hpp"

#include <atomic>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>

namespace troupe {

/// Counts the memory of one connection's dispatched requests until it is freed. That can happen on
/// any thread, and long after the call or the connection has ended.
class request_account {
public:
  /// The sum over the accounts of an edge.
  using total_ptr = std::shared_ptr<std::atomic<std::size_t>>;

  explicit request_account(total_ptr total) {
    counts_->total = std::move(total);
  }

  std::size_t bytes() const {
    return counts_->own;
  }

  /// Counts `body` while a copy or a slice of the result exists.
  blob hold(std::string body) {
    if (body.empty())
      return {};
    auto owner = std::make_shared<entry>(counts_, body.size());
    owner->body = std::move(body);
    const std::string_view view = owner->body;
    return blob::adopt(std::move(owner), view);
  }

  /// Counts `size` bytes while a copy of the result exists.
  std::shared_ptr<const void> charge(std::size_t size) {
    return std::make_shared<entry>(counts_, size);
  }

private:
  struct counts {
    std::atomic<std::size_t> own = 0;
    total_ptr total;
  };

  struct entry {
    entry(std::shared_ptr<counts> account, std::size_t size)
        : account(std::move(account)), size(size) {
      this->account->own += size;
      *this->account->total += size;
    }

    entry(const entry&) = delete;
    entry& operator=(const entry&) = delete;

    ~entry() {
      account->own -= size;
      *account->total -= size;
    }

    std::shared_ptr<counts> account;
    std::size_t size;
    std::string body;
  };

  std::shared_ptr<counts> counts_ = std::make_shared<counts>();
};

/// Returns an owner of `value` and `charge`.
template <class T>
std::shared_ptr<const void> keep_both(T value, std::shared_ptr<const void> charge) {
  return std::make_shared<std::pair<T, std::shared_ptr<const void>>>(std::move(value),
                                                                     std::move(charge));
}

/// Returns `body` as a blob that keeps `charge`: that of the HTTP request it was converted from.
inline blob with_charge(const blob& body, std::shared_ptr<const void> charge) {
  return blob::adopt(keep_both(body, std::move(charge)), body.view());
}

} // namespace troupe
