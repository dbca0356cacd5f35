#pragma once

#include "test/actors/cluster/cluster_fixture.hpp"
#include "test/support/gate.hpp"

#include <atomic>
#include <mutex>
#include <troupe/log.hpp>
#include <troupe/relay.hpp>

namespace troupe::test {

/// Collects the errors of the process's log while it exists.
class error_log {
public:
  error_log() {
    log_to_callback(log_level::error, [this](const log_record& record) {
      const std::scoped_lock lock{mutex_};
      for (const auto& field : record.fields)
        values_ += field.value + '\n';
    });
  }

  ~error_log() {
    log_to_outputs(log_level::info);
  }

  /// Waits for a record that has `text` in a field.
  bool gets(const std::string& text) {
    return eventually([&] {
      const std::scoped_lock lock{mutex_};
      return values_.find(text) != std::string::npos;
    });
  }

private:
  std::mutex mutex_;
  std::string values_;
};

inline const watch::watch_interest keys_from_k{.keys = {"k", "l"}};

} // namespace troupe::test
