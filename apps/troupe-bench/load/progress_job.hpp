#pragma once

#include "actors/cli/progress_bar.hpp"
#include "apps/troupe-bench/transport/event_loop.hpp"

namespace troupe::bench {

/// Redraws a progress bar from an event loop.
class progress_job : public job {
public:
  /// From now on, shows `label` and `done()` of `total`. An empty `done` stops the redrawing.
  void show(std::string label, std::uint64_t total, std::function<std::uint64_t()> done) {
    label_ = std::move(label);
    total_ = total;
    done_ = std::move(done);
    begin_ = next_ = clock::now();
  }

  instant step(instant now) override {
    if (!bar_.visible() || !done_)
      return instant::max();
    if (now < next_)
      return next_;
    bar_.show(label_ + "  " + cli::progress_line(done_(), total_, in_seconds(now - begin_), 0));
    return next_ = now + std::chrono::milliseconds{200};
  }

private:
  cli::progress_bar bar_;
  std::string label_;
  std::uint64_t total_ = 0;
  std::function<std::uint64_t()> done_;
  instant begin_, next_;
};

} // namespace troupe::bench
