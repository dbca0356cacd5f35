#include "storage/mvcc/key_range.hpp"

#include <algorithm>

namespace troupe::mvcc {

bool key_range::single() const {
  return end && end->size() == begin.size() + 1 && end->back() == '\0' && end->starts_with(begin);
}

key_range intersection_of(const key_range& a, const key_range& b) {
  return {std::max(a.begin, b.begin), !a.end || (b.end && *b.end < *a.end) ? b.end : a.end};
}

} // namespace troupe::mvcc
