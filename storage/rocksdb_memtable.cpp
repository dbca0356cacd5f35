#include "storage/rocksdb_memtable.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <random>

namespace troupe::storage {

namespace {

using rocksdb::MemTableRep;
using rocksdb::Slice;

constexpr std::size_t max_height = 12;
/// One entry in so many also stands at the next level.
constexpr std::uint32_t branching = 4;

/// The lowest link of an entry. Those of the higher levels lie before it, the entry behind: a step
/// at the lowest level finds link and entry in one place.
class node {
public:
  /// @param memory aligned, with room for the links and the entry.
  static node* make(char* memory, std::size_t height) {
    for (std::size_t level = 0; level < height; ++level)
      new (memory + level * sizeof(node)) node;
    return reinterpret_cast<node*>(memory) + height - 1;
  }

  char* entry() {
    return reinterpret_cast<char*>(this + 1);
  }

  node* next(std::size_t level) const {
    return (this - level)->next_.load(std::memory_order_acquire);
  }

  /// Who follows the link sees what was written before.
  void link(std::size_t level, node* next) {
    (this - level)->next_.store(next, std::memory_order_release);
  }

private:
  std::atomic<node*> next_ = nullptr;
};

/// Links and key, as a rule: most of a search is waiting for them. @param wanted may be null.
[[gnu::always_inline]] inline void prefetch(const node* wanted) {
  constexpr std::uintptr_t cache_line_bytes = 64;
  const auto at = reinterpret_cast<std::uintptr_t>(wanted);
  __builtin_prefetch(wanted);
  __builtin_prefetch(reinterpret_cast<const void*>(at + cache_line_bytes));
}

/// Two that followed each other when a search passed. The writer may have put more between them
/// since, also below the key that was sought: the link of `before` must not be read again.
struct gap {
  /// The last one below the key, or the head.
  node* before;
  /// The first one from the key on, or null.
  node* after;
};

/// Of `bytes`, for a T, from the allocator of the table.
template <class T>
char* allocate(MemTableRep& table, std::size_t bytes) {
  auto room = bytes + alignof(T) - 1;
  char* memory = nullptr;
  table.MemTableRep::Allocate(room, &memory);
  void* aligned = memory;
  return static_cast<char*>(std::align(alignof(T), bytes, aligned, room));
}

/// W. Pugh, Skip Lists: A Probabilistic Alternative to Balanced Trees, 1990; the search from where
/// the last one ended: A Skip List Cookbook, section 3.1. Entries are only added, by one thread;
/// readers need no lock.
class skip_list final : public MemTableRep {
public:
  skip_list(const KeyComparator& order, rocksdb::Allocator* allocator, std::uint64_t seed)
      : MemTableRep(allocator), order_(order), head_(node::make(links_of_head_.data(), max_height)),
        random_(seed) {
    before_.fill(head_);
    after_.fill(nullptr);
  }

  /// For the entry that is inserted next.
  rocksdb::KeyHandle Allocate(const std::size_t bytes, char** entry) override {
    drawn_height_ = 1;
    while (drawn_height_ < max_height && random_() % branching == 0)
      ++drawn_height_;
    auto* added =
      node::make(allocate<node>(*this, drawn_height_ * sizeof(node) + bytes), drawn_height_);
    *entry = added->entry();
    return added;
  }

  void Insert(rocksdb::KeyHandle handle) override {
    auto* added = static_cast<node*>(handle);
    height_.store(std::max(height(), drawn_height_), std::memory_order_relaxed);
    seek_gap(order_.decode_key(added->entry()));
    for (std::size_t level = 0; level < drawn_height_; ++level) {
      added->link(level, after_[level]);
      before_[level]->link(level, added);
      before_[level] = added;
    }
  }

  bool Contains(const char* entry) const override {
    auto* found = gap_at(order_.decode_key(entry)).after;
    return found != nullptr && order_(found->entry(), order_.decode_key(entry)) == 0;
  }

  /// All of it comes from the allocator.
  std::size_t ApproximateMemoryUsage() override {
    return 0;
  }

  Iterator* GetIterator(rocksdb::Arena* arena) override;
  Iterator* GetDynamicPrefixIterator(rocksdb::Arena* arena) override;

private:
  class iterator;
  class borrowed_iterator;

  std::size_t height() const {
    return height_.load(std::memory_order_relaxed);
  }

  bool is_below(node* one, const Slice& key) const {
    return order_(one->entry(), key) < 0;
  }

  /// Goes down from the gap (from, beyond) of `level` and shows the gap of each lower level that
  /// has the key, or begins with it. @returns the lowest one.
  template <class Show>
  gap descend(const Slice& key, node* from, node* beyond, std::size_t level,
              const Show& show) const {
    while (level-- > 0) {
      auto* next = from->next(level);
      while (next != beyond) {
        // Either way that the comparison may send it.
        if (level > 0)
          prefetch(from->next(level - 1));
        prefetch(next->next(level));
        if (!is_below(next, key))
          break;
        from = next;
        next = from->next(level);
      }
      beyond = next;
      show(level, from, beyond);
    }
    return {from, beyond};
  }

