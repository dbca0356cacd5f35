#pragma once

#include <exception>
#include <string>
#include <utility>

namespace troupe {

/// Marks the current thread as one that runs callbacks of the host program. Such a thread never
/// waits for a callback, so two callbacks cannot deadlock by canceling each other.
class callback_scope {
public:
  callback_scope() : was_active_{std::exchange(active, true)} {}

  ~callback_scope() {
    active = was_active_;
  }

  callback_scope(const callback_scope&) = delete;
  callback_scope& operator=(const callback_scope&) = delete;

  static bool is_active() {
    return active;
  }

private:
  static inline thread_local bool active = false;

  bool was_active_;
};

/// Describes the exception that a callback threw. Call it only in a catch block.
inline std::string current_exception_text() {
  try {
    throw;
  } catch (const std::exception& failure) {
    return failure.what();
  } catch (...) {
    return "an exception that is not a std::exception";
  }
}

} // namespace troupe
