#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

namespace troupe {

class output_charge;

/// How much of the budget a kind of output may fill, in sixteenths. Output that can be postponed at
/// a low cost stops first, which keeps room for the rest.
enum class output_priority : std::uint8_t {
  /// A large read on a connection that already has many unread responses.
  backlogged_read = 8,
  /// A large read of a client that has many, over all its connections.
  heavy_client_large_read = 11,
  /// Other large reads, and remote subscriptions.
  large_read = 12,
  heavy_client_small_read = 13,
  watch = 14,
  small_read = 15,
};

/// Counts the memory of all output that a node has not yet sent to its clients, and limits it.
/// Thread-safe.
///
/// A producer that can wait calls `try_charge` and retries later. Output that cannot wait, such as
/// the response to an applied write, uses `charge` and may exceed the limit. Both record a
/// shortage, on which the holders evict stalled clients (see `shortage_monitor`).
///
/// An *oversized* charge has more than an eighth of the limit. One at a time is kept in a slot
/// outside the limit, so a response of any size can be sent. Further ones may fill half of the
/// limit, and forced ones beyond that are counted apart as *overflow*. So oversized responses never
/// block smaller ones.
class output_budget {
public:
  /// Smaller buffers are charged once per holder, without a table lookup.
  static constexpr std::size_t min_shared_bytes = 1024;
  /// Charged to each holder of a shared buffer, for its queue entry and message header.
  static constexpr std::size_t reference_bytes = 192;

  explicit output_budget(std::size_t limit_bytes = std::size_t{1} << 30) : limit_(limit_bytes) {}

  /// Returns nothing if there is no room. A non-null `buffer` is the address of the bytes: all
  /// charges with the same address and size count them once.
  std::optional<output_charge> try_charge(std::size_t bytes, output_priority priority,
                                          const void* buffer = nullptr);

  /// Like `try_charge`, and attributes the charge to a `flow_id::client`.
  std::optional<output_charge> try_charge_client(std::uint64_t client, std::size_t bytes,
                                                 output_priority priority);

  /// Like `try_charge`, but always succeeds.
  output_charge charge(std::size_t bytes, const void* buffer = nullptr);

  /// Whether `try_charge` would succeed now. Records a shortage if not.
  bool has_room(std::size_t bytes, output_priority priority);

  std::size_t limit() const {
    return limit_;
  }

  /// Bytes charged, without the oversized slot and the overflow.
  std::size_t used() const {
    return used_.load(std::memory_order_relaxed);
  }

  /// Bytes charged outside the limit: the oversized slot and the overflow.
  std::size_t oversized() const {
    return slot_.load(std::memory_order_relaxed) + overflow();
  }

  std::size_t overflow() const {
    return overflow_.load(std::memory_order_relaxed);
  }

  /// True if the overflow is so large that the node must refuse all new calls.
  bool is_overflow_full() const;

  /// Bytes that output of this priority may still take.
  std::size_t room(output_priority priority) const;

  /// The bytes attributed to a `flow_id::client`, and to the few others that share its counter.
  std::size_t held_by(std::uint64_t client) const {
    return by_client_[client % by_client_.size()].load(std::memory_order_relaxed);
  }

  bool is_heavy(std::uint64_t client) const {
    return held_by(client) > limit_ / 16;
  }

  /// The priority of a large read. It is never so low that an eviction leaves no room for the read.
  output_priority large_read_priority(std::uint64_t client, std::size_t bytes) const {
    return is_heavy(client) && bytes <= limit_ / 16 ? output_priority::heavy_client_large_read
                                                    : output_priority::large_read;
  }

  /// True above half of the limit. Streams then stop sending ahead of their clients.
  bool is_under_pressure() const {
    return used() > limit_ / 2;
  }

  /// Eviction stops at this many bytes, where any `large_read` fits that is not oversized.
  std::size_t eviction_target() const {
    return limit_ / 8 * 5;
  }

private:
  friend class output_charge;
  friend class shortage_monitor;

  enum class pool : std::uint8_t { none, regular, slot, overflow };

  struct shared_buffer {
    std::size_t holders = 0;
    pool charged_to = pool::none;
  };

  /// By address and size.
  using buffer_table = std::map<std::pair<std::uintptr_t, std::size_t>, shared_buffer>;

  std::optional<output_charge> make_charge(std::size_t bytes, output_priority priority,
                                           const void* buffer, bool force);
  pool acquire(std::size_t bytes, output_priority priority, bool force);
  void release(std::size_t bytes, pool from);
  void record_shortage(std::size_t bytes);
  std::size_t ceiling(output_priority priority) const;
  /// The most that `used()` may be after this charge.
  std::size_t ceiling(std::size_t bytes, output_priority priority) const;
  bool is_oversized(std::size_t bytes) const;

  const std::size_t limit_;
  std::atomic<std::size_t> used_ = 0;
  std::atomic<std::size_t> slot_ = 0;
  std::atomic<std::size_t> overflow_ = 0;
  std::atomic<std::uint64_t> shortages_ = 0;
  std::atomic<std::uint64_t> oversized_shortages_ = 0;
  std::array<std::atomic<std::size_t>, 509> by_client_{};
  std::mutex mutex_;
  buffer_table buffers_;
};

/// Bytes counted in an `output_budget` until this object is destroyed. The budget must outlive it.
class output_charge {
public:
  output_charge() = default;

  output_charge(output_charge&& other) noexcept {
    swap(other);
  }

  output_charge& operator=(output_charge&& other) noexcept {
    output_charge old{std::move(other)};
    swap(old);
    return *this;
  }

  ~output_charge() {
    if (budget_ != nullptr)
      release();
  }

  /// This holder's bytes. Those of a shared buffer are divided among its holders.
  std::size_t bytes() const;

  /// Whether this reservation for a repeated read admits a response of this size. One that grew a
  /// little is not postponed again.
  bool covers(std::size_t response_bytes) const {
    return response_bytes <= bytes_ + (bytes_ / 8);
  }

  /// Whether it is counted outside the limit, in the slot or as overflow.
  bool is_oversized() const;

  bool is_overflow() const;

  /// Counts the charge in `output_budget::held_by`. @pre it is not empty or attributed already.
  void attribute_to(std::uint64_t client);

  /// Takes over `other`, a charge to the same budget, unless one of the two is shared, oversized or
  /// attributed. Returns whether it did.
  bool merge(output_charge& other);

private:
  friend class output_budget;

  output_budget::pool pool() const;
  void swap(output_charge& other) noexcept;
  void release();

  output_budget* budget_ = nullptr;
  std::size_t bytes_ = 0;
  output_budget::pool charged_to_ = output_budget::pool::regular;
  /// Its position in `output_budget::by_client_`; -1 unless it is attributed.
  int client_ = -1;
  /// Null unless the bytes are shared.
  output_budget::buffer_table::value_type* buffer_ = nullptr;
};

/// Which kinds of output found no room in the budget.
struct output_shortage {
  bool regular = false;
  /// An oversized response waits for the slot, or there is overflow.
  bool oversized = false;
};

/// Tells one holder of charges whether other output is waiting for room.
class shortage_monitor {
public:
  /// Returns the shortages since the previous call. Forced charges above the limit, and overflow,
  /// are a shortage for as long as they last.
  output_shortage poll(const output_budget& budget);

private:
  std::uint64_t regular_ = 0;
  std::uint64_t oversized_ = 0;
};

} // namespace troupe
