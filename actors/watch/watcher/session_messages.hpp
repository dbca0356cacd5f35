#pragma once

#include "messages/blob.hpp"
#include "messages/errc.hpp"
#include "messages/ids.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

/// What the session of a stream and its watchers say to each other; no CAF.
namespace troupe::watch {

/// From session to watcher. Each order to pause or to resume begins a new epoch, a number that no
/// other has in this stream; what a watcher said in an earlier one no longer counts.
struct watch_order {
  enum class what : std::uint8_t {
    /// Send nothing more and keep nothing.
    pause,
    /// Go on with what happened at `from` and later.
    resume,
    /// The watch is over.
    end,
  };

  what kind = what::end;
  std::uint64_t epoch = 0;
  std::int64_t from = 0;
};

/// What a `WatchResponse` says beside its events.
struct response_frame {
  std::int64_t watch = 0;
  std::int64_t revision = 0;
  term_t term;
  /// The rest of it follows in the next one.
  bool fragment = false;
};

/// The size of the encoded events of one revision.
struct revision_size {
  std::int64_t revision = 0;
  std::size_t bytes = 0;
};

/// A `WatchResponse`: without a frame `bytes` are all of it, else they are its events, which many
/// watchers share.
struct watch_piece {
  std::optional<response_frame> frame;
  blob bytes;
  /// If not empty, it divides `bytes`, and each revision is sent as a response of its own.
  std::vector<revision_size> revisions = {};
};

/// Events of one watch.
struct watch_delivery {
  std::int64_t watch = 0;
  std::uint64_t epoch = 0;
  /// Revision of the first event.
  std::int64_t first = 0;
  std::size_t events = 0;
  watch_piece piece;
  /// What follows it, if fragments were asked for.
  std::vector<watch_piece> more;
  /// The watch's slot in its session, which saves a search by id.
  std::uint32_t slot = 0;
};

/// What several watchers deliver to their session at once. Any thread.
class delivery_batch {
public:
  /// @param token is let go of when the session takes the batch, or with the batch.
  explicit delivery_batch(watch_delivery&& first, std::shared_ptr<const void> token = {})
      : token_(std::move(token)) {
    deliveries_.push_back(std::move(first));
  }

  /// Adds `next`, unless the session has taken the batch: then nothing happens.
  /// @returns whether it was added.
  bool add(watch_delivery&& next);

  /// Everything so far; nothing is added any more.
  std::vector<watch_delivery> take();

private:
  /// Only the session touches it.
  std::shared_ptr<const void> token_;
  std::mutex mutex_;
  std::vector<watch_delivery> deliveries_;
};

/// From watchers to their session.
struct watch_deliveries {
  std::shared_ptr<delivery_batch> batch;
};

/// From watcher to session.
struct watch_notice {
  enum class what : std::uint8_t {
    /// It is among the live events after a `resume`.
    caught_up,
    /// It has missed events from `revision` on and paused itself.
    fell_behind,
    /// It has ended itself; `error` says why. For compacted, `revision` is the lowest that can be
    /// watched.
    ended,
  };

  what kind = what::caught_up;
  std::int64_t watch = 0;
  std::uint64_t epoch = 0;
  std::int64_t revision = 0;
  errc error = errc::none;
};

} // namespace troupe::watch