  gap gap_at(const Slice& key) const {
    return descend(key, head_, nullptr, height(), [](std::size_t, node*, node*) {});
  }

  /// Or the head.
  node* last() const {
    auto* last = head_;
    for (auto level = height(); level-- > 0;)
      while (auto* next = last->next(level))
        last = next;
    return last;
  }

  /// Moves `before_` and `after_` to the key: up from the gap of the last one as far as the key
  /// lies beyond its end, or its beginning, and down again.
  void seek_gap(const Slice& key) {
    std::size_t level = 0;
    const auto climb = [&](const auto& ends, node* open_end, bool key_above) {
      const node* passed = nullptr;
      for (; level < height() && ends[level] != open_end; ++level) {
        if (ends[level] != passed && is_below(ends[level], key) != key_above)
          break;
        passed = ends[level];
      }
    };
    if (before_[0] == head_ || is_below(before_[0], key))
      climb(after_, nullptr, true);
    else
      climb(before_, head_, false);
    const bool top = level == height();
    descend(key, top ? head_ : before_[level], top ? nullptr : after_[level], level,
            [this](std::size_t at, node* before, node* after) {
              before_[at] = before;
              after_[at] = after;
            });
  }

  const KeyComparator& order_;
  alignas(node) std::array<char, max_height * sizeof(node)> links_of_head_;
  node* const head_;
  /// Of the highest entry. Who reads an old one finds the same, only later.
  std::atomic<std::size_t> height_ = 1;

  // The writer's.
  std::minstd_rand random_;
  std::size_t drawn_height_ = 1;
  /// The gap of each level in which the last entry was put; it begins with that entry as far as
  /// this one is high.
  std::array<node*, max_height> before_;
  std::array<node*, max_height> after_;
};

class skip_list::iterator : public Iterator {
public:
  explicit iterator(const skip_list& list) : list_(list) {}

  bool Valid() const override {
    return at_ != nullptr;
  }

  const char* key() const override {
    return at_->entry();
  }

  void Next() override {
    at_ = at_->next(0);
    if (at_ != nullptr)
      prefetch(at_->next(0));
  }

  void Prev() override {
    move_back_to(list_.gap_at(list_.order_.decode_key(key())).before);
  }

  void Seek(const Slice& key, const char*) override {
    at_ = list_.gap_at(key).after;
  }

  void SeekForPrev(const Slice& key, const char*) override {
    const auto [before, after] = list_.gap_at(key);
    move_back_to(after != nullptr && list_.order_(after->entry(), key) == 0 ? after : before);
  }

  void SeekToFirst() override {
    at_ = list_.head_->next(0);
  }

  void SeekToLast() override {
    move_back_to(list_.last());
  }

private:
  void move_back_to(node* to) {
    at_ = to == list_.head_ ? nullptr : to;
  }

  const skip_list& list_;
  node* at_ = nullptr;
};

/// Lies in memory of its thread, until the next one does.
class skip_list::borrowed_iterator final : public iterator {
public:
  using iterator::iterator;

  static void* operator new(std::size_t) {
    alignas(iterator) static thread_local std::array<char, sizeof(iterator)> memory;
    return memory.data();
  }

  static void operator delete(void*) {}
};

/// RocksDB's public headers let nobody but a table allocate from an arena, and do not say that an
/// arena is an allocator.
class arena_user final : public MemTableRep {
public:
  explicit arena_user(rocksdb::Arena* arena)
      : MemTableRep(reinterpret_cast<rocksdb::Allocator*>(arena)) {}

  void Insert(rocksdb::KeyHandle) override {}

  bool Contains(const char*) const override {
    return false;
  }

  std::size_t ApproximateMemoryUsage() override {
    return 0;
  }

  Iterator* GetIterator(rocksdb::Arena*) override {
    return nullptr;
  }
};

MemTableRep::Iterator* skip_list::GetIterator(rocksdb::Arena* arena) {
  if (arena == nullptr)
    return new iterator{*this};
  arena_user memory{arena};
  return new (allocate<iterator>(memory, sizeof(iterator))) iterator{*this};
}

/// RocksDB asks for one in each `Get` and never frees it.
MemTableRep::Iterator* skip_list::GetDynamicPrefixIterator(rocksdb::Arena* arena) {
  return arena == nullptr ? new borrowed_iterator{*this} : GetIterator(arena);
}

class factory final : public rocksdb::MemTableRepFactory {
public:
  explicit factory(std::uint64_t seed) : seed_(seed) {}

  using MemTableRepFactory::CreateMemTableRep;

  const char* Name() const override {
    return "troupe.skip_list";
  }

  MemTableRep* CreateMemTableRep(const MemTableRep::KeyComparator& order,
                                 rocksdb::Allocator* allocator, const rocksdb::SliceTransform*,
                                 rocksdb::Logger*) override {
    return new skip_list{order, allocator, seed_};
  }

private:
  const std::uint64_t seed_;
};

} // namespace

std::shared_ptr<rocksdb::MemTableRepFactory> make_memtable_factory(std::uint64_t seed) {
  return std::make_shared<factory>(seed);
}

} // namespace troupe::storage
