#include "storage/engine/rocksdb_entry_list.hpp"

#include <algorithm>
#include <array>
#include <boost/endian/conversion.hpp>
#include <cstdint>
#include <new>

namespace troupe::storage {

namespace {

/// Slots of a node.
constexpr std::size_t fanout = 32;

/// Orders like the keys that share the first `shared` bytes, but may be equal where they are not.
std::uint64_t abbreviation_of(std::string_view key, std::size_t shared) {
  key.remove_prefix(std::min(shared, key.size()));
  const auto* bytes = reinterpret_cast<const unsigned char*>(key.data());
  if (key.size() >= sizeof(std::uint64_t))
    return boost::endian::load_big_u64(bytes);
  std::uint64_t padded = 0;
  for (std::size_t i = 0; i < key.size(); ++i)
    padded |= std::uint64_t{bytes[i]} << (56 - 8 * i);
  return padded;
}

/// Of [first, end), in which those for which it holds come first: the first one for which it does
/// not. Readers search slots that move under them: so this is not `std::partition_point`, which
/// promises nothing unless the order stands.
template <class Holds>
std::size_t first_without(std::size_t first, std::size_t end, const Holds& holds) {
  while (first < end) {
    const auto middle = (first + end) / 2;
    if (holds(middle))
      first = middle + 1;
    else
      end = middle;
  }
  return first;
}

} // namespace

/// Slots in the order of their entries. The first has the lowest entry under the node for as long
/// as there is the node, or the head; so nobody compares with it. The entry of a slot is the lowest
/// under its child.
struct rocksdb_entry_list::node {
  struct slot {
    link* entry;
    /// Null in a leaf.
    node* child;
    std::uint64_t abbreviation;
  };

  explicit node(std::size_t height) : height(static_cast<std::uint16_t>(height)) {}

  std::size_t size() const {
    return used.load(std::memory_order_acquire);
  }

  link* entry(std::size_t at) const {
    return entries[at].load(std::memory_order_acquire);
  }

  node* child(std::size_t at) const;

  slot get(std::size_t at) const {
    return {entry(at), child(at), abbreviations[at]};
  }

  void set(std::size_t at, const slot& to);

  void resize(std::size_t slots) {
    used.store(static_cast<std::uint16_t>(slots), std::memory_order_release);
  }

  /// Those behind it move, the last one first. Readers take the last slot that is below their key:
  /// wherever this is interrupted, the slot that is changing has the entry of the next one, and so
  /// is not taken. @pre it is not full.
  void insert(std::size_t at, const slot& added) {
    auto free = size();
    set(free, free == at ? added : get(free - 1));
    resize(free + 1);
    while (free-- > at)
      set(free, free == at ? added : get(free - 1));
  }

  /// All of it at once, not line after line as a search comes to them.
  [[gnu::always_inline]] void prefetch() const {
    for (std::size_t at = 0; at < sizeof(node); at += cache_line_bytes)
      __builtin_prefetch(reinterpret_cast<const char*>(this) + at);
  }

  /// 0: a leaf. Else it is an `inner_node`.
  const std::uint16_t height;
  std::atomic<std::uint16_t> used = 0;
  /// Bytes that all keys which belong under the node begin with.
  std::atomic<std::uint32_t> shared = 0;
  /// A reader may see these out of step with `shared` and `entries`.
  std::array<std::atomic<std::uint64_t>, fanout> abbreviations{};
  std::array<std::atomic<link*>, fanout> entries{};
};

struct rocksdb_entry_list::inner_node : node {
  using node::node;

