#pragma once

#include "actors/runtime/callbacks/callback_queue.hpp"
#include "actors/runtime/log/log.hpp"

#include <functional>
#include <string>
#include <utility>

namespace troupe {

/// Calls the `on_fatal` and `on_removed` of a node or relay. Each may be empty. Thread-safe.
/// They may end the process, so the log is flushed first.
class lifecycle_callbacks final : public callback_queue {
public:
  explicit lifecycle_callbacks(std::function<void(const std::string&)> on_fatal,
                               std::function<void()> on_removed = {})
      : callback_queue{pool_kind::lifecycle}, on_fatal_{std::move(on_fatal)},
        on_removed_{std::move(on_removed)} {}

  void report_fatal(const std::string& reason) {
    post([this, reason] {
      log::flush();
      if (on_fatal_)
        on_fatal_(reason);
    });
  }

  void report_removal() {
    post([this] {
      log::flush();
      if (on_removed_)
        on_removed_();
    });
  }

  /// Closes the queue after the pending reports, so that a shutdown does not hide a failure.
  void finish() {
    flush();
    close();
  }

private:
  void on_closed() override {
    on_fatal_ = nullptr;
    on_removed_ = nullptr;
  }

  std::function<void(const std::string&)> on_fatal_;
  std::function<void()> on_removed_;
};

} // namespace troupe
