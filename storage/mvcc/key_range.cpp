#include "storage/mvcc/key_range.hpp"

namespace troupe::mvcc {

bool key_range::single() const {
  return end && end->size() == begin.size() + 1 && end->back() == '\0' && end->starts_with(begin);
}

} // namespace troupe::mvcc