  std::array<std::atomic<node*>, fanout> children{};
};

inline rocksdb_entry_list::node* rocksdb_entry_list::node::child(std::size_t at) const {
  if (height == 0)
    return nullptr;
  return static_cast<const inner_node*>(this)->children[at].load(std::memory_order_acquire);
}

/// The child before the entry: readers choose a slot by its entry.
inline void rocksdb_entry_list::node::set(std::size_t at, const slot& to) {
  abbreviations[at].store(to.abbreviation, std::memory_order_relaxed);
  if (height > 0)
    static_cast<inner_node*>(this)->children[at].store(to.child, std::memory_order_release);
  entries[at].store(to.entry, std::memory_order_release);
}

inline rocksdb_entry_list::link* rocksdb_entry_list::subtree::behind(std::size_t slot) const {
  return slot + 1 < root->size() ? root->entry(slot + 1) : end;
}

rocksdb_entry_list::rocksdb_entry_list(const rocksdb::MemTableRep::KeyComparator& order,
                                       std::size_t suffix_bytes, std::pmr::memory_resource& memory)
    : order_(order), suffix_bytes_(suffix_bytes), memory_(memory),
      root_(make_node(0)), newest_{{root_, nullptr}, 0} {
  root_.load()->insert(0, {&head_, nullptr, 0});
}

inline bool rocksdb_entry_list::is_below(link* one, const rocksdb::Slice& key) const {
  return order_(one->entry(), key) < 0;
}

// -- reading

template <class IsBelow>
rocksdb_entry_list::gap rocksdb_entry_list::search(const IsBelow& is_below) const {
  for (;;) {
    link* before = nullptr;
    for (const auto* in = root_.load(std::memory_order_acquire); in != nullptr;) {
      const auto beyond = first_without(1, in->size(), [&](std::size_t slot) {
        auto* entry = in->entry(slot);
        const bool below = is_below(entry);
        if (below)
          before = entry;
        return below;
      });
      in = in->child(beyond - 1);
    }
    // Further than that only if the writer has moved a part of the tree meanwhile.
    for (std::size_t steps = 0; steps < fanout; ++steps) {
      auto* after = before == nullptr ? first() : before->next();
      if (after == nullptr || !is_below(after))
        return {before, after};
      before = after;
    }
  }
}

rocksdb_entry_list::gap rocksdb_entry_list::gap_at(const rocksdb::Slice& key) const {
  // The abbreviations give the right slot unless the writer changes a node on the way.
  link* before = nullptr;
  for (const auto* in = root_.load(std::memory_order_acquire); in != nullptr;) {
    in->prefetch();
    const auto slot = slot_for(*in, key);
    before = in->entry(slot);
    in = in->child(slot);
  }
  auto* after = before->next();
  if ((before == &head_ || is_below(before, key)) && (after == nullptr || !is_below(after, key)))
    return {before == &head_ ? nullptr : before, after};
  return search([&](link* one) { return is_below(one, key); });
}

rocksdb_entry_list::link* rocksdb_entry_list::last() const {
  return search([](link*) { return true; }).before;
}

// -- writing

rocksdb_entry_list::link* rocksdb_entry_list::allocate(std::size_t entry_bytes) {
  return new (memory_.allocate(sizeof(link) + entry_bytes, alignof(link))) link;
}

void rocksdb_entry_list::insert(link* added) {
  const auto key = order_.decode_key(added->entry());
  const bool rising = rising_ && follows_newest(key);
  const auto [leaf, slot] =
    rising && newest_.leaf.root->size() < fanout ? newest_ : descend(key, rising);
  auto& in = *leaf.root;
  added->next_.store(leaf.behind(slot), std::memory_order_relaxed);
  in.entry(slot)->next_.store(added, std::memory_order_release);
  in.insert(slot + 1, {added, nullptr, abbreviation_of(without_suffix(key), in.shared)});
  rising_ = rising || (leaf.root == newest_.leaf.root && slot == newest_.slot);
  newest_ = {leaf, slot + 1};
}

/// Whether its place is right behind the entry that came last.
inline bool rocksdb_entry_list::follows_newest(const rocksdb::Slice& key) const {
  auto* before = newest_.leaf.root->entry(newest_.slot);
  auto* after = newest_.leaf.behind(newest_.slot);
  return (before == &head_ || is_below(before, key)) && (after == nullptr || !is_below(after, key));
}

/// To the last entry below the key, in a leaf with room. Full nodes are split on the way, so that
/// each has room in its parent.
/// @param rising the key follows the newest. Such keys would leave all leaves half empty if these
/// were split in the middle.
rocksdb_entry_list::place rocksdb_entry_list::descend(const rocksdb::Slice& key, bool rising) {
  if (root_.load()->size() == fanout)
    grow();
  subtree in{root_.load(), nullptr};
  for (;;) {
    const auto slot = slot_for(*in.root, key);
    if (in.root->height == 0)
      return {in, slot};
    const subtree next{in.root->child(slot), in.behind(slot)};
    next.root->prefetch();
    if (next.root->size() < fanout)
      in = next;
    else if (rising && next.root->height == 0)
      split(*in.root, slot, next, std::clamp(newest_.slot + 1, fanout / 2, fanout - 1));
    else
      split(*in.root, slot, next, fanout / 2);
  }
}

inline std::string_view rocksdb_entry_list::without_suffix(const rocksdb::Slice& key) const {
  return {key.data(), key.size() - suffix_bytes_};
}

inline std::string_view rocksdb_entry_list::bytes_of(link* one) const {
  return without_suffix(order_.decode_key(one->entry()));
}

rocksdb_entry_list::node* rocksdb_entry_list::make_node(std::size_t height) {
  std::pmr::polymorphic_allocator<> allocator{&memory_};
  return height == 0 ? allocator.new_object<node>(height)
                     : allocator.new_object<inner_node>(height);
}

/// The last one below the key. @pre the key belongs under the node.
std::size_t rocksdb_entry_list::slot_for(const node& in, const rocksdb::Slice& key) const {
  const auto wanted = abbreviation_of(without_suffix(key), in.shared);
  const auto size = in.size();
  const auto first =
    first_without(1, size, [&](std::size_t slot) { return in.abbreviations[slot] < wanted; });
  // Among equal ones only the entries can tell. A new version of a key goes before the older ones,
  // so that the first of them decides, as a rule.
  const auto below = [&](std::size_t slot) {
    return in.abbreviations[slot] == wanted && is_below(in.entry(slot), key);
  };
  return (first < size && below(first) ? first_without(first + 1, size, below) : first) - 1;
}

void rocksdb_entry_list::grow() {
  auto* old = root_.load();
  auto* root = make_node(old->height + std::size_t{1});
  root->insert(0, {&head_, old, 0});
  root_.store(root, std::memory_order_release);
}

/// Readers find what moves in the new node before it leaves the old one.
/// @param full under the slot of the parent. @param kept slots that stay in it.
void rocksdb_entry_list::split(node& parent, std::size_t slot, const subtree& full,
                               std::size_t kept) {
  auto& left = *full.root;
  auto& right = *make_node(left.height);
  right.shared = left.shared.load();
  for (auto moved = kept; moved < fanout; ++moved)
    right.insert(moved - kept, left.get(moved));
  auto* middle = right.entry(0);
  parent.insert(slot + 1, {middle, &right, abbreviation_of(bytes_of(middle), parent.shared)});
  left.resize(kept);
  abbreviate_anew({&left, middle});
  abbreviate_anew({&right, full.end});
}

/// What its two ends begin with, all that will ever come between them does.
void rocksdb_entry_list::abbreviate_anew(const subtree& narrowed) const {
  auto& in = *narrowed.root;
  if (in.entry(0) == &head_ || narrowed.end == nullptr)
    return;
  const auto lowest = bytes_of(in.entry(0));
  const auto shared = std::ranges::mismatch(lowest, bytes_of(narrowed.end)).in1 - lowest.begin();
  if (shared == in.shared)
    return;
  in.shared = static_cast<std::uint32_t>(shared);
  for (std::size_t slot = 0; slot < in.size(); ++slot)
    link::prefetch(in.entry(slot));
  for (std::size_t slot = 0; slot < in.size(); ++slot)
    in.abbreviations[slot].store(abbreviation_of(bytes_of(in.entry(slot)), in.shared),
                                 std::memory_order_relaxed);
}

} // namespace troupe::storage
