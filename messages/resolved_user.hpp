#pragma once

#include <atomic>
#include <string>
#include <string_view>

namespace troupe {

/// The user that a call's credentials stand for, for statistics only. One actor sets it, and any
/// thread may read it. A copy starts empty, because its credentials may be changed.
class resolved_user {
public:
  resolved_user() = default;

  resolved_user(const resolved_user&) noexcept {}

  resolved_user& operator=(const resolved_user&) noexcept {
    known_ = false;
    return *this;
  }

  /// Keeps the first name that is not empty.
  void set(const std::string& name) const {
    if (name.empty() || known_)
      return;
    name_ = name;
    known_ = true;
  }

  std::string_view name() const {
    return known_ ? std::string_view{name_} : std::string_view{};
  }

private:
  mutable std::atomic<bool> known_ = false;
  mutable std::string name_;
};

} // namespace troupe
