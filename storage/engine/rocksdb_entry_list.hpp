#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory_resource>
#include <rocksdb/memtablerep.h>
#include <string_view>

namespace troupe::storage {

/// The entries of one write buffer: a sorted linked list, and a B+-tree that leads into it. One
/// thread adds to it and nothing is taken out; readers take no lock and never wait for the writer.
///
///     root      [ head                k ]
///     leaves    [ head    c    f ]  [ k    p    t ]
///     list        head -> c -> f ---> k -> p -> t
///
/// The list is the truth. The tree only tells where to begin, at an entry that the reader has
/// itself compared with its key: one that meets a node in the middle of a change walks some steps
/// more, or begins again, and finds the same.
///
/// A search is mostly waiting for memory. So it does not look at the entries that it passes,
/// but at eight bytes of each key that the nodes hold: those behind what all keys of the node begin
/// with (G. Graefe, P.-A. Larson, B-tree Indexes and CPU Caches, 2001: poor man's normalized keys).
class rocksdb_entry_list {
public:
  /// Lies right before its entry: a step along the list finds both in one place.
  class link {
  public:
    /// In RocksDB's format, which begins with the length of the key and the key.
    char* entry() {
      return reinterpret_cast<char*>(this + 1);
    }

    /// Null behind the last one.
    link* next() const {
      return next_.load(std::memory_order_acquire);
    }

    /// Link and key, as a rule. @param wanted may be null.
    [[gnu::always_inline]] static void prefetch(const link* wanted) {
      const auto at = reinterpret_cast<std::uintptr_t>(wanted);
      __builtin_prefetch(wanted);
      __builtin_prefetch(reinterpret_cast<const void*>(at + cache_line_bytes));
    }

  private:
    friend rocksdb_entry_list;

    std::atomic<link*> next_ = nullptr;
  };

  /// Two that followed each other when a search passed. The writer may have put more between them
  /// since, also below the key that was sought: the link of `before` must not be read again.
  struct gap {
    /// The last one below the key, or null.
    link* before;
    /// The first one from the key on, or null.
    link* after;
  };

  /// @param order orders keys by their bytes, save for the last `suffix_bytes` of each: these only
  /// decide between keys that are equal without them.
  /// @param memory is never given anything back. Both outlive the list.
  rocksdb_entry_list(const rocksdb::MemTableRep::KeyComparator& order, std::size_t suffix_bytes,
                     std::pmr::memory_resource& memory);

  rocksdb_entry_list(const rocksdb_entry_list&) = delete;
  rocksdb_entry_list& operator=(const rocksdb_entry_list&) = delete;

  // The writer's.

  /// With room for an entry, and not in the list yet.
  link* allocate(std::size_t entry_bytes);

  /// @pre its entry is written, and no other one has its key.
  void insert(link* added);

  // Any thread.

  gap gap_at(const rocksdb::Slice& key) const;

  /// Null if there is none.
  link* first() const {
    return head_.next();
  }

  link* last() const;

private:
  static constexpr std::size_t cache_line_bytes = 64;

  struct node;
  struct inner_node;

  struct subtree {
    node* root;
    /// The first entry behind it, or null.
    link* end;

    /// The first entry behind what is under the slot, or null.
    link* behind(std::size_t slot) const;
  };

  /// A slot of a leaf.
  struct place {
    subtree leaf;
    std::size_t slot;
  };

  template <class IsBelow>
  gap search(const IsBelow& is_below) const;
  bool is_below(link* one, const rocksdb::Slice& key) const;
  std::string_view without_suffix(const rocksdb::Slice& key) const;
  std::string_view bytes_of(link* one) const;
  node* make_node(std::size_t height);
  bool follows_newest(const rocksdb::Slice& key) const;
  place descend(const rocksdb::Slice& key, bool rising);
  std::size_t slot_for(const node& in, const rocksdb::Slice& key) const;
  void grow();
  void split(node& parent, std::size_t slot, const subtree& full, std::size_t kept);
  void abbreviate_anew(const subtree& narrowed) const;

  const rocksdb::MemTableRep::KeyComparator& order_;
  const std::size_t suffix_bytes_;
  std::pmr::memory_resource& memory_;
  /// Before all others; it has no entry.
  link head_;
  std::atomic<node*> root_;
  /// The writer's: of the entry that came last, or of the head.
  place newest_;
  /// The writer's: that entry went right behind the one that came before it, as the events of one
  /// batch do.
  bool rising_ = false;
};

} // namespace troupe::storage
